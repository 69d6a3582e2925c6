"""A property, an observation or a bound that raises is reported with the steps that lead there."""

from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Annotated, Any

import pytest
from hypothesis import settings
from hypothesis.stateful import run_state_machine_as_test

from paxiom import (
    Bound,
    Delivery,
    Faults,
    Model,
    ModelError,
    Network,
    NodeId,
    Protocol,
    Report,
    Roles,
    Run,
    Step,
    Subject,
    TransitionSystem,
    Value,
    Vary,
    Verdict,
    Violated,
    action,
    after_gst,
    always,
    always_eventually,
    at_terminal_states,
    check,
    leads_to,
    node_ids,
    reachable,
    replay,
    simulate,
    step,
    suite,
)
from paxiom.model_check.explore.rerun import shrink_violation
from paxiom.model_check.traces.export.formats import FORMATS
from paxiom.testing import ProtocolMachine, regression
from support.helpers import command
from support.helpers.random_behaviours import machine_of, run_machine
from support.oracles.compare_covering import covering_search

NODES = node_ids(2)
USERS = Value("a"), Value("b")
RAISED = "listed (raised IndexError)"


@dataclass(frozen=True)
class Counter(Protocol[int, None]):
    """Each node counts to two."""

    nodes: tuple[NodeId, ...] = NODES[:1]

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def recover(self, node: NodeId, record: object) -> Step[int]:
        return Step(0)

    def timers(self, state: int) -> tuple[str, ...]:
        return ("add",) if state < 2 else ()

    def fire(self, state: int, timer: Hashable) -> Step[int]:
        return Step(state + 1)


@dataclass(frozen=True)
class SharedCounter(TransitionSystem[int]):
    """Counts to two."""

    def initial(self) -> Iterator[int]:
        yield 0

    @action(user=USERS)
    def add(self, count: int, user: Value) -> Iterator[int]:
        if count < 2:
            yield count + 1


def listed(*counts: int) -> bool:
    return "ab"[counts[-1]] != "c"


def asserts(count: int) -> bool:
    assert count < 2, f"the count is {count}"
    return True


def anything(*_: object) -> bool:
    return True


def never(count: int) -> bool:
    return not listed(count)


def counter(style: str, kind: Any = always, predicate: Any = listed, **parts: Any) -> Model:
    if style == "shared":
        return Model(protocol=SharedCounter(), properties=(kind()(predicate),), **parts)
    prop = kind(Subject.NODE)(predicate)
    if style == "gst":
        return after_gst(counter("nodes", always, anything, **parts), prop)
    protocol = Roles(one=Counter(), other=Counter(NODES[1:])) if style == "roles" else Counter()
    return Model(protocol=protocol, properties=(prop,), **parts)


@suite("--size 1")
def sized(*, size: Annotated[int, Vary(1, 2)] = 1) -> Model:
    return replace(counter("nodes"), protocol=Counter(NODES[:size]))


@suite("--size 1")
def unobservable(*, size: Annotated[int, Vary(1, 2)] = 1) -> Model:
    return replace(sized(size=size), observe=listed)


def words(text: object) -> str:
    return " ".join(str(text).split())


def require_steps(text: object) -> None:
    assert "Violation, after step 2 The function raised IndexError: string index" in words(text)
    assert f"{Path(__file__).name}:{listed.__code__.co_firstlineno + 1}" in "".join(
        str(text).split()
    )


@pytest.fixture(
    params=[
        "plain",
        "reference",
        *(pytest.param(each, marks=pytest.mark.thorough) for each in ("engine", "walks")),
    ]
)
def explore(request: pytest.FixtureRequest) -> Callable[..., Report]:
    if request.param == "walks":
        return partial(simulate, walks=5, depth=8, workers=1)
    if request.param == "engine":
        request.getfixturevalue("compiled")
    return partial(check, reference=request.param == "reference", workers=1)


@pytest.mark.parametrize("style", ["nodes", "shared", "gst"])
@pytest.mark.parametrize("kind", [always, step])
def test_a_safety_property_that_raises_is_violated(explore: Any, style: str, kind: Any) -> None:
    model = counter(style, kind)
    found = explore(model)

    for report in found, replay(model, found.trace):
        assert (report.verdict, report.violated) == (Verdict.VIOLATED, RAISED)
        assert report["listed"].verdict is Verdict.INCOMPLETE
        assert "IndexError" in repr(report["listed"])
        require_steps(report)


@pytest.mark.thorough
def test_the_covering_search_names_the_exception() -> None:
    result, _ = covering_search(counter("nodes", network=Network(delivery=Delivery.DUPLICATING)))
    assert result.violation
    assert result.violation.name == RAISED


@pytest.mark.parametrize("kind", [always, step])
def test_an_exception_is_no_asymmetry(kind: Any) -> None:
    assert check(counter("shared", kind, symmetry=(USERS,))).violated == RAISED


@pytest.mark.parametrize("style", ["nodes", "shared"])
def test_a_failed_assertion_makes_the_property_false(style: str) -> None:
    report = check(counter(style, always, asserts))

    assert report.violated == "asserts"
    assert "AssertionError: the count is 2" in words(report)


@pytest.mark.parametrize("predicate", [lambda _: True, lambda *_: None, lambda *_: 1])
def test_a_predicate_of_the_wrong_shape_is_an_error(predicate: Any) -> None:
    with pytest.raises(ModelError, match="raised TypeError"):
        check(counter("shared", step, predicate))


@pytest.mark.parametrize(("predicate", "name"), [(listed, RAISED), (asserts, "asserts")])
def test_only_a_false_property_raises_violated(predicate: Any, name: str) -> None:
    run = Run(counter("nodes", always, predicate))
    run.fire("n1", "add")
    with pytest.raises(AssertionError, match="after step 2") as caught:
        run.fire("n1", "add")

    assert isinstance(caught.value, Violated) == (predicate is asserts)
    assert run.violated == check(run, properties=[predicate.__name__]).violated == name


@pytest.mark.thorough
def test_the_tools_for_tests_show_the_steps(
    model_check: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Machine(ProtocolMachine):
        model = sized()

    def regress() -> None:
        with regression(sized(), "listed"):
            pass

    monkeypatch.chdir(tmp_path)
    stateful = partial(run_state_machine_as_test, Machine, settings=settings(deadline=None))
    for test in regress, stateful, partial(model_check, sized()):
        with pytest.raises((AssertionError, pytest.fail.Exception)) as caught:
            test()
        assert not isinstance(caught.value, Violated)
        require_steps(caught.value)


@pytest.mark.thorough
@pytest.mark.parametrize("flags", [(), ("--sweep",), ("--suite",)])
def test_the_command_shows_the_steps(paxiom: command.Run, flags: tuple[str, ...]) -> None:
    violated = paxiom("check", f"{__file__}:sized", *flags, "--workers", "1")
    failed = paxiom("check", f"{__file__}:unobservable", *flags, "--workers", "1")

    assert (violated.code, failed.code) == (1, 2)
    assert RAISED in words(violated.out)
    require_steps(violated.out)
    require_steps(failed.err)


@pytest.mark.parametrize("raises_at", [0, 1])
def test_shrinking_keeps_false_and_raising_apart(raises_at: int) -> None:
    @always(Subject.NODES)
    def mixed(counts: tuple[int, int]) -> bool:
        return counts[0] == 0 or 1 / (counts[1] - raises_at) == 0

    run = Run(Model(protocol=Counter(NODES), properties=(mixed,)))
    run.fire("n2", "add")
    with pytest.raises(AssertionError):
        run.fire("n1", "add")
    assert run._violation

    assert len(shrink_violation(run.model, run._violation).trace) == 2


ERRORS: dict[str, dict[str, Any]] = {
    "observe": {"predicate": lambda _: True, "observe": listed},
    "bound": {
        "predicate": lambda _: True,
        "bounds": (Bound("a", listed), Bound("b", lambda count: count < 2)),
    },
    "goal": {"kind": reachable, "predicate": never},
    "temporal": {"kind": always_eventually},
    "premise": {"kind": partial(leads_to, after=listed), "predicate": lambda _: True},
}


@pytest.mark.parametrize("style", ["nodes", "shared", "gst"])
@pytest.mark.parametrize("part", ERRORS)
def test_any_other_exception_is_an_error_with_steps(explore: Any, style: str, part: str) -> None:
    with pytest.raises(ModelError, match="raised IndexError") as caught:
        explore(counter(style, **ERRORS[part]))
    require_steps(caught.value)


@pytest.mark.parametrize("part", ERRORS)
def test_an_error_has_steps_with_roles_faults_or_symmetry(part: str) -> None:
    crashing = counter("roles", faults=Faults(crashes=1), **ERRORS[part])
    for model in crashing, counter("shared", symmetry=(USERS,), **ERRORS[part]):
        with pytest.raises(ModelError, match="raised IndexError") as caught:
            check(model)
        require_steps(caught.value)


@pytest.mark.parametrize("style", ["nodes", "shared"])
def test_an_error_at_a_terminal_state_has_steps(style: str) -> None:
    with pytest.raises(ModelError, match="after step 2"):
        check(counter(style, at_terminal_states, lambda count: 1 / (2 - count) > 0))


def test_explain_may_return_a_sentence() -> None:
    kind = partial(always, explain=lambda names, count: f"{names[0]} has {count}.")
    assert "n1 has 2." in words(check(counter("nodes", kind, lambda count: count < 2)))


@pytest.mark.parametrize("result", [None, 3, ("a", "b")])
def test_explain_may_return_nothing_else(result: Any) -> None:
    with pytest.raises(ModelError, match="return a string or an Explanation"):
        check(counter("nodes", partial(always, explain=lambda *_: result), never))


@pytest.mark.parametrize("part", ["observe", "bounds"])
def test_a_stateful_test_shows_the_steps_to_an_error(part: str) -> None:
    def is_small(count: int) -> bool:
        return 1 / (2 - count) > 0

    parts: Any = {part: is_small if part == "observe" else (Bound("small", is_small),)}
    model = Model(protocol=Counter(), properties=(always(Subject.NODE)(lambda _: True),), **parts)

    with pytest.raises(ModelError, match=r"(?s)ZeroDivisionError.*these steps.*add"):
        run_machine(machine_of(model), report_multiple_bugs=False)


@pytest.mark.parametrize("name", ["flag (raised twice)", "low (raised KeyError)", "x (raised 1)"])
def test_a_name_is_not_taken_for_an_exception(name: str) -> None:
    low = replace(always(Subject.NODE)(lambda count: count < 1), name=name)
    model = Model(protocol=Counter(), properties=(low,))
    report = check(model)

    assert report.violated == name
    assert report.trace
    assert report.trace.property
    assert report.trace.property.name == name
    with pytest.raises(Violated):
        Run(model).fire(NODES[0], "add")


@pytest.mark.parametrize("form", ["mermaid", "itf"])
def test_an_export_says_that_the_property_raised(form: str) -> None:
    trace = check(counter("nodes", always)).trace

    assert trace
    assert b"it raised an exception" in FORMATS[form].write(trace)

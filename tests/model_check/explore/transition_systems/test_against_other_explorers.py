"""Transition systems: the direct search against the other explorers, and with the other tools."""

import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path
from typing import Annotated, Any

import pytest

from paxiom import (
    Bound,
    ConsensusMonitor,
    Fairness,
    Faults,
    Model,
    ModelError,
    Network,
    Requests,
    Subject,
    TransitionSystem,
    UnboundedRounds,
    Vary,
    Verdict,
    action,
    after_gst,
    always,
    check,
    eventually,
    leads_to,
    node_ids,
    values,
)
from paxiom.model_check.explore import engine
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.limits import INTERRUPTED
from paxiom.model_check.explore.liveness.check import check_states
from paxiom.model_check.explore.liveness.lasso import closes, fairness_constraints, verdict_on
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.rerun import shrink_violation
from paxiom.model_check.explore.result import Result
from paxiom.model_check.explore.transition_systems import audits, temporal
from paxiom.model_check.explore.walks.simulate import simulate
from paxiom.model_check.model.model import RAISED
from paxiom.model_check.traces.viewer.find import find
from paxiom.model_check.traces.viewer.session import Session
from paxiom.spec.property import Kind
from support.helpers.checkout import SOURCE
from support.helpers.command import Run, spawn
from support.helpers.random_behaviours import machine_of, run_machine
from support.helpers.watching import measure_always, script_seconds
from support.models.random.systems import random_system

RING = str(SOURCE / "examples" / "tla" / "token_ring.py")
DISTRIBUTED_TERMS = re.compile(
    r"\b(nodes?|timers?|fires?|network|messages?|faults?)\b", re.IGNORECASE
)


def summary(result: Result) -> tuple[object, ...]:
    counts = result.states, result.transitions, result.depth, result.actions, result.pruned
    temporal = result.liveness and result.liveness.properties
    is_safety = result.violation and not result.liveness
    length = len(result.violation.trace) if result.violation and is_safety else None
    return result.verdict, counts, result.examples, temporal, length


# --- against the other explorers ----------------------------------------------------------------


RANDOM_SEEDS = range(15)


@pytest.mark.thorough
@pytest.mark.parametrize("kind", Kind)
@pytest.mark.usefixtures("both_evaluations")
def test_random_systems_have_the_result_of_the_reference_explorer(
    kind: Kind, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(audits, "AUDIT_FIRST", 0)
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)
    verdicts = set()
    for seed in RANDOM_SEEDS:
        model = random_system(seed, kind)
        result = search(model)
        verdicts.add(result.verdict)
        assert result.explorer == "direct"
        expected = search(model, Options(reference=True))
        assert summary(result) == summary(expected), seed
        if result.liveness and expected.liveness:
            is_known = result.liveness.has_fair_behaviour
            if is_known or kind is not Kind.AT_TERMINAL_STATES:  # that check seeks no cycle
                assert is_known == expected.liveness.has_fair_behaviour, seed
        if result.violation and kind.is_liveness:
            trace = result.violation.trace
            assert closes(model, trace)
            assert not any(each.is_starved for each in fairness_constraints(model, trace))
            violated = next(prop for prop in model.properties if prop.name == result.violation.name)
            assert verdict_on(model, trace, violated) is Verdict.VIOLATED
    assert len(verdicts) > 1


@pytest.mark.thorough
@pytest.mark.parametrize("kind", [Kind.ALWAYS, Kind.LEADS_TO])
def test_neither_the_engine_nor_the_order_of_successors_changes_a_result(kind: Kind) -> None:
    def states(result: Result) -> list[object]:
        trace = result.violation and result.violation.trace
        return [trace.initial, *(step.target for step in trace.steps)] if trace else []

    for seed in range(6):
        result = search(model := random_system(seed, kind))
        reverse = search(random_system(seed, kind, reverse=True))
        assert (summary(reverse), states(reverse)) == (summary(result), states(result))
        assert engine.explore(model, Options(workers=1)).verdict is result.verdict


# --- a lock -------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Lock(TransitionSystem[frozenset[str]]):
    """A test-and-set lock. The state is the set of processes that hold it."""

    processes: tuple[str, ...] = values(3)
    admits: int = 1

    def initial(self) -> Iterator[frozenset[str]]:
        yield frozenset()

    @action(process=lambda self: self.processes)
    def acquire(self, holders: frozenset[str], process: str) -> Iterator[frozenset[str]]:
        if process not in holders and len(holders) < self.admits:
            yield holders | {process}

    @action
    def release(self, holders: frozenset[str]) -> Iterator[frozenset[str]]:
        for process in holders:
            yield holders - {process}


class StrongLock(Lock):
    """A process that finds the lock free infinitely often gets it."""

    @action(process=lambda self: self.processes, fairness=Fairness.STRONG)
    def acquire(self, holders: frozenset[str], process: str) -> Iterator[frozenset[str]]:
        yield from super().acquire(holders, process)


class StuckLock(Lock):
    """Nobody releases the lock."""

    def release(self, holders: frozenset[str]) -> Iterator[frozenset[str]]:
        yield from ()


@always
def mutual_exclusion(holders: frozenset[str]) -> bool:
    return len(holders) <= 1


@leads_to(after=lambda holders: not holders)
def a_enters(holders: frozenset[str]) -> bool:
    return "a" in holders


def lock(*, admits: Annotated[int, Vary(1, 2)] = 1) -> Model:
    return Model(protocol=Lock(admits=admits), properties=(mutual_exclusion,))


def test_fairness_applies_to_each_parameter_value_and_is_printed() -> None:
    weak, strong = (Model(protocol=each(), properties=(a_enters,)) for each in (Lock, StrongLock))
    assert check(weak).verdict is Verdict.VIOLATED
    assert (result := check(strong))
    assert (
        "weak fairness for release; strong fairness for acquire" in dict(result.details)["fairness"]
    )


@pytest.mark.parametrize("reference", [False, True])
def test_fairness_forces_a_change_but_no_particular_successor(*, reference: bool) -> None:
    """As in TLA+, a successor that equals the state does not count as a step."""

    def reaches_one(*successors: int) -> Verdict:
        model = counter(lambda number: () if number else successors)
        is_one = eventually(lambda number: number == 1)
        return check(replace(model, properties=(is_one,)), reference=reference).verdict

    assert (reaches_one(0, 1), reaches_one(1, 2)) == (Verdict.HOLDS, Verdict.VIOLATED)


def test_an_override_replaces_an_action_and_a_disabled_action_gives_a_warning() -> None:
    stuck = replace(lock(), protocol=StuckLock())
    assert search(stuck).warnings == ("action release is never taken: check its guard",)
    assert check(stuck, deadlock=True).summary == "deadlock freedom: stuttering after step 1"


def test_a_result_says_whether_purity_was_sampled() -> None:
    assert "sample" in str(check(lock()))
    assert "sample" not in str(check(lock(), reference=True))


def test_a_checkpoint_keeps_the_symmetry(tmp_path: Path) -> None:
    """The lock is free, or one of three processes holds it."""
    symmetric = replace(lock(), symmetry=(values(3),))
    assert (search(symmetric).states, search(symmetric, Options(symmetry=False)).states) == (2, 4)
    with pytest.raises(ModelError, match="make each process a Value"):
        check(replace(lock(), symmetry=(node_ids(3),)))
    assert check(symmetric, checkpoint=tmp_path, max_states=1).verdict is Verdict.INCOMPLETE
    assert search(symmetric, Options(resume=tmp_path)).states == 2


@pytest.mark.thorough
def test_random_walks_sweeps_hypothesis_and_the_explorer_find_a_violation() -> None:
    broken = lock(admits=2)
    violation = simulate(broken, Options(workers=1), walks=10).violation
    assert violation
    assert len(shrink_violation(broken, violation).trace) == 2
    assert check(lock, sweep=True, workers=1).verdict is Verdict.VIOLATED
    assert find(Session(broken), "mutual exclusion", [])[0] == "violation found"
    with pytest.raises(AssertionError, match=r"acquire\([abc]\)"):
        run_machine(machine_of(broken))


# --- limits and wrong models --------------------------------------------------------------------


def counter(successors: Callable[[int], Any], starts: Callable[[], Any] = lambda: [0]) -> Model:
    class Counter(TransitionSystem[Any]):
        def initial(self) -> Iterator[Any]:
            yield from starts()

        @action
        def add(self, number: int) -> Iterator[Any]:
            yield from successors(number)

    return Model(protocol=Counter(), properties=(), accept=("no property",))


LATE = 2 * audits.AUDIT_FIRST  # a state of the counter that is not in the sample


@pytest.fixture
def small_sample(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)


def late(successors: Callable[[], Any]) -> Model:
    return counter(lambda number: [number + 1] if number < LATE else successors())


@pytest.mark.usefixtures("small_sample")
def test_an_exception_outside_the_sample_is_a_violation() -> None:
    violation = search(late(lambda: [LATE // 0])).violation
    assert violation
    assert (violation.name, len(violation.trace)) == (RAISED, LATE + 1)


@pytest.mark.usefixtures("small_sample")
def test_a_counterexample_is_checked_for_purity_outside_the_sample() -> None:
    model = late(lambda: [next(iter({-1, -2}))])
    assert check(model)
    with pytest.raises(ModelError, match="depends on the order of a set"):
        check(replace(model, properties=(always(lambda number: number >= 0),)))


@pytest.mark.parametrize("last", [lambda: [next(iter({-1, -2}))], lambda: [-1, -1.0]])
def test_every_state_of_a_small_system_is_audited(last: Callable[[], Any]) -> None:
    with pytest.raises(ModelError, match=r"order of a set|equals a different value"):
        check(counter(lambda n: last() if n == 200 else [n + 1] * (n >= 0)))


@pytest.mark.usefixtures("small_sample")
@pytest.mark.parametrize("impure", [audits.AUDIT_FIRST - 1, LATE + 1], ids=["early", "periodic"])
def test_a_large_system_is_audited_in_its_first_states_and_then_periodically(
    impure: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(audits, "AUDIT_EVERY", LATE + 2)

    with pytest.raises(ModelError, match="order of a set"):
        check(counter(lambda n: [next(iter({-1, -2}))] if n == impure else [n + 1] * (n >= 0)))


@pytest.mark.usefixtures("small_sample")
@pytest.mark.parametrize("targets", [(0, 1), (-1, -2)], ids=["known values", "new values"])
def test_the_first_state_that_takes_an_action_is_audited(targets: tuple[int, int]) -> None:
    class Jumping(TransitionSystem[int]):
        def initial(self) -> Iterator[int]:
            yield 0

        @action
        def add(self, number: int) -> Iterator[int]:
            if 0 <= number < LATE:
                yield number + 1

        @action
        def jump(self, number: int) -> Iterator[int]:
            if number == LATE:
                yield next(iter({*targets}))

    with pytest.raises(ModelError, match="order of a set"):
        check(Model(protocol=Jumping(), properties=()))


def test_hidden_state_in_an_action_is_rejected() -> None:
    seen: list[int] = []

    def successors(number: int) -> list[int]:
        seen.append(number)
        return [len(seen) % 2]

    with pytest.raises(ModelError, match=r"keeps state|two outputs"):
        check(counter(successors))


@pytest.mark.parametrize(
    ("model", "complaint"),
    [
        (counter(lambda _: (), starts=list), "initial"),
        (counter(lambda _: (), starts=lambda: [[0]]), "not an immutable value"),
        (late(lambda: [[0]]), "not an immutable value"),
        (late(lambda: [f"a new value in state {LATE}", [0]]), "not an immutable value"),
        (counter(lambda _: [1, True]), "equals a different value"),
        (replace(late(list), bounds=(Bound("positive", lambda n: n > 0),)), "outside the bound"),
        (replace(late(list), properties=(always(lambda n: n < LATE or n),)), "neither true nor"),
        pytest.param(late(count), "add", marks=pytest.mark.thorough),
    ],
)
@pytest.mark.usefixtures("small_sample")
def test_a_wrong_system_is_rejected(model: Model, complaint: str) -> None:
    with pytest.raises(ModelError, match=complaint):
        check(model)


@pytest.mark.parametrize(
    "changes",
    [
        {"network": Network(lossy=True)},
        {"faults": Faults(crash_stops=1)},
        {"requests": Requests(nodes=node_ids(1), commands=(1,))},
        {"monitor": ConsensusMonitor()},
        {"skew": 1},
        {"rounds": UnboundedRounds(current=len)},
        {"properties": (always(Subject.PAIR)(lambda *_: False),)},
    ],
    ids=lambda changes: next(iter(changes)),
)
def test_the_environment_of_a_distributed_protocol_is_rejected(changes: dict[str, Any]) -> None:
    with pytest.raises(ModelError, match="TransitionSystem"):
        replace(lock(), **changes)


def test_wrong_declarations_are_rejected() -> None:
    def start(_self: object, _state: int, i: int) -> Iterator[int]:
        yield i

    with pytest.raises(ModelError, match="does not support after_gst"):
        after_gst(lock(), a_enters)
    with pytest.raises(TypeError, match="yields states"):
        action(lambda _, state: state)
    with pytest.raises(TypeError, match="one parameter for each keyword"):
        action(j=range(2))(start)
    with pytest.raises(TypeError, match="rename it"):
        type("Clash", (Lock,), {"start": action(i=range(2))(start)})


@pytest.mark.parametrize("name", ["nodes", "start", "timers", "fire", "fairness"])
def test_an_override_that_the_direct_search_would_bypass_is_rejected(name: str) -> None:
    member = {name: ("a", "b") if name == "nodes" else lambda *_: Fairness.STRONG}
    for bases, members in (((Lock,), member), ((type("Mixin", (), member), Lock), {})):
        with pytest.raises(TypeError, match=f"Clash.{name}: TransitionSystem defines"):
            type("Clash", bases, members)


@pytest.mark.parametrize(("domain", "complaint"), [(count, "finite"), (lambda: "pq", "collection")])
def test_a_wrong_domain_is_rejected(domain: Callable[[], Any], complaint: str) -> None:
    def pick(_self: object, _state: int, i: int) -> Iterator[int]:
        yield i

    with pytest.raises(TypeError, match=complaint):
        action(i=domain())(pick)
    system = type("Picking", (Lock,), {"pick": action(i=lambda _: domain())(pick)})
    with pytest.raises(ModelError, match=complaint):
        check(Model(protocol=system(), properties=()))


def test_an_action_that_returns_a_state_is_rejected() -> None:
    class Returning(Lock):
        def release(self, holders: frozenset[str]) -> Any:
            yield holders
            return frozenset()

    with pytest.raises(ModelError, match=r"release .* returns a value"):
        check(replace(lock(), protocol=Returning()))


def test_limits_stop_the_search_and_the_liveness_check() -> None:
    assert (
        check(counter(lambda n: [n + 1]), max_states=30).stopped == "reached the limit of 30 states"
    )
    result = check(replace(lock(), properties=(a_enters,)), max_memory=1)
    assert result.verdict is Verdict.INCOMPLETE


def test_the_time_limit_stops_the_liveness_check(monkeypatch: pytest.MonkeyPatch) -> None:
    def check_late(*arguments: Any) -> Any:
        script_seconds(monkeypatch, lambda: 10**6)
        return check_states(*arguments)

    measure_always(monkeypatch)
    monkeypatch.setattr(temporal, "check_states", check_late)
    result = search(replace(lock(), properties=(a_enters,)), Options(max_seconds=1000))

    assert (result.verdict, result.stopped) == (Verdict.INCOMPLETE, "reached 1000 seconds")


@pytest.mark.parametrize("reference", [False, True])
def test_an_interrupted_liveness_check_is_incomplete(*, reference: bool) -> None:
    def interrupted(number: int) -> bool:
        if number == LATE:
            raise KeyboardInterrupt
        return False

    model = counter(lambda number: [min(number + 1, LATE)])
    result = check(replace(model, properties=(eventually(interrupted),)), reference=reference)

    assert (result.verdict, result.stopped) == (Verdict.INCOMPLETE, INTERRUPTED)


# --- the command line ---------------------------------------------------------------------------


@pytest.mark.thorough
def test_a_lasso_is_shown_replayed_and_exported_without_distributed_terms(paxiom: Run) -> None:
    target = RING, "--machines=4", "--values=2"
    found = paxiom("check", *target, "--trace", "found.json")
    replayed = paxiom("replay", "found.json", *target)
    exported = paxiom("show", "found.json", "--format", "mermaid")
    assert (found.code, replayed.code, exported.code) == (1, 1, 0)
    for ran in (found, replayed, exported):
        assert "move(0)" in ran.out
        assert not DISTRIBUTED_TERMS.search(ran.out)


@pytest.mark.thorough
def test_a_counterexample_does_not_depend_on_the_hash_seed(tmp_path: Path) -> None:
    (tmp_path / "pick.py").write_text(
        "from paxiom import Model, TransitionSystem, action, always\n"
        "class Pick(TransitionSystem):\n"
        "    def initial(self): yield from set('abcdef')\n"
        "    @action(i={'x', 'y', 'z'})\n"
        "    def pick(self, text, i): yield from (text + each for each in set('abcdef'))\n"
        "model = Model(protocol=Pick(), properties=(always(lambda text: len(text) < 2),))\n"
    )
    first, second = (
        spawn("check", "pick.py", "--json", cwd=tmp_path, PYTHONHASHSEED=seed) for seed in "12"
    )
    assert json.loads(first.out)["trace"] == json.loads(second.out)["trace"] is not None

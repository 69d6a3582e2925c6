"""A complete search is VACUOUS if it never evaluated a comparison in an invariant."""

import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import product
from pathlib import Path
from typing import Any

import pytest
from inline_snapshot import snapshot

from paxiom import (
    Model,
    NodeId,
    Protocol,
    Report,
    Step,
    Subject,
    TransitionSystem,
    Value,
    Verdict,
    action,
    after_gst,
    always,
    check,
    node_ids,
    simulate,
    suite,
    values,
)
from paxiom.model_check.explore.transition_systems import audits, batched
from paxiom.model_check.explore.transition_systems.actions import Actions
from paxiom.model_check.targets.load import import_file
from support.helpers.command import Run

pytestmark = pytest.mark.usefixtures("plain_first")

NODES = node_ids(2)
Counts = tuple[int, ...]
Predicate = Callable[[Counts], bool]


@dataclass(frozen=True)
class Counter(Protocol[int, None]):
    """Each of two nodes counts up to the limit."""

    limit: int
    nodes: tuple[NodeId, ...] = NODES

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def timers(self, state: int) -> tuple[str, ...]:
        return ("add",) if state < self.limit else ()

    def fire(self, state: int, timer: object) -> Step[int]:
        return Step(state + 1)


@dataclass(frozen=True)
class Counters(TransitionSystem[Counts]):
    """The same with shared variables."""

    limit: int

    def initial(self) -> Iterator[Counts]:
        yield 0, 0

    @action
    def add(self, counts: Counts) -> Iterator[Counts]:
        first, second = counts
        yield min(first + 1, self.limit), second
        yield first, min(second + 1, self.limit)


def with_nodes(predicate: Predicate, limit: int = 2) -> Model:
    return Model(protocol=Counter(limit), properties=(always(Subject.NODES)(predicate),))


def with_variables(predicate: Predicate, limit: int = 2) -> Model:
    return Model(protocol=Counters(limit), properties=(always(predicate),))


both_styles = pytest.mark.parametrize("style", [with_nodes, with_variables])
Style = Callable[..., Model]


def unevaluated(report: Report) -> list[str]:
    """Return the comparisons that a report names."""
    about_vacuity = (part.summary for part in report.parts if "hold vacuously: " in part.summary)
    return [text.partition("vacuously: ")[2].rpartition(" (")[0] for text in about_vacuity]


# Each of these invariants evaluates its last comparison only once a count is 3.


def conjunction(counts: Counts) -> bool:
    return not (counts[0] == 3 and counts[1] > 99)


def chain(counts: Counts) -> bool:
    return not 3 <= counts[1] > 99


def early_return(counts: Counts) -> bool:
    if 3 not in counts:
        return True
    return not counts[1] > 99


def comprehension(counts: Counts) -> bool:
    return not any(counts[1] > 99 for each in counts if each == 3)


def nested_function(counts: Counts) -> bool:
    def is_huge(_: int) -> bool:
        return counts[1] > 99

    return not [*filter(is_huge, {3} & {*counts})]


def guard(counts: Counts) -> bool:
    match counts:
        case (3, _) if counts[1] > 99:
            return False
        case _:
            return True


def assertion(counts: Counts) -> bool:
    for _ in range(max(counts) - 2):
        assert not counts[1] > 99
    return True


FORMS = [conjunction, chain, early_return, comprehension, nested_function, guard, assertion]


@both_styles
@pytest.mark.parametrize("predicate", FORMS)
def test_only_a_comparison_that_never_ran_is_named(style: Style, predicate: Predicate) -> None:
    vacuous = check(style(predicate, limit=2))
    exercised = check(style(predicate, limit=3))

    assert (vacuous.verdict, unevaluated(vacuous)) == (Verdict.VACUOUS, ["counts[1] > 99"])
    assert (exercised.verdict, exercised.warnings) == (Verdict.HOLDS, ())


@pytest.mark.usefixtures("by_columns")
@pytest.mark.parametrize("predicate", FORMS)
def test_columns_show_which_comparisons_ran(
    predicate: Predicate, monkeypatch: pytest.MonkeyPatch
) -> None:
    """No audit may evaluate the comparison in their place."""
    monkeypatch.setattr(Actions, "audit", lambda *_: 1)
    monkeypatch.setattr(batched, "require_faithful_copies", lambda *_: None)

    test_only_a_comparison_that_never_ran_is_named(with_variables, predicate)


@pytest.mark.usefixtures("by_columns")
@pytest.mark.parametrize("first", [0, 5, 7, 12])
def test_columns_find_the_only_state_that_evaluates_a_comparison(
    first: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    def in_one_state(counts: Counts) -> bool:
        return not (counts == (first, 12 - first) and counts[1] > 99)

    monkeypatch.setattr(Actions, "audit", lambda *_: 1)
    monkeypatch.setattr(batched, "require_faithful_copies", lambda *_: None)

    assert check(with_variables(in_one_state, limit=12)).verdict is Verdict.HOLDS


@pytest.mark.parametrize("options", [{"reference": True}, {"workers": 2}, {"reduce": False}])
@pytest.mark.usefixtures("compiled")
def test_each_explorer_agrees(options: dict[str, Any]) -> None:
    assert unevaluated(check(with_nodes(conjunction, 2), **options)) == ["counts[1] > 99"]
    assert unevaluated(check(with_nodes(conjunction, 3), **options)) == []


def test_an_invariant_after_gst_is_covered() -> None:
    before = Model(protocol=Counter(2), properties=())

    report = check(after_gst(before, always(Subject.NODES)(conjunction)))

    assert unevaluated(report) == ["counts[1] > 99"]


@both_styles
def test_a_user_who_means_it_evaluates_the_comparison_first_or_elsewhere(style: Style) -> None:
    def first(counts: Counts) -> bool:
        is_huge = counts[1] > 99
        return not (counts[0] == 3 and is_huge)

    def elsewhere(counts: Counts) -> bool:
        return conjunction(counts)

    for predicate in (first, elsewhere):
        report = check(style(predicate))

        assert (report.verdict, report.warnings) == (Verdict.HOLDS, ())


def in_an_assertion(counts: Counts) -> bool:
    assert max(counts) < 9, [each for each in counts if each >= 9]
    return True


def in_an_exception(counts: Counts) -> bool:
    if max(counts) > 8:
        raise ValueError([each for each in counts if each > 8])
    return True


def in_a_log(counts: Counts, is_on: bool = NODES[0] != NODES[1]) -> bool:  # noqa: FBT001
    if max(counts) > 8 and is_on:
        sys.stderr.write(str([each for each in counts if each > 8]))
        return False
    return True


def before_an_exception(counts: Counts) -> bool:
    if max(counts) > 8:
        large = [each for each in counts if each > 8]
        raise AssertionError(large)
    return True


def after_an_early_return(counts: Counts) -> bool:
    if max(counts) < 9:
        return True
    large = [each for each in counts if each > 8]
    raise AssertionError(large)


def in_a_case(counts: Counts) -> bool:
    match max(counts):
        case 9:
            large = [each for each in counts if each > 8]
            raise AssertionError(large)
        case _:
            return True


def between_a_typo_and_an_exception(counts: Counts) -> bool:
    if max(counts) > 8:
        if min(counts) == 0:
            return True
        raise AssertionError(counts)
    return True


@pytest.mark.usefixtures("both_evaluations")
def test_a_comparison_that_can_avert_an_exception_is_expected_to_run() -> None:
    report = check(with_variables(between_a_typo_and_an_exception))

    assert unevaluated(report) == ["min(counts) == 0"]


@pytest.mark.parametrize(
    "predicate",
    [
        in_an_assertion,
        in_an_exception,
        in_a_log,
        before_an_exception,
        after_an_early_return,
        in_a_case,
    ],
)
@pytest.mark.usefixtures("both_evaluations")
def test_a_message_about_a_failure_is_not_expected_to_run(predicate: Predicate) -> None:
    report = check(with_variables(predicate))

    assert (report.verdict, report.warnings) == (Verdict.HOLDS, ())


@pytest.mark.thorough
@both_styles
def test_an_unfinished_search_and_random_walks_cannot_tell(style: Style) -> None:
    stopped = check(style(conjunction), max_states=3, reference=True)
    walked = simulate(style(conjunction), walks=5, workers=1)

    assert (stopped.verdict, unevaluated(stopped)) == (Verdict.INCOMPLETE, [])
    assert not any("vacuously" in warning for warning in stopped.warnings)
    assert (walked.verdict, unevaluated(walked)) == (Verdict.INCOMPLETE, ["counts[1] > 99"])


@both_styles
def test_a_tracer_is_not_disturbed(style: Style) -> None:
    """Debuggers and coverage.py install such a function."""
    lines = set[int]()

    def tracer(frame: Any, _event: str, _argument: object) -> Any:
        if frame.f_code is early_return.__code__:
            lines.add(frame.f_lineno)
            return tracer
        return None

    previous = sys.gettrace()
    sys.settrace(tracer)
    try:
        report = check(style(early_return))
        assert sys.gettrace() is tracer
    finally:
        sys.settrace(previous)

    assert unevaluated(report) == ["counts[1] > 99"]
    assert early_return.__code__.co_firstlineno + 2 in lines


@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        (("--limit 1", "--limit 2"), ["counts[1] > 99"]),
        (("--limit 2", "--limit 3"), []),
        (("--limit 3", "--limit 2"), []),
        pytest.param(("--limit 2", "--limit 3 --walks 5"), [], marks=pytest.mark.thorough),
        pytest.param(("--limit 2 --walks 5",), ["counts[1] > 99"], marks=pytest.mark.thorough),
    ],
)
@both_styles
def test_a_suite_has_the_finding_only_if_no_row_evaluated_it(
    style: Style, rows: tuple[str, ...], expected: list[str]
) -> None:
    @suite(*rows)
    def model(limit: int = 1) -> Model:
        return style(conjunction, limit)

    assert unevaluated(check(model, suite=True, workers=1)) == expected


def only_at_the_start(counts: Counts) -> bool:
    return not (counts == (0, 1) and counts[1] > 99)


@pytest.mark.thorough
@both_styles
@pytest.mark.usefixtures("compiled")
def test_a_resumed_search_knows_the_earlier_states(style: Style, tmp_path: Path) -> None:
    outcomes = {only_at_the_start: (Verdict.HOLDS, 0), never: (Verdict.VACUOUS, 1)}
    for predicate, expected in outcomes.items():
        model = style(predicate, limit=30)
        directory = tmp_path / predicate.__name__
        assert not check(model, max_states=200, checkpoint=directory)

        resumed = check(model, resume=directory)

        assert (resumed.verdict, len(unevaluated(resumed))) == expected


def never(counts: Counts) -> bool:
    return not (counts[0] < 0 and counts[1] > 99)


def in_one_late_state(counts: Counts) -> bool:
    return not (counts == (7, 6) and counts[1] > 99)


@pytest.mark.thorough
def test_workers_report_what_they_evaluate(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("START_STATES", "START_SECONDS", "STATES_PER_LESSON"):
        monkeypatch.setattr(batched, name, 0)
    monkeypatch.setattr(batched, "MIN_BATCH", 3)
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)

    for predicate, expected in ((in_one_late_state, 0), (never, 1)):
        report = check(with_variables(predicate, limit=12), workers=2)

        assert "2 workers" in dict(report.details)["explorer"]
        assert len(unevaluated(report)) == expected


PROCESSES = values(2)


@dataclass(frozen=True)
class Lock(TransitionSystem[frozenset[Value]]):
    """One process may take the lock."""

    def initial(self) -> Iterator[frozenset[Value]]:
        yield frozenset()

    @action
    def acquire(self, holders: frozenset[Value]) -> Iterator[frozenset[Value]]:
        if not holders:
            yield from (frozenset({process}) for process in PROCESSES)


@pytest.mark.parametrize(("one", "other"), [PROCESSES, PROCESSES[::-1]])
@pytest.mark.usefixtures("both_evaluations")
def test_symmetry_hides_no_comparison(one: Value, other: Value) -> None:
    """The search visits only one of the two states in which a process holds the lock."""

    @always
    def exclusion(holders: frozenset[Value]) -> bool:
        return not (one in holders and other in holders)

    report = check(Model(protocol=Lock(), properties=(exclusion,), symmetry=(PROCESSES,)))

    assert report.counts
    assert (report.verdict, report.counts.states, report.warnings) == (Verdict.HOLDS, 2, ())


ELECTION = """
from dataclasses import dataclass
from paxiom import *

@dataclass(frozen=True)
class Election(Protocol):
    nodes: tuple = node_ids(2)

    def start(self, node):
        return Step((node, "follower"))

    def timers(self, state):
        return ["win"] if "follower" in state else []

    def fire(self, state, timer):
        return Step((state[0], "leader"))

@always(Subject.PAIR)
def one_leader(a, b):
    return not a == b == "leader"

model = Model(protocol=Election(), properties=(one_leader,))  # it lacks observe=
"""


def test_the_command_fails_and_names_the_invariant_and_the_line(paxiom: Run) -> None:
    Path("election.py").write_text(ELECTION)

    ran = paxiom("check", "election.py")

    assert ran.code == 1
    assert " ".join(ran.out.partition("  otherwise")[0].split()) == snapshot(
        "VACUOUS Election: 'one leader' may hold vacuously: b == 'leader' (election.py:20) was never evaluated An earlier condition never lets it run: check the spelling in that condition, observe= and the bounds. If only a violation could let it run, assign its result to a variable before that condition."
    )


@pytest.mark.parametrize(
    ("old", "new"),
    [*product(['a == b == "leader"'], ['a != b or b == "x"', "("]), ("one_leader(a", "renamed(a")],
)
@pytest.mark.usefixtures("paxiom")
def test_it_is_silent_if_the_file_was_edited(old: str, new: str) -> None:
    file = Path("edited.py")
    file.write_text(ELECTION)
    model = import_file(file).model
    file.write_text(ELECTION.replace(old, new))

    report = check(model)

    assert (report.verdict, report.warnings) == (Verdict.HOLDS, ())

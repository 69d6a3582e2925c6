"""The random walks of a transition system, against the reference explorer and the search."""

import gc
import json
import signal
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from itertools import count, product
from pathlib import Path
from typing import Any, NamedTuple

import msgspec
import pytest
from frozendict import frozendict

from paxiom import (
    Bound,
    Model,
    ModelError,
    TransitionSystem,
    UserError,
    Verdict,
    action,
    always,
    check,
    eventually,
    reachable,
    replay,
    simulate,
    step,
)
from paxiom.model_check.base.json_values import sort_key, to_json
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.transition_systems import audits, batched, questions
from paxiom.model_check.explore.transition_systems.actions import Actions
from paxiom.model_check.explore.transition_systems.batches import Expander
from paxiom.model_check.explore.transition_systems.code_arrays import Indices
from paxiom.model_check.explore.transition_systems.ordering import state_order
from paxiom.model_check.explore.walks import direct, lockstep, serial
from paxiom.model_check.explore.walks import simulate as random_walks
from paxiom.model_check.model.model import RAISED
from paxiom.model_check.semantics.global_state import initial_states
from paxiom.spec.property import Kind
from support.helpers.checkout import SOURCE
from support.helpers.command import Run, spawn
from support.helpers.findings import accepting_findings
from support.helpers.watching import measure_always
from support.models.random.systems import random_system
from support.oracles.reference_walks import is_counterexample, possible

TWO_PHASE = str(SOURCE / "benchmarks" / "two_phase_shared.py")

Edge = tuple[int, str, int]  # a state, an action instance, and a successor


def system(successors: Callable[[Any], Any], *properties: Any, start: Any = 0) -> Model:
    class Single(TransitionSystem[Any]):
        def initial(self) -> Iterator[Any]:
            yield start

        @action
        def move(self, state: Any) -> Iterator[Any]:
            yield from successors(state)

    return Model(protocol=Single(), properties=properties)


def counting(number: int) -> list[int]:
    return [number + 1]


@pytest.fixture
def only_rounds(monkeypatch: pytest.MonkeyPatch) -> None:
    """Take every step in a round, and evaluate even the smallest block by columns."""
    monkeypatch.setattr(direct, "FIRST_WORK", 0)
    monkeypatch.setattr(direct, "MIN_WALKS", 1)
    monkeypatch.setattr(direct, "COST_OF_PLAIN_CALL", 1e-9)
    monkeypatch.setattr(questions, "MIN_LANES", 1)


@pytest.fixture(params=["singly", "in rounds"])
def both_ways(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    if request.param == "singly":
        monkeypatch.setattr(direct, "MIN_WALKS", lockstep.MAX_WALKS + 1)
    else:
        request.getfixturevalue("only_rounds")


# --- against the reference explorer -------------------------------------------------------------


def reference_graph(model: Model) -> tuple[set[int], set[Edge]]:
    """Return the initial states, and the reachable steps that change a state."""
    pending = list(initial_states(model))
    starts = {state.locals[0].state for state in pending}
    seen = set(pending)
    edges = set()
    while pending:
        state = pending.pop()
        for taken in possible(model, state):
            target = taken.target
            assert target
            if target != state:
                edges.add((state.locals[0].state, repr(taken.event), target.locals[0].state))
            if target not in seen:
                seen.add(target)
                pending.append(target)
    return starts, edges


def recorded_walks(model: Model, **arguments: Any) -> list[tuple[int, list[Edge]]]:
    """Return the initial state and the steps of each walk of a simulation."""
    walks: list[tuple[int, list[Edge]]] = []
    of_round: list[list[Edge]] = []
    events = Actions(model.without_caches()).events

    class Recording(direct._DirectWalker):  # noqa: SLF001 - a result keeps no walk
        def _walk_from(self, state: Any, taken: int = 0) -> Any:
            assert not taken
            walks.append((state, []))
            return super()._walk_from(state)

        def _take(self, state: Any, move: Any) -> Any:
            number, after = move
            walks[-1][1].append((state, repr(events[number]), after))
            return super()._take(state, move)

    class RecordingRound(lockstep.Round):
        def __init__(self, expander: Expander, starts: list[Any], seed: int) -> None:
            super().__init__(expander, starts, seed)
            of_round[:] = [[] for _ in starts]
            walks.extend(zip(starts, of_round, strict=True))

        def advance(self, choices: lockstep.Choices) -> Indices:
            sources = dict(self.unfinished())
            taken = super().advance(choices)
            for (walk, target), number in zip(self.unfinished(), taken, strict=True):
                of_round[walk].append((sources[walk], repr(events[number]), target))
            return taken

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(direct, "Round", RecordingRound)
        patch.setattr(direct, "_DirectWalker", Recording)
        random_walks.simulate(model, **arguments)
    return walks


@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize("seed", range(12))
def test_the_walks_are_the_behaviours_of_the_reference_explorer(seed: int) -> None:
    model = replace(random_system(seed, Kind.ALWAYS), properties=())
    starts, edges = reference_graph(model)
    can_change = {source for source, _, _ in edges}

    walks = recorded_walks(model, walks=200, depth=12)

    assert {start for start, _ in walks} == starts
    assert {edge for _, steps in walks for edge in steps} == edges
    for start, steps in walks:
        states = [start, *(target for _, _, target in steps)]
        assert [source for source, _, _ in steps] == states[:-1]
        assert len(steps) == 12 or states[-1] not in can_change


@pytest.mark.thorough
@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize("kind", [Kind.ALWAYS, Kind.STEP, Kind.REACHABLE])
def test_the_walks_of_a_small_system_find_what_the_reference_explorer_finds(kind: Kind) -> None:
    outcomes = set()
    for seed in range(20):
        model = random_system(seed, kind)
        expected = accepting_findings(check, model, reference=True)
        result = random_walks.simulate(model, walks=150, depth=12)
        outcomes.add(bool(expected))

        assert bool(result) == bool(expected), seed
        if result.violation:
            name = result.violation.name
            assert check(model, properties=[name], reference=True).violated == name
            assert is_counterexample(model, result.violation)
        elif expected.counts:
            assert result.states == expected.counts.states
            assert result.actions.keys() == expected.counts.actions.keys()
            assert result.pruned.keys() == expected.counts.pruned.keys()
    assert outcomes == {True, False}


@dataclass(frozen=True)
class Choices(TransitionSystem[str]):
    """Of the three instances that change the state, one has four successors."""

    def initial(self) -> Iterator[str]:
        yield "start"

    @action(letters=("a", "b", "cdef", ""))
    def choose(self, state: str, letters: str) -> Iterator[str]:
        if state == "start":
            yield from letters

    @action
    def wait(self, state: str) -> Iterator[str]:
        yield state


@pytest.mark.usefixtures("both_ways")
def test_each_successor_is_equally_likely() -> None:
    walks = recorded_walks(Model(protocol=Choices(), properties=()), walks=2_400, depth=1)
    ends = Counter(target for _, [(_, _, target)] in walks)

    assert ends == pytest.approx(dict.fromkeys("abcdef", 400), abs=55)  # 3 standard deviations


@dataclass(frozen=True)
class Commit(TransitionSystem[frozenset[object]]):
    """One action lets any of twelve participants prepare, and another one aborts."""

    def initial(self) -> Iterator[frozenset[object]]:
        yield frozenset()

    @action
    def prepare(self, state: frozenset[object]) -> Iterator[frozenset[object]]:
        if "aborted" not in state:
            yield from (state | {number} for number in range(12) if number not in state)

    @action
    def abort(self, state: frozenset[object]) -> Iterator[frozenset[object]]:
        yield state | {"aborted"}


@pytest.mark.usefixtures("both_ways")
def test_a_single_abort_does_not_end_most_walks_early() -> None:
    """All prepare in one of 13 walks. With equally likely actions, it would be one of 4,096."""
    some_lag = always(lambda state: not state >= set(range(12)))
    assert simulate(Model(protocol=Commit(), properties=(some_lag,)), walks=100).violated


# --- what is checked ----------------------------------------------------------------------------


@pytest.mark.usefixtures("both_ways")
def test_a_step_that_changes_nothing_is_checked_and_counts_as_taken() -> None:
    model = Model(protocol=Choices(), properties=(always(lambda state: state != "z"),))
    changes = step(lambda before, after: before != after or before == "start")

    assert random_walks.simulate(model, walks=20).actions.keys() == {"choose", "wait"}
    report = simulate(replace(model, properties=(changes,)), walks=1)
    assert report.trace
    assert len(report.trace.steps) == 2


@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize(("depth", "is_found"), [(6, False), (7, True)])
@pytest.mark.parametrize(
    "model",
    [
        system(counting, always(lambda number: number != 7)),
        system(counting, step(lambda _, after: after != 7)),
        system(lambda number: [number + 1 + 0 // (6 - number)], always(lambda number: number >= 0)),
    ],
    ids=["invariant", "action property", "exception"],
)
def test_the_last_step_of_a_walk_is_checked(model: Model, depth: int, *, is_found: bool) -> None:
    assert bool(simulate(model, walks=1, depth=depth).violated) == is_found


@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize(("depth", "verdict"), [(6, Verdict.INCOMPLETE), (7, Verdict.PASSED)])
def test_a_goal_must_be_reached(depth: int, verdict: Verdict) -> None:
    model = system(counting, reachable(lambda number: number == 7))
    assert simulate(model, walks=1, depth=depth).verdict is verdict


@pytest.mark.usefixtures("both_ways")
def test_only_the_first_state_beyond_a_bound_is_checked() -> None:
    properties = (
        replace(always(lambda number: number <= 3), name="state"),
        replace(step(lambda _, after: after <= 3), name="step"),
    )
    bound = Bound("small", lambda number: number < 3)
    report = simulate(replace(system(counting, *properties), bounds=(bound,)), walks=5)

    assert report.verdict is Verdict.PASSED
    assert "pruned 5 transitions" in report.text()
    tight = replace(always(lambda number: number < 3), name="tight")
    assert simulate(replace(system(counting, tight), bounds=(bound,)), walks=5).violated == "tight"


@pytest.mark.usefixtures("both_ways")
def test_a_counterexample_is_shrunk_and_replays() -> None:
    """A step of -1 or 1 cannot be removed alone, because the step after it would be disabled."""

    def wander(number: int) -> list[int]:
        return [max(number - 1, 0), number + 1]

    model = system(wander, always(lambda number: number < 12))
    report = simulate(model, walks=1, depth=10_000)

    assert report.trace
    assert len(report.trace.steps) == 12
    assert replay(model, report.trace).violated == report.violated


@dataclass(frozen=True)
class Switches(TransitionSystem[frozenset[int]]):
    """Turning on the switch 2 raises an exception once 0 and 1 are on."""

    def initial(self) -> Iterator[frozenset[int]]:
        yield frozenset()

    @action(switch=range(30))
    def turn_on(self, state: frozenset[int], switch: int) -> Iterator[frozenset[int]]:
        assert switch != 2 or not state >= {0, 1}
        yield state | {switch}


@pytest.mark.usefixtures("both_ways")
def test_the_needless_steps_before_an_exception_are_removed() -> None:
    report = simulate(Model(protocol=Switches(), properties=()), walks=50)

    assert report.violated == RAISED
    assert report.trace
    assert len(report.trace.steps) == 3


# --- audits -------------------------------------------------------------------------------------

LATE = audits.AUDIT_FIRST + 1  # a state of a counter that is in no small sample


def late(successors: Callable[[], Any], *properties: Any) -> Model:
    return system(lambda number: [number + 1] if number != LATE else successors(), *properties)


@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize(
    ("model", "complaint"),
    [
        (late(lambda: [[0]]), "not an immutable value"),
        (late(lambda: [[0], [1]]), "not an immutable value"),
        (late(list, always(lambda number: number < LATE or number)), "neither true nor"),
        (late(lambda: [next(iter({-1, -2}))], always(lambda n: n >= 0)), "order of a set"),
        (replace(late(list), bounds=(Bound("positive", lambda n: n > 0),)), "outside the bound"),
        pytest.param(late(count), "move", marks=pytest.mark.thorough),
    ],
)
def test_a_wrong_system_is_rejected_outside_the_sample(
    model: Model, complaint: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)
    with pytest.raises(ModelError, match=complaint):
        simulate(model, walks=1, depth=LATE + 1)


def test_every_state_of_a_small_system_is_audited_as_in_the_search() -> None:
    model = system(lambda number: [next(iter({-1, -2}))] if number == 250 else [abs(number) + 1])
    with pytest.raises(ModelError, match="order of a set"):
        simulate(model, walks=1, depth=260)


@pytest.mark.usefixtures("both_ways")
def test_the_first_step_of_an_action_is_audited(monkeypatch: pytest.MonkeyPatch) -> None:
    class Rare(TransitionSystem[int]):
        def initial(self) -> Iterator[int]:
            yield 0

        @action
        def add(self, number: int) -> Iterator[int]:
            if 0 <= number < LATE:
                yield number + 1

        @action
        def pick(self, number: int) -> Iterator[int]:
            if number == LATE:
                yield next(iter({-1, -2}))

    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)
    with pytest.raises(ModelError, match="order of a set"):
        simulate(Model(protocol=Rare(), properties=()), walks=1)


@pytest.mark.usefixtures("both_ways")
def test_a_variable_that_an_action_changes_is_rejected() -> None:
    known: dict[int, int] = {}

    def remembering(number: int) -> list[int]:
        return [known.setdefault(number, number + 1)]

    with pytest.raises(ModelError, match="may cache only with functools"):
        simulate(system(remembering), walks=2, depth=3)


# --- memory, limits and options -----------------------------------------------------------------


@dataclass(frozen=True)
class Tracked:
    """A state that can be told from all other objects in memory."""

    number: int


def test_the_states_of_earlier_walks_are_freed(monkeypatch: pytest.MonkeyPatch) -> None:
    alive = {}

    def count_alive(progress: Progress) -> None:
        if progress.walks in (10, 39) and progress.walks not in alive:
            alive[progress.walks] = sum(type(value) is Tracked for value in gc.get_objects())

    def branch(state: Tracked) -> list[Tracked]:
        return [Tracked(2 * state.number), Tracked(2 * state.number + 1)]

    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)
    measure_always(monkeypatch)
    monkeypatch.setattr(serial, "MAX_FINGERPRINTS", 500)
    model = system(branch, start=Tracked(1))
    report = simulate(model, walks=40, depth=40, on_progress=count_alive)

    assert alive[39] < alive[10] + 100  # of about 2,000 new states
    assert "at least 500 distinct" in report.text(verbose=True)


@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize("depth", [10, 10**6], ids=["between walks", "within a walk"])
def test_ctrl_c_ends_the_walks(depth: int) -> None:
    def interrupt(_: Progress) -> None:
        signal.raise_signal(signal.SIGINT)

    report = simulate(system(counting), walks=10**9, depth=depth, on_progress=interrupt)
    assert report.exit_code == 130


@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize(
    "depth", [10, pytest.param(10**6, marks=pytest.mark.thorough, id="within a walk")]
)
@pytest.mark.parametrize(
    ("limit", "word"), [({"max_seconds": 0.05}, "seconds"), ({"max_memory": 1 << 20}, "memory")]
)
def test_a_limit_ends_the_walks(depth: int, limit: dict[str, Any], word: str) -> None:
    result = random_walks.simulate(system(counting), Options(**limit), walks=10**9, depth=depth)

    assert result.verdict is Verdict.INCOMPLETE
    assert word in str(result.stopped)


def test_the_default_walks_of_a_large_system_end_by_their_work(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(random_walks, "DEFAULT_WORK", 1_000)

    assert 0 < random_walks.simulate(system(counting)).walks <= 10  # of 100 steps each
    assert random_walks.simulate(system(counting), walks=20).walks == 20
    assert random_walks.simulate(system(lambda _: range(100))).walks == 1  # for its successors


@pytest.mark.parametrize("properties", [(), (eventually(lambda number: number == 0),)])
@pytest.mark.parametrize(
    ("option", "remedy"),
    [({"workers": 2}, "omit --workers"), ({"fault_one_in": 20}, "omit --fault-one-in")],
)
def test_an_option_without_effect_is_refused(
    properties: tuple[Any, ...], option: dict[str, Any], remedy: str
) -> None:
    model = system(lambda _: [], *properties)

    assert accepting_findings(simulate, model, walks=1, workers=1)
    with pytest.raises(UserError, match=remedy):
        simulate(model, walks=1, **option)


def test_an_unfinished_search_gives_a_command_for_walks(paxiom: Run) -> None:
    searched = paxiom("check", TWO_PHASE, "--managers=4", "--max-states=10")
    command = searched.out[searched.out.index("paxiom simulate") :].splitlines()[0]
    _, *words = command.split()

    assert paxiom(*words, "--walks=2000").out.startswith("PASSED")


# --- rounds -------------------------------------------------------------------------------------


@pytest.fixture
def rounds(monkeypatch: pytest.MonkeyPatch) -> list[lockstep.Round]:
    """Collect the rounds of a simulation."""
    taken = []

    def collect(*arguments: Any) -> lockstep.Round:
        taken.append(lockstep.Round(*arguments))
        return taken[-1]

    monkeypatch.setattr(direct, "Round", collect)
    monkeypatch.setattr(direct, "FIRST_WORK", 200)
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)
    return taken


def add_a_bit(bits: tuple[int, ...]) -> Iterator[tuple[int, ...]]:
    yield (*bits, 0)
    yield (*bits, 1)


def bit_strings(*properties: Any, successors: Any = add_a_bit) -> Model:
    return system(successors, *properties, start=())


def without_source() -> Any:
    """Return a function like add_a_bit, which only plain calls can evaluate."""
    return eval("lambda bits: [(*bits, 0), (*bits, 1)]")  # noqa: S307 - a constant


@pytest.mark.usefixtures("only_rounds")
def test_a_step_that_is_yielded_twice_is_no_more_likely_in_a_round() -> None:
    walks = recorded_walks(system(lambda _: [1, 2, 1, 1]), walks=1_000, depth=1)
    ends = Counter(target for _, [(_, _, target)] in walks)

    assert ends == pytest.approx({1: 500, 2: 500}, abs=48)  # 3 standard deviations


def test_many_walks_take_several_rounds(
    rounds: list[lockstep.Round], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(lockstep, "MAX_WALKS", 1_000)
    result = random_walks.simulate(bit_strings(), walks=3_200, depth=8)

    assert [together.depth for together in rounds] == [8, 8, 8]
    assert (result.walks, result.transitions, result.depth) == (3_200, 8 * 3_200, 8)
    assert result.actions == {"move": 8 * 3_200}
    assert result.states == 2**9 - 1
    assert not result.unfollowed


@dataclass(frozen=True)
class Climb(TransitionSystem[int]):
    """A state has steps that change it, one that does not, and perhaps some beyond the bound."""

    def initial(self) -> Iterator[int]:
        yield 0

    @action(size=range(4))
    def climb(self, height: int, size: int) -> Iterator[int]:
        yield height + size


def test_rounds_count_what_single_walks_count(
    rounds: list[lockstep.Round], monkeypatch: pytest.MonkeyPatch
) -> None:
    model = Model(protocol=Climb(), properties=(), bounds=(Bound("low", lambda n: n < 9),))

    def counts() -> list[int]:
        result = random_walks.simulate(model, walks=3_000, depth=5)
        taken = result.actions["climb"]
        return [result.transitions, result.terminal_walks, taken, result.pruned["low"]]

    together = counts()
    monkeypatch.setattr(direct, "MIN_WALKS", 10**6)

    assert together == pytest.approx(counts(), rel=0.05)
    assert len(rounds) == 1


def test_rounds_do_not_add_to_the_default_work(
    rounds: list[lockstep.Round], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(random_walks, "DEFAULT_WORK", 15_000)
    together = random_walks.simulate(bit_strings(), depth=6).walks
    monkeypatch.setattr(direct, "MIN_WALKS", 10**6)

    assert together == pytest.approx(random_walks.simulate(bit_strings(), depth=6).walks, rel=0.02)
    assert len(rounds) == 1


@pytest.mark.thorough
@pytest.mark.parametrize(
    "model",
    [
        bit_strings(successors=without_source()),
        system(lambda number: [4 * number + last for last in range(4)], start=1),
    ],
    ids=["plain calls", "new facts"],
)
def test_a_round_that_does_not_pay_is_the_last(
    model: Model, rounds: list[lockstep.Round], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(lockstep, "MAX_WALKS", 500)
    report = simulate(model, walks=1_100, depth=20)

    assert [together.depth < 10 for together in rounds] == [True]
    assert "22,000; the longest walk took 20" in report.text(verbose=True)


def test_a_note_names_what_has_slowed_the_walks(
    rounds: list[lockstep.Round], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(batched, "NOTED_CALLS", 5_000)
    report = simulate(bit_strings(successors=without_source()), walks=600, depth=20)

    assert rounds
    assert "the walks were slowed by a call in each state" in " ".join(report.text().split())


@pytest.mark.parametrize(("limit", "value"), [("MAX_WORDS", 20_000), ("MAX_FACTS", 10)])
def test_a_walk_that_leaves_its_round_gives_a_whole_counterexample(
    limit: str, value: int, rounds: list[lockstep.Round], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(lockstep, limit, value)
    monkeypatch.setattr(direct, "largest_round", lambda *_: 5_000)  # as if the first were short
    model = bit_strings(always(lambda bits: bits != (0, 1, 1, 0, 1, 0, 0, 0, 1)))
    result = random_walks.simulate(model, walks=5_000, depth=9)

    assert [0 < together.depth < 9 for together in rounds] == [True]
    assert result.violation
    assert is_counterexample(model, result.violation)


def test_a_comparison_counts_as_evaluated_outside_the_audits(rounds: list[lockstep.Round]) -> None:
    def is_binary(bits: tuple[int, ...]) -> bool:
        return bits[:8] != (1, 0, 1, 1, 0, 0, 1, 0) or bits[-1] < 2

    assert simulate(bit_strings(always(is_binary)), walks=3_000, depth=8).verdict is Verdict.PASSED
    assert rounds


@pytest.mark.usefixtures("only_rounds")
def test_rounds_audit_a_sample_of_their_states() -> None:
    def successors(bits: tuple[int, ...]) -> list[tuple[int, ...]]:
        if len(bits) == 7:
            return [(*bits, next(iter({0, 1})))]
        return [(*bits, 0), (*bits, 1)]

    with pytest.raises(ModelError, match="order of a set"):
        simulate(bit_strings(successors=successors), walks=1_000, depth=8)


# --- seeds --------------------------------------------------------------------------------------


@pytest.mark.usefixtures("both_ways")
@pytest.mark.parametrize("seed", range(5))
def test_the_walks_depend_on_the_seed_but_not_on_the_order_of_successors(seed: int) -> None:
    forwards = replace(random_system(seed, Kind.ALWAYS), properties=())
    backwards = replace(random_system(seed, Kind.ALWAYS, reverse=True), properties=())

    assert recorded_walks(forwards, walks=30) == recorded_walks(backwards, walks=30)
    choices = Model(protocol=Choices(), properties=())
    assert recorded_walks(choices, walks=30, seed=seed + 1) != recorded_walks(choices, walks=30)


NAMES = """
from paxiom import Model, TransitionSystem, action, always

class Names(TransitionSystem):
    def initial(self):
        yield from {("ann",), ("bob",), ("eve",)}

    @action
    def greet(self, names):
        for name in {"ann", "bob", "eve", "joe"}:
            yield (*names, name)

@always
def no_four_in_a_row(names):
    return names[-4:] != (names[-1],) * 4

@always
def no_nine_in_a_row(names):
    return names[-9:] != (names[-1],) * 9

model = Model(protocol=Names(), properties=(no_four_in_a_row, no_nine_in_a_row))
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    "options", [[], ["--without=no four in a row", "--depth=30"]], ids=["singly", "in a round"]
)
def test_the_walks_are_the_same_under_any_hash_seed(tmp_path: Path, options: list[str]) -> None:
    (tmp_path / "names.py").write_text(NAMES)
    outcomes = []
    for hash_seed in "123":
        ran = spawn(
            "simulate", "names.py", "--json", *options, cwd=tmp_path, PYTHONHASHSEED=hash_seed
        )
        report = json.loads(ran.out)
        outcomes.append((report["counts"]["transitions"], report["trace"]["steps"]))

    assert outcomes[0] == outcomes[1] == outcomes[2]


class Pair(NamedTuple):
    """A tuple with a class."""

    first: object
    second: object


@dataclass(frozen=True)
class Record:
    """A dataclass with the same fields."""

    first: object
    second: object


class Held(msgspec.Struct, frozen=True):
    """A record whose ``repr`` shows a set in the order of its hash table."""

    locks: frozenset[int]


def test_the_order_of_a_set_in_a_record_of_another_library_does_not_matter() -> None:
    forwards = Held(frozenset([1, 9]))  # the two collide in a table of eight entries
    backwards = Held(frozenset([9, 1]))
    assert repr(forwards) != repr(backwards)

    assert to_json(forwards) == to_json(backwards)
    assert state_order(forwards) == state_order(backwards)


def test_states_are_ordered_like_their_json_forms() -> None:
    parts = None, 2, "n2", "n10", (), (2,), (2, None), frozenset({1, 2}), frozenset({3})
    states: list[object] = list(parts)
    for first, second in product(parts, repeat=2):
        states += [(first, second), Pair(first, second), Record(first, second)]
        states += [frozendict(n10=first, n2=second), frozendict({first: second})]

    ordered = sorted(states, key=state_order)

    assert [to_json(state) for state in ordered] == sorted(map(to_json, states), key=sort_key)


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["check", "simulate --walks=100"])
def test_a_transition_system_needs_no_kernel(tmp_path: Path, command: str) -> None:
    ran = spawn(*command.split(), TWO_PHASE, "--managers=2", cwd=tmp_path, NUMBA_DISABLE_JIT="1")
    assert ran.code == 0

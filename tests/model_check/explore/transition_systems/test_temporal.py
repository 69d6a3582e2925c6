"""Checks of deadlocks and liveness compare states exactly, and say what they have checked."""

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

import cloudpickle
import pytest

from paxiom import (
    Bound,
    Fairness,
    Model,
    ModelError,
    TransitionSystem,
    Verdict,
    action,
    always,
    at_terminal_states,
    check,
    eventually,
    leads_to,
    step,
    values,
)
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.transition_systems import audits, batched, symmetry_audit, tracing
from paxiom.model_check.model.deadlock import with_deadlock_freedom

A, B = values(2)
LATE = 5  # no state this deep is audited


class Commit(NamedTuple):
    """It equals an Abort."""

    round: int


class Abort(NamedTuple):
    """It equals a Commit."""

    round: int


merely_equal = pytest.mark.parametrize(
    ("good", "bad"), [(Commit(1), Abort(1)), (1, True), (2, 2.0)]
)


def system(starts: tuple[Any, ...], successors: Callable[[Any], Any], **fields: Any) -> Model:
    class System(TransitionSystem[Any]):
        def initial(self) -> Iterator[Any]:
            yield from starts

        @action
        def move(self, state: Any) -> Iterator[Any]:
            yield from successors(state)

    return Model(protocol=System(), **{"properties": (), **fields})


@pytest.fixture
def unaudited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(audits, "AUDIT_FIRST", 0)
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)
    monkeypatch.setattr(tracing, "FIRST_CONFIRMED", 0)


@merely_equal
@pytest.mark.usefixtures("unaudited")
@pytest.mark.usefixtures("both_evaluations")
def test_a_step_to_a_merely_equal_state_is_a_change(good: Any, bad: Any) -> None:
    def alternate(state: Any) -> Iterator[Any]:
        depth, value = state
        if depth < LATE:
            yield depth + 1, value
        else:
            yield depth, bad if type(value) is type(good) else good

    model = with_deadlock_freedom(system(((0, good),), alternate))
    result = search(model)
    is_good = always(lambda state: type(state[1]) is type(good))

    assert (result.verdict, result.states) == (Verdict.HOLDS, LATE + 2)
    with pytest.raises(ModelError, match="does not distinguish"):
        search(replace(model, properties=(*model.properties, is_good)))


@merely_equal
@pytest.mark.usefixtures("unaudited")
@pytest.mark.usefixtures("both_evaluations")
def test_pruned_states_that_are_merely_equal_are_not_merged(good: Any, bad: Any) -> None:
    def leave(state: Any) -> Iterator[Any]:
        depth, _ = state
        if depth <= LATE:
            yield depth + 1, None
        if depth >= LATE:
            yield -1, good if depth == LATE else bad

    ends_well = eventually(lambda state: type(state[1]) is type(good))
    bound = Bound("inside", lambda state: state[0] >= 0)

    with pytest.raises(ModelError, match="does not distinguish"):
        search(system(((0, None),), leave, properties=(ends_well,), bounds=(bound,)))


def choice(*properties: Any, **fields: Any) -> Model:
    """The only action leads from 0 to 1 or to 2, and that ends the behaviour."""
    return system((0,), lambda n: () if n else (1, 2), properties=properties, **fields)


@pytest.mark.parametrize("good", [1, 2])
@pytest.mark.usefixtures("both_evaluations")
def test_a_property_must_hold_for_each_successor_under_an_action(good: int) -> None:
    gets_there = eventually(lambda n: n == good)
    goes_there = step(lambda _, after: after == good)
    only_the_start = Bound("start", lambda n: n == 0)

    assert check(choice(gets_there)).verdict is Verdict.VIOLATED
    assert check(choice(goes_there)).verdict is Verdict.VIOLATED
    assert check(choice(gets_there, bounds=(only_the_start,))).verdict is Verdict.INCOMPLETE


@pytest.mark.parametrize("good", [1, 2])
@pytest.mark.usefixtures("both_evaluations")
def test_a_step_within_the_bounds_hides_no_step_that_leaves_them(good: int) -> None:
    """Both states within the bounds are initial, so that no step leads to a new fact."""
    gets_there = eventually(lambda n: n == good)
    near = Bound("near", lambda n: n in (0, good))

    model = system((0, good), lambda n: () if n else (1, 2), properties=(gets_there,))

    assert check(replace(model, bounds=(near,))).verdict is Verdict.INCOMPLETE


@pytest.mark.parametrize("good", [1, 2])
@pytest.mark.usefixtures("both_evaluations")
def test_each_step_to_a_known_state_is_in_the_graph(good: int) -> None:
    gets_there = leads_to(after=lambda n: n == 0)(lambda n: n == good)

    model = system((0, 1, 2), lambda n: () if n else (1, 2), properties=(gets_there,))

    assert check(model).verdict is Verdict.VIOLATED


@pytest.mark.parametrize("operator", [at_terminal_states, eventually])
def test_a_terminal_property_that_holds_hides_no_other_property(operator: Any) -> None:
    has_moved = replace(at_terminal_states(lambda n: n > 0), name="has moved")
    is_one = replace(operator(lambda n: n == 1), name="is one")

    assert check(choice(has_moved, is_one)).violated == "is one"


@pytest.mark.parametrize(
    ("fairness", "verdict"), [(Fairness.WEAK, Verdict.HOLDS), (Fairness.NONE, Verdict.VIOLATED)]
)
def test_only_a_fair_action_has_to_be_taken(fairness: Fairness, verdict: Verdict) -> None:
    class Switch(TransitionSystem[str]):
        def initial(self) -> Iterator[str]:
            yield "off"

        @action(fairness=fairness)
        def switch_on(self, _: str) -> Iterator[str]:
            yield "on"

    is_on = eventually(lambda state: state == "on")

    assert check(Model(protocol=Switch(), properties=(is_on,))).verdict is verdict


@pytest.mark.usefixtures("both_evaluations")
def test_a_step_within_an_orbit_is_no_deadlock() -> None:
    model = system((A, B), lambda holder: {A, B} - {holder}, symmetry=((A, B),))
    result = search(with_deadlock_freedom(model))

    assert (result.verdict, result.states) == (Verdict.HOLDS, 1)


def lottery(*properties: Any) -> Model:
    """Either process may win, and that ends the behaviour."""

    def draw(winner: Any) -> tuple[Any, ...]:
        return (A, B) if winner is None else ()

    return system((None,), draw, properties=properties, symmetry=((A, B),))


@pytest.mark.parametrize("name", ["loses", "deadlock freedom"])
@pytest.mark.parametrize("process", [A, B])
def test_a_terminal_property_may_name_a_process(
    process: Any, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As in a large search, no test of symmetry sees the terminal states."""
    monkeypatch.setattr(symmetry_audit.SymmetryAudit, "advance", lambda *_: ())
    loses = at_terminal_states(lambda winner: winner != process)
    result = search(lottery(replace(loses, name=name)))

    assert (result.verdict, result.states, result.symmetry) == (Verdict.VIOLATED, 3, 1)


def test_each_process_may_have_its_own_terminal_property() -> None:
    def finishes(process: Any) -> Any:
        return replace(at_terminal_states(lambda done: process in done), name=f"{process} finishes")

    model = system(
        (frozenset(),),
        lambda done: [done | {A}, done | {B}],
        properties=(finishes(A), finishes(B)),
        symmetry=((A, B),),
    )
    result = search(model)

    assert (result.verdict, result.states) == (Verdict.HOLDS, 4)


def test_deadlock_freedom_keeps_symmetry_only_without_another_terminal_property() -> None:
    model = system((A, B), lambda holder: {A, B} - {holder}, symmetry=((A, B),))
    ends_with_a = at_terminal_states(lambda holder: holder == A)
    result = search(with_deadlock_freedom(replace(model, properties=(ends_with_a,))))
    in_a_worker = cloudpickle.loads(cloudpickle.dumps(with_deadlock_freedom(model)))

    assert (result.verdict, result.states) == (Verdict.HOLDS, 2)
    assert search(in_a_worker).states == 1


@pytest.mark.parametrize("stuck", [A, B])
def test_a_deadlock_of_only_one_member_of_an_orbit_is_real_or_an_error(stuck: Any) -> None:
    def pass_on(holder: Any) -> Iterator[Any]:
        if holder is None:
            yield from (A, B)
        elif holder != stuck:
            yield None

    model = with_deadlock_freedom(system((None,), pass_on, symmetry=((A, B),)))
    with suppress(ModelError):
        assert search(model).violation == search(model, Options(symmetry=False)).violation


@pytest.mark.parametrize(
    ("successors", "warns"),
    [
        (lambda n: [n + 1], True),
        (lambda n: [n + 1, -1] if n >= 0 else [], False),
        (lambda n: [1 - n], False),
    ],
)
@pytest.mark.usefixtures("both_evaluations")
def test_a_bound_that_may_hide_every_terminal_state_gives_a_warning(
    successors: Any, *, warns: bool
) -> None:
    ends = at_terminal_states(lambda n: n < 0)
    model = system((0,), successors, properties=(ends,), bounds=(Bound("low", lambda n: n < 3),))

    assert ("steps were pruned, and no terminal state" in str(check(model))) == warns


def test_a_bound_that_every_fair_behaviour_exceeds_is_a_finding() -> None:
    gets_to_one = eventually(lambda n: n == 1)
    low = Bound("low", lambda n: n < 3)
    model = system((0,), lambda n: [n + 1], properties=(gets_to_one,), bounds=(low,))

    report = check(model)

    assert report.verdict is Verdict.VACUOUS
    assert report.summary.startswith("every fair behaviour leaves the bounds")


def counter() -> Model:
    return system((0,), lambda n: [min(n + 1, 3)], properties=(eventually(lambda n: n == 3),))


def test_the_progress_names_the_liveness_phase() -> None:
    phases = []
    search(counter(), Options(on_progress=lambda progress: phases.append(progress.phase)))

    assert phases.index("exploring") < phases.index("liveness")


def test_a_search_that_stops_in_the_liveness_phase_is_saved(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(batched, "STATE_BYTES", 10**15)
        assert "liveness check" in str(search(counter(), Options(checkpoint=tmp_path)).stopped)

    assert search(counter(), Options(resume=tmp_path)).verdict is Verdict.HOLDS

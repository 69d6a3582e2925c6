"""An asymmetry in any part of a model is rejected, whatever ends the search."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from paxiom import (
    Bound,
    Model,
    ModelError,
    TransitionSystem,
    Value,
    Verdict,
    action,
    always,
    check,
    reachable,
    step,
    values,
)
from paxiom.model_check.explore.limits import OutOfTime
from paxiom.model_check.explore.transition_systems import audits, batches, symmetry_audit
from paxiom.model_check.explore.watch import Watch

RUNNERS = values(4)
LAST = 14  # the last lap
LATE = range(9, 10)  # no action is first taken in this lap, which would get a test of its own
IN_ACTIONS = ["stops", "raises", "returns", "finishes", "stutters", "breaks a tie", "rests"]
PLACES = [*IN_ACTIONS, "invariant", "goal", "step", "bound"]
State = tuple[int, Value]  # a lap and its runner


@dataclass(frozen=True)
class Race(TransitionSystem[State]):
    """Any runner runs all laps. In some ``laps``, the ``odd`` one has a ``quirk``."""

    quirk: str
    odd: Value
    laps: range

    def is_odd(self, state: State) -> bool:
        return state[0] in self.laps and state[1] == self.odd

    def initial(self) -> Iterator[State]:
        yield from ((0, runner) for runner in RUNNERS)

    @action(name=RUNNERS)
    def run(self, state: State, name: Value) -> Iterator[State]:
        lap, runner = state
        quirk = self.quirk if self.is_odd(state) else ""
        if name != runner or lap == LAST or quirk in ("stops", "rests"):
            return
        if quirk == "raises":
            raise ValueError(lap)
        if self.quirk == "breaks a tie" and lap in self.laps:
            runner = min(other for other in RUNNERS if other != name)
        yield lap + 1, runner
        if quirk == "returns":
            yield 0, runner
        if quirk == "finishes":
            yield LAST, runner
        if quirk == "stutters":
            yield state

    @action
    def rest(self, state: State) -> Iterator[State]:
        """It may take the very step that ``run`` leaves out."""
        if state[0] == 0 or (self.quirk == "rests" and self.is_odd(state)):
            yield state[0] + 1, state[1]


def race(place: str, odd: Value, laps: range = LATE) -> Model:
    system = Race(place, odd, laps)
    properties = {
        "invariant": [always(lambda state: not system.is_odd(state))],
        "goal": [reachable(system.is_odd)],
        "step": [step(lambda before, _: not system.is_odd(before))],
    }
    bounds = [Bound("any", lambda _: True)]
    if place == "bound":
        bounds.append(Bound("even", lambda state: not system.is_odd(state)))
    has_a_lap = replace(always(lambda state: state[0] >= 0), name="has a lap")
    return Model(
        protocol=system,
        properties=(has_a_lap, *properties.get(place, ())),
        bounds=tuple(bounds),
        symmetry=(RUNNERS,),
    )


@pytest.fixture(autouse=True)
def without_audits_of_purity(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)
    monkeypatch.setattr(audits, "AUDIT_FIRST", 0)


@pytest.fixture(params=["columns", "listed", "large"])
def each_method(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """The permutations of a group are listed in the codes, unless the group is large."""
    if request.param == "columns":
        request.getfixturevalue("by_columns")
    if request.param == "large":
        monkeypatch.setattr(batches, "MAX_GROUP_ORDER", 1)


def set_calls(monkeypatch: pytest.MonkeyPatch, complete: int, sampled: int) -> None:
    monkeypatch.setattr(symmetry_audit, "COMPLETE_CALLS", complete)
    monkeypatch.setattr(symmetry_audit, "SAMPLED_CALLS", sampled)


def require_rejection(place: str, laps: range = LATE, **options: object) -> None:
    """The search visits one runner. If the odd one is that, it may find a real violation first."""
    accepted = []
    for odd in RUNNERS[:1] if place == "breaks a tie" else RUNNERS:
        try:
            accepted.append(check(race(place, odd, laps), workers=1, **options))
        except ModelError as error:
            assert "alike" in str(error)  # noqa: PT017
    can_be_violated = place in ("raises", "invariant", "step")

    assert [report.verdict for report in accepted] in ([], [Verdict.VIOLATED] * can_be_violated)


@pytest.mark.usefixtures("each_method")
@pytest.mark.parametrize("place", PLACES)
def test_the_complete_test_rejects_one_late_state(place: str) -> None:
    require_rejection(place)


@pytest.mark.usefixtures("each_method")
@pytest.mark.parametrize(("calls", "verdict"), [(10_000, Verdict.HOLDS), (100, Verdict.PASSED)])
def test_a_symmetric_system_is_accepted(
    calls: int, verdict: Verdict, monkeypatch: pytest.MonkeyPatch
) -> None:
    set_calls(monkeypatch, calls, calls)
    monkeypatch.setattr(symmetry_audit, "SAMPLE_EVERY", 2)

    assert check(race("nowhere", RUNNERS[0])).verdict is verdict


@pytest.mark.usefixtures("each_method")
@pytest.mark.parametrize("place", ["stops", "goal"])
def test_the_first_states_get_the_complete_test_even_if_the_last_ones_cannot(
    place: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    set_calls(monkeypatch, complete=320, sampled=0)

    assert check(race("nowhere", RUNNERS[0])).verdict is Verdict.PASSED
    require_rejection(place, range(5, 6))


@pytest.mark.usefixtures("each_method")
@pytest.mark.parametrize("place", ["stops", "invariant", "step", "bound"])
def test_the_rotations_put_each_label_in_the_place_of_the_odd_one(
    place: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    set_calls(monkeypatch, complete=0, sampled=10_000)

    require_rejection(place)


@pytest.mark.usefixtures("each_method")
def test_the_sample_rejects_an_asymmetry_of_many_states(monkeypatch: pytest.MonkeyPatch) -> None:
    set_calls(monkeypatch, complete=0, sampled=0)
    monkeypatch.setattr(symmetry_audit, "SAMPLE_EVERY", 2)

    require_rejection("breaks a tie", range(2, LAST))


@pytest.mark.parametrize("pairs", [1, 7])
def test_no_state_is_lost_between_two_arrays(pairs: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(symmetry_audit, "PAIRS_AT_ONCE", pairs)
    for lap in (1, 2, 7, LAST):
        with pytest.raises(ModelError, match="not symmetric"):
            check(race("goal", RUNNERS[2], range(lap, lap + 1)))


# --- searches that end early --------------------------------------------------------------------


@pytest.mark.usefixtures("each_method")
@pytest.mark.parametrize("place", ["stops", "goal"])
def test_a_limit_on_states_hides_no_asymmetry(place: str) -> None:
    assert check(race("nowhere", RUNNERS[0]), max_states=12).stopped
    require_rejection(place, max_states=12)


@pytest.mark.usefixtures("each_method")
@pytest.mark.parametrize(
    "violated",
    [always(lambda state: state[0] < LAST), step(lambda _, after: after[0] < LAST)],
    ids=["invariant", "step"],
)
def test_a_later_violation_hides_no_asymmetry(violated: object) -> None:
    """Otherwise the search would miss the odd runner's shortcut, and its trace be too long."""
    for odd in RUNNERS:
        model = replace(race("finishes", odd), properties=(violated,))
        try:
            report = check(model)
        except ModelError as error:
            assert "not symmetric" in str(error)  # noqa: PT017
        else:
            assert report.summary == check(model, symmetry=False).summary


@pytest.mark.parametrize("place", ["stops", "goal"])
def test_a_limit_on_time_hides_no_early_asymmetry(
    place: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def out_of_time_in_a_late_lap(watch: Watch, *_: object) -> OutOfTime | None:
        return OutOfTime("no time") if watch._progress().states >= LAST - 1 else None  # noqa: SLF001

    monkeypatch.setattr(Watch, "check", out_of_time_in_a_late_lap)

    assert check(race("nowhere", RUNNERS[0])).stopped == "no time"
    require_rejection(place, range(3, 4))


@pytest.mark.parametrize("states", [5, 10])
def test_a_resume_hides_no_asymmetry(states: int, tmp_path: Path) -> None:
    def search_in_two_parts(model: Model, directory: Path) -> None:
        assert check(model, max_states=states, checkpoint=directory).stopped
        check(model, resume=directory)

    for odd in RUNNERS:
        with pytest.raises(ModelError, match="not symmetric"):
            search_in_two_parts(race("stops", odd), tmp_path / odd)


def test_a_resume_does_not_turn_a_sample_into_holds(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The calls would suffice for either part of the search."""
    set_calls(monkeypatch, complete=250, sampled=0)
    model = race("nowhere", RUNNERS[0])
    assert check(model, max_states=8, checkpoint=tmp_path).stopped

    assert check(model, resume=tmp_path).verdict is Verdict.PASSED

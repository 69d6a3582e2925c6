"""The verdict does not depend on how handlers and properties read a state."""

from collections.abc import Callable, Hashable
from copy import deepcopy
from dataclasses import astuple, dataclass, replace
from typing import Any

import pytest

from paxiom import Step, Subject, Verdict, check
from paxiom.model_check.explore.check import search
from support.models.from_functions import N1, N2, Scripted, invariant, model_of


@dataclass(frozen=True)
class Vote:
    """A vote for a candidate."""

    candidate: str


@dataclass(frozen=True)
class Voter:
    """A node that has voted."""

    vote: Vote


VOTES = {name: Vote(name) for name in "ab"}


@pytest.mark.parametrize(
    "same",
    [
        lambda one, other: one == other,
        lambda one, other: [one].count(other) == 1,
        lambda one, other: (one,) == (other,),
        lambda one, other: one is other,
    ],
    ids=["equality", "count", "tuples", "identity"],
)
def test_disagreement_is_found_however_values_are_compared(same: Callable[..., bool]) -> None:
    protocol = Scripted(lambda _, timer: VOTES[timer], nodes=(N1, N2))
    agreement = invariant(lambda *pair: "idle" in pair or same(*pair), Subject.PAIR)

    assert check(model_of(protocol, agreement)).verdict is Verdict.VIOLATED


class Switching(Scripted):
    """Switches its vote to b, and goes bad once ``act`` notices."""

    def timers(self, state: Any) -> tuple[Hashable, ...]:
        return () if state == "bad" else ("look", "switch")

    def fire(self, state: Any, timer: Hashable) -> Step[Any]:
        if timer == "switch":
            return Step(replace(state, vote=VOTES["b"]))
        return Step("bad" if self.act(state, "b") else state)


@pytest.mark.parametrize(
    "votes_for",
    [
        lambda state, name: state.vote is VOTES[name],
        lambda state, name: deepcopy(state).vote.candidate == name,
        lambda state, name: object.__getattribute__(state, "vote").candidate == name,
        lambda state, name: astuple(state) == ((name,),),
    ],
    ids=["identity", "deepcopy", "descriptor", "astuple"],
)
def test_a_handler_runs_in_every_local_state(votes_for: Callable[..., bool]) -> None:
    violation = search(model_of(Switching(votes_for, Voter(VOTES["a"])))).violation

    assert violation
    assert len(violation.trace) == 2

"""Multi-Paxos refines its spec, and without one of its rules it does not."""

from typing import Any

import pytest

from paxiom.impl.multi_paxos import Acceptor, Candidate, MultiPaxos, Promise, Vote
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore as explore_by_reference
from support.helpers.trace_json import explanation_of
from support.models.fault_free import multi_paxos
from support.oracles.compare_explorers import no_violation

REFINES = "refines FlexibleMultiPaxos"


@pytest.mark.thorough
def test_both_explorers_agree() -> None:
    model = multi_paxos(nodes=2, ballots=1, slots=1, refinement=True)
    one, other = explore(model, Options(symmetry=False, reduce=False)), explore_by_reference(model)

    assert one.verdict is other.verdict
    assert no_violation(one)
    assert (one.states, one.transitions) == (other.states, other.transitions)


class VotesDespitePromise(MultiPaxos):
    """An acceptor votes regardless of its promise."""

    def may_vote(self, acceptor: Acceptor, ballot: object) -> bool:
        return True


class ReportsNothing(MultiPaxos):
    """A promise reports no vote."""

    def votes_to_report(self, acceptor: Acceptor, first: int) -> frozenset[Vote]:
        return frozenset()


class CountsAnyPromise(MultiPaxos):
    """Promises for any ballot count."""

    def is_current_promise(self, candidate: Candidate, promise: Promise) -> bool:
        return True


class DecidesByOneVote(MultiPaxos):
    """A vote is enough."""

    def is_chosen(self, heard: object, vote: Vote) -> bool:
        return True


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("mutant", "bounds", "says"),
    [
        (VotesDespitePromise, {"slots": 1}, "cast("),
        (ReportsNothing, {"slots": 1, "value_count": 2}, "propose("),
        (CountsAnyPromise, {"slots": 1, "ballots": 3, "leaders": 2}, "propose("),
        (DecidesByOneVote, {"slots": 1, "ballots": 1}, "decide("),
    ],
)
def test_a_mutant_violates_a_guard_of_the_spec(
    mutant: type[MultiPaxos], bounds: dict[str, Any], says: str
) -> None:
    """The failing guard corresponds to the removed rule."""
    model = multi_paxos(protocol=mutant, refinement=True, **bounds)
    violation = explore(model).violation

    assert violation is not None
    assert violation.name == REFINES
    explanation = explanation_of(model, violation)
    assert explanation.startswith(says)
    assert "the guard" in explanation

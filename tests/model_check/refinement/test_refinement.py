"""Paxos refines its spec, and each mutant fails to for the expected reason."""

from dataclasses import dataclass, replace
from typing import Any

import pytest

from paxiom import Report, Verdict, verify
from paxiom.impl.names import NodeId
from paxiom.impl.paxos import Paxos, Server, Vote
from paxiom.impl.protocol import Effect, Reply, Step
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore as explore_by_reference
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.model.model import Model
from support.helpers.trace_json import explanation_of
from support.models.fault_free import paxos
from support.models.mutants import KnownMutant, killed
from support.oracles.compare_explorers import no_violation

MUTANTS = {x.protocol.__name__: x for x in killed("paxos") if x.violates == "agreement"}


def refining(mutant: KnownMutant) -> Model:
    """Return a model with the bounds of a bug and with refinement checking."""
    return mutant.model(protocol=mutant.protocol, refinement=True, **mutant.arguments)


ENVIRONMENTS: dict[str, dict[str, Any]] = {
    "no fault": {},
    "a crash": {"faults": Faults(crashes=1)},
    "two crashes": {"faults": Faults(crashes=2), "ballots": 1},
    "a stop": {"faults": Faults(crash_stops=1)},
    "a disk lost": {"faults": Faults(disk_losses=1)},
    "duplicates": {"network": Network(delivery=Delivery.DUPLICATING)},
    "in order": {"network": Network(delivery=Delivery.FIFO, lossy=True, drops=1)},
    "any lost": {"network": Network(lossy=True)},
    "asked twice": {"requests": 2, "ballots": 1},
    "one proposer": {"proposers": 1, "ballots": 3},
    "one learner": {"learners": 1},
    "two learners": {"learners": 2},
    "a stranger": {"acceptors": 1},
    "small phase 1": {"phase1": 1, "phase2": 2},
    "small phase 2": {"phase1": 2, "phase2": 1},
}


@pytest.mark.thorough
@pytest.mark.parametrize("environment", ENVIRONMENTS)
def test_paxos_refines_its_spec(environment: str) -> None:
    """Every step is an action or stutters, and every relation becomes non-empty."""
    bounds = {"nodes": 2, "ballots": 2, "faults": Faults(), **ENVIRONMENTS[environment]}
    result = explore(paxos(refinement=True, **bounds))

    assert no_violation(result)
    assert all(result.examples.values())
    assert len(result.examples) == 7  # six relations, and the goal of the model itself


@pytest.mark.thorough
def test_both_explorers_agree() -> None:
    """Refinement is a property like any other."""
    model = paxos(nodes=2, ballots=1, faults=Faults(crashes=1), refinement=True)
    one, other = explore(model, Options(symmetry=False, reduce=False)), explore_by_reference(model)

    assert one.verdict is other.verdict
    assert no_violation(one)
    assert (one.states, one.transitions) == (other.states, other.transitions)


# bug -> the action that its step would be, the guard that fails, and why, in parts.
BREAKS = {
    "IgnoresReportedVotes": ("propose", "(guard 4 of 4)", ("vote(",)),  # a vote is ignored
    "AdoptsLowestVote": ("propose", "(guard 4 of 4)", ("vote(",)),  # the highest is
    "VotesDespitePromise": ("cast", "\N{NOT SIGN}left(", ()),  # it had promised not to vote
    "ReusesBallots": (
        "propose",
        "\N{FOR ALL} w: Value. \N{NOT SIGN}proposal(1, w)",
        ("proposal(1, ",),
    ),
    "CountsOldPromises": ("propose", "promised(n, 3)", ("promises(", "\N{NOT SIGN}promised(")),
    "CountsVotesAcrossBallots": (
        "decide",
        "vote(n, ",
        ("votes(", "\N{NOT SIGN}vote("),
    ),  # of no one ballot
    "CountsNonAcceptors": ("decide", "vote(n, ", ("votes(", "\N{NOT SIGN}vote(")),  # of no acceptor
    "ProposesOnEveryPromise": ("propose", "\N{NOT SIGN}proposal(2, w)", ("proposal(2, ",)),
}
SLOW = {"AdoptsLowestVote", "CountsVotesAcrossBallots", "ProposesOnEveryPromise"}
# bug -> the relation from which a write retracts a fact.
FORGETS = {
    "VotesWithoutPromising": "vote",  # a vote in a lower ballot overwrites it
    "PromisesLowerBallots": "promised",  # a lower promise overwrites it
    "ForgetsPromises": "promised",
    "ForgetsVotes": "vote",
    "RejoinsEmpty": "promised",
}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "name", [pytest.param(each, marks=[pytest.mark.slow] * (each in SLOW)) for each in BREAKS]
)
def test_a_mutant_breaks_a_guard(name: str) -> None:
    """The guard matches the removed rule, and fails before agreement is violated."""
    mutant, (action, guard, because) = MUTANTS[name], BREAKS[name]
    violation = explore(refining(mutant)).violation

    assert violation is not None
    assert violation.name == "refines FlexiblePaxos"
    found = explanation_of(refining(mutant), violation)
    said, _, why = found.partition(" does not hold")
    assert said.startswith(f"{action}(")
    assert ": the guard " in said
    assert guard in said.partition(": the guard ")[2]
    assert why.startswith(", because ") == bool(because)
    assert all(each in why for each in because)
    assert len(found) < 300  # that guard of propose alone is longer
    assert len(violation.trace) < mutant.length


@pytest.mark.thorough
@pytest.mark.parametrize("name", FORGETS)
def test_a_forgetful_mutant_retracts_a_fact(name: str) -> None:
    model = paxos(
        protocol=MUTANTS[name].protocol,
        faults=Faults(disk_losses=int(name == "RejoinsEmpty")),
        refinement=True,
    )
    violation = explore(model, Options(shortest=True)).violation

    assert violation is not None
    found = explanation_of(model, violation)
    assert found.startswith("No action of FlexiblePaxos changes exactly these tuples: ")
    assert f"{FORGETS[name]}(" in found


def test_each_mutant_breaks_refinement() -> None:
    """Those of agreement: the spec has no clients or learners. For DisjointQuorums, see below."""
    assert {*BREAKS, *FORGETS, "DisjointQuorums"} == set(MUTANTS)


def test_disjoint_quorums_are_not_an_instance_of_the_spec() -> None:
    """DisjointQuorums is rejected before any search, because the axiom is false."""
    with pytest.raises(ModelError, match="quorums intersect"):
        refining(MUTANTS["DisjointQuorums"])


# --- decisions that the monitor does not see -----------------------------------------------------


@dataclass(frozen=True, slots=True)
class Shout(Effect):
    """A user-defined effect."""

    value: object


class DecidesAlone(Paxos):
    """Decides after one vote, without emitting Decide."""

    def on_accepted(self, server: Server, source: NodeId, vote: Vote) -> Step[Server] | None:
        if server.decided is not None:
            return None
        return Step(replace(server, decided=vote.value), self.announced(vote))

    def announced(self, vote: Vote) -> tuple[Effect, ...]:
        return ()


class Replies(DecidesAlone):
    """Reports the decision to the client."""

    def announced(self, vote: Vote) -> tuple[Effect, ...]:
        return (Reply(vote.value),)


class Shouts(DecidesAlone):
    """Reports the decision with a custom effect."""

    def announced(self, vote: Vote) -> tuple[Effect, ...]:
        return (Shout(vote.value),)


def first_link(protocol: type[Paxos]) -> Report:
    return verify(paxos(protocol=protocol, ballots=1, refinement=True), cross_check=False).parts[0]


@pytest.mark.thorough
@pytest.mark.parametrize(("protocol", "effect"), [(Replies, "Reply"), (Shouts, "Shout")])
def test_every_announcement_must_be_a_fact(protocol: type[Paxos], effect: str) -> None:
    link = first_link(protocol)

    assert link.verdict is Verdict.VIOLATED
    assert f"No relation of FlexiblePaxos covers the output {effect}" in " ".join(
        link.text().split()
    )


@pytest.mark.thorough
def test_a_relation_that_never_holds_breaks_the_chain() -> None:
    """A proof about decisions is vacuous for a protocol that never decides."""
    link = first_link(DecidesAlone)

    assert link.verdict is Verdict.VACUOUS
    assert dict(link.overview)["empty"].startswith("in every state: decision. ")
    assert "output a decision with Decide" in dict(link.overview)["empty"]

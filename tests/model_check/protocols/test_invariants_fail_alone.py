"""Agreement, validity, integrity and each clause of log matching can fail without the others."""

from dataclasses import replace

import pytest

from paxiom import Subject, always
from paxiom.model_check.semantics.evaluation import violated_by_state
from paxiom.spec.properties.consensus import agreement, integrity, some_decision, validity
from paxiom.spec.properties.raft import RaftReplica
from paxiom.spec.property import Property
from support.helpers.recorded_counterexamples import known_violation
from support.models.mutants import assert_holds, explore, mutant_named

pytestmark = pytest.mark.thorough


@pytest.mark.parametrize(
    ("name", "violated"),
    [
        ("paxos.IgnoresReportedVotes", agreement),
        ("paxos.AdoptsEmptyVote", validity),
        pytest.param("paxos.DecidesInEveryBallot", integrity, marks=pytest.mark.slow),
        ("paxos.ForgetsDecision", integrity),
    ],
)
def test_a_mutant_violates_one_property_of_consensus_only(name: str, violated: Property) -> None:
    model = mutant_named(name).mutant_model()
    others = (each for each in (agreement, validity, integrity) if each is not violated)

    violation = explore(replace(model, properties=(violated,))).violation

    assert violation
    assert violation.name == violated.name
    assert_holds(replace(model, properties=(*others, some_decision)))


def positions_with_same_term(one: RaftReplica, other: RaftReplica) -> list[int]:
    pairs = enumerate(zip(one.log, other.log, strict=False))
    return [at for at, (ours, theirs) in pairs if ours.term == theirs.term]


@always(Subject.PAIR)
def same_command(one: RaftReplica, other: RaftReplica) -> bool:
    """Entries with the same index and term have the same command (RAFT §5.3)."""
    return all(one.log[at] == other.log[at] for at in positions_with_same_term(one, other))


@always(Subject.PAIR)
def same_prefix(one: RaftReplica, other: RaftReplica) -> bool:
    """Entries with the same index and term follow the same entries (RAFT §5.3)."""
    return all(one.log[:at] == other.log[:at] for at in positions_with_same_term(one, other))


@pytest.mark.parametrize(
    ("name", "clause"),
    [("raft.ResumesWithoutTail", same_command), ("raft.IgnoresPreviousTerm", same_prefix)],
)
def test_a_counterexample_to_log_matching_violates_one_clause(name: str, clause: Property) -> None:
    model = replace(mutant_named(name).mutant_model(), properties=(same_command, same_prefix))

    violation = known_violation(name)

    assert violation.name == "log matching"
    assert (last := violation.trace.steps[-1].target)
    assert [each.name for each in violated_by_state(model, last)] == [clause.name]

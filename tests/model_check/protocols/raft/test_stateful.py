"""Long random traces of Raft with 3, 5 and 7 servers violate nothing, and make progress."""

from dataclasses import replace
from itertools import combinations

import pytest

from paxiom.impl.raft import Raft
from paxiom.model_check.explore.walks.schedule import Move
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.raft.mutants.elections import VotesForAnyLog
from paxiom.model_check.run import Violated
from paxiom.spec.properties.raft import RaftReplica
from paxiom.spec.property import Subject, reachable
from support.helpers.random_behaviours import machine_of, run_machine, sample
from support.models.fault_free import raft

ELECT, COMMIT, CONFLICT = "some leader", "some commit", "logs conflict"
TROUBLE = ("crash", Move.DROP, Move.DUPLICATE, Move.PARTITION, Move.RECOVER)
Replicas = tuple[RaftReplica | None, ...]


def with_faults(nodes: int, protocol: type[Raft] = Raft) -> Model:
    """Return a model with two values, mid-step crashes, message loss and duplication."""
    return raft(
        protocol=protocol,
        nodes=nodes,
        requests=1,
        value_count=2,
        network=Network(delivery=Delivery.DUPLICATING, lossy=True),
        faults=Faults(crashes=1),
    )


@reachable(Subject.NODES)
def logs_conflict(replicas: Replicas) -> bool:
    """Two servers have entries of different terms at one index."""
    logs = [each.log for each in replicas if each is not None]
    return any(
        entry.term != other.term
        for one, another in combinations(logs, 2)
        for entry, other in zip(one, another, strict=False)
    )


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("nodes", "runs", "elect", "commit", "conflict"),
    [
        (3, 25, 0.7, 0.7, 0.05),
        pytest.param(5, 60, 0.7, 0.6, 0.02, marks=pytest.mark.slow),
        pytest.param(7, 60, 0.7, 0.5, 0.01, marks=pytest.mark.slow),
    ],
)
def test_random_traces_hold_and_make_progress(
    nodes: int, runs: int, elect: float, commit: float, conflict: float
) -> None:
    """Check the shares of runs that elect a leader, commit, and have conflicting logs."""
    model = with_faults(nodes)
    tally = sample(replace(model, properties=(*model.properties, logs_conflict)), runs=runs)

    assert tally.share(ELECT) > elect
    assert tally.share(COMMIT) > commit
    assert tally.share(CONFLICT) > conflict
    assert all(tally.moves[move] for move in TROUBLE)
    assert any(name.endswith(", crash") for name in tally.actions)


@pytest.mark.slow
def test_a_vote_for_any_log_is_found() -> None:
    """The mutant ComparesLastTermsOnly. A leader then lacks a committed entry."""
    with pytest.raises(Violated) as caught:
        run_machine(machine_of(with_faults(3, VotesForAnyLog)), 200)

    assert caught.value.violation.name in {
        "leader completeness",
        "stable committed prefix",
        "state machine safety",
    }
    assert "Vote" in str(caught.value)

"""Raft in long random runs of 3, 5 and 7 servers: it holds, and the runs come far.

Shares are lower bounds well below what was measured; each test says what that was. They differ
much from seed to seed: Hypothesis repeats parts of runs within others.
"""

from dataclasses import replace
from itertools import combinations

import pytest

from paxiom.impl.raft import Raft
from paxiom.model_check.model.model import Delivery, Faults, Model, Network
from paxiom.model_check.protocols.raft.bugs.elections import VotesForAnyLog
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.testing.schedule import Move
from paxiom.model_check.testing.stateful import Violated, run
from paxiom.spec.properties.raft import RaftReplica
from paxiom.spec.property import Subject, reachable

ELECT, COMMIT, CONFLICT = "some leader", "some commit", "logs conflict"
TROUBLE = ("crash", Move.DROP, Move.DUPLICATE, Move.DELAY, Move.PARTITION, Move.RECOVER)
Replicas = tuple[RaftReplica | None, ...]


def stormy(nodes: int, protocol: type[Raft] = Raft) -> Model:
    """Crashes within steps, losses, duplicates, two values that clients ask for."""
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
    ("nodes", "elect", "commit", "conflict"),
    [
        (3, 0.7, 0.7, 0.05),
        pytest.param(5, 0.7, 0.6, 0.02, marks=pytest.mark.slow),
        pytest.param(7, 0.7, 0.5, 0.01, marks=pytest.mark.slow),
    ],
)
def test_random_runs_hold_and_make_progress(
    nodes: int, elect: float, commit: float, conflict: float
) -> None:
    """Measured with 4 seeds: 89 to 100 of 100 runs elect, and 65 to 100 commit."""
    model = stormy(nodes)
    tally = run(replace(model, properties=(*model.properties, logs_conflict)), runs=60, seed=1)

    assert tally.share(ELECT) > elect
    assert tally.share(COMMIT) > commit
    assert tally.share(CONFLICT) > conflict
    assert all(tally.moves[move] for move in TROUBLE)
    assert any(name.endswith(", crash") for name in tally.actions)


@pytest.mark.slow
def test_a_vote_for_any_log_is_found() -> None:
    """Within 350 runs, as R04 of the zoo. A leader then lacks what was committed."""
    with pytest.raises(Violated) as caught:
        run(stormy(3, VotesForAnyLog), runs=350, seed=1)

    assert caught.value.violation.name in {
        "leader completeness",
        "committed is kept",
        "state machine safety",
    }
    assert "Vote" in str(caught.value)

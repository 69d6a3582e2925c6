"""Interactions between Raft's extensions."""

from dataclasses import replace
from typing import Any

import pytest

from paxiom.impl.names import node_ids
from paxiom.impl.protocol import Lead, Reply
from paxiom.impl.quorum import majority
from paxiom.impl.raft import AppendEntriesResponse, Leader, Timer
from paxiom.impl.raft.full import FullLeaseRaft, FullRaft
from paxiom.impl.raft.lease import LeaseServer
from paxiom.impl.raft.snapshots import InstallSnapshotResponse
from paxiom.impl.requests import ConfChange
from support.cluster.scripted_cluster import Cluster

N1, N2, N3, N4, N5 = NODES = node_ids(5)


def leaders(cluster: Cluster) -> list[str]:
    return [node for node, effect in cluster.effects if isinstance(effect, Lead)]


class KeepsItsLease(FullLeaseRaft):
    """A leader keeps its lease when the members change."""

    def lease_after_change(self, server: LeaseServer) -> LeaseServer:
        return server


@pytest.mark.parametrize(("protocol", "answers"), [(FullLeaseRaft, 0), (KeepsItsLease, 1)])
def test_new_members_have_granted_no_lease(protocol: Any, answers: int) -> None:
    """They elect another leader at once, and the old one must not read."""
    cluster = Cluster(
        protocol(nodes=NODES, quorum=majority((N1, N2, N3)), lease_ticks=10, margin=2, batch=9)
    )

    def read() -> int:
        before = len(cluster.effects)
        cluster.take(N1, cluster.protocol.read(cluster.nodes[N1], "read"))
        return sum(isinstance(effect, Reply) for _, effect in cluster.effects[before:])

    cluster.fire(N1, Timer.ELECTION)
    assert read() == 1
    cluster.request(N1, ConfChange(add=frozenset({N4, N5}), remove=frozenset({N2, N3})))
    cluster.is_lost = lambda send: send.to == N1
    cluster.fire(N5, Timer.ELECTION)
    cluster.fire(N4, Timer.ELECTION)
    assert leaders(cluster) == [N1, N4]
    assert read() == answers


@pytest.mark.parametrize("is_leaving", [False, True])
@pytest.mark.parametrize(
    "response", [AppendEntriesResponse(1, success=False, index=0), InstallSnapshotResponse(1, 1, 0)]
)
def test_a_leader_ignores_a_response_from_a_server_that_is_not_a_member(
    response: Any, *, is_leaving: bool
) -> None:
    """The leader may have sent the request in an earlier term, under another configuration."""
    cluster = Cluster(FullRaft(nodes=NODES, quorum=majority((N1, N2))))
    cluster.fire(N1, Timer.ELECTION)
    leader = replace(cluster.nodes[N1], leaving=is_leaving)

    step = cluster.protocol.receive(leader, N3, response)

    assert isinstance(leader.role, Leader)
    assert (step.state.role, step.effects) == (leader.role, ())


def test_a_learner_that_misses_its_promotion_votes_once_its_leader_is_silent() -> None:
    cluster = Cluster(FullRaft(nodes=(N1, N2, N3), quorum=majority((N1, N2))))
    cluster.fire(N1, Timer.ELECTION)
    cluster.request(N1, ConfChange(learners=frozenset({N3})))
    cluster.is_lost = lambda send: send.to == N3
    cluster.request(N1, ConfChange(add=frozenset({N3})))
    cluster.is_lost = lambda send: send.to == N1
    cluster.fire(N2, Timer.ELECTION)
    assert leaders(cluster) == [N1]

    assert Timer.ELECTION in cluster.protocol.timers(cluster.nodes[N3])
    cluster.fire(N3, Timer.ELECTION)
    assert Timer.ELECTION not in cluster.protocol.timers(cluster.nodes[N3])
    cluster.fire(N2, Timer.ELECTION)
    assert leaders(cluster) == [N1, N2]

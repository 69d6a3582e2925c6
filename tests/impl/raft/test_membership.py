"""Membership changes in Raft, step by step: accepted and rejected changes."""

from typing import Any

import pytest

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Apply, Lead, Persist, Send
from paxiom.impl.quorum import majority
from paxiom.impl.raft import Entry, Follower, Leader, Stable, Timer
from paxiom.impl.raft.full import FullRaft
from paxiom.impl.raft.membership import Configuration, Membership
from paxiom.impl.raft.transfer import TransferLeadership
from paxiom.impl.requests import ConfChange, Rejection
from support.cluster.raft_servers import kinds
from support.cluster.scripted_cluster import Cluster

N1, N2, N3, N4 = NODES = node_ids(4)


def of(*nodes: NodeId) -> frozenset[NodeId]:
    return frozenset(nodes)


@pytest.fixture
def cluster() -> Cluster:
    """Servers 1 to 3 with leader 1; server 4 is new."""
    made = Cluster(Membership(nodes=NODES, quorum=majority(NODES[:3])))
    made.fire(N1, Timer.ELECTION)
    return made


def members(cluster: Cluster, node: NodeId = N1) -> Configuration:
    protocol: Any = cluster.protocol
    found = protocol.members_of(cluster.nodes[node])
    assert isinstance(found, Configuration)
    return found


def rejection(cluster: Cluster, change: ConfChange) -> str:
    found: Rejection | None = cluster.protocol.rejection(cluster.nodes[N1], change)
    assert found
    assert cluster.protocol.request(cluster.nodes[N1], change) is None
    return found.reason


def test_a_sole_voter_writes_before_it_sends_a_new_term_or_commit_index() -> None:
    protocol = Membership(nodes=NODES, quorum=majority((N1,)), noop=False)
    learner = Entry(1, Configuration(of(N1), learners=of(N2)))
    elected = protocol.fire(protocol.after_restart(N1, Stable(1, N1, (learner,))), Timer.ELECTION)
    committed = protocol.request(elected.state, "x")

    assert committed is not None
    assert (elected.state.commit, committed.state.commit) == (0, 2)
    assert kinds(elected) == [Persist, Lead, Send]
    assert kinds(committed) == [Persist, Send, Apply, Apply]


def test_one_server_is_added_at_once(cluster: Cluster) -> None:
    cluster.request(N1, ConfChange(add=of(N4)))

    assert members(cluster) == Configuration(of(*NODES))
    assert cluster.nodes[N4].log == cluster.nodes[N1].log


def test_a_server_is_replaced_by_joint_consensus(cluster: Cluster) -> None:
    cluster.request(N1, ConfChange(add=of(N4), remove=of(N3)))

    changes = [each.command for each in cluster.nodes[N1].log if each.command]
    both = Configuration(of(N1, N2, N4), outgoing=of(N1, N2, N3))
    assert changes == [both, Configuration(of(N1, N2, N4), removed=of(N3))]


def test_a_removed_server_learns_of_it_and_keeps_quiet(cluster: Cluster) -> None:
    cluster.request(N1, ConfChange(remove=of(N3)))
    assert Timer.ELECTION in cluster.protocol.timers(cluster.nodes[N3]), "it may be needed"

    cluster.fire(N1, Timer.HEARTBEAT)

    assert not cluster.protocol.timers(cluster.nodes[N3])


def test_a_leader_that_is_removed_steps_down_when_that_is_committed(cluster: Cluster) -> None:
    cluster.is_lost = lambda _: True
    cluster.request(N1, ConfChange(remove=of(N1)))
    assert isinstance(cluster.nodes[N1].role, Leader)

    cluster.is_lost = None
    cluster.fire(N1, Timer.HEARTBEAT)

    assert cluster.nodes[N1].role == Follower()


def test_a_learner_receives_the_log_and_does_not_count(cluster: Cluster) -> None:
    cluster.request(N1, ConfChange(learners=of(N4)))
    assert members(cluster) == Configuration(of(N1, N2, N3), learners=of(N4))
    assert not cluster.protocol.timers(cluster.nodes[N4])

    cluster.is_lost = lambda send: send.to in (N2, N3)
    cluster.request(N1, "x")

    assert cluster.nodes[N4].log[-1].command == "x"
    assert cluster.nodes[N1].commit < cluster.nodes[N1].last_index


def test_a_configuration_entry_is_not_applied_to_the_service(cluster: Cluster) -> None:
    cluster.request(N1, ConfChange(add=of(N4)))

    applied = [each.entry for _, each in cluster.effects if isinstance(each, Apply)]
    assert [cluster.protocol.command(each) for each in applied] == [None] * len(applied)


def test_a_rejected_change_has_a_reason(cluster: Cluster) -> None:
    assert rejection(cluster, ConfChange(add=of(N1))) == "the configuration is already in effect"
    assert (
        rejection(cluster, ConfChange(learners=of(N1))) == "the configuration is already in effect"
    )
    assert "last voter" in rejection(cluster, ConfChange(remove=of(N1, N2, N3)))

    cluster.is_lost = lambda _: True
    cluster.request(N1, ConfChange(add=of(N4)))

    assert "another configuration change" in rejection(cluster, ConfChange(remove=of(N2)))


def test_a_new_leader_first_commits_an_entry() -> None:
    made = Cluster(Membership(nodes=NODES, quorum=majority(NODES[:3]), noop=False))
    made.fire(N1, Timer.ELECTION)

    assert "in its term" in rejection(made, ConfChange(add=of(N4)))


def test_a_leader_transfers_leadership_to_a_voter() -> None:
    made = Cluster(FullRaft(nodes=NODES, quorum=majority(NODES[:2])))
    made.fire(N1, Timer.ELECTION)
    made.request(N1, ConfChange(learners=of(N4)))

    made.is_lost = lambda send: send.to == N2
    made.request(N1, TransferLeadership())
    assert isinstance(made.nodes[N1].role, Leader)

    made.is_lost = None
    made.fire(N1, Timer.HEARTBEAT)
    assert isinstance(made.nodes[N2].role, Leader)

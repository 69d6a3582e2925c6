"""Reads whose confirmations arrive after a restart, which numbers the reads from 1 again."""

from collections.abc import Hashable
from typing import Any

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Reply, Send
from paxiom.impl.quorum import majority
from paxiom.impl.raft import Timer
from paxiom.impl.raft.reads import FollowerReadRaft
from support.cluster.scripted_cluster import Cluster

N1, N2, N3 = NODES = node_ids(3)
RAFT: Any = FollowerReadRaft(nodes=NODES, quorum=majority(NODES))


def read(cluster: Cluster, node: NodeId, command: Hashable) -> None:
    cluster.take(node, RAFT.read(cluster.nodes[node], command))


def write(cluster: Cluster, leader: NodeId) -> None:
    committed = cluster.nodes[leader].commit
    cluster.request(leader, "write")
    assert cluster.nodes[leader].commit > committed


def restart(cluster: Cluster, node: NodeId) -> None:
    cluster.take(node, RAFT.recover(node, cluster.nodes[node].stable))


def last_send(cluster: Cluster) -> Send:
    return [each for _, each in cluster.effects if isinstance(each, Send)][-1]


def test_a_confirmation_of_an_earlier_term_does_not_count_for_a_new_read() -> None:
    cluster = Cluster(RAFT)
    cluster.fire(N1, Timer.ELECTION)
    cluster.is_lost = lambda _: True
    read(cluster, N1, "first")
    delayed = last_send(cluster)
    cluster.is_lost = None
    restart(cluster, N1)
    cluster.fire(N1, Timer.ELECTION)
    cluster.take(delayed.to, RAFT.receive(cluster.nodes[delayed.to], N1, delayed.message))
    cluster.is_lost = lambda send: send.to == N1
    cluster.fire(N2, Timer.ELECTION)
    write(cluster, N2)

    read(cluster, N1, "stale")

    assert (N1, Reply("stale")) not in cluster.effects

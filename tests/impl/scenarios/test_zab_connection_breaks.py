"""A Zab follower misses a proposal when its connection breaks.

If it appended the next proposal, its acknowledgement would cover both, and the leader would commit
a transaction that only the leader stores. The follower must fetch the history again instead.
"""

from typing import Any

import pytest

from paxiom.impl.log_protocol import LogProtocol
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Apply
from paxiom.impl.quorum import majority
from paxiom.impl.service import Replicated
from paxiom.impl.services.kv import KeyValueStore, Put
from paxiom.impl.zab import Trust, Zab
from support.cluster.scripted_cluster import Cluster

NODES = N1, N2, N3 = node_ids(3)
ZAB = Zab(nodes=NODES, quorum=majority(NODES))
FIRST, SECOND = Put("x", "a"), Put("x", "b")


def with_leader(protocol: LogProtocol[Any, Any], *followers: NodeId) -> Cluster:
    cluster = Cluster(protocol)
    for node in (N1, *followers):
        cluster.fire(node, Trust(N1))
    return cluster


def reset(cluster: Cluster, one: NodeId, other: NodeId) -> None:
    for node, peer in ((one, other), (other, one)):
        cluster.take(node, cluster.protocol.disconnected(cluster.nodes[node], peer))


def applied(cluster: Cluster, node: NodeId) -> list[Any]:
    effects = (effect for at, effect in cluster.effects if at == node)
    return [ZAB.command(each.entry) for each in effects if isinstance(each, Apply)]


@pytest.mark.parametrize(
    "protocol", [ZAB, Replicated(log=ZAB, service=KeyValueStore())], ids=["log", "service"]
)
def test_nothing_commits_until_the_follower_joins_again(protocol: LogProtocol[Any, Any]) -> None:
    cluster = with_leader(protocol, N2)
    with cluster.among(N1):
        cluster.request(N1, FIRST)
    reset(cluster, N1, N2)

    cluster.request(N1, SECOND)
    assert applied(cluster, N1) == []

    cluster.fire(N2, Trust(N1))
    assert applied(cluster, N1) == applied(cluster, N2) == [FIRST, SECOND]


def test_a_follower_does_not_skip_a_transaction_that_the_others_commit() -> None:
    cluster = with_leader(ZAB, N2, N3)
    with cluster.among(N1, N3):
        cluster.request(N1, FIRST)
    reset(cluster, N1, N2)

    cluster.request(N1, SECOND)

    assert applied(cluster, N3) == [FIRST, SECOND]
    assert applied(cluster, N2) == []


def test_a_break_between_followers_changes_nothing() -> None:
    cluster = with_leader(ZAB, N2, N3)
    reset(cluster, N2, N3)

    cluster.request(N1, FIRST)

    assert applied(cluster, N2) == [FIRST]

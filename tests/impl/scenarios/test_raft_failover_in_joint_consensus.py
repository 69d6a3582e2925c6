"""The leader fails after it has committed a joint configuration, and before the final one.

Its successor knows that the joint configuration is committed. The change is still in progress
(RAFT §6): the successor must lead even if it is an outgoing voter, and must not report success.
"""

import pytest

from paxiom.impl.names import NodeId
from paxiom.impl.raft import AppendEntries
from paxiom.impl.requests import DONE, ConfChange
from support.cluster.scripted_cluster import of_type
from support.cluster.scripted_raft import N1, N2, N3, N4, N5, RaftCluster


def interrupted(add: list[NodeId], remove: list[NodeId]) -> tuple[RaftCluster, ConfChange]:
    """Stop n1 once n2 has learned, with a client's write, that the joint entry is committed."""
    cluster = RaftCluster(5, voters=3, batch=1)
    with cluster.delaying(lambda packet: packet.source in (N2, N3)) as acknowledgements:
        change = cluster.change(N1, add, remove)
    with cluster.among() as sent:
        cluster.write(N1, "a")
        cluster.deliver(*acknowledgements)
        cluster.deliver(*(packet for packet in sent if packet.to == N2))
    cluster.stop(N1)
    assert cluster.nodes[N2].server.members.outgoing
    return cluster, change


@pytest.mark.parametrize(("add", "remove"), [([N4], [N2]), ([N4, N5], [N2, N3]), ([], [N1, N2])])
def test_an_outgoing_voter_leads_until_the_final_configuration_is_committed(
    add: list[NodeId], remove: list[NodeId]
) -> None:
    cluster, _ = interrupted(add, remove)

    cluster.elect(N2, N3, *add)

    assert not cluster.nodes[N2].server.members.has_voter(N2)
    assert not cluster.leads(N2)


@pytest.mark.parametrize(("add", "remove"), [([N4], [N3]), ([N4, N5], []), ([], [N1, N3])])
def test_success_is_reported_only_after_the_final_configuration(
    add: list[NodeId], remove: list[NodeId]
) -> None:
    cluster, change = interrupted(add, remove)
    with cluster.delaying(of_type(AppendEntries)) as entries:
        cluster.elect(N2, N3, *add)

    assert cluster.leads(N2)
    assert cluster.protocol.rejection(cluster.nodes[N2], change).retryable
    cluster.deliver(*entries)
    assert cluster.protocol.rejection(cluster.nodes[N2], change) == DONE

"""The Byzantine primary of view 2 starts it with the signed reports for view 1.

Those reports predate what view 1 has executed. Backups that accepted them would treat the slot as
free, and execute another request in it.
"""

import pytest

from paxiom.impl.byzantine.pbft import Commit, NewView, PrePrepare, Stable, ViewChange
from paxiom.impl.names import NodeId
from support.cluster.scripted_pbft import N1, N2, N3, N4, A, B, PbftCluster


@pytest.mark.parametrize(
    ("view", "reported"),
    [(2, {N1: 1, N2: 1, N4: 1}), (2, {N1: 1, N2: 1, N3: 2}), (6, {N1: 1, N3: 7, N4: 1})],
    ids=["all are old", "the primary's is current", "in a much later view"],
)
def test_the_backups_stay_in_their_view(view: int, reported: dict[NodeId, int]) -> None:
    cluster = PbftCluster(A, B, byzantine=[N3])
    with cluster.delaying(lambda packet: isinstance(packet.message, Commit) and packet.to != N2):
        cluster.time_out(N1, N2, N4)
    assert [replica.state for replica in cluster.nodes.values()] == [(), (A, B), ()]
    reports = {(node, ViewChange(old, Stable(), frozenset())) for node, old in reported.items()}

    cluster.send(N3, cluster.nodes, NewView(view, frozenset(reports), frozenset()))
    cluster.send(N3, cluster.nodes, PrePrepare(view, 1, B))
    cluster.resend()

    assert {(replica.view, replica.state) for replica in cluster.nodes.values()} == {(1, (A, B))}

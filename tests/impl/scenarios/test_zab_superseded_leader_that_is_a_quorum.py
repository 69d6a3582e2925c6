"""A leader that is a quorum by itself meets a follower that has promised a later epoch.

The leader establishes new epochs within that one step, and must announce the one that it leads.
"""

from paxiom.impl.names import node_ids
from paxiom.impl.protocol import Lead
from paxiom.impl.quorum import Weighted
from paxiom.impl.zab import NewEpoch, Trust, Zab
from support.cluster.scripted_cluster import Cluster, of_type

N1, N2, N3 = NODES = node_ids(3)


def test_the_leader_announces_its_new_epoch() -> None:
    quorum = Weighted(((N1, 3), (N2, 1), (N3, 1)), 3)
    cluster = Cluster(Zab(nodes=NODES, quorum=quorum, heartbeats=True))
    with cluster.delaying(of_type(NewEpoch)):
        for node in (N2, N1, N2, N1):
            cluster.fire(node, Trust(N2))

    cluster.fire(N1, Trust(N1))
    cluster.fire(N2, Trust(N1))

    assert cluster.nodes[N1].role.epoch == 2
    assert (N1, Lead(2)) in cluster.effects

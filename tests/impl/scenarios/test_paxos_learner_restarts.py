"""A learner decides, restarts, and then sees the value chosen again. It must not decide twice."""

from paxiom.impl.names import NodeId, node_ids, values
from paxiom.impl.paxos import Accepted, Paxos
from paxiom.impl.protocol import Decide
from paxiom.impl.quorum import majority
from support.cluster.scripted_cluster import Cluster, of_type

NODES = N1, N2, N3 = node_ids(3)
A, B = values(2)
PAXOS = Paxos(nodes=NODES, phase1=majority(NODES), phase2=majority(NODES), learners=(N1, N2))


def decisions(cluster: Cluster, node: NodeId) -> list[object]:
    return [each.value for at, each in cluster.effects if at == node and isinstance(each, Decide)]


def test_duplicates_of_the_votes_arrive() -> None:
    cluster = Cluster(PAXOS)
    with cluster.delaying(of_type(Accepted)) as votes:
        cluster.request(N1, A)
    cluster.deliver(*votes)

    cluster.restart(N1)
    cluster.deliver(*votes)

    assert decisions(cluster, N1) == [A]


def test_it_proposes_again_for_a_learner_that_missed_the_votes() -> None:
    cluster = Cluster(PAXOS)
    with cluster.among(N1, N3):
        cluster.request(N1, A)

    cluster.restart(N1)
    cluster.request(N1, B)

    assert decisions(cluster, N1) == decisions(cluster, N2) == [A]


def test_it_has_lost_its_disk() -> None:
    cluster = Cluster(PAXOS)
    cluster.request(N1, A)

    del cluster.disks[N1]
    cluster.restart(N1)
    cluster.request(N3, B)

    assert decisions(cluster, N1) == [A]

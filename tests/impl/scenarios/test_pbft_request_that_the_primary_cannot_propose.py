"""A request reaches a primary that cannot give it a slot.

The primary must wait for the request like any other replica. Without its timer, it would never
catch up if the others executed the request without it.
"""

from paxiom.impl.byzantine.pbft import Checkpoint, Commit, PrePrepare
from support.cluster.scripted_cluster import of_type
from support.cluster.scripted_pbft import N1, N2, N3, N4, A, B, C, PbftCluster


def test_the_new_view_has_proposed_the_request_already() -> None:
    cluster = PbftCluster(byzantine=[N1])
    with cluster.delaying(of_type(Commit)):
        for backup in (N3, N4):
            cluster.request(backup, A)
        cluster.send(N1, (N3, N4), PrePrepare(0, 1, A))
        with cluster.among() as reports:
            cluster.time_out(N3, N4)
        cluster.deliver(*reports, *reports)
    assert [entry.request for entry in cluster.nodes[N2].log] == [A]

    cluster.request(N2, A)

    assert cluster.protocol.timers(cluster.nodes[N2])


def test_the_window_is_full() -> None:
    cluster = PbftCluster(interval=1)
    with cluster.delaying(of_type(Checkpoint)):
        for request in (A, B, C):
            cluster.request(N1, request)

    assert cluster.nodes[N1].state == (A, B)
    assert cluster.nodes[N1].waiting == {C}

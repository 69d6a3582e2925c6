"""A Byzantine primary fills the window at two replicas and falls silent. The third catches up.

The window moves only with the CHECKPOINTs of all three. If the third replica skipped its
checkpoints while catching up, no request would ever be executed again, in any view.
"""

import pytest

from paxiom.impl.byzantine.pbft import Checkpoint
from paxiom.impl.names import NodeId
from paxiom.impl.requests import Request
from support.cluster.scripted_pbft import N1, N2, N3, N4, A, B, C, D, E, PbftCluster


@pytest.mark.parametrize("stable_at", [(), (N2,), (N3,)], ids=["nowhere", "at n2", "at n3"])
@pytest.mark.parametrize("requests", [(A, A, A, A), (A, B, C, D)], ids=["repeated", "distinct"])
def test_the_next_view_executes_a_request(
    requests: tuple[Request, ...], stable_at: tuple[NodeId, ...]
) -> None:
    cluster = PbftCluster(*requests, byzantine=[N1], interval=2)
    cluster.commit_without_n4(*requests)
    cluster.send(N1, stable_at, Checkpoint(4, cluster.nodes[N2].state))
    cluster.time_out(N4)
    assert cluster.nodes[N4].executed == 4

    for node in cluster.nodes:
        cluster.request(node, E)
    cluster.time_out(N2, N3)
    cluster.resend()

    assert {replica.state[-1] for replica in cluster.nodes.values()} == {E}

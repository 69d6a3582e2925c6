"""A leader is asked to transfer its leadership during joint consensus.

It has yet to append the final configuration. A transferee that was chosen earlier would lack that
entry, and would depose the leader without winning.
"""

import pytest

from paxiom.impl.names import NodeId
from paxiom.impl.raft.transfer import TransferLeadership
from support.cluster.scripted_raft import N1, N2, N3, N4, RaftCluster


@pytest.mark.parametrize("removed", [[N2, N3], [N2, N4], [N2, N3, N4]])
def test_a_new_voter_takes_over(removed: list[NodeId]) -> None:
    cluster = RaftCluster(5)
    with cluster.among() as entries:
        cluster.change(N1, remove=removed)
        cluster.request(N1, TransferLeadership())

    cluster.deliver(*entries)

    (leader,) = filter(cluster.leads, cluster.nodes)
    assert leader not in (N1, *removed)

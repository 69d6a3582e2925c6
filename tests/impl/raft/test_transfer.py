"""Leadership transfer in Raft: who takes over."""

import pytest

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Lead
from paxiom.impl.quorum import majority
from paxiom.impl.raft import Timer
from paxiom.impl.raft.transfer import TransferLeadership, TransferRaft
from support.cluster.scripted_cluster import Cluster

N1, N2, N3 = NODES = node_ids(3)


def leaders(cluster: Cluster) -> list[NodeId]:
    return [node for node, effect in cluster.effects if isinstance(effect, Lead)]


def test_a_leadership_transfer_elects_another_server_immediately() -> None:
    cluster = Cluster(TransferRaft(nodes=NODES, quorum=majority(NODES)))
    cluster.fire(N1, Timer.ELECTION)
    cluster.request(N1, TransferLeadership())
    assert leaders(cluster) == [N1, N2]


@pytest.mark.parametrize("lost", [N2, N3])
def test_only_a_voter_takes_over(lost: NodeId) -> None:
    """The third server has the log, but no vote."""
    cluster = Cluster(TransferRaft(nodes=NODES, quorum=majority((N1, N2))))
    cluster.fire(N1, Timer.ELECTION)
    cluster.is_lost = lambda send: send.to == lost
    cluster.request(N1, TransferLeadership())
    assert leaders(cluster) == ([N1] if lost == N2 else [N1, N2])

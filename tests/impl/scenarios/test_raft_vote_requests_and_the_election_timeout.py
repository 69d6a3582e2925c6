"""A vote request resets the election timeout only if the vote is granted (RAFT Figure 2).

A voter that timed out right after its vote would depose the winner. A former leader whose requests
for pre-votes counted as heartbeats would keep its followers from replacing it.
"""

from paxiom.impl.raft import RequestVote
from paxiom.impl.raft.pre_vote import RequestPreVote
from paxiom.impl.raft.transfer import PermittedRequestVote, TransferLeadership
from support.cluster.scripted_cluster import Packet, of_type
from support.cluster.scripted_raft import N1, N2, N3, RaftCluster


def resets(cluster: RaftCluster, packets: list[Packet]) -> list[bool]:
    """Deliver only these messages, and return whether each resets its receiver's timeout."""
    with cluster.among():
        cluster.deliver(*packets)
    is_heartbeat = cluster.protocol.is_heartbeat
    return [is_heartbeat(cluster.nodes[to], source, message) for source, to, message in packets]


def test_only_a_granted_vote_resets_the_timeout() -> None:
    cluster = RaftCluster(3)
    with cluster.delaying(lambda packet: type(packet.message) is RequestVote) as requests:
        cluster.elect(N2, N3)

    assert resets(cluster, requests) == [False, True]  # n1 still leads, and refuses


def test_a_vote_for_a_transferee_resets_the_timeout() -> None:
    cluster = RaftCluster(3)
    with cluster.delaying(of_type(PermittedRequestVote)) as requests:
        cluster.request(N1, TransferLeadership())

    assert resets(cluster, requests) == [True, True]


def test_a_former_leader_that_asks_for_pre_votes_resets_no_timeout() -> None:
    cluster = RaftCluster(3)
    cluster.restart(N1)
    with cluster.delaying(of_type(RequestPreVote)) as requests:
        cluster.elect(N1)

    assert resets(cluster, requests) == [False, False]

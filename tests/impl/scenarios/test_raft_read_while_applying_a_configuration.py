"""A leader applies a configuration in the same step in which a read becomes ready.

The read needs a quorum of the latest configuration. If the leader fell back to the initial one,
in which it is the only voter, it would confirm its own leadership after it has been deposed.
"""

import pytest

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import SNAPSHOT
from paxiom.impl.raft import AppendEntriesResponse
from paxiom.impl.raft.reads import Confirm
from support.cluster.scripted_cluster import of_type
from support.cluster.scripted_raft import N1, N2, N3, RaftCluster


@pytest.mark.parametrize("additions", [[[N2], [N3]], [[N2, N3]]], ids=["one by one", "joint"])
@pytest.mark.parametrize("start", ["initial configuration", "snapshot"])
def test_a_deposed_leader_serves_no_read(additions: list[list[NodeId]], start: str) -> None:
    cluster = RaftCluster(3, voters=1)
    if start == "snapshot":
        cluster.fire(N1, SNAPSHOT)
    for added in additions:
        cluster.change(N1, add=added)
    assert cluster.write(N1, "old")
    cluster.restart(N1)
    with cluster.delaying(of_type(AppendEntriesResponse)) as acknowledgements:
        cluster.elect(N1, N2, N3)

    with cluster.among(N2, N3):
        cluster.elect(N2, N3)
        assert cluster.write(N2, "new")
        read = cluster.read(N1)
        cluster.deliver(*acknowledgements)

    assert cluster.leads(N1)
    assert not cluster.results(read)


def test_a_read_waits_for_the_voter_that_is_being_added() -> None:
    cluster = RaftCluster(2, voters=1)
    with cluster.among() as entries:
        cluster.change(N1, add=[N2])
    with cluster.delaying(of_type(Confirm)) as confirmations:
        read = cluster.read(N1)

    cluster.deliver(*entries)
    assert not cluster.results(read)
    cluster.deliver(*confirmations)
    assert cluster.results(read) == {None}

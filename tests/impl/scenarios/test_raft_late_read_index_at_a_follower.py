"""A read index reaches a follower late, after a write that the follower has missed.

The index is too low for any read that began after the write. The follower must not take it for the
response to such a read, although a restart makes it number its reads from 1 again.
"""

import pytest

from paxiom.impl.protocol import Reply
from paxiom.impl.quorum import majority
from paxiom.impl.raft import Timer
from paxiom.impl.raft.reads import FollowerReadRaft, ReadIndex, ReadIndexResponse
from paxiom.impl.service import Replicated
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from support.cluster.scripted_cluster import Cluster, of_type
from support.cluster.scripted_raft import N1, N2, N3, RaftCluster


@pytest.mark.parametrize("retries", [0, 1], ids=["a new read", "a retry behind a new read"])
def test_an_index_from_before_a_restart_covers_no_new_request(retries: int) -> None:
    cluster = RaftCluster(3)
    assert cluster.write(N1, "old")
    with cluster.delaying(of_type(ReadIndexResponse)) as late:
        cluster.read(N2)
        second = cluster.read(N2)
    cluster.restart(N2)
    cluster.fire(N1, Timer.HEARTBEAT)
    with cluster.among(N1, N3) as missed:
        assert cluster.write(N1, "new")
        read = cluster.read(N2)
        if retries:
            cluster.request(N2, second)

    cluster.deliver(*late, *missed)
    cluster.fire(N1, Timer.HEARTBEAT)

    assert cluster.results(read) == {"new"}


def store() -> Cluster:
    """Return a store whose commands are not requests, so that two reads of a key are equal."""
    log = FollowerReadRaft(nodes=(N1, N2, N3), quorum=majority((N1, N2, N3)))
    cluster = Cluster(Replicated(log=log, service=KeyValueStore()))
    cluster.fire(N1, Timer.ELECTION)
    cluster.request(N1, Put("x", "old"))
    return cluster


@pytest.mark.parametrize(("restarts", "answered"), [(0, 1), (1, 0)])
def test_an_index_covers_no_later_read_with_an_equal_command(restarts: int, answered: int) -> None:
    cluster = store()
    with cluster.delaying(of_type(ReadIndexResponse)) as late:
        cluster.request(N2, Get("x"))
    if restarts:
        cluster.restart(N2)
    cluster.fire(N1, Timer.HEARTBEAT)
    with cluster.among(N1, N3):
        cluster.request(N1, Put("x", "new"))
        cluster.request(N2, Get("x"))
    cluster.effects.clear()

    cluster.deliver(*late)

    assert sum(isinstance(effect, Reply) for _, effect in cluster.effects) == answered


def test_a_restarted_follower_serves_plain_commands_again_in_the_next_term() -> None:
    cluster = store()
    cluster.restart(N2)
    cluster.fire(N3, Timer.ELECTION)
    cluster.fire(N3, Timer.HEARTBEAT)

    assert cluster.request(N2, Get("x")) == ["old"]


def test_a_follower_asks_again_for_the_indexes_that_were_lost() -> None:
    cluster = RaftCluster(3)
    assert cluster.write(N1, "a")
    cluster.fire(N1, Timer.HEARTBEAT)
    with cluster.delaying(of_type(ReadIndex)):
        reads = [cluster.read(N2), cluster.read(N2)]

    reads.append(cluster.read(N2))

    assert [cluster.results(read) for read in reads] == [{"a"}] * 3

"""A client gives up a request that the primary has missed, and its next request is executed.

The first can never be executed now. A backup that kept waiting for it would change views forever.
"""

from dataclasses import replace

import pytest

from support.cluster.scripted_pbft import N1, N2, N3, N4, A, PbftCluster

LATER = replace(A, number=2)


def test_no_timer_runs_once_the_later_request_is_executed() -> None:
    cluster = PbftCluster()
    for backup in (N2, N3, N4):
        cluster.request(backup, A)

    cluster.request(N1, LATER)

    for replica in cluster.nodes.values():
        assert replica.state == (LATER,)
        assert not cluster.protocol.timers(replica)


@pytest.mark.parametrize("interval", [100, 1], ids=["from COMMITs", "from a checkpoint"])
def test_no_timer_runs_after_catching_up(interval: int) -> None:
    cluster = PbftCluster(interval=interval)
    cluster.request(N4, A)
    with cluster.among(N1, N2, N3):
        cluster.request(N1, LATER)

    cluster.time_out(N4)

    assert cluster.nodes[N4].state == (LATER,)
    assert not cluster.protocol.timers(cluster.nodes[N4])

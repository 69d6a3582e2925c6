"""A stale read may be old, but it does not come from a node that has applied none of the log."""

import asyncio
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from paxiom import UnknownOutcome, connect
from paxiom.impl.names import node_ids
from paxiom.impl.runtime.deploy.founding import find_cluster
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from support.cluster.in_process import configs, running, until, with_short_timeouts

N1, N2 = NODES = node_ids(2)


@pytest.mark.parametrize("groups", [1, 2])
def test_a_node_that_waits_to_be_added_leaves_a_stale_read_to_a_member(
    tmp_path: Path, groups: int
) -> None:
    first, second = configs(tmp_path, 2)
    cluster = with_short_timeouts(groups=groups)
    keys = "a", "d"  # of different groups

    async def run() -> None:
        async with running(cluster, replace(first, peers={N1: first.listen})):
            async with connect(KeyValueStore, first.listen, timeout=60) as store:
                for key in keys:
                    await store.call(Put(key, "1"))
            await find_cluster(lambda _: cluster, second, [first.listen])
            async with (
                running(cluster, second),
                connect(KeyValueStore, second.listen, timeout=60) as store,
            ):
                assert [await store.call(Get(key), stale=True) for key in keys] == ["1", "1"]

    asyncio.run(run())


def test_a_node_without_a_leader_serves_a_stale_read_only_from_its_snapshot(tmp_path: Path) -> None:
    """A clean stop leaves a snapshot. A crash leaves entries that only a leader can commit."""
    first, second = configs(tmp_path, 2)
    cluster = with_short_timeouts(NODES)
    crashed = replace(first, data=tmp_path / "crashed")

    async def run() -> None:
        async with (
            running(cluster, first, second) as (node, _),
            connect(KeyValueStore, first.listen, timeout=60) as store,
        ):
            await store.call(Put("x", "1"))
            await until(lambda: node.servers[0].read_stale(Get("x")))
            shutil.copytree(first.data, crashed.data)

        async with running(cluster, first), connect(KeyValueStore, first.listen) as store:
            assert await store.call(Get("x"), stale=True) == "1"

        async with running(cluster, crashed), connect(KeyValueStore, first.listen) as store:
            await store.welcome()
            error = ""
            store.timeout = 0.1
            async with asyncio.timeout(60):
                while "has not applied any of the cluster's log" not in error:
                    with pytest.raises((ConnectionError, UnknownOutcome)) as raised:
                        await store.call(Get("x"), stale=True)
                    error = str(raised.value)

    asyncio.run(run())

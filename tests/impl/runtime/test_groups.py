"""Several groups in one process: operations are routed by key, and groups share fsyncs."""

import asyncio
from dataclasses import dataclass, replace
from errno import ENOSPC
from pathlib import Path
from random import Random
from typing import Any

import pytest

from paxiom.impl.names import node_ids
from paxiom.impl.raft import Entry, Stable
from paxiom.impl.runtime.client import AsyncClient, OperationError, connect
from paxiom.impl.runtime.disk.journal import Journal
from paxiom.impl.runtime.disk.shared_journal import SharedJournal
from paxiom.impl.runtime.encoding.codec import Codec
from paxiom.impl.runtime.encoding.differences import Difference
from paxiom.impl.runtime.groups import group_of
from paxiom.impl.runtime.node import NodeConfig
from paxiom.impl.service import Failure
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from support.cluster.fake_world import FakeWorld
from support.cluster.in_process import free_addresses, running, with_short_timeouts

# --- which group ----------------------------------------------------------------------------------


@dataclass(frozen=True)
class Count:
    """Return how many keys there are."""


class Countable:
    """A store with an operation that needs the data of all keys."""

    initial = KeyValueStore.initial

    def key(self, operation: Any) -> Any:
        """Count has no key."""
        return getattr(operation, "key", None)

    def apply(
        self, state: Any, operation: Get | Put | Count
    ) -> tuple[Any, str | int | bool | None]:
        """Count, or do what the store does."""
        if isinstance(operation, Count):
            return state, len(state)
        return KeyValueStore().apply(state, operation)


def test_all_groups_get_keys() -> None:
    keys = [f"k{number}" for number in range(1000)]
    counts = [0] * 4
    for key in keys:
        group = group_of(KeyValueStore(), Put(key, ""), 4)
        assert group == group_of(KeyValueStore(), Get(key), 4)
        assert isinstance(group, int)
        counts[group] += 1
    assert min(counts) > 200


@pytest.mark.parametrize("key", [None, 1.5, ("a", "b"), frozenset("ab")])
def test_keys_that_may_differ_between_processes_are_rejected(key: Any) -> None:
    refused = group_of(Countable(), Get(key), 2)
    assert isinstance(refused, Failure)
    assert f"has the key {key!r}, which is not a str, bytes or an int" in refused.reason


# --- one journal ----------------------------------------------------------------------------------


def shared(world: FakeWorld) -> SharedJournal:
    journal = Journal(world, Codec(Stable, Difference), Random(1))  # noqa: S311 - it shall not be random
    return SharedJournal(journal, world, 3)


def test_records_of_one_batch_are_synced_together() -> None:
    world, told = FakeWorld(), list[Any]()
    first, second, third = shared(world).views
    first.write(Stable(0), lambda _: told.append(0))
    second.write(Stable(1), lambda _: told.append(1))
    third.write(Stable(2), lambda _: told.append(2))
    world.advance(0)
    second.write(Stable(7), lambda _: told.append("later"))
    assert (first.is_new, len(world.writes), told) == (True, 1, [])
    world.sync()
    assert (second.record, len(world.writes), told) == (Stable(1), 1, [0, 1, 2])
    world.sync()
    assert [part.record for part in shared(world).views] == [Stable(0), Stable(7), Stable(2)]


def test_a_change_of_one_group_is_a_small_write() -> None:
    world = FakeWorld()
    first, second, _ = shared(world).views
    long = Stable(1, None, tuple(Entry(1, number) for number in range(1000)))
    for part in (first, second):
        part.write(long, lambda _: None)
    world.advance(0)
    world.sync()
    size = len(world.content)
    first.write(replace(long, log=(*long.log, Entry(2))), lambda _: None)
    world.advance(0)
    world.sync()
    assert len(world.content) < size + 100


def test_a_full_disk_is_reported_to_each_group() -> None:
    world, told = FakeWorld(), list[Any]()
    first, second, _ = shared(world).views
    for part in (first, second):
        part.write(Stable(1), told.append)
    world.advance(0)
    world.sync()
    for part in (first, second):
        part.write(Stable(2), told.append)
    world.advance(0)
    full = OSError(ENOSPC, "full")
    world.sync(full)
    assert told == [None, None, full, full]
    assert (first.record, second.record) == (Stable(1), Stable(1))


def test_every_group_takes_one_snapshot_for_each_file() -> None:
    """Including a group that rarely writes, and never when the file is full."""
    world = FakeWorld()
    often, seldom, _ = shared(world).views

    def write(part: Any) -> bool:
        was_full: bool = part.is_full
        part.write(Stable(1), lambda _: None)
        world.advance(0)
        world.sync()
        return was_full

    assert [write(often), write(often), write(seldom), write(seldom)] == [True, False, True, False]


# --- nodes ----------------------------------------------------------------------------------------


@pytest.mark.thorough
def test_clients_find_the_groups(tmp_path: Path) -> None:
    """Including a client without the service's code; three nodes recover their data."""
    names = node_ids(3)
    store = replace(with_short_timeouts(names, Countable()), groups=3)
    addresses = dict(zip(names, free_addresses(3), strict=True))
    configs = [
        NodeConfig(node=name, peers=addresses, listen=address, data=tmp_path / name)
        for name, address in addresses.items()
    ]

    async def write() -> None:
        async with running(store, *configs), connect(Countable, *addresses.values()) as client:
            await asyncio.gather(*(client.call(Put(f"k{at}", str(at))) for at in range(30)))
            with pytest.raises(
                OperationError, match=r"Count\(\) has the key None, which is not a str"
            ):
                await client.call(Count())

    async def read() -> None:
        stranger = AsyncClient(store.codec_of_clients, [*addresses.values()], None, 10)
        async with running(store, *configs):
            for at in range(30):
                assert await stranger.call(Get(f"k{at}")) == str(at)
            while await stranger.call(Get("k1"), stale=True) != "1":  # noqa: ASYNC110 - a node
                await asyncio.sleep(0.01)
            assert stranger.channels.keys() == {0, 1, 2}
            await stranger.close()

    asyncio.run(write())
    asyncio.run(read())

"""A connection that carries nothing is replaced; one that is only slow or idle is not."""

import asyncio
import zlib
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from paxiom.impl.names import node_ids
from paxiom.impl.runtime.client import connect
from paxiom.impl.runtime.network import frames
from paxiom.impl.runtime.network.frames import HEADER, Connection
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from support.cluster.fake_world import FakeWorld
from support.cluster.in_process import configs, init, running, state_of, until, with_short_timeouts
from support.cluster.live.proxies import Proxy

N1, N2 = node_ids(2)


@pytest.fixture
def impatient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Under load this may also replace healthy connections, which only costs time."""
    monkeypatch.setattr(frames, "SILENCE", 0.5)
    monkeypatch.setattr(frames, "ACKNOWLEDGE_AFTER", 0.05)


class Swallowing(Proxy):
    """Swallows the present connections in some directions, or the first one from its start."""

    swallows_next = False

    async def accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if self.swallows_next:
            self.swallows_next = False
            self.writers.add(writer)
        else:
            await super().accept(reader, writer)

    def swallow(self, directions: str) -> None:
        for writer in self.writers:
            is_forward = writer.get_extra_info("peername") == self.target
            if directions in ("both", "forward" if is_forward else "backward"):
                self.swallowed.add(writer)


@asynccontextmanager
async def proxy_to(target: str) -> AsyncIterator[tuple[Swallowing, str]]:
    proxy = Swallowing(target)
    try:
        yield proxy, await proxy.open()
    finally:
        assert proxy.server
        proxy.server.close()
        proxy.cut()
        await asyncio.gather(*proxy.tasks, return_exceptions=True)


@pytest.mark.thorough
@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize("directions", ["both", "forward", "backward"])
@pytest.mark.parametrize("is_blocking", [False, True])
def test_a_client_replaces_a_connection_that_carries_nothing(
    tmp_path: Path, directions: str, *, is_blocking: bool
) -> None:
    (where,) = configs(tmp_path, 1)

    async def run() -> None:
        async with (
            proxy_to(where.listen) as (proxy, via),
            running(with_short_timeouts(), replace(where, peers={N1: via}, insecure=True)),
            connect(KeyValueStore, via, timeout=60, insecure=True) as client,
        ):
            blocking = client.__enter__()

            async def call(operation: Any) -> Any:
                if is_blocking:
                    return await asyncio.to_thread(blocking.call, operation)
                return await client.call(operation)

            proxy.swallows_next = directions == "both"  # before the greeting too
            await call(Put("x", "1"))
            proxy.swallow(directions)
            assert await call(Get("x")) == "1"
            await asyncio.to_thread(blocking.close)

    asyncio.run(run())


@pytest.mark.thorough
@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize("directions", ["both", "forward"])
def test_a_node_replaces_a_link_that_carries_nothing(tmp_path: Path, directions: str) -> None:
    """Two nodes need both links to commit."""
    first, second = (replace(config, insecure=True) for config in configs(tmp_path, 2))

    async def run() -> None:
        async with proxy_to(second.listen) as (proxy, via):
            proxy.swallows_next = True  # before the greeting too
            cluster = with_short_timeouts((N1, N2))
            init(cluster, first)
            behind = replace(first, peers={**first.peers, N2: via})
            async with (
                running(cluster, behind, second) as (_, other),
                connect(KeyValueStore, first.listen, timeout=60, insecure=True) as client,
            ):
                await client.call(Put("x", "1"))
                proxy.swallow(directions)
                await client.call(Put("x", "2"))
                await until(lambda: state_of(other) == {"x": "2"})

    asyncio.run(run())


@pytest.mark.parametrize("is_upload", [False, True])
def test_a_slow_transfer_is_not_cut(monkeypatch: pytest.MonkeyPatch, *, is_upload: bool) -> None:
    """On a simulated clock, a frame takes minutes, and then the connection is idle for as long."""
    world, received, payload = FakeWorld(), list[bytes](), bytes(200)

    def call_later(seconds: float, action: Any) -> Mock:
        handle = Mock()
        world.call_at(world.time + seconds, lambda: handle.cancel.called or action())
        return handle

    loop = Mock(call_later=call_later, call_soon=lambda action: call_later(0, action))
    monkeypatch.setattr(asyncio, "get_running_loop", lambda: loop)
    near, far = Connection(), Connection()
    near.expects_answers = far.acknowledges = True
    near.receive = far.receive = received.append
    near.connection_made(Mock(is_closing=lambda: False))  # what it writes is delivered below
    far.connection_made(Mock(is_closing=lambda: False, write=near.data_received))

    near.send(payload)
    for byte in HEADER.pack(len(payload), zlib.crc32(payload)) + payload:
        world.advance(2)
        (far if is_upload else near).data_received(bytes([byte]))
    world.advance(400)
    assert (received, near.is_closed) == ([payload], False)
    near.send(payload)
    world.advance(400)
    assert near.is_closed

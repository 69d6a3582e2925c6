"""TCP proxies between nodes, which partition or delay each direction separately."""

import asyncio
from collections.abc import Mapping
from contextlib import suppress

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.network.addresses import parse

HOST = "127.0.0.1"
CHUNK = 1 << 16  # bytes


class Proxy:
    """Forwards one node's traffic to ``target`` after ``delay`` seconds, unless the link is cut."""

    def __init__(self, target: str) -> None:
        self.target = parse(target)
        self.is_cut, self.delay = False, 0.0
        self.server: asyncio.Server | None = None
        self.writers = set[asyncio.StreamWriter]()
        self.swallowed = set[asyncio.StreamWriter]()  # these stay open, and are told nothing
        self.tasks = set[asyncio.Task[None]]()

    async def open(self) -> str:
        """Listen, and return the address."""
        self.server = await asyncio.start_server(self.accept, HOST, 0)
        return f"{HOST}:{self.server.sockets[0].getsockname()[1]}"

    async def accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Connect to the target, and forward in both directions."""
        task = asyncio.current_task()
        assert task
        self.tasks.add(task)
        self.writers.add(writer)
        with suppress(OSError):  # the target is down
            target_reader, target_writer = await asyncio.open_connection(*self.target)
            self.writers.add(target_writer)
            if self.is_cut:
                self.close_all()
            await asyncio.gather(
                self.forward(reader, target_writer), self.forward(target_reader, writer)
            )
        writer.close()
        self.tasks.discard(task)

    async def forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Forward data until the connection ends."""
        with suppress(OSError):
            while content := await reader.read(CHUNK):
                await asyncio.sleep(self.delay)
                if writer not in self.swallowed:
                    writer.write(content)
                    await writer.drain()
        if writer not in self.swallowed:
            writer.close()

    def cut(self) -> None:
        """Close all connections, and reject new ones until the link is healed."""
        self.is_cut = True
        self.close_all()

    def close_all(self) -> None:
        """End all connections."""
        for writer in self.writers:
            writer.transport.abort()
        self.writers.clear()


class Proxies:
    """A proxy for each ordered pair of nodes."""

    def __init__(self, addresses: Mapping[NodeId, str]) -> None:
        self.between = {
            (source, to): Proxy(addresses[to])
            for source in addresses
            for to in addresses
            if source != to
        }

    async def open(self) -> dict[NodeId, dict[NodeId, str]]:
        """Start all proxies, and return the addresses at which each node reaches its peers."""
        addresses: dict[NodeId, dict[NodeId, str]] = {source: {} for source, _ in self.between}
        for (source, to), proxy in self.between.items():
            addresses[source][to] = await proxy.open()
        return addresses

    def heal(self) -> None:
        """Remove all partitions and delays."""
        for proxy in self.between.values():
            proxy.is_cut, proxy.delay = False, 0.0

    async def close(self) -> None:
        """Stop listening, and wait for all connections to close."""
        for proxy in self.between.values():
            if proxy.server:
                proxy.server.close()
        await asyncio.sleep(0)  # let connections that were just accepted register their tasks
        for proxy in self.between.values():
            proxy.cut()
        tasks = [task for proxy in self.between.values() for task in proxy.tasks]
        await asyncio.gather(*tasks, return_exceptions=True)

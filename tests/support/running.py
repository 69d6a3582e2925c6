"""Nodes in this process, at addresses of this machine."""

import asyncio
import socket
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

from paxiom.impl.clusters import cluster
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.network.addresses import Certificates, parse
from paxiom.impl.runtime.node import Node, Place
from paxiom.impl.service import Service
from paxiom.impl.services.kv import KeyValueStore

(N1,) = node_ids(1)


def free_addresses(count: int) -> list[str]:
    """Return addresses at which nobody listens."""
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    found = [f"127.0.0.1:{each.getsockname()[1]}" for each in sockets]
    for each in sockets:
        each.close()
    return found


def impatient(
    nodes: Sequence[NodeId] = (N1,), service: Service | None = None, protocol: str = "raft"
) -> Cluster:
    """Return a cluster that elects a leader at once."""
    made = cluster(service or KeyValueStore(), "test", tuple(nodes), protocol)
    return replace(made, timing=replace(made.timing, interval=0.01, patience=(0.03, 0.06)))


def place(data: Path, address: str, certificates: Path | None = None) -> Place:
    """Return where the only node of a cluster runs."""
    known = Certificates(certificates) if certificates else None
    return Place(node=N1, peers={N1: address}, listen=address, data=data, certificates=known)


@asynccontextmanager
async def running(cluster: Cluster, *places: Place) -> AsyncIterator[list[Node]]:
    """Run nodes, from when they listen."""
    nodes = [Node(cluster, each) for each in places]
    tasks = [asyncio.create_task(node.run()) for node in nodes]
    try:
        for each, task in zip(places, tasks, strict=True):
            while not task.done() and not await answers(each.listen):  # noqa: ASYNC110 - a node
                await asyncio.sleep(0.001)
        yield nodes
    finally:
        for node in nodes:
            node.stop()
        await asyncio.gather(*tasks)


async def answers(address: str) -> bool:
    """Return whether somebody listens at ``address``."""
    try:
        _, writer = await asyncio.open_connection(*parse(address))
    except ConnectionRefusedError:
        return False
    writer.close()
    return True

"""Founding a cluster from Python, and running a node inside an asyncio application."""

import asyncio
import logging
import sys
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.deploy.founding import ClusterOf, find_cluster, found
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.messages import Status
from paxiom.impl.runtime.network.addresses import Certificates, is_local, parse
from paxiom.impl.runtime.node import Node, NodeConfig
from paxiom.impl.runtime.upgrade import Upgrade
from paxiom.impl.service import Service
from paxiom.model_check.serving.scan import scanned

log = logging.getLogger("paxiom")


@dataclass(frozen=True, slots=True)
class EmbeddedNode:
    """A node that :func:`serve` runs."""

    _node: Node
    _task: asyncio.Task[None]

    def status(self) -> Status:
        """Return the node's status: leader, term, applied index and counters."""
        return self._node.status()

    async def wait(self) -> None:
        """Wait until the node fails, and raise the exception that stopped it."""
        await asyncio.shield(self._task)


def init_cluster(
    service: Service | type[Service], *, name: str, peers: Mapping[str, str], data: Path | str
) -> None:
    """Found a cluster, as ``paxiom cluster init`` does: create the data directory of one founder.

    Call this once for each founder, with the same ``peers``, and then run each with :func:`serve`.
    Do not call it whenever your application finds no data. If a volume is not mounted, that would
    replace your cluster by an empty one.

    Args:
        service: The service, or its class.
        name: The name of this node.
        peers: HOST:PORT of each founder, including this one.
        data: The directory to create. If it exists, it must be empty.

    Raises:
        RefusedError: The directory is not empty, or no cluster could run the service.
    """
    addresses = _addresses(name, peers)
    found(_cluster_of(service)(tuple(addresses)), addresses, {NodeId(name): Path(data)})


@asynccontextmanager
async def serve(
    service: Service | type[Service],
    *,
    name: str,
    peers: Mapping[str, str],
    data: Path | str,
    listen: str | None = None,
    join: str | None = None,
    certificates: Path | str | None = None,
    insecure: bool = False,
    upgrade: bool = False,
    renamed: Mapping[str, str] | None = None,
) -> AsyncIterator[EmbeddedNode]:
    """Run one Raft node of a replicated service on the running event loop.

    Use this in an ``async with`` statement. The node installs no signal or exception handler, and
    leaves no task, timer or thread behind. ``apply`` runs on the loop; blocking the loop for half a
    second may cause an election.

    Args:
        service: The service, or its class.
        name: The name of this node.
        peers: HOST:PORT of this node, and of any other whose address is not in ``data``.
        data: The data directory, which :func:`init_cluster` or an earlier ``join`` has created.
        listen: The address to listen on; by default ``peers[name]``.
        join: The address of any member of an existing cluster. If this node has no data, it creates
            its directory, and joins that cluster once ``paxiom cluster member add`` adds it.
        certificates: A directory with ``ca.pem``, ``cert.pem`` and ``key.pem``, for TLS.
        insecure: Without certificates, admit and trust everybody. By default, such a node listens
            only on loopback, and talks only to the processes of this user.
        upgrade: Accept data that another version of the service has written.
        renamed: With ``upgrade``, the new name of each class that was renamed, by its old name.

    Raises:
        RefusedError: The node cannot start. If it fails after starting, the exception is logged
            at once, and is raised by ``wait`` and at the end of the ``async with`` block.

    Example:
        >>> import asyncio
        >>> from paxiom import init_cluster, serve
        >>> from paxiom.impl.services.kv import KeyValueStore
        >>> peers = {"n1": "127.0.0.1:7001"}
        >>> init_cluster(KeyValueStore, name="n1", peers=peers, data="n1")
        >>> async def main():
        ...     async with serve(KeyValueStore, name="n1", peers=peers, data="n1") as node:
        ...         return node.status().node
        >>> asyncio.run(main())
        n1

    """
    if renamed and not upgrade:
        raise RefusedError("renamed= needs upgrade=True")
    config = NodeConfig(
        node=NodeId(name),
        peers=_addresses(name, peers),
        listen=listen or peers[name],
        data=Path(data),
        certificates=Certificates(Path(certificates)) if certificates else None,
        insecure=insecure,
    )
    if not (is_local(parse(config.listen)[0]) or certificates or insecure):
        raise RefusedError(
            f"other machines can reach {config.listen}: listen on 127.0.0.1, or pass certificates= "
            "or insecure=True"
        )
    own_cluster = await find_cluster(_cluster_of(service), config, [join] if join else [])
    node = Node(own_cluster, config, Upgrade(renamed or {}) if upgrade else None)

    def log_failure(_: object) -> None:
        if node.failure:
            log.error("%s has stopped: %s", name, node.failure)

    task = asyncio.create_task(node.run())
    task.add_done_callback(log_failure)
    try:
        while not (node.is_listening.is_set() or task.done()):  # noqa: ASYNC110 - two conditions
            await asyncio.sleep(0.005)
        if task.done():
            await task
        yield EmbeddedNode(node, task)
    finally:
        node.leave()
        await task


def _addresses(name: str, peers: Mapping[str, str]) -> dict[NodeId, str]:
    if name not in peers:
        raise RefusedError(f"peers must include the address of this node, {name}")
    for address in peers.values():
        parse(address)
    return {NodeId(node): peers[node] for node in sorted(peers)}


def _cluster_of(service: Service | type[Service]) -> ClusterOf:
    instance = service() if isinstance(service, type) else service
    name = _service_name(type(instance))
    return lambda founders: scanned(cluster(instance, name, founders))


def _service_name(cls: type) -> str:
    """Return the name that the CLI gives a service, so that data directories work with both."""
    module = sys.modules[cls.__module__]
    file = Path(getattr(module, "__file__", ""))
    return file.stem if module.__name__.startswith("paxiom.") else f"{file.name}:{cls.__name__}"

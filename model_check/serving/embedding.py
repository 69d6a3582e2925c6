"""Running a node inside an asyncio application."""

import asyncio
import logging
import sys
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.client import AsyncClient
from paxiom.impl.runtime.cluster import codec_of_clients
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.runtime.disk.data_dir import RefusedError, read_identity
from paxiom.impl.runtime.messages import Status
from paxiom.impl.runtime.network.addresses import Certificates, is_local, parse
from paxiom.impl.runtime.node import Node, NodeConfig
from paxiom.impl.service import Service

log = logging.getLogger("paxiom")

JOIN_TIMEOUT = 10.0  # seconds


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
) -> AsyncIterator[EmbeddedNode]:
    """Run one Raft node of a replicated service on the running event loop.

    Use this in an ``async with`` statement. The node installs no signal or exception handler, and
    leaves no task, timer or thread behind. ``apply`` runs on the loop; blocking the loop for half a
    second may cause an election.

    Args:
        service: The service, or its class.
        name: The name of this node.
        peers: HOST:PORT of each initial member; with ``join``, only this node's address.
        data: The data directory, which is created if necessary.
        listen: The address to listen on; by default ``peers[name]``.
        join: The address of any member of an existing cluster. This node joins that cluster once
            it is added with ``paxiom cluster member add``.
        certificates: A directory with ``ca.pem``, ``cert.pem`` and ``key.pem``, for TLS.
        insecure: Allow listening on a non-loopback address without certificates.
        upgrade: Accept data that another version of the service has written.

    Raises:
        RefusedError: The node cannot start. If it fails after starting, the exception is logged
            at once, and is raised by ``wait`` and at the end of the ``async with`` block.

    Example:
        >>> import asyncio
        >>> from paxiom import serve
        >>> from paxiom.impl.services.kv import KeyValueStore
        >>> async def main():
        ...     peers = {"n1": "127.0.0.1:7001"}
        ...     async with serve(KeyValueStore, name="n1", peers=peers, data="n1") as node:
        ...         return node.status().node
        >>> asyncio.run(main())
        n1

    """
    instance = service() if isinstance(service, type) else service
    if name not in peers:
        raise RefusedError(f"peers must include the address of this node, {name}")
    config = NodeConfig(
        node=NodeId(name),
        peers={NodeId(node): peers[node] for node in sorted(peers)},
        listen=listen or peers[name],
        data=Path(data),
        certificates=Certificates(Path(certificates)) if certificates else None,
    )
    for address in peers.values():
        parse(address)
    if not (is_local(parse(config.listen)[0]) or certificates or insecure):
        raise RefusedError(
            f"other machines can reach {config.listen}: pass certificates= or insecure=True"
        )
    initial_members, config = await find_initial_members(config, join)
    node = Node(
        cluster(instance, service_name(type(instance)), initial_members), config, upgrade=upgrade
    )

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


def service_name(cls: type) -> str:
    """Return the name that the CLI gives a service, so that data directories work with both."""
    module = sys.modules[cls.__module__]
    file = Path(getattr(module, "__file__", ""))
    return file.stem if module.__name__.startswith("paxiom.") else f"{file.name}:{cls.__name__}"


async def find_initial_members(
    config: NodeConfig, join: str | None
) -> tuple[tuple[NodeId, ...], NodeConfig]:
    """Return the cluster's initial members, and the configuration to use.

    The initial members are read from the data directory. Until the node has started on it, they are
    fetched from the node at ``join``; without ``join``, they are ``config.peers``. For a joining
    node, the returned configuration also has the current members and the cluster's ID.
    """
    identity = read_identity(config.data)
    if identity and (identity.code or not join):
        return tuple(map(NodeId, identity.initial_members)), config
    if not join:
        return tuple(config.peers), config
    if parse(address := config.peers[config.node])[0] in ("0.0.0.0", "::"):  # noqa: S104 - rejected
        raise RefusedError(
            f"other nodes cannot reach {config.node} at {address}: give its address with "
            "--advertise, or in peers"
        )
    try:
        async with AsyncClient(
            codec_of_clients(), [join], config.certificates, JOIN_TIMEOUT
        ) as client:
            welcome = await client.welcome()
    except ConnectionError as error:
        raise RefusedError(f"no node responds at {join}: {error}") from None
    return welcome.initial_members, replace(
        config, members=welcome.nodes, cluster_id=welcome.cluster_id
    )

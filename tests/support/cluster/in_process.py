"""Run nodes in this process, on local addresses."""

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager, closing
from dataclasses import replace
from pathlib import Path
from typing import Any

import trustme

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.founding import found
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.runtime.disk.data_dir import DataDirectory, read_identity
from paxiom.impl.runtime.network.addresses import Certificates
from paxiom.impl.runtime.node import Node, NodeConfig
from paxiom.impl.runtime.upgrade import Upgrade
from paxiom.impl.service import Service
from paxiom.impl.services.kv import KeyValueStore
from support.cluster.live.cluster import free_ports

(N1,) = node_ids(1)


def free_addresses(count: int) -> list[str]:
    """Return unused local addresses."""
    return [f"127.0.0.1:{port}" for port in free_ports(count)]


def with_short_timeouts(
    nodes: Sequence[NodeId] = (N1,),
    service: Service | None = None,
    protocol: str = "raft",
    groups: int = 1,
) -> Cluster:
    """Return a cluster with timeouts short enough to elect a leader immediately."""
    made = cluster(service or KeyValueStore(), "test", tuple(nodes), protocol, groups=groups)
    return replace(made, timing=replace(made.timing, interval=0.01, election_timeout=(0.03, 0.06)))


def config(data: Path, address: str, certificates: Path | None = None) -> NodeConfig:
    """Return the configuration of a single-node cluster's node."""
    known = Certificates(certificates) if certificates else None
    return NodeConfig(node=N1, peers={N1: address}, listen=address, data=data, certificates=known)


def init(cluster: Cluster, config: NodeConfig, cluster_id: str = "") -> None:
    """Create a node's directory, as ``paxiom cluster init --name`` does, or with a given ID."""
    found(cluster, config.peers, {config.node: config.data})
    if cluster_id:
        with closing(DataDirectory(config.data, config.node)) as directory:
            directory.update(cluster_id=cluster_id)


def new_node(cluster: Cluster, config: NodeConfig, *, upgrade: bool = False) -> Node:
    """Return a node. If it has no directory, it becomes a founder."""
    if not read_identity(config.data):
        init(cluster, config)
    return Node(cluster, config, Upgrade() if upgrade else None)


@asynccontextmanager
async def running(
    cluster: Cluster, *configs: NodeConfig, upgrade: bool = False
) -> AsyncIterator[list[Node]]:
    """Run nodes, entering the context once they are listening."""
    nodes = [new_node(cluster, each, upgrade=upgrade) for each in configs]
    tasks = [asyncio.create_task(node.run()) for node in nodes]
    try:
        for each, task in zip(nodes, tasks, strict=True):
            while not (task.done() or each.is_listening.is_set()):  # noqa: ASYNC110 - two events
                await asyncio.sleep(0.001)
        yield nodes
    finally:
        for node in nodes:
            node.stop()
        await asyncio.gather(*tasks)


def configs(data: Path, count: int = 3) -> list[NodeConfig]:
    """Return a configuration per node, each with a data directory under ``data``."""
    peers = dict(zip(node_ids(count), free_addresses(count), strict=True))
    return [NodeConfig(node=n, peers=peers, listen=at, data=data / n) for n, at in peers.items()]


async def until(condition: Callable[[], object]) -> None:
    """Wait for ``condition``; fail instead of hanging."""
    async with asyncio.timeout(60):
        while not condition():  # noqa: ASYNC110 - nodes signal no events
            await asyncio.sleep(0.005)


def state_of(node: Node) -> Any:
    """Return the state of the service at a node."""
    return node.servers[0].driver.state.machine.machine


def issue_certificates(directory: Path, *names: str) -> None:
    """Issue a certificate to each name from a new authority, in a subdirectory of that name."""
    authority = trustme.CA()
    for name in names:
        (own := directory / name).mkdir(parents=True)
        issued = authority.issue_cert(name, common_name=name)
        authority.cert_pem.write_to_path(own / "ca.pem")
        issued.cert_chain_pems[0].write_to_path(own / "cert.pem")
        issued.private_key_pem.write_to_path(own / "key.pem")

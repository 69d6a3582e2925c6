"""The two ways in which a node gets its data directory: it founds a cluster, or it joins one.

Both record the cluster's ID and its *founders*, the members of the initial configuration. A node
reads these from its directory at every start, so no later option can turn it into a founder.
"""

from collections.abc import Callable, Mapping, Sequence
from hashlib import sha256
from pathlib import Path
from secrets import token_hex

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.client import AsyncClient
from paxiom.impl.runtime.cluster import Cluster, codec_of_clients
from paxiom.impl.runtime.disk.data_dir import (
    NodeIdentity,
    RefusedError,
    create_directory,
    read_identity,
    require_empty,
    require_identity,
)
from paxiom.impl.runtime.network.addresses import parse
from paxiom.impl.runtime.node import NodeConfig

JOIN_TIMEOUT = 10.0  # seconds
WILDCARDS = "0.0.0.0", "::"  # noqa: S104 - they are rejected

ClusterOf = Callable[[tuple[NodeId, ...]], Cluster]  # takes the founders


def found(
    cluster: Cluster, addresses: Mapping[NodeId, str], directories: Mapping[NodeId, Path]
) -> None:
    """Create the ``directories`` of some founders. ``addresses`` lists all founders.

    Founders that are created separately must agree on the cluster's ID before they meet. As in
    etcd, that ID is a hash of what they were all given. Otherwise the ID is random, so that a
    client does not take a cluster that was founded again for the one that it knows.
    """
    _require_reachable(addresses)
    for path in directories.values():
        require_empty(path)
    cluster_id = token_hex(8)
    if directories.keys() != addresses.keys():
        entries = sorted(f"{node}={address}" for node, address in addresses.items())
        cluster_id = sha256(" ".join([str(cluster), *entries]).encode()).hexdigest()[:16]
    for node, path in directories.items():
        create_directory(path, _new_identity(cluster, cluster_id, node, addresses))


async def find_cluster(cluster_of: ClusterOf, config: NodeConfig, join: Sequence[str]) -> Cluster:
    """Return the cluster of a node. If it has no data, it joins the one at the addresses ``join``.

    Raises:
        RefusedError: The node has no data, and cannot join.
    """
    if join and not read_identity(config.data):
        await _join(cluster_of, config, join)
    founders = require_identity(config.data, config.node).initial_members
    return cluster_of(tuple(map(NodeId, founders)))


async def _join(cluster_of: ClusterOf, config: NodeConfig, endpoints: Sequence[str]) -> None:
    node = config.node
    _require_name(node)
    require_empty(config.data)
    _require_dialable(node, config.peers[node])
    client = AsyncClient(
        codec_of_clients(), endpoints, config.certificates, JOIN_TIMEOUT, insecure=config.insecure
    )
    try:
        async with client:
            welcome = await client.welcome()
    except ConnectionError as error:
        raise RefusedError(f"no node responds at {', '.join(endpoints)}: {error}") from None
    # Under such a name, the node could vote, although it has forgotten its votes and its log.
    if node in {*welcome.initial_members, *dict(welcome.nodes)}:
        raise RefusedError(
            f"{config.data.absolute()} has no data of {node}, but the cluster has or had a member "
            "of that name. If its data exists, check --data, the working directory and the mounts. "
            "Otherwise, join under a new name, and run `paxiom cluster member replace`"
        )
    cluster = cluster_of(welcome.initial_members)
    if (welcome.service, welcome.groups) != (cluster.name, cluster.groups):
        raise RefusedError(
            f"that cluster runs {welcome.service} with --groups {welcome.groups}, and not "
            f"{cluster.name} with --groups {cluster.groups}: give {node} the same"
        )
    addresses = {**dict(welcome.nodes), **config.peers}
    create_directory(config.data, _new_identity(cluster, welcome.cluster_id, node, addresses))


def _new_identity(
    cluster: Cluster, cluster_id: str, node: NodeId, addresses: Mapping[NodeId, str]
) -> NodeIdentity:
    return NodeIdentity(
        cluster=str(cluster),
        node=node,
        incarnation=token_hex(8),
        cluster_id=cluster_id,
        initial_members=cluster.log.nodes,
        addresses=dict(addresses.items()),
    )


def _require_reachable(addresses: Mapping[NodeId, str]) -> None:
    """Reject founders that could never all reach each other."""
    nodes_at: dict[tuple[str, int], NodeId] = {}
    for node, address in addresses.items():
        _require_name(node)
        if len(addresses) > 1:
            _require_dialable(node, address)
        first = nodes_at.setdefault(parse(address), node)
        if first != node:
            raise RefusedError(f"{first} and {node} have the same address, {address}")


def _require_dialable(node: NodeId, address: str) -> None:
    host, port = parse(address)
    if host in WILDCARDS or not port:
        raise RefusedError(
            f"other nodes cannot reach {node} at {address}: give the address at which they can, "
            "with --advertise or in peers"
        )


def _require_name(node: str) -> None:
    """Reject a name that ``--peers`` could not express."""
    if not (node and node == node.strip() and node.isprintable()) or {"=", ","} & set(node):
        raise RefusedError(
            f"{str(node)!r} cannot be the name of a node: use printable text without '=', ',' or "
            "spaces at its ends"
        )

"""Disaster recovery: after the permanent loss of a majority, one survivor forms a new cluster.

The old nodes are rejected if they return, because their history may differ. Entries that the
survivor lacks are lost, and the last entries of its log may never have been committed.
"""

import asyncio
from collections.abc import Callable, Mapping
from contextlib import ExitStack, closing
from enum import Enum
from random import Random
from secrets import token_hex

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import exactly_one
from paxiom.impl.raft.core import Server
from paxiom.impl.raft.membership import Membership
from paxiom.impl.runtime.client import AsyncClient
from paxiom.impl.runtime.cluster import Cluster, codec_of_clients
from paxiom.impl.runtime.disk.data_dir import DataDirectory, RefusedError, refusing_errors
from paxiom.impl.runtime.disk.disk import FileDisk, replace_file
from paxiom.impl.runtime.messages import LogPosition, Status, StatusRequest
from paxiom.impl.runtime.network.addresses import parse
from paxiom.impl.runtime.network.frames import open_socket
from paxiom.impl.runtime.node import NodeConfig, last_entry
from paxiom.impl.runtime.upgrade import Upgrade, open_journal

LOST = "lost"  # replaces the incarnation ID of a node that must not return
TIMEOUT = 5.0  # seconds until a node counts as down


class Absence(Enum):
    """Why a member has no status."""

    DOWN = "is down"
    OTHER_CLUSTER = "answers with another cluster ID"


async def force_new_cluster(
    old: Cluster,
    new: Cluster,
    config: NodeConfig,
    report: Callable[[str], object],
    upgrade: Upgrade | None = None,
) -> int:
    """Make ``config.node`` the only member of ``new``; return the total length of its logs.

    ``report`` is called with one line of text for each node and group that was probed. An
    ``upgrade`` takes place first, and lasts even if the recovery is then refused.

    Raises:
        RefusedError: The old cluster may still have a majority, or another node has more data.
    """
    assert isinstance(old.log, Membership)
    with refusing_errors(config.data), ExitStack() as resources:
        directory = DataDirectory(config.data, config.node)
        resources.callback(directory.close)
        identity = directory.identity
        disk = resources.enter_context(closing(FileDisk(config.data, lambda _: None)))
        journal = open_journal(old, directory, disk, Random(), upgrade)  # noqa: S311 - for a size limit
        if journal.is_new:
            raise RefusedError(f"{config.node} has never run on {config.data}")
        records = journal.record if old.groups > 1 else (journal.record,)
        servers = [exactly_one(old.log.recover(config.node, record)).state for record in records]
        others = {node: address for server in servers for node, address in old.log.members(server)}
        others |= {NodeId(node): address for node, address in identity.addresses.items()} | {
            **config.peers
        }
        del others[config.node]
        for group, server in enumerate(servers):
            statuses = await probe_nodes(others, config, identity.cluster_id, group)
            where = f" in group {group}" if old.groups > 1 else ""
            alive: dict[NodeId, Status] = {}
            for node, status in statuses.items():
                if isinstance(status, Status):
                    alive[node] = status
                    state = f"has {_log(status.last_entry)}"
                else:
                    state = status.value
                report(f"{node} at {others[node]} {state}{where}")
            require_quorum_loss(old.log, server, alive)
        # A founder that was created again may have another ID, and so count no member as alive.
        if others and not any(server.last_index for server in servers):
            raise RefusedError(f"{config.data} has an empty log: recover from a node that has data")
        # Change the identity before the journal. Otherwise, after a crash between the two writes,
        # the node could restart as the leader of the old cluster.
        directory.update(
            cluster=str(new),
            incarnation=token_hex(8),
            known=dict.fromkeys(others, LOST),
            initial_members=new.log.nodes,
            addresses={},
            rolled_back="",
        )
        new_records = tuple(
            old.log.force_new_cluster(config.node, server.stable) for server in servers
        )
        replace_file(
            disk.path, journal.file_with(new_records if old.groups > 1 else new_records[0])
        )
        return sum(server.last_index for server in servers)


async def probe_nodes(
    nodes: Mapping[NodeId, str], config: NodeConfig, cluster_id: str, group: int
) -> dict[NodeId, Status | Absence]:
    """Return the status of each node, unless its address is closed or another cluster's."""
    if without_address := [node for node, address in nodes.items() if not address]:
        raise RefusedError(f"the address of {without_address[0]} is unknown; give it with --peers")

    async def probe(node: NodeId, address: str) -> Status | Absence:
        try:
            async with asyncio.timeout(TIMEOUT):
                sock = await open_socket(parse(address))
        except OSError:
            return Absence.DOWN
        sock.close()
        try:
            async with AsyncClient(
                codec_of_clients(),
                [address],
                config.certificates,
                TIMEOUT,
                insecure=config.insecure,
            ) as client:
                if (await client.welcome()).cluster_id != cluster_id:
                    return Absence.OTHER_CLUSTER
                status: Status = await client.channel(group).query(
                    address, StatusRequest(), TIMEOUT
                )
        except ConnectionError as error:
            raise RefusedError(
                f"{node} may be running: {address} accepts connections, but gives no status "
                f"({error}). Check --certificates, or stop that process. If it is a node of "
                f"another cluster, give --peers {node}= with an address that nobody uses"
            ) from None
        return status

    statuses = await asyncio.gather(*(probe(*pair) for pair in nodes.items()))
    return dict(zip(nodes, statuses, strict=True))


def require_quorum_loss(log: Membership, server: Server, alive: Mapping[NodeId, Status]) -> None:
    """Raise RefusedError if the ``alive`` nodes may have a quorum, or a more up-to-date log."""
    names = " and ".join(alive)
    if log.quorum_of(server).is_quorum(alive.keys()) or any(
        status.leader not in (None, server.id) for status in alive.values()
    ):
        raise RefusedError(
            f"{names} responded, so the old cluster may have a quorum: instead, run "
            "`paxiom cluster member` to replace the failed nodes"
        )
    own = last_entry(server)
    for node, status in alive.items():
        if status.last_entry > own:
            raise RefusedError(
                f"{node} is more up to date: it has {_log(status.last_entry)}, but {server.id} has "
                f"{_log(own)}. Recover from {node} instead"
            )
    if alive and log.quorum_of(server).is_quorum({server.id, *alive}):
        raise RefusedError(
            f"{server.id} and {names} still form a majority: restart {server.id} to resume the "
            f"old cluster, or stop {names} to force a new one"
        )


def _log(last: LogPosition) -> str:
    term, index = last
    return f"a log up to index {index} of term {term}"

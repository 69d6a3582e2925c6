"""Presets: the protocols on which a service can run. All but Raft are only simulated."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, cast

from paxiom.impl import multi_paxos, raft, vr
from paxiom.impl.log_protocol import LogProtocol
from paxiom.impl.multi_paxos.catch_up import CatchUpPaxos
from paxiom.impl.names import NodeId
from paxiom.impl.quorum import majority
from paxiom.impl.raft.full import FullLeaseRaft, FullRaft
from paxiom.impl.raft.snapshots import InstallSnapshot, InstallSnapshotResponse, SnapshotRaft
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.encoding.chunks import Chunks
from paxiom.impl.runtime.server import BATCH_BYTES
from paxiom.impl.runtime.timing import Timing
from paxiom.impl.service import Service, Sessions, size_of

BATCH = 100  # the limit on entries per message (Raft), and on undecided slots (Multi-Paxos)

Nodes = tuple[NodeId, ...]
AnyProtocol = type[LogProtocol[Any, Any]]


@dataclass(frozen=True, slots=True)
class Preset:
    """A log protocol, with its arguments and its timing."""

    protocol: AnyProtocol
    arguments: Callable[[Nodes], dict[str, Any]]
    timing: Timing


def has_data(message: raft.AppendEntries | InstallSnapshot) -> bool:
    """Return whether a message from a Raft leader carries entries or a chunk of a snapshot."""
    return bool(message.chunk if isinstance(message, InstallSnapshot) else message.entries)


RAFT = Preset(
    FullRaft,
    lambda nodes: {
        "quorum": majority(nodes),
        "batch": BATCH,
        "trailing_entries": BATCH,
        "size": size_of,
        "batch_bytes": BATCH_BYTES,
    },
    Timing(
        regular=frozenset({raft.Timer.HEARTBEAT}),
        cumulative=(raft.AppendEntries, InstallSnapshot),
        acknowledgements=(raft.AppendEntriesResponse, InstallSnapshotResponse),
        has_data=has_data,
    ),
)
TICK = 0.05  # seconds
LEASE = {"lease_ticks": 10, "margin": 2}  # both in ticks; see docs/tutorial/cluster.md

PROTOCOLS = {
    "raft": RAFT,
    "raft-leases": replace(
        RAFT,
        protocol=FullLeaseRaft,
        arguments=lambda nodes: {**RAFT.arguments(nodes), **LEASE},
        timing=replace(RAFT.timing, tick=TICK),
    ),
    "multi-paxos": Preset(
        CatchUpPaxos,
        lambda nodes: {"phase1": majority(nodes), "phase2": majority(nodes), "window": BATCH},
        Timing(regular=frozenset({multi_paxos.Timer.RETRANSMIT})),
    ),
    "vr": Preset(
        vr.ViewstampedReplication,
        lambda nodes: {"quorum": majority(nodes)},
        Timing(regular=frozenset({vr.Timer.COMMIT, vr.Timer.RECOVER})),
    ),
}


def cluster(
    service: Service,
    name: str,
    nodes: Nodes,
    protocol: str = "raft",
    mutant: tuple[str, type] | None = None,
    groups: int = 1,
) -> Cluster:
    """Return a cluster that replicates ``service``, called ``name``, sharded over ``groups``.

    ``mutant`` is a pair: the name of a mutant, and its class. That class derives
    from the protocol, from one of the protocol's bases, or from ``Sessions``.
    """
    preset = PROTOCOLS[protocol]
    mutant_name, cls = mutant or (None, preset.protocol)
    sessions, log_class = (cls, preset.protocol) if issubclass(cls, Sessions) else (Sessions, cls)
    if not issubclass(log_class, preset.protocol):
        log_class = type(cls.__name__, (cls, preset.protocol), {})
    log = cast("Callable[..., LogProtocol[Any, Any]]", log_class)(
        nodes=nodes, **preset.arguments(nodes)
    )
    result = Cluster(
        name=name,
        service=service,
        protocol=protocol,
        log=log,
        timing=preset.timing,
        mutant=mutant_name,
        sessions=sessions,
        groups=groups,
    )
    if not isinstance(log, SnapshotRaft):
        return result
    chunks = Chunks(result.codec)
    return replace(result, log=replace(log, cut=chunks.cut, join=chunks.join))

"""Raft with snapshots, in a bounded environment.

The state machine records every log entry, so the compacted entries can be recovered from a
snapshot. Properties observe each server as if its log had never been compacted, so all properties
of Raft apply unchanged.
"""

from collections.abc import Hashable
from dataclasses import replace
from typing import Any

from paxiom.impl.names import values
from paxiom.impl.protocol import SNAPSHOT, Apply, Persist, Reply, Restore
from paxiom.impl.raft import Raft, Stable
from paxiom.impl.raft.snapshots import CompactedStable, SnapshotRaft
from paxiom.impl.service import Replica, Replicated
from paxiom.model_check.model.environment import Delivery, Faults, Network, UnboundedRounds
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.events import Emitted, Monitor, MonitorEvent
from paxiom.model_check.model.model import Model, extended
from paxiom.model_check.model.source import with_rules
from paxiom.model_check.protocols.parameters import (
    AnyNetwork,
    CrashFaults,
    NodeCount,
    OneOrTwo,
    OneToThree,
    OnOrOff,
    ZeroOrOne,
    ZeroToTwo,
)
from paxiom.model_check.protocols.raft.model import observe_entry, raft, replica, with_fields
from paxiom.model_check.protocols.raft.refinement import RaftMapping
from paxiom.model_check.protocols.raft.refinement import refinement as refinement_of
from paxiom.model_check.protocols.replicas import of_server
from paxiom.model_check.refinement.refinement import refined
from paxiom.spec.properties import raft as spec
from paxiom.spec.properties.services import Queue
from paxiom.spec.property import Down

Entries = tuple[Hashable, ...]


class EntryRecorder(Replicated):
    """Passes whole log entries (term and command) to the service, including no-ops."""

    def command(self, entry: Hashable) -> Hashable:
        """Return the whole entry, rather than only its command."""
        return entry


def uncompacted(stable: CompactedStable) -> Stable:
    """Return the persistent state with the compacted entries restored from the snapshot."""
    log = stable.log
    prefix = (log.snapshot.machine or ())[: log.last_included_index]
    # Give the last compacted entry the term that the server has stored for it, so that properties
    # notice if that term is wrong.
    if prefix:
        prefix = (*prefix[:-1], replace(prefix[-1], term=log.term))
    return Stable(stable.term, stable.vote, prefix + log.entries)


def split_in_two(entries: Entries) -> tuple[Entries, Entries]:
    """Split the entries of a snapshot into two chunks: the last entry, and all the others."""
    return entries[-1:], entries[:-1]


def join_chunks(chunks: tuple[Entries, ...]) -> Entries:
    """Reassemble the chunks made by :func:`split_in_two`."""
    last, first = chunks
    return first + last


class SnapshotMapping(Monitor):
    """Extends a refinement mapping: entries in a snapshot count as stored and applied."""

    def __init__(self, mapping: Monitor) -> None:
        self.mapping = mapping

    def initial(self) -> Hashable:
        """Return the initial facts."""
        return self.mapping.initial()

    def watches(self, event: MonitorEvent) -> bool:
        """Watch Restore and Reply effects, and every event that the wrapped mapping watches."""
        match event:
            case Emitted(effect=Restore() | Reply()):
                return True
            case _:
                return self.mapping.watches(event)

    def record(self, history: Hashable, event: MonitorEvent) -> Hashable:
        """Add the facts that the event establishes.

        A Reply adds none, because the Apply of the same entry has already added them.
        """
        assert isinstance(history, frozenset)
        match event:
            case Emitted(node, Persist(CompactedStable() as stable)):
                return self.mapping.record(history, Emitted(node, Persist(uncompacted(stable))))
            case Emitted(node, Restore(machine=tuple(entries))):
                seen = (fact.arguments for fact in history if fact.relation == "seen")
                term = max(term for holder, term in seen if holder == node)
                for index, entry in enumerate(entries, start=1):
                    applied = Emitted(node, Apply(index, entry, term))
                    history = self.mapping.record(history, applied)
                return history
            case Emitted(effect=Reply()):
                return history
            case _:
                return self.mapping.record(history, event)


def observe_replica(node: Replica) -> spec.RaftMachine | Down:
    """Return the part of a server and its state machine that properties observe."""
    observed = replica(replace(node.server, stable=uncompacted(node.server.stable)))
    return with_fields(observed, spec.RaftMachine, machine=tuple(map(observe_entry, node.machine)))


def raft_snapshots(
    *,
    protocol: type[Any] = SnapshotRaft,
    nodes: NodeCount = 3,
    terms: OneToThree = 2,
    max_log: OneToThree = 2,
    snapshot_every: OneOrTwo = 1,
    trailing_entries: ZeroOrOne = 0,
    value_count: int = 1,
    requests: ZeroToTwo = 0,
    batch: OneOrTwo = 2,
    noop: OnOrOff = True,
    network: AnyNetwork = Network(delivery=Delivery.DUPLICATING),
    faults: CrashFaults = Faults(),
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Raft with snapshots and log compaction.

    Checks the properties of the raft model, and that each state machine reflects exactly the
    applied entries. InstallSnapshot sends a snapshot in two chunks. Source: Ongaro's thesis,
    chapter 5.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        terms: Maximum number of terms.
        max_log: Maximum number of log entries.
        snapshot_every: Number of newly applied entries after which a node may take a snapshot.
        trailing_entries: Number of entries that stay in the log although a snapshot covers them.
        value_count: Number of distinct values that clients propose.
        requests: Maximum number of client requests per node.
        batch: Maximum number of entries per AppendEntries message.
        noop: A new leader appends a no-op, so logs grow even without clients.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.
        liveness: Also check that, after GST, a leader commits its log and every follower catches
            up.
        refinement: Instead of the usual properties, check that the protocol refines its abstract
            spec. The spec is proved safe for any number of nodes.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import raft_snapshots
        >>> check(raft_snapshots(nodes=2, terms=1, max_log=1)).verdict.name
        'HOLDS'
    """
    require_counts("raft-snapshots", 1, snapshot_every=snapshot_every)
    require_counts("raft-snapshots", 0, trailing_entries=trailing_entries)
    base_model = raft(
        nodes=nodes,
        terms=terms,
        max_log=max_log,
        value_count=value_count,
        requests=requests,
        batch=batch,
        noop=noop,
        network=network,
        faults=faults,
        liveness=liveness,
    )
    server = extended(
        base_model,
        SnapshotRaft,
        snapshot_every=snapshot_every,
        trailing_entries=trailing_entries,
        cut=split_in_two,
        join=join_chunks,
    ).log_protocol
    shared: dict[str, Any] = {
        "name": "raft-snapshots",
        "protocol": with_rules(EntryRecorder(log=server, service=Queue()), protocol),
        "observe": observe_replica,
    }
    if base_model.after_gst:
        rounds = UnboundedRounds(current=lambda node: node.server.term, max_gap=terms + 1)
        liveness_properties = (
            *base_model.after_gst.properties,
            spec.all_followers_catch_up,
        )
        assert base_model.after_gst.synchrony
        heartbeats = "AppendEntries", "InstallSnapshot"
        shared["after_gst"] = replace(
            base_model.after_gst,
            rounds=rounds,
            properties=liveness_properties,
            synchrony=replace(base_model.after_gst.synchrony, heartbeats=heartbeats),
            **shared,
        )
    model = replace(
        base_model,
        properties=(*base_model.properties, spec.state_machine_matches_log),
        bounds=tuple(map(of_server, base_model.bounds)),
        expected_actions=(
            f"fire {SNAPSHOT}",
            "receive InstallSnapshot",
            "receive InstallSnapshotResponse",
        ),
        **shared,
    )
    if not refinement:
        return model
    assert isinstance(base_model.protocol, Raft)
    commands = values(value_count) if requests else ()
    return refined(
        model,
        SnapshotMapping(RaftMapping(base_model.protocol)),
        refinement_of(base_model.protocol, commands, terms + 1, max_log + 1),
    )

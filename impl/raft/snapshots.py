"""Snapshots for Raft: log compaction.

Sources: Ongaro and Ousterhout (cited as RAFT, see :mod:`paxiom.impl.raft.core`), section 7 and
Figure 13; Diego Ongaro, "Consensus: Bridging Theory and Practice", PhD thesis, Stanford, 2014,
chapter 5 (OD).

At any time a server may take a *snapshot*: the state machine's state, with the index and term of
the last entry that it has applied. The snapshot replaces the log up to that entry. A leader sends
its snapshot to a follower that needs compacted entries. The follower replaces its own state and log
with the snapshot.

Why it is safe: applied entries are committed, so every later leader has them, and any conflicting
entry in another log will be overwritten.

Departures. A snapshot is sent in *chunks*, and the leader does not track which chunks it has sent:
it offers the snapshot with every heartbeat, and the follower reports how many chunks it has, so an
interrupted transfer resumes. The snapshot is persisted together with the rest of the log. A server
may keep trailing entries for followers that are slightly behind, and a follower ignores a snapshot
whose last index does not exceed its own commit index.

With membership changes (:mod:`paxiom.impl.raft.membership`), a snapshot also stores the
configuration.
"""

from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass, replace
from operator import itemgetter
from typing import Any, ClassVar, overload

from paxiom.impl.names import NodeId, Round
from paxiom.impl.protocol import SNAPSHOT, Restore, Send, Step
from paxiom.impl.raft import core
from paxiom.impl.raft.core import (
    AppendEntries,
    AppendEntriesResponse,
    Entry,
    Leader,
    Log,
    Peer,
    Raft,
    Server,
    Stable,
)

# --- messages ---------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class InstallSnapshot:
    """Leader to follower: a chunk of the snapshot that covers the log up to ``index``.

    A message without a chunk is an *offer*, which asks the follower how many chunks it has.
    """

    term: Round
    index: int
    last_term: Round
    number: int | None = None
    chunk: Any = None
    done: bool = False
    members: Any = None


@dataclass(frozen=True, slots=True)
class InstallSnapshotResponse:
    """The response to InstallSnapshot: the number of ``chunks`` received."""

    term: Round
    index: int
    chunks: int


Message = core.Message | InstallSnapshot | InstallSnapshotResponse


# --- state ------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The state machine after the entry at ``index``, whose term is ``term``.

    ``members`` is the configuration at that index, if membership can change.
    """

    index: int = 0
    term: Round = 0
    machine: Any = None
    members: Any = None


@dataclass(frozen=True, slots=True)
class CompactedLog:
    """A log whose prefix has been discarded; indexes and length still count that prefix.

    ``last_included_index`` is the index of the last discarded entry, and ``term`` its term.
    ``log[:n]`` is a compacted log, and ``log[m:n]`` a tuple of entries.
    """

    last_included_index: int = 0
    term: Round = 0
    entries: Log = ()
    snapshot: Snapshot = Snapshot()

    def __len__(self) -> int:
        return self.last_included_index + len(self.entries)

    def __add__(self, entries: Log) -> CompactedLog:
        return replace(self, entries=self.entries + entries)

    @overload
    def __getitem__(self, at: int) -> Entry: ...
    @overload
    def __getitem__(self, at: slice) -> Log | CompactedLog: ...
    def __getitem__(self, at: int | slice) -> Entry | Log | CompactedLog:
        if isinstance(at, slice):
            offset = self.last_included_index
            entries = self.entries[max(0, (at.start or 0) - offset) : max(0, at.stop - offset)]
            return replace(self, entries=entries) if at.start is None else entries
        if at < self.last_included_index - 1:
            raise IndexError(f"entry {at + 1} has been compacted")
        return (
            Entry(self.term)
            if at < self.last_included_index
            else self.entries[at - self.last_included_index]
        )


@dataclass(frozen=True, slots=True)
class CompactedStable(Stable):
    """The persistent state, including the snapshot."""

    # CompactedLog supports the tuple operations that core Raft uses.
    log: CompactedLog = CompactedLog()  # type: ignore[assignment]


@dataclass(frozen=True, slots=True)
class PartialSnapshot:
    """The chunks received so far from the leader of ``term``, for its snapshot up to ``index``."""

    term: Round
    index: int
    chunks: tuple[Any, ...] = ()


@dataclass(frozen=True, slots=True)
class SnapshotServer(Server):
    """One server, which may hold a partial snapshot."""

    stable: CompactedStable = CompactedStable()
    partial: PartialSnapshot | None = None


def one_chunk(machine: Any) -> tuple[Any, ...]:
    """Return the state machine's state as a single chunk."""
    return (machine,)


def compacted(log: Any) -> CompactedLog:
    """Narrow the type of ``log``."""
    assert isinstance(log, CompactedLog), f"{log!r} is not a CompactedLog"
    return log


# --- the protocol -----------------------------------------------------------------------------


@dataclass(frozen=True, kw_only=True)  # slots=True would break super()
class SnapshotRaft(Raft):
    """Raft that takes a snapshot after every ``snapshot_every`` applied entries.

    Compaction keeps the last ``trailing_entries`` of the entries that the snapshot covers. ``cut``
    splits the state into chunks, and ``join`` reassembles it.
    """

    state: ClassVar[type[Server]] = SnapshotServer
    snapshot_every: int = 1
    trailing_entries: int = 0
    cut: Callable[[Any], Sequence[Any]] = one_chunk
    join: Callable[[tuple[Any, ...]], Any] = itemgetter(0)

    # Rules: compaction.

    def last_compactible_index(self, server: Server) -> int:
        """Discard only entries that the state machine has applied (RAFT §7)."""
        return server.applied

    def has_previous_entry(self, log: Log, append: AppendEntries) -> bool:
        """Compacted entries are committed, so they match the leader's (RAFT §7)."""
        is_compacted = append.prev_index < compacted(log).last_included_index
        return is_compacted or super().has_previous_entry(log, append)

    def merge(self, log: Log, append: AppendEntries) -> Log:
        """Skip entries that have been compacted."""
        start = compacted(log)
        known = start.last_included_index - append.prev_index
        if known > 0:
            rest = append.entries[known:]
            append = replace(
                append, prev_index=start.last_included_index, prev_term=start.term, entries=rest
            )
        return super().merge(log, append)

    # Rules: transfer.

    def needs_snapshot(self, log: Log, peer: Peer) -> bool:
        """Send the snapshot if the peer's next entry has been compacted (RAFT §7)."""
        return peer.next <= compacted(log).last_included_index

    def is_needed(self, server: Server, install: InstallSnapshot) -> bool:
        """Install a snapshot only if its last index exceeds the commit index (RAFT §7)."""
        return install.index > server.commit

    def is_same_transfer(self, partial: PartialSnapshot, install: InstallSnapshot) -> bool:
        """Combine chunks only from one leader: another may split the state differently."""
        return (partial.term, partial.index) == (install.term, install.index)

    def log_after_install(self, log: Log, snapshot: Snapshot) -> CompactedLog:
        """Keep the entries after the snapshot if its last entry is in the log (RAFT Figure 13)."""
        has_last_entry = (
            snapshot.index <= len(log) and log[snapshot.index - 1].term == snapshot.term
        )
        rest = log[snapshot.index : len(log)] if has_last_entry else ()
        return CompactedLog(snapshot.index, snapshot.term, rest, snapshot)

    def stable_after_install(self, stable: CompactedStable, log: CompactedLog) -> CompactedStable:
        """Keep the current term and vote; a snapshot's term is only that of its last entry."""
        return replace(stable, log=log)

    # Rules: stable storage.

    def after_restart(self, node: NodeId, stable: Stable) -> Server:
        """Restart with the entries in the snapshot committed and applied (RAFT §7)."""
        snapshot = compacted(stable.log).snapshot
        server = self.with_members(super().after_restart(node, stable), snapshot.members)
        return replace(server, commit=snapshot.index, applied=snapshot.index)

    def machine_after_restart(self, snapshot: Snapshot) -> Restore:
        """Restore the state machine from the snapshot (RAFT §7)."""
        return Restore(snapshot.index, snapshot.machine)

    # Events.

    def recover(self, node: NodeId, record: Hashable) -> Step[Server]:
        """Restart from the persisted state, and restore the state machine from the snapshot."""
        step = super().recover(node, record)
        snapshot = compacted(step.state.log).snapshot
        return Step(step.state, (self.machine_after_restart(snapshot),) if snapshot.index else ())

    def timers(self, state: Server) -> Iterable[Hashable]:
        """Take a snapshot once enough entries have been applied."""
        due = (
            self.last_compactible_index(state)
            >= compacted(state.log).snapshot.index + self.snapshot_every
        )
        return (*super().timers(state), *((SNAPSHOT,) if due else ()))

    def compact(self, state: Server, machine: Hashable) -> Step[Server]:
        """Replace the applied prefix of the log with a snapshot (RAFT §7)."""
        assert isinstance(state, SnapshotServer)
        index = self.last_compactible_index(state)
        log = state.log
        members = self.members_for_snapshot(state)
        snapshot = Snapshot(index, core.term_at(log, index), machine, members)
        last_included_index = max(
            state.stable.log.last_included_index, index - self.trailing_entries
        )
        remaining = CompactedLog(
            last_included_index,
            core.term_at(log, last_included_index),
            log[last_included_index : len(log)],
            snapshot,
        )
        return self.finish_step(
            state, Step(replace(state, stable=replace(state.stable, log=remaining)))
        )

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Adopt a higher term, then handle the message."""
        # The base method reads only the term; ``dispatch`` handles the additional message types.
        return super().receive(state, source, message)  # type: ignore[arg-type]

    def dispatch(self, server: Server, source: NodeId, message: Any) -> Step[Server] | None:
        """Call the handler of a message."""
        match message:
            case InstallSnapshot():
                return self.on_install_snapshot(server, source, message)
            case InstallSnapshotResponse():
                return self.on_snapshot_response(server, source, message)
            case _:
                return super().dispatch(server, source, message)

    # Transfer.

    def replicate_to(self, server: Server, peer: Peer) -> Send:
        """Send entries, or offer the snapshot if they have been compacted (RAFT §7)."""
        if not self.needs_snapshot(server.log, peer):
            return super().replicate_to(server, peer)
        return Send(peer.node, self.offer(server))

    def on_snapshot_response(
        self, server: Server, source: NodeId, response: InstallSnapshotResponse
    ) -> Step[Server] | None:
        """Leader: send the next chunk, or start over if the snapshot changed (RAFT Figure 13)."""
        if not isinstance(server.role, Leader) or response.term != server.term:
            return None
        peer = server.role.peer(source)
        if peer is None or not self.needs_snapshot(server.log, peer):
            return None
        snapshot = compacted(server.log).snapshot
        chunks = self.cut(snapshot.machine)
        number = response.chunks if response.index == snapshot.index else 0
        done = number == len(chunks) - 1
        chunk = self.offer(server, number=number, chunk=chunks[number], done=done)
        return Step(server, (Send(source, chunk),))

    def offer(self, server: Server, **chunk: Any) -> InstallSnapshot:
        """Return an InstallSnapshot message for the leader's snapshot."""
        snapshot = compacted(server.log).snapshot
        index = snapshot.index
        term = snapshot.term
        members = snapshot.members
        return InstallSnapshot(server.term, index, term, members=members, **chunk)

    def on_install_snapshot(
        self, server: Server, source: NodeId, install: InstallSnapshot
    ) -> Step[Server] | None:
        """Follower: collect the chunks of a newer snapshot (RAFT Figure 13)."""
        if install.term < server.term:
            return Step(
                server, (Send(source, InstallSnapshotResponse(server.term, install.index, 0)),)
            )
        if isinstance(server.role, Leader):
            return None
        server = self.follow(server, source)
        assert isinstance(server, SnapshotServer)
        if not self.is_needed(server, install):
            response = AppendEntriesResponse(server.term, success=True, index=server.commit)
            return Step(server, (Send(source, response),))
        return self.receive_chunk(server, source, install)

    def receive_chunk(
        self, server: SnapshotServer, source: NodeId, install: InstallSnapshot
    ) -> Step[Server]:
        """Store and acknowledge the next chunk; install the snapshot after the last one."""
        partial = self.partial_snapshot_for(server, install)
        if install.number == len(partial.chunks):
            partial = replace(partial, chunks=(*partial.chunks, install.chunk))
            if install.done:
                machine = self.join(partial.chunks)
                last_term = install.last_term
                snapshot = Snapshot(install.index, last_term, machine, install.members)
                return self.install(server, source, snapshot)
        elif install.number is not None:  # a duplicate, or sent before this server restarted
            return Step(server)
        received = InstallSnapshotResponse(server.term, install.index, len(partial.chunks))
        return Step(replace(server, partial=partial), (Send(source, received),))

    def partial_snapshot_for(
        self, server: SnapshotServer, install: InstallSnapshot
    ) -> PartialSnapshot:
        """Return the partial snapshot that a chunk belongs to."""
        if server.partial and self.is_same_transfer(server.partial, install):
            return server.partial
        return PartialSnapshot(install.term, install.index)

    def install(self, server: SnapshotServer, source: NodeId, snapshot: Snapshot) -> Step[Server]:
        """Replace the log and the state machine, and acknowledge (RAFT Figure 13)."""
        index = snapshot.index
        stable = self.stable_after_install(
            server.stable, self.log_after_install(server.log, snapshot)
        )
        server = replace(server, stable=stable, commit=index, applied=index, partial=None)
        response = AppendEntriesResponse(server.term, success=True, index=index)
        installed = self.with_members(server, snapshot.members)
        return Step(installed, (Restore(index, snapshot.machine), Send(source, response)))

"""Mutants of snapshots in Raft."""

from dataclasses import replace
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Persist, Restore, Send, Step
from paxiom.impl.raft import AppendEntries, AppendEntriesResponse, Log, Peer, Raft, Server, Stable
from paxiom.impl.raft.snapshots import (
    CompactedLog,
    CompactedStable,
    InstallSnapshot,
    InstallSnapshotResponse,
    Message,
    PartialSnapshot,
    Snapshot,
    SnapshotRaft,
    SnapshotServer,
    compacted,
)
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.parameters import CAPACITY_ONE
from paxiom.model_check.protocols.raft.extensions.snapshots import raft_snapshots

CRASH = Faults(crashes=1)


@mutant(raft_snapshots, "log matching", nodes=2, terms=1, requests=1)
class AppendsCompactedEntries(SnapshotRaft):
    """A follower appends entries from the start of the log although its snapshot covers them.

    (willemt/raft#118; RedisLabs/raft#49; found by SandTable, EuroSys 2024)
    """

    def merge(self, log: Log, append: AppendEntries) -> Log:
        if append.prev_index == 0 and compacted(log).last_included_index:
            return log + append.entries
        return super().merge(log, append)


@mutant(raft_snapshots, "log matching", terms=1, requests=1)
class SendsCompactedEntries(SnapshotRaft):
    """A leader sends entries, not a snapshot, to a follower that lacks the last included entry.

    (willemt/raft#118; found by SandTable, EuroSys 2024)
    """

    def needs_snapshot(self, log: Log, peer: Peer) -> bool:
        return peer.next < compacted(log).last_included_index


@mutant(raft_snapshots, "monotone term")
class TakesTermOfSnapshot(SnapshotRaft):
    """A server that installs a snapshot resets its term to the last included term.

    (willemt/raft#118; found by SandTable, EuroSys 2024)
    """

    def stable_after_install(self, stable: CompactedStable, log: CompactedLog) -> CompactedStable:
        return replace(stable, term=log.term, log=log)


@mutant(raft_snapshots, "durability", terms=1, requests=1)
class ForgetsNewerEntries(SnapshotRaft):
    """A server that installs a snapshot discards its entire log, including acknowledged entries.

    (camunda/camunda#6092)
    """

    def log_after_install(self, log: Log, snapshot: Snapshot) -> CompactedLog:
        return CompactedLog(snapshot.index, snapshot.term, (), snapshot)


@mutant(raft_snapshots, "sound commit index", max_log=1)
class KeepsConflictingEntry(SnapshotRaft):
    """A server keeps an entry that conflicts with the last included entry of a new snapshot.

    (hashicorp/raft#697)
    """

    def log_after_install(self, log: Log, snapshot: Snapshot) -> CompactedLog:
        index = snapshot.index
        term = log[index - 1].term if index <= len(log) else snapshot.term
        return CompactedLog(index, term, log[index : len(log)], snapshot)


@mutant(raft_snapshots, "monotone log terms", requests=1, network=CAPACITY_ONE)
class KeepsEntriesAfterConflict(SnapshotRaft):
    """A server that installs a snapshot keeps the entries that follow a conflicting entry."""

    def log_after_install(self, log: Log, snapshot: Snapshot) -> CompactedLog:
        return CompactedLog(snapshot.index, snapshot.term, log[snapshot.index : len(log)], snapshot)


@mutant(raft_snapshots, "durability", nodes=2, terms=1, requests=1)
class TreatsCompactedAsConflict(SnapshotRaft):
    """A follower treats a compacted entry as a conflicting one (databendlabs/openraft#511)."""

    def merge(self, log: Log, append: AppendEntries) -> Log:
        last_included_index = compacted(log).last_included_index
        if append.prev_index < last_included_index:
            return (
                log[:last_included_index]
                + append.entries[last_included_index - append.prev_index :]
            )
        return super().merge(log, append)


@mutant(raft_snapshots, "leader append only", nodes=2, terms=1, max_log=1)
class CompactsUnappliedEntries(SnapshotRaft):
    """A server compacts its entire log, including entries that it has not applied.

    (cockroachdb/cockroach#70109)
    """

    def last_compactible_index(self, server: Server) -> int:
        return server.last_index


@mutant(raft_snapshots, None, max_log=1, network=CAPACITY_ONE)
class IgnoresHigherTerm(SnapshotRaft):
    """A leader ignores a higher term in a response to InstallSnapshot.

    Safe: the network could have lost the response. The follower then times out, and its vote
    request deposes the leader, so the cost is one election timeout. Do not combine it with
    pre-vote, where the leader ignores the follower's requests too: compare IgnoresTermOfResponse.
    (braft, found by Specula, MC-2)
    """

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        if isinstance(message, InstallSnapshotResponse) and message.term > state.term:
            return None
        return super().receive(state, source, message)


@mutant(
    raft_snapshots,
    "termination",
    nodes=2,
    max_log=1,
    snapshot_every=2,
    requests=2,
    faults=Faults(),
    liveness=True,
)
class ForgetsTermOfSnapshot(SnapshotRaft):
    """A leader sends 0 in place of the last included term of its snapshot.

    (etcd-io/raft, commit 76f1249)
    """

    def replicate_to(self, server: Server, peer: Peer) -> Send:
        send = super().replicate_to(server, peer)
        append = send.message
        if (
            isinstance(append, AppendEntries)
            and append.prev_index == compacted(server.log).last_included_index
        ):
            return replace(send, message=replace(append, prev_term=0))
        return send


@mutant(
    raft_snapshots, "termination", max_log=1, network=CAPACITY_ONE, faults=Faults(), liveness=True
)
class RefusesShorterSnapshot(SnapshotRaft):
    """A follower refuses a snapshot that does not extend its log, though that may be stale.

    (RedisLabs/raft#49)
    """

    def is_needed(self, server: Server, install: InstallSnapshot) -> bool:
        return install.index > server.last_index


@mutant(raft_snapshots, "termination", terms=6, max_log=8, requests=3, liveness=True)
class TakesSnapshotForLate(SnapshotRaft):
    """A follower takes a snapshot for a late one if its own log is longer, though that is stale.

    Use ``paxiom simulate``, since these bounds are too large for a search.
    """

    def is_needed(self, server: Server, install: InstallSnapshot) -> bool:
        return super().is_needed(server, install) and install.index >= server.last_index


@mutant(
    raft_snapshots,
    "termination",
    max_log=1,
    requests=1,
    network=CAPACITY_ONE,
    faults=Faults(),
    liveness=True,
)
class RejectsBelowSnapshot(SnapshotRaft):
    """A follower rejects entries that precede its snapshot, with a hint that changes nothing.

    (scylladb/scylladb#9552)
    """

    def on_append_entries(
        self, server: Server, source: NodeId, append: AppendEntries
    ) -> Step[Server] | None:
        is_compacted = append.prev_index < compacted(server.log).last_included_index
        if append.term != server.term or not is_compacted:
            return super().on_append_entries(server, source, append)
        rejection = AppendEntriesResponse(server.term, success=False, index=append.prev_index)
        return Step(self.follow(server, source), (Send(source, rejection),))


@mutant(raft_snapshots, "state machine matches log", nodes=1, terms=1, max_log=1, faults=CRASH)
class RestartsWithoutSnapshot(SnapshotRaft):
    """A server restarts with an empty state machine in place of its snapshot.

    (RedisLabs/redisraft#14, found by Jepsen)
    """

    def machine_after_restart(self, snapshot: Snapshot) -> Restore:
        return Restore(snapshot.index, ())


@mutant(raft_snapshots, "durability", nodes=1, terms=1, max_log=1, faults=CRASH)
class TruncatesBeforeSnapshot(SnapshotRaft):
    """A server truncates its log on disk before the snapshot that replaces it is durable.

    (RedisLabs/redisraft#43; lni/dragonboat#409)
    """

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        assert isinstance(after, CompactedStable)
        truncated = replace(after, log=replace(after.log, snapshot=compacted(before.log).snapshot))
        first = (Persist(truncated),) if truncated != after else ()
        return (*first, *super().persist(before, after))


@mutant(raft_snapshots, "no handler raises", nodes=2, terms=1, max_log=3, requests=2)
class ReadsCompactedEntry(SnapshotRaft):
    """A follower looks up the previous entry of an AppendEntries although it is compacted."""

    def has_previous_entry(self, log: Log, append: AppendEntries) -> bool:
        return Raft.has_previous_entry(self, log, append)


@mutant(raft_snapshots, "monotone commit", terms=1, requests=1)
class InstallsOldSnapshot(SnapshotRaft):
    """A server installs a snapshot that is older than its commit index."""

    def is_needed(self, server: Server, install: InstallSnapshot) -> bool:
        return True


@mutant(raft_snapshots, "log matching", terms=1, requests=1)
class MixesSnapshots(SnapshotRaft):
    """A server assembles chunks of different snapshots."""

    def is_same_transfer(self, partial: PartialSnapshot, install: InstallSnapshot) -> bool:
        return True


@mutant(raft_snapshots, "state machine matches log", nodes=1, faults=CRASH)
class RestartsWithCommitIndexZero(SnapshotRaft):
    """A server restarts with commit index 0, and reapplies the entries in its snapshot."""

    def after_restart(self, node: NodeId, stable: Stable) -> Server:
        assert isinstance(stable, CompactedStable)
        return SnapshotServer(node, stable)


@mutant(raft_snapshots, "sound commit index", network=CAPACITY_ONE)
class LabelsSnapshotWithCurrentTerm(SnapshotRaft):
    """A leader sends its current term as the last included term of its snapshot."""

    def offer(self, server: Server, **chunk: Any) -> InstallSnapshot:
        return replace(super().offer(server, **chunk), last_term=server.term)

"""Mutants of snapshots in Raft."""

from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Persist, Restore, Send, Step
from paxiom.impl.raft import AppendEntries, Log, Peer, Raft, Server, Stable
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
from paxiom.model_check.explore.result import RAISED
from paxiom.model_check.model.environment import Faults, Network
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.raft.extensions.snapshots import raft_snapshots

CRASH = Faults(crashes=1)
ONE_NODE = {"nodes": 1, "terms": 1}
SANDTABLE = "found by SandTable (EuroSys 2024)"

bugs = Bugs(
    raft_snapshots,
    omitted={
        "S09": "etcd-io/raft#124: a leader waits for a follower to acknowledge exactly the "
        "snapshot that the leader sent, even if the follower already has later entries. Here "
        "leaders do not track snapshots in flight.",
    },
)


@bugs.add(
    "S01",
    violates="log matching",
    length=10,
    found_at={"nodes": 2, "terms": 1, "max_log": 2, "requests": 1},
    missed_at={"max_log": 1},
    source=f"willemt/raft#118; RedisLabs/raft#49; {SANDTABLE}",
)
class AppendsCompactedEntries(SnapshotRaft):
    """A follower appends entries from the start of the log although its snapshot covers them."""

    def merge(self, log: Log, append: AppendEntries) -> Log:
        if append.prev_index == 0 and compacted(log).last_included_index:
            return log + append.entries
        return super().merge(log, append)


@bugs.add(
    "S02",
    violates="log matching",
    length=8,
    found_at={"terms": 1, "max_log": 2, "requests": 1},
    missed_at={"max_log": 1},
    source=f"willemt/raft#118; {SANDTABLE}",
)
class SendsCompactedEntries(SnapshotRaft):
    """A leader sends entries, not a snapshot, to a follower that lacks the last included entry."""

    def needs_snapshot(self, log: Log, peer: Peer) -> bool:
        return peer.next < compacted(log).last_included_index


@bugs.add(
    "S03",
    violates="monotone term",
    length=18,
    found_at={"terms": 2, "max_log": 2},
    missed_at={"terms": 1},
    source=f"willemt/raft#118; {SANDTABLE}",
)
class TakesTermOfSnapshot(SnapshotRaft):
    """A server that installs a snapshot resets its term to the last included term."""

    def stable_after_install(self, stable: CompactedStable, log: CompactedLog) -> CompactedStable:
        return replace(stable, term=log.term, log=log)


@bugs.add(
    "S04",
    violates="durability",
    length=15,
    found_at={"terms": 1, "max_log": 2, "requests": 1},
    missed_at={"max_log": 1},
    source="camunda/camunda#6092",
)
class ForgetsNewerEntries(SnapshotRaft):
    """A server that installs a snapshot discards its entire log, including acknowledged entries."""

    def log_after_install(self, log: Log, snapshot: Snapshot) -> CompactedLog:
        return CompactedLog(snapshot.index, snapshot.term, (), snapshot)


@bugs.add(
    "S05",
    violates="sound commit index",
    length=15,
    found_at={"terms": 2, "max_log": 1},
    missed_at={"terms": 1},
    source="hashicorp/raft#697",
)
class KeepsConflictingEntry(SnapshotRaft):
    """A server keeps an entry that conflicts with the last included entry of a new snapshot."""

    def log_after_install(self, log: Log, snapshot: Snapshot) -> CompactedLog:
        index = snapshot.index
        term = log[index - 1].term if index <= len(log) else snapshot.term
        return CompactedLog(index, term, log[index : len(log)], snapshot)


@bugs.add(
    "S06",
    violates="durability",
    length=10,
    found_at={"nodes": 2, "terms": 1, "max_log": 2, "requests": 1},
    missed_at={"max_log": 1},
    source="databendlabs/openraft#511",
)
class TreatsCompactedAsConflict(SnapshotRaft):
    """A follower treats a compacted entry as a conflicting one."""

    def merge(self, log: Log, append: AppendEntries) -> Log:
        last_included_index = compacted(log).last_included_index
        if append.prev_index < last_included_index:
            return (
                log[:last_included_index]
                + append.entries[last_included_index - append.prev_index :]
            )
        return super().merge(log, append)


@bugs.add(
    "S07",
    violates="leader append only",
    length=4,
    found_at={"nodes": 2, "terms": 1, "max_log": 1},
    missed_at={"nodes": 1},
    source="cockroachdb/cockroach#70109",
)
class CompactsUnappliedEntries(SnapshotRaft):
    """A server compacts its entire log, including entries that it has not applied."""

    def last_compactible_index(self, server: Server) -> int:
        return server.last_index


@bugs.add(
    "S08",
    violates="all followers catch up",
    length=18,
    found_at={
        "terms": 2,
        "max_log": 1,
        "liveness": True,
        "network": Network(lossy=True, capacity=1),
    },
    missed_at={"terms": 1},
    source="braft, found by Specula (MC-2)",
)
class IgnoresHigherTerm(SnapshotRaft):
    """A leader ignores a higher term in a response to InstallSnapshot."""

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        if isinstance(message, InstallSnapshotResponse) and message.term > state.term:
            return None
        return super().receive(state, source, message)


@bugs.add(
    "S10",
    violates="a leader commits its log",
    length=15,
    found_at={"terms": 1, "max_log": 1, "snapshot_every": 2, "requests": 2, "liveness": True},
    missed_at={"requests": 1},
    source="etcd-io/raft, commit 76f1249",
)
class ForgetsTermOfSnapshot(SnapshotRaft):
    """A leader sends 0 in place of the last included term of its snapshot."""

    def replicate_to(self, server: Server, peer: Peer) -> Send:
        send = super().replicate_to(server, peer)
        append = send.message
        if (
            isinstance(append, AppendEntries)
            and append.prev_index == compacted(server.log).last_included_index
        ):
            return replace(send, message=replace(append, prev_term=0))
        return send


@bugs.add(
    "S13",
    violates="state machine matches log",
    length=4,
    found_at={**ONE_NODE, "max_log": 1, "faults": CRASH},
    missed_at={"faults": Faults()},
    source="RedisLabs/redisraft#14, found by Jepsen",
)
class RestartsWithoutSnapshot(SnapshotRaft):
    """A server restarts with an empty state machine in place of its snapshot."""

    def machine_after_restart(self, snapshot: Snapshot) -> Restore:
        return Restore(snapshot.index, ())


@bugs.add(
    "S14",
    violates="durability",
    length=3,
    found_at={**ONE_NODE, "max_log": 1, "faults": CRASH},
    missed_at={"faults": Faults()},
    source="RedisLabs/redisraft#43; lni/dragonboat#409",
)
class TruncatesBeforeSnapshot(SnapshotRaft):
    """A server truncates its log on disk before the snapshot that replaces it is durable."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        assert isinstance(after, CompactedStable)
        truncated = replace(after, log=replace(after.log, snapshot=compacted(before.log).snapshot))
        first = (Persist(truncated),) if truncated != after else ()
        return (*first, *super().persist(before, after))


@bugs.add(
    "S15",
    violates=RAISED,
    length=12,
    found_at={"nodes": 2, "terms": 1, "max_log": 3, "requests": 2},
    missed_at={"max_log": 1},
)
class ReadsCompactedEntry(SnapshotRaft):
    """A follower looks up the previous entry of an AppendEntries although it is compacted."""

    def has_previous_entry(self, log: Log, append: AppendEntries) -> bool:
        return Raft.has_previous_entry(self, log, append)


@bugs.add(
    "S16",
    violates="monotone commit",
    length=17,
    found_at={"terms": 1, "max_log": 2, "requests": 1},
    missed_at={"max_log": 1},
)
class InstallsOldSnapshot(SnapshotRaft):
    """A server installs a snapshot that is older than its commit index."""

    def is_needed(self, server: Server, install: InstallSnapshot) -> bool:
        return True


@bugs.add(
    "S17",
    violates="log matching",
    length=17,
    found_at={"terms": 1, "max_log": 2, "requests": 1},
    missed_at={"max_log": 1},
)
class MixesSnapshots(SnapshotRaft):
    """A server assembles chunks of different snapshots."""

    def is_same_transfer(self, partial: PartialSnapshot, install: InstallSnapshot) -> bool:
        return True


@bugs.add(
    "S18",
    violates="state machine matches log",
    length=4,
    found_at={**ONE_NODE, "terms": 2, "max_log": 2, "faults": CRASH},
    missed_at={"faults": Faults()},
)
class RestartsWithCommitIndexZero(SnapshotRaft):
    """A server restarts with commit index 0, and reapplies the entries in its snapshot."""

    def after_restart(self, node: NodeId, stable: Stable) -> Server:
        assert isinstance(stable, CompactedStable)
        return SnapshotServer(node, stable)

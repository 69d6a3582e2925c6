"""Mutants of snapshots in Multi-Paxos. None has a published report."""

from paxiom.impl.multi_paxos import Prepare
from paxiom.impl.multi_paxos.snapshots import CompactedServer, Snapshot, SnapshotPaxos
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.multi_paxos.snapshots import multi_paxos_snapshots

bugs = Bugs(multi_paxos_snapshots)


@bugs.add(
    "MS01",
    violates="state machine safety",
    length=21,
    found_at={"value_count": 2},
    missed_at={"value_count": 1},
)
class OmitsCompactedVotes(SnapshotPaxos):
    """An acceptor sends a promise that omits the votes in slots it has compacted."""

    def has_all_votes(self, server: CompactedServer, prepare: Prepare) -> bool:
        return True


@bugs.add(
    "MS02",
    violates="leader leaves no gap",
    length=8,
    found_at={"nodes": 1, "ballots": 1, "slots": 2, "requests": 2},
    missed_at={"slots": 1},
)
class CompactsPastGap(SnapshotPaxos):
    """A node compacts its log up to the last decided slot, past an undecided one."""

    def last_compactible_slot(self, server: CompactedServer) -> int:
        return max((vote.slot for vote in server.decided), default=server.applied)


@bugs.add(
    "MS03",
    violates="stable decisions",
    length=19,
    found_at={"nodes": 2, "ballots": 1, "slots": 2, "requests": 2},
    missed_at={"slots": 1},
)
class InstallsOldSnapshot(SnapshotPaxos):
    """A node installs a stale snapshot, which rolls back its state."""

    def is_needed(self, server: CompactedServer, snapshot: Snapshot) -> bool:
        return True

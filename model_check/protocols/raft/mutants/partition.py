"""Mutants of Raft that cause split brain in a partition by skipping the quorum or term check."""

from paxiom.impl.raft import AppendEntries, Peer, Server
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.raft.partition import PreElectedRaft, raft_partition

SMALL = {"nodes": 3, "partition_size": 1}

bugs = Bugs(raft_partition, missed_at={"terms": 1})


@bugs.add("SB1", violates="state machine safety", length=5, found_at=SMALL)
class CommitsAlone(PreElectedRaft):
    """A leader commits what it has stored itself, even if no other server has."""

    def is_stored(self, server: Server, peers: frozenset[Peer], index: int) -> bool:
        return True


@bugs.add("SB2", violates="commits agree", length=11, found_at={**SMALL, "liveness": True})
class AcceptsStaleLeader(PreElectedRaft):
    """A server accepts entries from the leader of an earlier term after the partition heals."""

    def is_current_leader(self, server: Server, append: AppendEntries) -> bool:
        return True

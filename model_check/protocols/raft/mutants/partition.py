"""Mutants of Raft that cause split brain in a partition by skipping the quorum or term check."""

from paxiom.impl.raft import AppendEntries, Peer, Server
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.raft.partition import PreElectedRaft, raft_partition


@mutant(raft_partition, "state machine safety", nodes=3, partition_size=1)
class CommitsAlone(PreElectedRaft):
    """A leader commits what it has stored itself, even if no other server has."""

    def is_stored(self, server: Server, peers: frozenset[Peer], index: int) -> bool:
        return True


@mutant(raft_partition, "commits agree", liveness=True)
class AcceptsStaleLeader(PreElectedRaft):
    """A server accepts entries from the leader of an earlier term after the partition heals."""

    def is_current_leader(self, server: Server, append: AppendEntries) -> bool:
        return True

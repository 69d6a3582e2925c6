"""Mutants of ReadIndex in Raft. Most of them serve a stale read."""

from paxiom.impl.raft import Server
from paxiom.impl.raft.reads import FollowerReadRaft, PendingRead, ReadIndexRaft, ReadServer
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.raft.extensions.reads import raft_reads

SMALL = {"terms": 2, "max_log": 1, "noop": False}

bugs = Bugs(
    raft_reads,
    violates="linearizability",
    found_at=SMALL,
    missed_at={"terms": 1},
    omitted={
        "V15": "tikv/tikv#9239: a leader has two commit indexes; it checks one, but responds with "
        "the other. Here a leader has only one commit index, so the bug would be the same as V12.",
    },
)


@bugs.add("V12", length=19, source="etcd-io/etcd#7331; RedisLabs/redisraft#18; adjoint-io/raft#41")
class ReadsBeforeFirstCommit(ReadIndexRaft):
    """A new leader serves reads before it has committed an entry of its own term."""

    def read_index(self, server: Server) -> int:
        return server.commit


@bugs.add("V13", length=16, source="hashicorp/consul#54; Kingsbury on etcd and Consul (2014)")
class SkipsLeadershipCheck(ReadIndexRaft):
    """A leader serves reads without confirming that it is still the leader."""

    def is_confirmed(self, server: ReadServer, read: PendingRead) -> bool:
        return True


@bugs.add(
    "V14",
    length=20,
    found_at={**SMALL, "requests": 2},
    missed_at={"requests": 1},
    source="similar to etcd-io/etcd#20418: stale reads after a pause",
)
class CountsOldConfirmations(ReadIndexRaft):
    """A leader counts confirmations from rounds that began before the read."""

    def is_confirmed(self, server: ReadServer, read: PendingRead) -> bool:
        confirmers = {node for node, _ in server.confirmed}
        return self.quorum_of(server).is_quorum({server.id, *confirmers})


@bugs.add(
    "V19",
    length=15,
    found_at={**SMALL, "terms": 1},
    missed_at={"max_log": 0},
    source="tikv/raft-rs#368",
)
class ReadsBeforeApplying(FollowerReadRaft):
    """A follower serves a read before it has applied the log up to the read index."""

    def is_applied(self, server: Server, read: PendingRead) -> bool:
        return read.index is not None


@bugs.add(
    "V20",
    violates="no read waits",
    length=20,
    misconfiguration={"noop": False},
    found_at={"nodes": 2, "max_log": 2, "liveness": True},
    missed_at={"terms": 1},
    source="RedisLabs/redisraft#22; willemt/raft#120; floyd#17",
)
class WritesNoNoop(ReadIndexRaft):
    """A new leader appends no no-op, so it never learns the commit index and reads block."""

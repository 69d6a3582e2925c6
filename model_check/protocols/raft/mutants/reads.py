"""Mutants of ReadIndex and of leader leases in Raft. Most of them serve a stale read."""

from collections.abc import Hashable
from dataclasses import replace
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Reply, Step
from paxiom.impl.raft import Leader, RequestVote, Server
from paxiom.impl.raft.full import FullLeaseRaft, FullRaft
from paxiom.impl.raft.lease import LeaseRaft, LeaseServer, LeaseTransferRaft, leased
from paxiom.impl.raft.reads import (
    Confirmed,
    FollowerReadRaft,
    ForwardedRead,
    PendingRead,
    ReadIndexRaft,
    ReadIndexResponse,
    ReadServer,
    as_read_server,
)
from paxiom.impl.raft.transfer import TimeoutNow, TransferServer
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.parameters import CAPACITY_ONE, DUPLICATING
from paxiom.model_check.protocols.raft.extensions.full import raft_full
from paxiom.model_check.protocols.raft.extensions.leases import raft_leases
from paxiom.model_check.protocols.raft.extensions.reads import raft_reads


@mutant(raft_reads, "linearizability", max_log=1, noop=False)
class ReadsBeforeFirstCommit(ReadIndexRaft):
    """A new leader serves reads before it has committed an entry of its own term.

    (etcd-io/etcd#7331; RedisLabs/redisraft#18; adjoint-io/raft#41)
    """

    def read_index(self, server: Server) -> int:
        return server.commit


@mutant(raft_reads, "linearizability", max_log=1, noop=False)
class SkipsLeadershipCheck(ReadIndexRaft):
    """A leader serves reads without confirming that it is still the leader.

    (hashicorp/consul#54; Kingsbury on etcd and Consul, 2014)
    """

    def is_confirmed(self, server: ReadServer, read: PendingRead) -> bool:
        return True


@mutant(raft_reads, "linearizability", max_log=1, noop=False, requests=2, network=CAPACITY_ONE)
class CountsOldConfirmations(ReadIndexRaft):
    """A leader counts confirmations from rounds that began before the read.

    (similar to etcd-io/etcd#20418: stale reads after a pause)
    """

    def is_confirmed(self, server: ReadServer, read: PendingRead) -> bool:
        confirmers = {node for node, _ in server.confirmed}
        return self.quorum_of(server).is_quorum({server.id, *confirmers})


@mutant(raft_reads, "linearizability", max_log=1, noop=False, requests=2)
class SharesRound(ReadIndexRaft):
    """A read joins the round that is in flight, whose confirmations may be older than the read."""

    def start_round(self, server: Server, command: Hashable, index: int) -> Step[Server]:
        leader = as_read_server(server)
        if not leader.reads:
            return super().start_round(server, command, index)
        read = PendingRead(command, leader.rounds, index)
        return Step(replace(leader, reads=(*leader.reads, read)))


@mutant(
    raft_reads,
    "confirmed rounds were started",
    nodes=2,
    max_log=1,
    noop=False,
    faults=Faults(crashes=1),
)
class CountsConfirmationsAcrossTerms(ReadIndexRaft):
    """A leader counts a confirmation of an earlier term, although round numbers restart."""

    def on_confirmed(
        self, server: Server, source: NodeId, response: Confirmed
    ) -> Step[Server] | None:
        return super().on_confirmed(server, source, replace(response, term=server.term))


@mutant(raft_reads, "linearizability", terms=1, max_log=1, noop=False, network=CAPACITY_ONE)
class ReadsBeforeApplying(FollowerReadRaft):
    """A follower serves a read before it has applied the log up to the read index.

    (tikv/raft-rs#368)
    """

    def is_applied(self, server: Server, read: PendingRead) -> bool:
        return read.index is not None


FOLLOWER_READS: dict[str, Any] = {
    "nodes": 2,
    "terms": 1,
    "max_log": 1,
    "noop": False,
    "requests": 2,
    "network": CAPACITY_ONE,
}


@mutant(raft_reads, "linearizability", **FOLLOWER_READS)
class SharesReadIndex(FollowerReadRaft):
    """A follower also uses a read index for the reads that began after it asked for the index."""

    def is_covered_by(self, read: PendingRead, response: ReadIndexResponse) -> bool:
        return read.index is None


@mutant(raft_reads, "linearizability", faults=Faults(crashes=1), **FOLLOWER_READS)
class MatchesReadsByNumber(FollowerReadRaft):
    """A follower recognises a response by the number of its read, which repeats after a restart.

    A late response to a read from before the restart then covers a new read.
    """

    def is_covered_by(self, read: PendingRead, response: ReadIndexResponse) -> bool:
        return read.index is None and read.number == response.read.number


@mutant(raft_reads, "linearizability", nodes=2, max_log=1, noop=False, faults=Faults(crashes=1))
class ForwardsEarlyReadIndex(FollowerReadRaft):
    """A follower's read gets the commit index of a leader that has committed nothing in its term.

    (tikv/tikv#6340)
    """

    def start_round(self, server: Server, command: Hashable, index: int) -> Step[Server]:
        is_forwarded = isinstance(command, ForwardedRead)
        return super().start_round(server, command, server.commit if is_forwarded else index)


@mutant(raft_full, "reads are confirmed", nodes=1, readers=1, requests=2)
class ConfirmsWithOldConfiguration(FullRaft):
    """A leader confirms a read with a quorum of an earlier configuration.

    That quorum need not intersect the one that elects the next leader.
    """

    def is_confirmed(self, server: ReadServer, read: PendingRead) -> bool:
        return super().is_confirmed(replace(server, applied=server.last_index), read)


@mutant(
    raft_reads,
    "no read waits",
    noop=False,
    nodes=2,
    terms=2,
    max_log=2,
    faults=Faults(),
    liveness=True,
)
class WritesNoNoop(ReadIndexRaft):
    """A new leader appends no no-op, so it never learns the commit index and reads block.

    (RedisLabs/redisraft#22; willemt/raft#120; floyd#17)
    """


@mutant(raft_leases, "no election during lease", skew=2)
class SkewExceedsMargin(LeaseRaft):
    """Clock skew exceeds what the margin allows for (tikv/tikv#964; etcd-io/etcd#8450)."""


@mutant(raft_leases, "no election during lease")
class NoMargin(LeaseRaft):
    """A leader uses its lease for the full duration, with no margin for clock skew.

    (Ongaro's thesis, section 6.4.1)
    """

    def lease_duration(self) -> int:
        return self.lease_ticks


@mutant(raft_leases, "no election during lease")
class LeaseLastsUntilItStepsDown(LeaseRaft):
    """A leader serves reads until it steps down, which may be too late in a partition.

    (etcd-io/raft#166; sofastack/sofa-jraft#34)
    """

    def holds_lease(self, server: LeaseServer) -> bool:
        return isinstance(server.role, Leader)


@mutant(raft_leases, "no election during lease")
class VotesDuringLease(LeaseRaft):
    """A server votes for another candidate before the lease that it granted has expired."""

    def may_grant_vote(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return ReadIndexRaft.may_grant_vote(self, server, candidate, request)


@mutant(raft_leases, "no election during lease")
class CampaignsDuringLease(LeaseRaft):
    """A server votes for itself before the lease that it granted has expired."""

    def may_time_out(self, server: LeaseServer) -> bool:
        return True


@mutant(raft_leases, "no election during lease", faults=Faults(crashes=1))
class ForgetsGrant(LeaseRaft):
    """A restarted server votes at once, although a lease that it granted may still be valid."""

    def grant_after_restart(self) -> int:
        return 0


@mutant(raft_leases, "no election during lease", candidates=1, requests=2, skew=None)
class ReadsDuringTransfer(LeaseTransferRaft):
    """A leader serves reads under its lease after it has sent TimeoutNow.

    (etcd-io/etcd#12704; databendlabs/openraft#1747)
    """

    def holds_lease(self, server: LeaseServer) -> bool:
        return LeaseRaft.holds_lease(self, server)


@mutant(raft_leases, "no election during lease", candidates=1, requests=2, skew=None)
class ResumesAfterTimeoutNow(LeaseTransferRaft):
    """A leader aborts a transfer and serves reads, although its TimeoutNow is still in flight.

    (tikv/raft-rs#234; etcd-io/raft#99)
    """

    def may_resume(self, server: TransferServer) -> bool:
        return True


ONLY_READS: dict[str, Any] = {"max_log": 0, "readers": 1, "requests": 2}


@mutant(raft_leases, "no election during lease", lease_ticks=4, **ONLY_READS)
class LeaseFromNewestRound(LeaseRaft):
    """A leader keeps one start time for all rounds, so a late confirmation gets the newest."""

    def start_round(self, server: Server, command: Hashable, index: int) -> Step[Server]:
        step = super().start_round(server, command, index)
        after = leased(step.state)
        requested = frozenset((number, self.lease_duration()) for number, _ in after.requested)
        return Step(replace(after, requested=requested), step.effects)


@mutant(
    raft_leases,
    "no election during lease",
    terms=3,
    candidates=1,
    skew=None,
    network=DUPLICATING,
    **ONLY_READS,
)
class ObeysOldTimeoutNow(LeaseTransferRaft):
    """A follower obeys a TimeoutNow of an earlier term, and so bypasses a later leader's grants."""

    def dispatch(self, server: Server, source: NodeId, message: Any) -> Step[Server] | None:
        if isinstance(message, TimeoutNow):
            message = TimeoutNow(server.term)
        return super().dispatch(server, source, message)


@mutant(raft_leases, "no election during lease", skew=None)
class LeaseNeverExpires(LeaseTransferRaft):
    """A leader serves reads until it steps down or starts a transfer."""

    def holds_lease(self, server: LeaseServer) -> bool:
        assert isinstance(server, TransferServer)
        return isinstance(server.role, Leader) and not server.leaving


@mutant(
    raft_full,
    "lease ends with configuration",
    spare=0,
    add=0,
    remove=1,
    snapshot_every=3,
    readers=1,
    requests=2,
    leases=True,
)
class KeepsLeaseAfterChange(FullLeaseRaft):
    """A leader keeps a lease that only the voters of an earlier configuration have granted."""

    def lease_after_change(self, server: LeaseServer) -> LeaseServer:
        return server


@mutant(raft_full, "linearizability", nodes=1, writers=1, readers=1)
class ReadsLocally(FullRaft):
    """A server answers a read from its state machine at once."""

    def read(self, state: Server, command: Hashable) -> Step[Server]:
        return Step(state, (Reply(command),))

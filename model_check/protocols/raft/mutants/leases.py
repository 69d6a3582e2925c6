"""Mutants of leader leases in Raft: a deposed leader serves a stale read."""

from typing import Any

from paxiom.impl.names import NodeId
from paxiom.impl.raft import Leader, RequestVote, Server
from paxiom.impl.raft.lease import LeaseRaft, LeaseServer, LeaseTransferRaft
from paxiom.impl.raft.reads import ReadIndexRaft
from paxiom.impl.raft.transfer import TransferServer
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.raft.extensions.leases import raft_leases

# The bugs in leadership transfer do not depend on time, so these bounds disable the clocks.
TRANSFER: dict[str, Any] = {"requests": 3, "skew": None}

# With one term there is no second leader whose writes a read could miss.
bugs = Bugs(raft_leases, violates="linearizability", missed_at={"terms": 1})


@bugs.add("V16", length=25, misconfiguration={"skew": 2}, source="tikv/tikv#964; etcd-io/etcd#8450")
class SkewExceedsMargin(LeaseRaft):
    """Clock skew exceeds what the margin allows for."""


@bugs.add("V16b", length=27, source="Ongaro's thesis, section 6.4.1")
class NoMargin(LeaseRaft):
    """A leader uses its lease for the full duration, with no margin for clock skew."""

    def lease_duration(self) -> int:
        return self.lease_ticks


@bugs.add("V17", length=16, source="etcd-io/raft#166; sofastack/sofa-jraft#34")
class LeaseLastsUntilItStepsDown(LeaseRaft):
    """A leader serves reads until it steps down, which may be too late in a partition."""

    def holds_lease(self, server: LeaseServer) -> bool:
        return isinstance(server.role, Leader)


@bugs.add("V17b", length=20)
class VotesDuringLease(LeaseRaft):
    """A server votes for another candidate before the lease that it granted has expired."""

    def may_grant_vote(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return ReadIndexRaft.may_grant_vote(self, server, candidate, request)


@bugs.add("V17c", length=20)
class CampaignsDuringLease(LeaseRaft):
    """A server votes for itself before the lease that it granted has expired."""

    def may_time_out(self, server: LeaseServer) -> bool:
        return True


@bugs.add("V17d", length=22, found_at={"faults": Faults(crashes=1)})
class ForgetsGrant(LeaseRaft):
    """A restarted server votes at once, although a lease that it granted may still be valid."""

    def grant_after_restart(self) -> int:
        return 0


@bugs.add(
    "V18", length=27, found_at=TRANSFER, source="etcd-io/etcd#12704; databendlabs/openraft#1747"
)
class ReadsDuringTransfer(LeaseTransferRaft):
    """A leader serves reads under its lease after it has sent TimeoutNow."""

    def holds_lease(self, server: LeaseServer) -> bool:
        return LeaseRaft.holds_lease(self, server)


@bugs.add("V18b", length=28, found_at=TRANSFER, source="tikv/raft-rs#234; etcd-io/raft#99")
class ResumesAfterTimeoutNow(LeaseTransferRaft):
    """A leader aborts a transfer and serves reads, although its TimeoutNow is still in flight."""

    def may_resume(self, server: TransferServer) -> bool:
        return True

"""Mutants of leader leases in Multi-Paxos.

Most are not known from real systems. Their ``source``, if any, is the paper that states the rule.
"""

from paxiom.impl.ballots import Ballot
from paxiom.impl.multi_paxos import Accept, MultiPaxos, Server
from paxiom.impl.multi_paxos.lease import Grant, LeasedMultiPaxos, LeasedServer, leased
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.model_check.model.environment import Faults, Network
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.multi_paxos.lease import multi_paxos_lease

PML = "Chandra et al., Paxos Made Live, section 5.2"
CAPACITY_TWO = Network(capacity=2, keeps_ignored=True)

# With one ballot, there is no second leader whose writes a read could miss.
bugs = Bugs(multi_paxos_lease, violates="linearizability", missed_at={"ballots": 1})


@bugs.add("P17", length=16, source=PML)
class PromisesDuringLease(LeasedMultiPaxos):
    """An acceptor promises to another leader before the lease that it granted has expired."""

    def may_promise(self, server: Server, ballot: Ballot) -> bool:
        return MultiPaxos.may_promise(self, server, ballot)


@bugs.add("P17b", length=18, found_at={"faults": Faults(crashes=1)}, source=PML)
class ForgetsGrants(LeasedMultiPaxos):
    """A restarted acceptor promises at once, though a lease that it granted may still be valid."""

    def grant_after_restart(self) -> Grant | None:
        return None


@bugs.add("LS01", length=23, source=PML)
class NoMargin(LeasedMultiPaxos):
    """A leader uses its lease for the full duration, with no margin for clock skew."""

    def lease_duration(self) -> int:
        return self.lease_ticks


@bugs.add("LS02", length=23)
class CountsLeaseFromResponse(LeasedMultiPaxos):
    """A leader starts its lease when the last grant arrives, not when it sent the request."""

    def remaining_lease(self, server: LeasedServer, slot: int) -> int:
        return self.lease_duration()


@bugs.add("LS03", length=18, found_at={"nodes": 4, "phase1": 2, "phase2": 3})
class LeaseFromOneAcceptor(LeasedMultiPaxos):
    """A leader holds a lease without a quorum of grants."""

    def is_lease_quorum(self, granters: set[NodeId]) -> bool:
        return bool(granters)


@bugs.add("LS04", length=23)
class ReadsWithoutLease(LeasedMultiPaxos):
    """A leader reads after its lease has expired."""

    def holds_lease(self, server: LeasedServer) -> bool:
        return True


@bugs.add("LS05", length=23)
class ReadsBeforeCatchingUp(LeasedMultiPaxos):
    """A new leader reads before it has applied all earlier decisions."""

    def has_caught_up(self, server: LeasedServer) -> bool:
        return True


@bugs.add("LS06", length=21, misconfiguration={"skew": 2}, source=PML)
class SkewExceedsMargin(LeasedMultiPaxos):
    """Clock skew exceeds what the margin allows for."""


@bugs.survivor("LSC1", found_at={"network": CAPACITY_TWO}, source=PML)
class IgnoresOtherLeaders(LeasedMultiPaxos):
    """An acceptor that granted a lease also rejects other leaders' proposals (Paxos Made Live).

    The original protocol ignores only their Prepare messages. This variant is safe too.
    """

    def on_accept(self, server: Server, accept: Accept) -> Step[Server] | None:
        grant = leased(server).grant
        may_accept = grant is None or grant.to == accept.ballot.proposer
        return super().on_accept(server, accept) if may_accept else None

"""Leases for Raft: a leader that holds a lease serves reads locally.

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", PhD thesis, Stanford, 2014, section
6.4.1 (cited as OD); leases for Multi-Paxos are in :mod:`paxiom.impl.multi_paxos.lease`.

A server that confirms a ReadIndex round (:mod:`paxiom.impl.raft.reads`) also *grants* a lease: for
``lease_ticks`` ticks of its own clock it refuses to vote. Once a quorum has confirmed, the leader
*holds* the lease. It measures the lease from the start of the round, on its own clock, and ends the
lease ``margin`` ticks early.

Why it is safe: a later leader needs votes from a quorum, which intersects the quorum that granted
the lease. Clocks that are at most ``skew`` ticks apart can gain ``2 * skew`` ticks on each other,
so the margin must be at least that. (The thesis assumes a bound on clock drift instead of clock
skew.)

With leadership transfer, the transferee is elected despite the grants, so the leader stops using
its lease when a transfer starts.
"""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace
from typing import ClassVar

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Reply, Step
from paxiom.impl.raft import reads, transfer
from paxiom.impl.raft.core import Leader, RequestVote, Server, Stable, Timer
from paxiom.impl.raft.reads import Confirm, Confirmed, PendingRead, ReadIndexRaft, ReadServer
from paxiom.impl.raft.transfer import PermittedRequestVote, TransferRaft, TransferServer


@dataclass(frozen=True)
class LeaseServer(ReadServer):
    """One server; ``grant`` and ``lease`` are the remaining ticks of its grant and its lease.

    ``requested`` maps each pending ReadIndex round to the lease time that would remain if a quorum
    confirmed that round now.
    """

    grant: int = 0
    requested: frozenset[tuple[int, int]] = frozenset()
    lease: int = 0


@dataclass(frozen=True, kw_only=True)  # slots=True would break super()
class LeaseRaft(ReadIndexRaft):
    """Raft with leases of ``lease_ticks`` ticks, which the leader gives up ``margin`` ticks early.

    The margin must be at least twice the ``skew`` of the clocks.
    """

    state: ClassVar[type[Server]] = LeaseServer
    lease_ticks: int
    margin: int

    # Rules.

    def may_grant_vote(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        """Grant no vote while a lease grant is in force (OD §4.2.3, §6.4.1)."""
        return not leased(server).grant and super().may_grant_vote(server, candidate, request)

    def may_time_out(self, server: LeaseServer) -> bool:
        """Do not campaign while a lease grant is in force (OD §6.4.1)."""
        return not server.grant

    def grant_after_restart(self) -> int:
        """After a restart, wait until any grant made before the crash has expired."""
        return self.lease_ticks

    def lease_duration(self) -> int:
        """Hold a lease for less time than was granted, to allow for clock skew (OD §6.4.1)."""
        return self.lease_ticks - self.margin

    def holds_lease(self, server: LeaseServer) -> bool:
        """Read only under a lease that has not expired (OD §6.4.1)."""
        return server.lease > 0

    # Events.

    def after_restart(self, node: NodeId, stable: Stable) -> Server:
        """Restart without a lease, but with a full grant in force."""
        return replace(
            leased(super().after_restart(node, stable)), grant=self.grant_after_restart()
        )

    def tick(self, state: Server) -> Step[Server]:
        """Decrement the remaining ticks of the grant, the lease and the requested leases."""
        server = leased(state)
        requested = frozenset((number, left - 1) for number, left in server.requested if left > 1)
        grant, lease = (max(0, left - 1) for left in (server.grant, server.lease))
        return Step(replace(server, grant=grant, requested=requested, lease=lease))

    def timers(self, state: Server) -> Iterable[Hashable]:
        """Suspend the election timeout while this server's lease grant is in force."""
        timers = super().timers(state)
        if isinstance(state.role, Leader) or self.may_time_out(leased(state)):
            return timers
        return set(timers) - {Timer.ELECTION}

    def read(self, state: Server, command: Hashable) -> Step[Server] | None:
        """Leader: serve the read locally if the lease is valid and the read index is applied.

        Otherwise start a round, which renews the lease.
        """
        read = PendingRead(command, 0, self.read_index(state))
        if self.holds_lease(leased(state)) and self.is_applied(state, read):
            return Step(state, (Reply(command),))
        return super().read(state, command)

    def step_down(self, server: Server) -> Server:
        """Give up the lease."""
        return replace(leased(super().step_down(server)), requested=frozenset(), lease=0)

    # Rounds.

    def start_round(self, server: Server, command: Hashable, index: int) -> Step[Server]:
        """Request a lease with each round."""
        step = super().start_round(server, command, index)
        after = leased(step.state)
        requested = (after.rounds, self.lease_duration())
        return Step(replace(after, requested=after.requested | {requested}), step.effects)

    def on_confirm(self, server: Server, source: NodeId, request: Confirm) -> Step[Server]:
        """Grant a lease with each confirmation."""
        step = super().on_confirm(server, source, request)
        granted = request.term == server.term
        return (
            Step(replace(leased(step.state), grant=self.lease_ticks), step.effects)
            if granted
            else step
        )

    def on_confirmed(
        self, server: Server, source: NodeId, response: Confirmed
    ) -> Step[Server] | None:
        """Hold the lease that a quorum has granted."""
        step = super().on_confirmed(server, source, response)
        if step is None:
            return None
        after = leased(step.state)
        granted = {
            (number, left)
            for number, left in after.requested
            if self.is_confirmed(after, PendingRead(None, number))
        }
        lease = max((after.lease, *(left for _, left in granted)))
        return Step(replace(after, requested=after.requested - granted, lease=lease), step.effects)


@dataclass(frozen=True)
class LeaseTransferServer(LeaseServer, TransferServer):
    """One server, with the state of both extensions."""


@dataclass(frozen=True, kw_only=True)  # slots=True would break super()
class LeaseTransferRaft(LeaseRaft, TransferRaft):
    """Raft with leases and leadership transfer."""

    state: ClassVar[type[Server]] = LeaseTransferServer

    def may_grant_vote(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        """Vote for a transferee despite a grant: the leader has permitted it (OD §4.2.3)."""
        if isinstance(request, PermittedRequestVote):
            server = replace(leased(server), grant=0)
        return super().may_grant_vote(server, candidate, request)

    def holds_lease(self, server: LeaseServer) -> bool:
        """Use no lease during a transfer: the transferee may already lead (etcd-io/etcd#12704)."""
        assert isinstance(server, LeaseTransferServer)
        return not server.leaving and super().holds_lease(server)

    def receive(
        self, state: Server, source: NodeId, message: reads.Message | transfer.Message
    ) -> Step[Server] | None:
        """Adopt a higher term, then handle the message."""
        # The base method reads only the term; ``dispatch`` handles the additional message types.
        return super().receive(state, source, message)  # type: ignore[arg-type]


def leased(server: Server) -> LeaseServer:
    """Narrow the type of ``server``."""
    assert isinstance(server, LeaseServer), f"{server.id} is not a LeaseServer"
    return server

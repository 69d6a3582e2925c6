"""Raft with all its extensions, as clusters run it.

Departure. A server that may not campaign, such as a learner or a new member, still has an election
timeout, on which it only forgets its leader. The sources do not combine such servers with leader
stickiness (OD §4.2.3, see :mod:`paxiom.impl.raft.pre_vote`).

Several extensions override the same methods. A call goes to the first class in this table that
defines the method, and ``super()`` leads to the next one. The classes of leases are bases only of
:class:`FullLeaseRaft`.

================= ======= ======== ====== ========= ============= ============
class             receive dispatch timers step_down after_restart replicate_to
================= ======= ======== ====== ========= ============= ============
FullLeaseRaft
FullRaft          x                x                              x
Membership                         x                              x
SnapshotRaft      x       x        x                x             x
FollowerReadRaft  x       x               x         x
LeaseTransferRaft x
LeaseRaft                          x      x         x
ReadIndexRaft     x       x               x
TransferRaft      x       x               x
PreVoteRaft       x       x        x      x
Raft              x       x        x      x         x             x
================= ======= ======== ====== ========= ============= ============
"""

from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass, replace
from itertools import accumulate
from typing import ClassVar

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send, Step
from paxiom.impl.raft import reads, snapshots, transfer
from paxiom.impl.raft.core import AppendEntries, Follower, Peer, Server, Timer
from paxiom.impl.raft.lease import LeaseServer, LeaseTransferRaft, LeaseTransferServer, leased
from paxiom.impl.raft.membership import Configuration, MemberServer, Membership
from paxiom.impl.raft.reads import (
    FollowerReadRaft,
    FollowerReadServer,
    ReadIndex,
    ReadIndexResponse,
)
from paxiom.impl.raft.snapshots import SnapshotRaft, SnapshotServer, compacted
from paxiom.impl.raft.transfer import TransferRaft, TransferServer

Message = reads.Message | ReadIndex | ReadIndexResponse | snapshots.Message | transfer.Message

TRAILING_BATCHES = 16  # compaction keeps at most this many full batches of trailing entries


@dataclass(frozen=True)
class FullServer(SnapshotServer, MemberServer, FollowerReadServer, TransferServer):
    """One server, with the state of all extensions."""


@dataclass(frozen=True, kw_only=True)
class FullRaft(Membership, SnapshotRaft, FollowerReadRaft, TransferRaft):
    """Raft with snapshots, membership changes, pre-vote, check-quorum, transfer and ReadIndex.

    If ``size`` is given, a message carries only as many entries as fit in ``batch_bytes``, but
    always at least one; ``size`` returns the size of a command in bytes.
    """

    state: ClassVar[type[Server]] = FullServer
    size: Callable[[Hashable], int] | None = None
    batch_bytes: int = 0

    def replicate_to(self, server: Server, peer: Peer) -> Send:
        """Limit a batch by bytes too, so that it does not delay heartbeats on a slow link."""
        send = super().replicate_to(server, peer)
        append = send.message
        if not (self.size and isinstance(append, AppendEntries) and len(append.entries) > 1):
            return send
        totals = accumulate(self.size(entry.command) for entry in append.entries)
        fitting = max(1, sum(total <= self.batch_bytes for total in totals))
        return Send(send.to, replace(append, entries=append.entries[:fitting]))

    def compact(self, state: Server, machine: Hashable) -> Step[Server]:
        """Limit the trailing entries by bytes too, since they are rewritten with each snapshot."""
        if not self.size:
            return super().compact(state, machine)
        index = self.last_compactible_index(state)
        trailing = state.log[
            max(compacted(state.log).last_included_index, index - self.trailing_entries) : index
        ]
        totals = accumulate(self.size(entry.command) for entry in reversed(trailing))
        keep = sum(total <= TRAILING_BATCHES * self.batch_bytes for total in totals)
        return super(FullRaft, replace(self, trailing_entries=keep)).compact(state, machine)

    def forgets_silent_leader(self, server: Server) -> bool:
        """Stickiness ends after an election timeout, even without a campaign (OD §4.2.3).

        Otherwise such a server would ignore every successor of a failed leader.
        """
        return not self.may_campaign(server) and self.leader_hint(server) not in (None, server.id)

    def may_transfer_to(self, server: TransferServer, peer: Peer) -> bool:
        """Wait for the end of joint consensus, which appends an entry even during a transfer."""
        return not self.members_of(server).outgoing and super().may_transfer_to(server, peer)

    def timers(self, state: Server) -> Iterable[Hashable]:
        """Every server that follows a leader has an election timeout."""
        timers = super().timers(state)
        return (*timers, Timer.ELECTION) if self.forgets_silent_leader(state) else timers

    def time_out(self, server: Server) -> Step[Server]:
        """Campaign, or else only forget the leader."""
        if self.forgets_silent_leader(server):
            return Step(replace(server, role=Follower()))
        return super().time_out(server)

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Adopt a higher term, then handle the message."""
        # The base method reads only the term; ``dispatch`` handles the additional message types.
        return super().receive(state, source, message)  # type: ignore[arg-type]


@dataclass(frozen=True)
class FullLeaseServer(FullServer, LeaseTransferServer):
    """One server, with the state of all extensions and of leases."""


@dataclass(frozen=True, kw_only=True)
class FullLeaseRaft(FullRaft, LeaseTransferRaft):
    """FullRaft with lease-based reads."""

    state: ClassVar[type[Server]] = FullLeaseServer

    def lease_after_change(self, server: LeaseServer) -> LeaseServer:
        """Drop the lease: new members have not granted it, and may come to form a quorum."""
        return replace(server, requested=frozenset(), lease=0)

    def append(self, server: Server, command: Hashable) -> Step[Server]:
        """Drop the lease on a configuration change."""
        if isinstance(command, Configuration):
            server = self.lease_after_change(leased(server))
        return super().append(server, command)

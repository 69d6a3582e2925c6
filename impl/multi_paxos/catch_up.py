"""Heartbeats and catching up for Multi-Paxos, which termination and a running cluster need.

The core's leader resends every decision of its own ballot, and no others. Here it broadcasts its
progress instead, and whichever node is ahead sends the decisions that the other lacks.

Departures. PMS and PMMC have no such message. It also carries a ballot, so that an acceptor that
has missed phase 1 follows the leader, and a leader that was preempted steps down (PMMC §3).

Why it is safe: a node passes on only decisions that it has learned, and an acceptor that raises its
promise only ignores more messages.
"""

from dataclasses import dataclass, replace

from paxiom.impl.ballots import Ballot
from paxiom.impl.multi_paxos import core
from paxiom.impl.multi_paxos.core import Accept, Acceptor, Decided, Leader, MultiPaxos, Server, Vote
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send, Step, broadcast


@dataclass(frozen=True, slots=True)
class Progress:
    """The sender knows of ``ballot``, and has applied all slots up to ``slot``."""

    ballot: Ballot
    slot: int


Message = core.Message | Progress


@dataclass(frozen=True, kw_only=True)  # slots=True would break super()
class CatchUpPaxos(MultiPaxos):
    """Multi-Paxos in which a node that is behind receives ``window`` decisions per heartbeat."""

    # Rules.

    def proposals_to_resend(self, leader: Leader) -> list[Accept]:
        """Resend each proposal until it is decided, since messages may be lost (PMS §2.1)."""
        return sorted(leader.open, key=lambda accept: accept.slot)

    def promise_after_progress(self, acceptor: Acceptor, ballot: Ballot) -> Ballot:
        """Adopt any higher ballot, which preempts a leader of a lower one (PMMC §3)."""
        return max(ballot, acceptor.promised or ballot)

    def decisions_to_send(self, server: Server, applied: int) -> list[Vote]:
        """Send a node the next decisions that it lacks, whichever leader made them (PMS §3)."""
        missing = (vote for vote in server.decided if applied < vote.slot <= applied + self.window)
        return sorted(missing, key=lambda vote: vote.slot)

    # Events.

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Handle a message, unless the disk was lost."""
        # The base method only passes the message to ``dispatch``, which handles the new type.
        return super().receive(state, source, message)  # type: ignore[arg-type]

    def dispatch(self, server: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Call the handler of a message."""
        if isinstance(message, Progress):
            return self.on_progress(server, source, message)
        return super().dispatch(server, source, message)

    def retransmissions(self, server: Server) -> tuple[Send, ...]:
        """Resend the undecided proposals, and broadcast this node's progress."""
        leader = server.role
        assert isinstance(leader, Leader), f"{server.id} does not lead"
        accepts = self.proposals_to_resend(leader)
        sends = tuple(send for accept in accepts for send in broadcast(self.nodes, accept))
        return (*sends, *broadcast(self.others(server.id), Progress(leader.ballot, server.applied)))

    def on_progress(self, server: Server, source: NodeId, theirs: Progress) -> Step[Server] | None:
        """Send decisions to a node that is behind; respond if it is ahead or was preempted."""
        promised = self.promise_after_progress(server.acceptor, theirs.ballot)
        after = self.with_acceptor(server, replace(server.acceptor, promised=promised))
        responses: list[Message] = list(map(Decided, self.decisions_to_send(server, theirs.slot)))
        if theirs.slot > server.applied or theirs.ballot < promised:
            responses.append(Progress(promised, server.applied))
        if after == server and not responses:
            return None
        return Step(after, tuple(Send(source, response) for response in responses))

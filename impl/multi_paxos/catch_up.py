"""Heartbeats and catching up for Multi-Paxos, which a running cluster needs.

The core's leader resends every decision of its own ballot, and no others. Here it broadcasts its
progress instead, and whichever node is ahead sends the decisions that the other lacks.

Why it is safe: a node passes on only decisions that it has learned.
"""

from dataclasses import dataclass

from paxiom.impl.multi_paxos import core
from paxiom.impl.multi_paxos.core import Decided, Leader, MultiPaxos, Server
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send, Step, broadcast


@dataclass(frozen=True, slots=True)
class Progress:
    """The sender has applied all slots up to ``slot``."""

    slot: int


Message = core.Message | Progress


@dataclass(frozen=True, kw_only=True)  # slots=True would break super()
class CatchUpPaxos(MultiPaxos):
    """Multi-Paxos in which a node that is behind receives ``window`` decisions per heartbeat."""

    def retransmissions(self, server: Server) -> tuple[Send, ...]:
        """Resend the undecided proposals, and broadcast this node's progress."""
        leader = server.role
        assert isinstance(leader, Leader), f"{server.id} does not lead"
        accepts = sorted(leader.open, key=lambda accept: accept.slot)
        sends = tuple(send for accept in accepts for send in broadcast(self.nodes, accept))
        return (*sends, *broadcast(self.others(server.id), Progress(server.applied)))

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Handle a message, unless the disk was lost."""
        # The base method only passes the message to ``dispatch``, which handles the new type.
        return super().receive(state, source, message)  # type: ignore[arg-type]

    def dispatch(self, server: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Call the handler of a message."""
        if isinstance(message, Progress):
            return self.on_progress(server, source, message.slot)
        return super().dispatch(server, source, message)

    def on_progress(self, server: Server, source: NodeId, slot: int) -> Step[Server] | None:
        """Send decisions to a node that is behind, or Progress to a node that is ahead."""
        if slot == server.applied:
            return None
        if slot > server.applied:
            return Step(server, (Send(source, Progress(server.applied)),))
        missing = [vote for vote in server.decided if slot < vote.slot <= slot + self.window]
        missing.sort(key=lambda vote: vote.slot)
        return Step(server, tuple(Send(source, Decided(vote)) for vote in missing))

"""Leadership transfer for Raft: a leader hands over to another server.

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", PhD thesis, Stanford, 2014, section
3.10 (cited as OD).

During a transfer, the leader accepts no requests. It sends TimeoutNow to the first server that has
caught up, the *transferee*, which campaigns immediately. The other servers may vote for it even
though they have a live leader, because the vote request is marked as permitted (OD §4.2.3).

Departure. In OD, a leader resumes if the transfer does not complete within an election timeout. But
a delayed TimeoutNow could depose it at any later time, for example while it holds a lease
(tikv/raft-rs#234). So here the leader resumes only if it has sent no TimeoutNow; otherwise it steps
down.
"""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from typing import Any, ClassVar

from paxiom.impl.names import NodeId, Round
from paxiom.impl.protocol import Send, Step
from paxiom.impl.raft import pre_vote
from paxiom.impl.raft.core import AppendEntriesResponse, Follower, Leader, Peer, RequestVote, Server
from paxiom.impl.raft.pre_vote import CheckQuorumServer, PreVoteRaft


@dataclass(frozen=True, slots=True)
class TransferLeadership:
    """A request to the leader to transfer its leadership."""


@dataclass(frozen=True, slots=True)
class TimeoutNow:
    """Leader to transferee: start an election immediately."""

    term: Round


@dataclass(frozen=True, slots=True)
class PermittedRequestVote(RequestVote):
    """Transferee to all: a vote request that the leader has permitted."""


Message = pre_vote.Message | PermittedRequestVote | TimeoutNow


@dataclass(frozen=True)
class TransferServer(CheckQuorumServer):
    """One server; ``leaving`` is true while it is transferring its leadership."""

    leaving: bool = False
    transferee: NodeId | None = None


@dataclass(frozen=True, kw_only=True)  # slots=True would break super()
class TransferRaft(PreVoteRaft):
    """Raft with leadership transfer."""

    state: ClassVar[type[Server]] = TransferServer

    # Rules.

    def accepts_requests(self, server: TransferServer) -> bool:
        """Accept no requests during a transfer, so that the peers catch up (OD §3.10)."""
        return not server.leaving

    def may_transfer_to(self, server: TransferServer, peer: Peer) -> bool:
        """Choose a single transferee: a voter whose log matches the leader's (OD §3.10)."""
        is_voter = peer.node in self.quorum_of(server).members
        is_only_one = server.transferee in (None, peer.node)
        return is_voter and is_only_one and peer.match == server.last_index

    def take_over(self, server: Server) -> Step[Server]:
        """Campaign without a pre-vote, which would fail while the leader is alive (OD §3.10)."""
        return self.start_election(server, PermittedRequestVote)

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        """Vote for a transferee despite a live leader: the leader has permitted it (OD §4.2.3)."""
        permitted = isinstance(request, PermittedRequestVote)
        return not permitted and super().is_disruptive(server, candidate, request)

    def may_resume(self, server: TransferServer) -> bool:
        """Do not resume leading after sending TimeoutNow (tikv/raft-rs#234)."""
        return server.transferee is None

    # Events.

    def request(self, state: Server, command: Hashable) -> Step[Server] | None:
        """Leader: start a transfer, or append a command unless a transfer is in progress."""
        server = as_transfer_server(state)
        if not isinstance(command, TransferLeadership):
            return super().request(state, command) if self.accepts_requests(server) else None
        if isinstance(server.role, Leader) and server.role.peers:
            return Step(replace(server, leaving=True), self.replicate(server))
        return None

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Adopt a higher term, then handle the message."""
        # The base method reads only the term; ``dispatch`` handles the additional message types.
        return super().receive(state, source, message)  # type: ignore[arg-type]

    def dispatch(self, server: Server, source: NodeId, message: Any) -> Step[Server] | None:
        """Call the handler of a message."""
        if not isinstance(message, TimeoutNow):
            return super().dispatch(server, source, message)
        may_campaign = message.term == server.term and isinstance(server.role, Follower)
        return self.take_over(server) if may_campaign else None

    def on_append_response(
        self, server: Server, source: NodeId, response: AppendEntriesResponse
    ) -> Step[Server] | None:
        """Leader: send, or resend, TimeoutNow to the first server that has caught up."""
        step = super().on_append_response(server, source, response)
        after = as_transfer_server(step.state if step else server)
        if not after.leaving or response.term != after.term:
            return step
        assert isinstance(after.role, Leader)
        peer = after.role.peer(source)
        if peer is None or not self.may_transfer_to(after, peer):
            return step
        effects = (*(step.effects if step else ()), Send(source, TimeoutNow(after.term)))
        return Step(replace(after, transferee=source), effects)

    def check_quorum(self, server: Server) -> Step[Server]:
        """Step down if a transferee was chosen; otherwise abort any transfer and check quorum."""
        leader = as_transfer_server(server)
        if not self.may_resume(leader):
            return Step(self.step_down(server))
        return super().check_quorum(replace(leader, leaving=False))

    def step_down(self, server: Server) -> Server:
        """Clear the state of the transfer."""
        return replace(
            as_transfer_server(super().step_down(server)), leaving=False, transferee=None
        )


def as_transfer_server(server: Server) -> TransferServer:
    """Narrow the type of ``server``."""
    assert isinstance(server, TransferServer), f"{server.id} is not a TransferServer"
    return server

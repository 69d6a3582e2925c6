"""Held-out variants of Raft, model-written without running any search on them."""

# The docstring of a variant describes its methods.
# ruff: noqa: D102

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace

from paxiom.impl import raft
from paxiom.impl.names import NodeId, Round
from paxiom.impl.protocol import Send, Step

QUORUM_LOST = "quorum lost"
WRITTEN = "written"


class ResignsAndClearsVote(raft.Raft):
    """A leader that loses touch with its quorum resigns within its term, and erases its vote.

    The source is hazelcast/hazelcast#16643; nats-io/nats-server#7698 fixes the same flaw.
    """

    def timers(self, state: raft.Server) -> Iterable[Hashable]:
        extra = (QUORUM_LOST,) if isinstance(state.role, raft.Leader) else ()
        return (*super().timers(state), *extra)

    def fire(self, state: raft.Server, timer: Hashable) -> Step[raft.Server]:
        if timer != QUORUM_LOST:
            return super().fire(state, timer)
        server = replace(state, stable=replace(state.stable, vote=None))
        return self.finish_step(state, Step(self.step_down(server)))


class VotesByCommitIndex(raft.Raft):
    """Elections compare the last committed entries instead of the last entries.

    The rule was proposed as a fix in microsoft/CCF#520, and is transplanted from CCF's dialect of
    Raft. A voter may store a committed entry without knowing that it is committed.
    """

    def request_votes(
        self, server: raft.Server, request: type[raft.RequestVote]
    ) -> tuple[Send, ...]:
        return super().request_votes(raft.with_log(server, server.log[: server.commit]), request)

    def may_grant_vote(
        self, server: raft.Server, candidate: NodeId, request: raft.RequestVote
    ) -> bool:
        committed = raft.with_log(server, server.log[: server.commit])
        return super().may_grant_vote(committed, candidate, request)


@dataclass(frozen=True, slots=True)
class WritingServer(raft.Server):
    """The server owes an acknowledgement of the entries up to ``pending``, unless that is 0."""

    pending: int = 0


class AcknowledgesToNextLeader(raft.Raft):
    """The callback of a write acknowledges it to whoever leads by then, in the term of that time.

    The missing check of the term is from canonical/raft#367, where the reported symptom was a bad
    memory access.
    """

    state = WritingServer

    def on_append_entries(
        self, server: raft.Server, source: NodeId, append: raft.AppendEntries
    ) -> Step[raft.Server] | None:
        step = super().on_append_entries(server, source, append)
        if step is None or step.state.log == server.log:
            return step
        assert isinstance(step.state, WritingServer)
        return Step(replace(step.state, pending=step.state.last_index))

    def timers(self, state: raft.Server) -> Iterable[Hashable]:
        assert isinstance(state, WritingServer)
        extra = (WRITTEN,) if state.pending else ()
        return (*super().timers(state), *extra)

    def fire(self, state: raft.Server, timer: Hashable) -> Step[raft.Server]:
        if timer != WRITTEN:
            return super().fire(state, timer)
        assert isinstance(state, WritingServer)
        after = replace(state, pending=0)
        if not isinstance(state.role, raft.Follower) or state.role.leader is None:
            return Step(after)
        response = raft.AppendEntriesResponse(state.term, success=True, index=state.pending)
        return Step(after, (Send(state.role.leader, response),))


@dataclass(frozen=True, slots=True)
class RequestVoteWithCommit(raft.RequestVote):
    """The request also names the candidate's last committed entry."""

    commit: int
    commit_term: Round


class LearnsCommitFromCandidate(raft.Raft):
    """A follower advances its commit index from a request for its vote (tikv/raft-rs#411).

    This is safe because the follower must hold an entry with the index and term of the committed
    one. By Log Matching, its log up to there is the committed prefix.
    """

    def request_votes(
        self, server: raft.Server, request: type[raft.RequestVote]
    ) -> tuple[Send, ...]:
        last_term = raft.term_at(server.log, server.last_index)
        commit_term = raft.term_at(server.log, server.commit)
        message = RequestVoteWithCommit(
            server.term, server.last_index, last_term, server.commit, commit_term
        )
        return tuple(Send(node, message) for node in self.peers_of(server))

    def on_request_vote(
        self, server: raft.Server, source: NodeId, request: raft.RequestVote
    ) -> Step[raft.Server] | None:
        assert isinstance(request, RequestVoteWithCommit)
        matches = raft.term_at(server.log, request.commit) == request.commit_term
        if server.role == raft.Follower() and matches and request.commit > server.commit:
            server = replace(server, commit=request.commit)
            return super().on_request_vote(server, source, request) or Step(server)
        return super().on_request_vote(server, source, request)


FLAWED = (ResignsAndClearsVote, VotesByCommitIndex, AcknowledgesToNextLeader)
CORRECT = (LearnsCommitFromCandidate,)

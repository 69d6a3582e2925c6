"""Mutants of Raft that affect elections and the persistence of votes."""

from collections.abc import Hashable, Iterable
from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect, Persist, Step
from paxiom.impl.raft import (
    AppendEntries,
    Candidate,
    Follower,
    Log,
    Message,
    Raft,
    RequestVote,
    RequestVoteResponse,
    Server,
    Stable,
    term_at,
)
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.raft.model import raft

CRASH = Faults(crashes=1)


def without_vote(server: Server) -> Server:
    """Return ``server`` without its vote."""
    return replace(server, stable=replace(server.stable, vote=None))


@mutant(raft, "leader completeness", max_log=2, requests=0, faults=Faults(), terms=3)
class ComparesLengthsOnly(Raft):
    """A voter compares only the lengths of the logs, not the terms of their last entries.

    (sile/noraft#22; liferaft#8)
    """

    def is_up_to_date(self, log: Log, request: RequestVote) -> bool:
        return request.last_index >= len(log)


@mutant(
    raft, "leader completeness", max_log=2, requests=1, faults=Faults(), noop=True, value_count=1
)
class ComparesLastTermsOnly(Raft):
    """A voter compares only the terms of the last entries, not the lengths of the logs."""

    def is_up_to_date(self, log: Log, request: RequestVote) -> bool:
        return request.last_term >= term_at(log, len(log))


@mutant(raft, "leader completeness", requests=0, faults=Faults())
class VotesForAnyLog(Raft):
    """A voter ignores the candidate's log."""

    def is_up_to_date(self, log: Log, request: RequestVote) -> bool:
        return True


@mutant(raft, "election safety", max_log=0, requests=0, faults=CRASH, terms=1, noop=False)
class ForgetsVote(Raft):
    """A server does not persist its vote (tikv/tikv#8381; sofastack/sofa-jraft#1241)."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        return super().persist(before, replace(after, vote=None))


@mutant(raft, "election safety", max_log=0, requests=0, faults=CRASH, terms=1, noop=False)
class ForgetsTerm(Raft):
    """A server does not persist its term.

    (sofastack/sofa-jraft: a lost term file is read as term 0, found by Specula)
    """

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        return super().persist(before, replace(after, term=0))


@mutant(raft, "election safety", max_log=0, requests=0, faults=CRASH, noop=False)
class WritesVoteThenTerm(Raft):
    """A server persists its vote, then its term, in two writes.

    After a crash between the writes, the old term is stored together with the vote of the new term,
    which may be empty. (sofastack/sofa-jraft#1241; baidu/braft: two files for term and vote, found
    by Specula)
    """

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        after_first_write = replace(before, vote=after.vote)
        return (
            *super().persist(before, after_first_write),
            *super().persist(after_first_write, after),
        )


@mutant(raft, None, max_log=0, requests=0, faults=CRASH, noop=False)
class WritesTermThenVote(Raft):
    """A server persists its term, then its vote, in two writes.

    Safe: after a crash between the writes, the new term is stored with the old vote. The server has
    sent no message in the new term, so it still votes at most once in that term. It can vote only
    for its old choice, which may cost one election. (willemt/raft#47 forbids this order of writes)

    It fails the refinement, whose mapping takes the old vote for a vote in the new term.
    """

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        after_first_write = replace(before, term=after.term)
        return (
            *super().persist(before, after_first_write),
            *super().persist(after_first_write, after),
        )


@mutant(raft, "election safety", max_log=0, requests=0, faults=Faults(), terms=1, noop=False)
class ClearsVoteForLeader(Raft):
    """A server clears its vote on a message from the leader of its term.

    (ktoso/akka-raft#56; camunda/camunda#5368; microsoft/CCF#8094)
    """

    def follow(self, server: Server, leader: NodeId) -> Server:
        return without_vote(super().follow(server, leader))


@mutant(raft, None, max_log=0, requests=0, faults=Faults(), noop=False)
class FormerCandidateVotes(Raft):
    """A candidate clears its vote for itself on a message from the leader of its term.

    Safe: it may then vote again, but only the candidate itself counted its first vote, and it never
    campaigns in that term again. The quorum that elected the leader contains no other candidate, so
    its members keep their votes, and no second leader can win. (microsoft/CCF#5891)

    It fails the refinement, because the spec allows a server only one vote in a term.
    """

    def follow(self, server: Server, leader: NodeId) -> Server:
        follower = super().follow(server, leader)
        return without_vote(follower) if isinstance(server.role, Candidate) else follower


@mutant(raft, "election safety", max_log=0, requests=0, faults=Faults(), noop=False)
class CountsOldVotes(Raft):
    """A candidate counts votes from earlier terms.

    The same bug occurs if a server requests votes one after another, and then becomes leader
    without checking that its term is unchanged. (xnnyygn/xraft#33, found by SandTable, EuroSys 2024
    in 8 steps)
    """

    def is_current_vote(self, server: Server, vote: RequestVoteResponse) -> bool:
        return vote.granted


@mutant(
    raft, "election safety", max_log=0, requests=0, faults=Faults(), nodes=4, terms=1, noop=False
)
class CountsVotesTwice(Raft):
    """A candidate counts a duplicated vote twice, as an integer counter would.

    Here a candidate keeps a set of voters, not a counter. The mutant therefore credits the
    duplicate to another node, if one more vote is enough to win the election.
    (microsoft/coyote-samples#8)
    """

    def on_vote(
        self, server: Server, source: NodeId, vote: RequestVoteResponse
    ) -> Step[Server] | None:
        match server.role:
            case Candidate(votes) if source in votes and self.is_current_vote(server, vote):
                one_more = (Candidate(votes | {node}) for node in self.nodes)
                wins = any(self.wins(server, candidate) for candidate in one_more)
                return self.become_leader(server) if wins else None
        return super().on_vote(server, source, vote)


@mutant(raft, "election safety", max_log=0, requests=0, faults=CRASH, terms=1, noop=False)
class RespondsBeforePersisting(Raft):
    """A server responds before it persists its state (sofastack/sofa-jraft, found by Specula)."""

    def order_effects(
        self, durable: tuple[Persist, ...], others: tuple[Effect, ...]
    ) -> tuple[Effect, ...]:
        return (*others, *durable)


@mutant(raft, "no leader is disrupted", requests=0, faults=Faults(), terms=1, liveness=True)
class StaysCandidate(Raft):
    """A candidate ignores the leader of its own term, and later times out and starts a new term.

    (goraft#53; adjoint-io/raft#121; sile/noraft#24)
    """

    def on_append_entries(
        self, server: Server, source: NodeId, append: AppendEntries
    ) -> Step[Server] | None:
        if isinstance(server.role, Candidate) and append.term == server.term:
            return None
        return super().on_append_entries(server, source, append)


@mutant(raft, "no leader is disrupted", requests=0, faults=Faults(), terms=1, liveness=True)
class FollowsOnlyItsCandidate(Raft):
    """A server ignores the leader of its term if it voted for a different candidate.

    (sile/noraft#24)
    """

    def on_append_entries(
        self, server: Server, source: NodeId, append: AppendEntries
    ) -> Step[Server] | None:
        if append.term == server.term and server.stable.vote not in (None, source):
            return None
        return super().on_append_entries(server, source, append)


@mutant(raft, "durability", requests=0, faults=CRASH, terms=1)
class VotesAfterLosingTail(Raft):
    """A server that has lost the end of its log participates as before (eBay/NuRaft#185)."""

    def after_restart(self, node: NodeId, stable: Stable) -> Server:
        return Server(node, replace(stable, log=stable.log[:-1]))


@mutant(
    raft,
    "election safety",
    max_log=0,
    requests=0,
    faults=Faults(disk_losses=1),
    terms=1,
    noop=False,
)
class RejoinsEmpty(Raft):
    """A server that has lost its disk participates as if it were new.

    (eBay/NuRaft#185, with an empty disk)
    """

    def after_disk_loss(self, node: NodeId) -> Server:
        return Server(node)


@mutant(
    raft, "election safety", max_log=0, requests=0, faults=Faults(), nodes=2, terms=1, noop=False
)
class WinsWithHalfTheVotes(Raft):
    """A candidate wins with exactly half of the votes instead of a majority."""

    def wins(self, server: Server, candidate: Candidate) -> bool:
        return 2 * len(candidate.votes) >= len(self.nodes)


@mutant(raft, "election safety", max_log=0, requests=0, faults=Faults(), nodes=4, noop=False)
class KeepsVotesOfLostElection(Raft):
    """A candidate that starts another election does not clear the votes that it has collected."""

    def time_out(self, server: Server) -> Step[Server]:
        step = super().time_out(server)
        if isinstance(server.role, Candidate):
            return Step(replace(step.state, role=server.role), step.effects)
        return step


@mutant(raft, "no node is retired", nodes=1, terms=1, requests=0, faults=CRASH)
class StartsWithoutWriting(Raft):
    """A new server writes nothing, so after an early crash it believes that its disk is lost."""

    def start(self, node: NodeId) -> Step[Server]:
        return Step(self.state(node))


@mutant(raft, "termination", liveness=True, terms=1)
class ResetsOnAnyVoteRequest(Raft):
    """Every RequestVote resets the election timeout, even one that is refused.

    A server with a short log then campaigns forever, and keeps the one that could win from
    starting. (RAFT Figure 2: only granting a vote resets the timeout.)
    """

    def is_heartbeat(self, state: Server, source: NodeId, message: Message) -> bool:
        return isinstance(message, RequestVote) or super().is_heartbeat(state, source, message)


@mutant(raft, "termination", liveness=True, nodes=1, faults=CRASH)
class RestoresLeaderHint(Raft):
    """A restarted server takes its vote for the leader, and never suspects itself.

    A sole server has voted for itself, so it never campaigns again.
    """

    def timers(self, state: Server) -> Iterable[Hashable]:
        follows_itself = state.role == Follower() and state.stable.vote == state.id
        return () if follows_itself else super().timers(state)


@mutant(raft, "monotone term", max_log=0, requests=0, faults=Faults(), nodes=2, noop=False)
class AdoptsAnyTerm(Raft):
    """A server adopts the term of every message, even if it is lower than its own."""

    def is_deposed_by(self, server: Server, term: int) -> bool:
        return term != server.term

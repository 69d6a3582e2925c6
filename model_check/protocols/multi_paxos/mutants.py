"""Mutants of Multi-Paxos.

Many are the per-slot counterparts of the Paxos mutants.
"""

from collections.abc import Hashable
from dataclasses import replace

from paxiom.impl.ballots import Ballot
from paxiom.impl.multi_paxos import (
    NOOP,
    Accept,
    Acceptor,
    Candidate,
    Decided,
    Leader,
    Message,
    MultiPaxos,
    Prepare,
    Promise,
    Server,
    Stable,
    Vote,
)
from paxiom.impl.multi_paxos.catch_up import CatchUpPaxos
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect, Persist, Step
from paxiom.impl.quorum import minimal_quorums
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.multi_paxos.model import multi_paxos
from paxiom.model_check.protocols.mutant import mutant

Votes = frozenset[Vote]
CRASH = Faults(crashes=1)
DISK_LOSS = Faults(disk_losses=1)


@mutant(multi_paxos, "leader has applied commands", window=2, faults=Faults(), value_count=1)
class ProposesOnlyNoops(MultiPaxos):
    """A new leader proposes no-ops in all slots, whatever votes are reported.

    (Lamport, Paxos Made Simple, section 3; palantir/atlasdb#1504)
    """

    def command_to_propose(self, votes: Votes) -> Hashable:
        return NOOP


@mutant(
    multi_paxos,
    "applied was requested",
    window=2,
    faults=Faults(),
    requests=2,
    nodes=2,
    slots=2,
    value_count=1,
)
class FillsGapsWithEmptyCommand(MultiPaxos):
    """A new leader fills a gap with an empty command, which is applied like a client's."""

    def command_to_propose(self, votes: Votes) -> Hashable:
        return super().command_to_propose(votes) if votes else ""


@mutant(
    multi_paxos,
    "leader leaves no gap",
    window=2,
    faults=Faults(),
    requests=2,
    slots=2,
    value_count=1,
)
class LeavesGaps(MultiPaxos):
    """A new leader proposes only in slots with reported votes, and leaves gaps.

    (Lamport, Paxos Made Simple, section 3; palantir/atlasdb#1504)
    """

    def slots_to_fill(self, server: Server, candidate: Candidate) -> set[int]:
        decided = {vote.slot for vote in server.decided}
        return {vote.slot for _, votes in candidate.promises for vote in votes} - decided


@mutant(
    multi_paxos,
    "applied without gaps",
    window=2,
    faults=Faults(),
    ballots=1,
    requests=2,
    slots=2,
    value_count=1,
)
class AppliesPastGaps(MultiPaxos):
    """A node applies a decided command before earlier slots are decided.

    (Lamport, Paxos Made Simple, section 3; palantir/atlasdb#1504)
    """

    def may_apply(self, server: Server, slot: int) -> bool:
        return True


@mutant(
    multi_paxos,
    "agreement in a slot",
    window=2,
    faults=Faults(),
    requests=2,
    slots=2,
    value_count=1,
)
class MergesByPosition(MultiPaxos):
    """A new leader merges reported votes by their position in the report, not by slot.

    (Cjen1/OCons#21)
    """

    def votes_in_slot(self, candidate: Candidate, slot: int) -> Votes:
        lists = [sorted(votes, key=lambda vote: vote.slot) for _, votes in candidate.promises]
        position = slot - candidate.first
        return frozenset(votes[position] for votes in lists if position < len(votes))


@mutant(multi_paxos, "leader has applied commands", window=2, faults=CRASH, ballots=1, requests=2)
class ForgetsBallots(MultiPaxos):
    """A leader forgets its ballots in a crash, and reuses one."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        return (Persist(Stable(after.acceptor)),) if after != before else ()


@mutant(multi_paxos, "monotone promise", window=2, faults=Faults(), value_count=1)
class PromisesLowerBallots(MultiPaxos):
    """An acceptor promises a lower ballot after a higher one."""

    def may_promise(self, server: Server, ballot: Ballot) -> bool:
        return True


@mutant(
    multi_paxos,
    "leader has applied commands",
    window=2,
    faults=Faults(),
    requests=2,
    slots=2,
    value_count=1,
)
class ReportsOneVote(MultiPaxos):
    """An acceptor reports only its vote in the last slot."""

    def votes_to_report(self, acceptor: Acceptor, first: int) -> Votes:
        last = max((vote.slot for vote in acceptor.votes), default=0)
        return frozenset(vote for vote in acceptor.votes if vote.slot == last >= first)


@mutant(
    multi_paxos,
    "leader has applied commands",
    window=2,
    faults=Faults(),
    leaders=2,
    ballots=3,
    value_count=1,
)
class CountsOldPromises(MultiPaxos):
    """A candidate counts promises for an earlier ballot."""

    def is_current_promise(self, candidate: Candidate, promise: Promise) -> bool:
        return promise.ballot <= candidate.ballot


@mutant(
    multi_paxos,
    "leader leaves no gap",
    window=2,
    faults=Faults(),
    requests=2,
    slots=2,
    value_count=1,
)
class PreparesAfterLastDecision(MultiPaxos):
    """A candidate prepares only slots after the last decided one, not the gaps before it."""

    def first_slot_to_prepare(self, server: Server) -> int:
        return max((vote.slot for vote in server.decided), default=0) + 1


@mutant(multi_paxos, "leader has applied commands", window=2, faults=Faults(), leaders=2, ballots=3)
class AdoptsLowestVote(MultiPaxos):
    """A new leader adopts the command of the lowest vote reported in a slot."""

    def command_to_propose(self, votes: Votes) -> Hashable:
        return min(votes, key=lambda vote: vote.ballot).command if votes else NOOP


@mutant(
    multi_paxos,
    "state machine safety",
    window=2,
    faults=Faults(),
    ballots=1,
    learners=2,
    requests=2,
)
class ReusesSlots(MultiPaxos):
    """A leader proposes two commands for one slot."""

    def next_slot(self, leader: Leader) -> int:
        return leader.next


@mutant(multi_paxos, "monotone promise", window=2, faults=Faults(), value_count=1)
class VotesDespitePromise(MultiPaxos):
    """An acceptor votes without checking its promise."""

    def may_vote(self, acceptor: Acceptor, ballot: Ballot) -> bool:
        return True


@mutant(
    multi_paxos,
    "leader has applied commands",
    window=2,
    faults=Faults(),
    nodes=2,
    phase1=1,
    ballots=3,
)
class VotesWithoutPromising(MultiPaxos):
    """An acceptor that votes does not raise its promise."""

    def promise_after_vote(self, acceptor: Acceptor, ballot: Ballot) -> Ballot | None:
        return acceptor.promised


@mutant(
    multi_paxos,
    "leader has applied commands",
    window=2,
    faults=Faults(),
    requests=2,
    slots=2,
    value_count=1,
)
class KeepsLastVoteOnly(MultiPaxos):
    """An acceptor keeps only its most recent vote, and forgets its votes in other slots."""

    def votes_to_keep(self, acceptor: Acceptor, vote: Vote) -> Votes:
        return frozenset({vote})


@mutant(
    multi_paxos,
    "leader has applied commands",
    window=2,
    faults=Faults(),
    requests=2,
    slots=2,
    value_count=1,
)
class CountsVotesAcrossSlots(MultiPaxos):
    """A learner adds up votes for a command from different slots."""

    def is_chosen(self, received: frozenset[tuple[NodeId, Vote]], vote: Vote) -> bool:
        key = (vote.ballot, vote.command)
        voters = {node for node, cast in received if (cast.ballot, cast.command) == key}
        return self.phase2.is_quorum(voters)


@mutant(multi_paxos, "leader has applied commands", faults=Faults(), leaders=2, ballots=4)
class CountsOwnOldVotes(MultiPaxos):
    """A leader counts a late vote for the same slot and command in one of its earlier ballots.

    That vote does not outrank another leader's ballot in between, so a fourth ballot may decide the
    other leader's command.
    """

    def on_accepted(self, server: Server, source: NodeId, vote: Vote) -> Step[Server] | None:
        leader = server.role
        if isinstance(leader, Leader) and vote.ballot.proposer == server.id:
            is_proposed_again = Accept(vote.slot, leader.ballot, vote.command) in leader.open
            if is_proposed_again:
                vote = replace(vote, ballot=leader.ballot)
        return super().on_accepted(server, source, vote)


@mutant(multi_paxos, "leader has applied commands", window=2, faults=CRASH, nodes=2, phase1=1)
class ForgetsPromises(MultiPaxos):
    """An acceptor does not persist its promise."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        record = Stable(Acceptor(None, after.acceptor.votes), after.used)
        return (Persist(record),) if after != before else ()


@mutant(multi_paxos, "leader has applied commands", window=2, faults=CRASH, nodes=2, phase1=1)
class ForgetsVotes(MultiPaxos):
    """An acceptor does not persist its votes."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        record = Stable(Acceptor(after.acceptor.promised), after.used)
        return (Persist(record),) if after != before else ()


@mutant(multi_paxos, "leader has applied commands", window=2, faults=DISK_LOSS, nodes=2, phase1=1)
class RejoinsEmpty(MultiPaxos):
    """A node that has lost its disk participates as if it had never voted."""

    def after_disk_loss(self, node: NodeId) -> Server:
        return Server(node)


@mutant(multi_paxos, "leader has applied commands", phase1=1, window=2, faults=Faults())
class DisjointQuorums(MultiPaxos):
    """Quorums of the two phases need not intersect."""


@mutant(multi_paxos, "leader has applied commands", window=2, faults=Faults(), nodes=2, acceptors=1)
class CountsNonAcceptors(MultiPaxos):
    """A learner counts votes of nodes that are not acceptors."""

    def is_chosen(self, received: frozenset[tuple[NodeId, Vote]], vote: Vote) -> bool:
        quorum_size = min(map(len, minimal_quorums(self.phase2)))
        return len({node for node, cast in received if cast == vote}) >= quorum_size


@mutant(multi_paxos, "state machine safety", faults=Faults())
class LearnsOwnVote(MultiPaxos):
    """A node told that a slot is decided takes its own vote there, even from an earlier ballot."""

    def dispatch(self, server: Server, source: NodeId, message: Message) -> Step[Server] | None:
        if isinstance(message, Decided):
            own = (vote for vote in server.acceptor.votes if vote.slot == message.vote.slot)
            return self.learn(server, next(own, message.vote))
        return super().dispatch(server, source, message)


@mutant(multi_paxos, "leader has applied commands", faults=Faults())
class ReportsOnlyUndecided(MultiPaxos):
    """An acceptor reports votes from its own first undecided slot on, not from the candidate's."""

    def on_prepare(self, server: Server, source: NodeId, prepare: Prepare) -> Step[Server] | None:
        first = max(prepare.first, server.first_undecided)
        return super().on_prepare(server, source, replace(prepare, first=first))


@mutant(multi_paxos, None, faults=Faults(), ballots=1, requests=2, slots=2, value_count=1)
class NoWindow(MultiPaxos):
    """A leader proposes in any number of slots at a time.

    Safe: each slot is a separate instance of Paxos. Safety needs the window only if commands change
    the set of acceptors, which is fixed here. The cost is an unbounded number of open proposals.
    """

    def may_propose(self, server: Server, slot: int) -> bool:
        return True


@mutant(multi_paxos, "leader has applied commands", nodes=2, leaders=1, requests=2)
class ReusesBallots(MultiPaxos):
    """A leader always uses the same ballot.

    Duplicates of the old promises elect it again, and it proposes a second command for a slot.
    """

    def next_ballot(self, server: Server) -> Ballot:
        return Ballot(1, server.id)


@mutant(multi_paxos, "leader has applied commands", faults=Faults())
class IgnoresReportedVotes(MultiPaxos):
    """A new leader starts at its first undecided slot, whatever phase 1 has reported."""

    def slots_to_fill(self, server: Server, candidate: Candidate) -> set[int]:
        return set()


# --- liveness -------------------------------------------------------------------------------------


@mutant(multi_paxos, "termination", liveness=True, faults=Faults(), nodes=2, slots=2, value_count=1)
class NeverResendsProposals(CatchUpPaxos):
    """A leader does not resend a proposal that acceptors have missed (zowens/paxos-rs#79)."""

    def proposals_to_resend(self, leader: Leader) -> list[Accept]:
        return []


@mutant(multi_paxos, "termination", liveness=True, faults=CRASH, nodes=2, slots=2, value_count=1)
class WithholdsEarlierDecisions(CatchUpPaxos):
    """A node passes on only the decisions of the current ballot, as the core's leader does."""

    def decisions_to_send(self, server: Server, applied: int) -> list[Vote]:
        missing = super().decisions_to_send(server, applied)
        return [vote for vote in missing if vote.ballot == server.acceptor.promised]


@mutant(
    multi_paxos,
    "termination",
    liveness=True,
    faults=Faults(),
    nodes=2,
    ballots=2,
    phase1=1,
    value_count=1,
)
class IgnoresBallotOfHeartbeat(CatchUpPaxos):
    """A node that has missed the new leader's Prepare stays in its old ballot.

    (haraldng/omnipaxos#67)
    """

    def promise_after_progress(self, acceptor: Acceptor, ballot: Ballot) -> Ballot:
        return acceptor.promised or ballot


@mutant(
    multi_paxos,
    "termination",
    liveness=True,
    faults=Faults(),
    nodes=2,
    ballots=2,
    phase1=1,
    value_count=1,
)
class NeverStepsDown(CatchUpPaxos):
    """A preempted leader stays in its old ballot, in which its proposals reach no quorum."""

    def steps_down(self, server: Server, ballot: Ballot) -> bool:
        return False


@mutant(
    multi_paxos,
    "applied without gaps",
    nodes=2,
    ballots=1,
    requests=2,
    faults=Faults(),
    slots=2,
    value_count=1,
)
class KeepsOnlyLastDecision(MultiPaxos):
    """A node discards a decision once it has applied a later one, but takes no snapshot."""

    def apply_decided(self, server: Server) -> tuple[Server, tuple[Effect, ...]]:
        after, effects = super().apply_decided(server)
        kept = frozenset(vote for vote in after.decided if vote.slot >= after.applied)
        return replace(after, decided=kept), effects


@mutant(multi_paxos, "no node is retired", nodes=1, value_count=1)
class RestartsWithoutItsDisk(MultiPaxos):
    """A node retires after every crash. That is safe, but soon no quorum is left."""

    def recover(self, node: NodeId, record: Hashable) -> Step[Server]:
        return super().recover(node, None)


@mutant(
    multi_paxos, "restarted nodes take part", liveness=True, faults=CRASH, nodes=2, value_count=1
)
class IgnoresItsDisk(CatchUpPaxos):
    """A node retires after every crash, as if it had lost its disk."""

    def recover(self, node: NodeId, record: Hashable) -> Step[Server]:
        return super().recover(node, None)

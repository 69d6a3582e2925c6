"""Mutants of Multi-Paxos.

Many are the per-slot counterparts of the Paxos mutants.
"""

from collections.abc import Hashable

from paxiom.impl.ballots import Ballot
from paxiom.impl.multi_paxos import (
    NOOP,
    Acceptor,
    Candidate,
    Leader,
    MultiPaxos,
    Promise,
    Server,
    Stable,
    Vote,
)
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Persist
from paxiom.impl.quorum import minimal_quorums
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.multi_paxos.model import multi_paxos

Votes = frozenset[Vote]
ONE_SLOT = {"slots": 1, "value_count": 2}
# Two nodes give a smaller state space. Either node alone is a phase 1 quorum, and a phase 2 quorum
# needs both.
TWO_NODES = {"nodes": 2, "phase1": 1, **ONE_SLOT}
CRASH, DISK_LOSS, NO_FAULT = Faults(crashes=1), Faults(disk_losses=1), Faults()
CLASSIC = "a classic error"
LEADER_COMPLETENESS = "leader has applied commands"
NO_GAP = "leader leaves no gap"
TWO_SLOTS = {"slots": 2, "requests": 2}
NEW_LEADER_SOURCE = "Lamport, Paxos Made Simple, section 3; palantir/atlasdb#1504"

bugs = Bugs(multi_paxos, base={"window": 2, "faults": Faults()}, violates="state machine safety")


@bugs.add(
    "P14",
    length=19,
    found_at={"slots": 1, "ballots": 2},
    missed_at={"ballots": 1},
    source=NEW_LEADER_SOURCE,
)
class ProposesOnlyNoops(MultiPaxos):
    """A new leader proposes no-ops in all slots, whatever votes are reported."""

    def command_to_propose(self, votes: Votes) -> Hashable:
        return NOOP


@bugs.add(
    "P14b",
    violates=NO_GAP,
    length=13,
    found_at=TWO_SLOTS,
    missed_at={"slots": 1},
    source=NEW_LEADER_SOURCE,
)
class LeavesGaps(MultiPaxos):
    """A new leader proposes only in slots with reported votes, and leaves gaps."""

    def slots_to_fill(self, server: Server, candidate: Candidate) -> set[int]:
        decided = {vote.slot for vote in server.decided}
        return {vote.slot for _, votes in candidate.promises for vote in votes} - decided


@bugs.add(
    "P14c",
    violates="applied without gaps",
    length=11,
    found_at={"ballots": 1, **TWO_SLOTS},
    missed_at={"slots": 1},
    source=NEW_LEADER_SOURCE,
)
class AppliesPastGaps(MultiPaxos):
    """A node applies a decided command before earlier slots are decided."""

    def may_apply(self, server: Server, slot: int) -> bool:
        return True


@bugs.add(
    "P15",
    violates="agreement in a slot",
    length=20,
    found_at=TWO_SLOTS,
    missed_at={"slots": 1},
    source="Cjen1/OCons#21",
)
class MergesByPosition(MultiPaxos):
    """A new leader merges reported votes by their position in the report, not by slot."""

    def votes_in_slot(self, candidate: Candidate, slot: int) -> Votes:
        lists = [sorted(votes, key=lambda vote: vote.slot) for _, votes in candidate.promises]
        position = slot - candidate.first
        return frozenset(votes[position] for votes in lists if position < len(votes))


@bugs.add(
    "MP01",
    length=20,
    found_at={**ONE_SLOT, "ballots": 1, "requests": 2, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source="the Multi-Paxos counterpart of P08",
)
class ForgetsBallots(MultiPaxos):
    """A leader forgets its ballots in a crash, and reuses one."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        return (Persist(Stable(after.acceptor)),) if after != before else ()


@bugs.add(
    "MP02",
    violates="monotone promise",
    length=4,
    found_at={"slots": 1, "ballots": 2},
    missed_at={"ballots": 1},
    source=CLASSIC,
)
class PromisesLowerBallots(MultiPaxos):
    """An acceptor promises a lower ballot after a higher one."""

    def may_promise(self, server: Server, ballot: Ballot) -> bool:
        return True


@bugs.add("MP03", length=21, found_at=TWO_SLOTS, missed_at={"slots": 1})
class ReportsOneVote(MultiPaxos):
    """An acceptor reports only its vote in the last slot."""

    def votes_to_report(self, acceptor: Acceptor, first: int) -> Votes:
        last = max((vote.slot for vote in acceptor.votes), default=0)
        return frozenset(vote for vote in acceptor.votes if vote.slot == last >= first)


@bugs.add(
    "MP04",
    violates=LEADER_COMPLETENESS,
    length=16,
    found_at={"slots": 1, "leaders": 2, "ballots": 3},
    missed_at={"ballots": 2},
    source="the Multi-Paxos counterpart of P09",
)
class CountsOldPromises(MultiPaxos):
    """A candidate counts promises for an earlier ballot."""

    def is_current_promise(self, candidate: Candidate, promise: Promise) -> bool:
        return promise.ballot <= candidate.ballot


@bugs.add(
    "MP05",
    violates=NO_GAP,
    length=17,
    found_at=TWO_SLOTS,
    missed_at={"slots": 1},
)
class PreparesAfterLastDecision(MultiPaxos):
    """A candidate prepares only slots after the last decided one, not the gaps before it."""

    def first_slot_to_prepare(self, server: Server) -> int:
        return max((vote.slot for vote in server.decided), default=0) + 1


@bugs.add(
    "MP06",
    violates=LEADER_COMPLETENESS,
    length=22,
    found_at={**ONE_SLOT, "leaders": 2, "ballots": 3},
    missed_at={"ballots": 2},
    source="the Multi-Paxos counterpart of P02",
)
class AdoptsLowestVote(MultiPaxos):
    """A new leader adopts the command of the lowest vote reported in a slot."""

    def command_to_propose(self, votes: Votes) -> Hashable:
        return min(votes, key=lambda vote: vote.ballot).command if votes else NOOP


@bugs.add(
    "MP07",
    length=15,
    found_at={**ONE_SLOT, "ballots": 1, "learners": 2, "requests": 2},
    missed_at={"requests": 1},
)
class ReusesSlots(MultiPaxos):
    """A leader proposes two commands for one slot."""

    def next_slot(self, leader: Leader) -> int:
        return leader.next


@bugs.add(
    "MP08",
    violates="monotone promise",
    length=9,
    found_at={"slots": 1, "ballots": 2},
    missed_at={"ballots": 1},
    source="the Multi-Paxos counterpart of P03",
)
class VotesDespitePromise(MultiPaxos):
    """An acceptor votes without checking its promise."""

    def may_vote(self, acceptor: Acceptor, ballot: Ballot) -> bool:
        return True


@bugs.add(
    "MP09",
    violates=LEADER_COMPLETENESS,
    length=16,
    found_at={**TWO_NODES, "ballots": 3},
    missed_at={"ballots": 2},
    source="the Multi-Paxos counterpart of P04",
)
class VotesWithoutPromising(MultiPaxos):
    """An acceptor that votes does not raise its promise."""

    def promise_after_vote(self, acceptor: Acceptor, ballot: Ballot) -> Ballot | None:
        return acceptor.promised


@bugs.add(
    "MP10",
    length=21,
    found_at=TWO_SLOTS,
    missed_at={"slots": 1},
)
class KeepsLastVoteOnly(MultiPaxos):
    """An acceptor keeps only its most recent vote, and forgets its votes in other slots."""

    def votes_to_keep(self, acceptor: Acceptor, vote: Vote) -> Votes:
        return frozenset({vote})


@bugs.add(
    "MP11",
    length=20,
    found_at={**TWO_SLOTS, "ballots": 2},
    missed_at={"ballots": 1},
    source="the Multi-Paxos counterpart of P11",
)
class CountsVotesAcrossSlots(MultiPaxos):
    """A learner adds up votes for a command from different slots."""

    def is_chosen(self, received: frozenset[tuple[NodeId, Vote]], vote: Vote) -> bool:
        key = (vote.ballot, vote.command)
        voters = {node for node, cast in received if (cast.ballot, cast.command) == key}
        return self.phase2.is_quorum(voters)


@bugs.add(
    "MP12",
    length=18,
    found_at={**TWO_NODES, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source="the Multi-Paxos counterpart of P05",
)
class ForgetsPromises(MultiPaxos):
    """An acceptor does not persist its promise."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        record = Stable(Acceptor(None, after.acceptor.votes), after.used)
        return (Persist(record),) if after != before else ()


@bugs.add(
    "MP13",
    length=18,
    found_at={**TWO_NODES, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source="the Multi-Paxos counterpart of P06",
)
class ForgetsVotes(MultiPaxos):
    """An acceptor does not persist its votes."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        record = Stable(Acceptor(after.acceptor.promised), after.used)
        return (Persist(record),) if after != before else ()


@bugs.add(
    "MP14",
    length=18,
    found_at={**TWO_NODES, "faults": DISK_LOSS},
    missed_at={"faults": NO_FAULT},
    source="the Multi-Paxos counterpart of P07",
)
class RejoinsEmpty(MultiPaxos):
    """A node that has lost its disk participates as if it had never voted."""

    def after_disk_loss(self, node: NodeId) -> Server:
        return Server(node)


@bugs.add(
    "MP15",
    length=16,
    misconfiguration={"phase1": 1},
    found_at={**ONE_SLOT, "ballots": 2},
    missed_at={"ballots": 1},
    source="the Multi-Paxos counterpart of P13",
)
class DisjointQuorums(MultiPaxos):
    """Quorums of the two phases need not intersect."""


@bugs.add(
    "MP16",
    length=12,
    found_at={"nodes": 2, "acceptors": 1, **ONE_SLOT},
    missed_at={"acceptors": 2},
    source="the Multi-Paxos counterpart of P12",
)
class CountsNonAcceptors(MultiPaxos):
    """A learner counts votes of nodes that are not acceptors."""

    def is_chosen(self, received: frozenset[tuple[NodeId, Vote]], vote: Vote) -> bool:
        quorum_size = min(map(len, minimal_quorums(self.phase2)))
        return len({node for node, cast in received if cast == vote}) >= quorum_size


@bugs.survivor("MPC1", found_at={"slots": 1})
class NeverStepsDown(MultiPaxos):
    """A leader ignores higher ballots, so its proposals no longer reach a quorum."""

    def steps_down(self, server: Server, ballot: Ballot) -> bool:
        return False


@bugs.survivor("MPC2", found_at={"ballots": 1, "requests": 2, "window": 1})
class NoWindow(MultiPaxos):
    """A leader proposes in any number of slots at a time."""

    def may_propose(self, server: Server, slot: int) -> bool:
        return True


@bugs.survivor("MPC3", found_at={"slots": 1, "requests": 2})
class ReusesBallots(MultiPaxos):
    """A leader always uses the same ballot. Acceptors promise it only once, so it may stall."""

    def next_ballot(self, server: Server) -> Ballot:
        return Ballot(1, server.id)

"""Mutants of Raft that affect elections and the persistence of votes.

The ``note`` of a mutant derives the length of its counterexample by hand. With three nodes, an
election takes three steps: the candidate times out, one server votes, and the candidate counts that
vote.
"""

from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect, Persist, Step
from paxiom.impl.raft import (
    AppendEntries,
    Candidate,
    Log,
    Raft,
    RequestVote,
    RequestVoteResponse,
    Server,
    Stable,
    term_at,
)
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.raft.model import raft

CRASH, NO_FAULT = Faults(crashes=1), Faults()
# These bounds allow only elections: no log entry is ever created.
ONE_TERM = {"nodes": 3, "terms": 1, "max_log": 0, "noop": False}
LIVENESS = {"nodes": 3, "terms": 1, "max_log": 1, "liveness": True}
TWO_TERMS = {**ONE_TERM, "terms": 2}
SPECULA = "found by Specula, specula-org/specula-case-studies"
TWO_LEADERS_NOTE = (
    "A server wins an election and crashes in the same step. It recovers, and a second leader is "
    "elected in the same term."
)

bugs = Bugs(
    raft,
    base={"max_log": 2, "requests": 0, "faults": Faults()},
    violates="election safety",
    omitted={
        "R06": "A voter compares logs by leader ID before it compares them by index. Here a term "
        "has only one leader, so the ID makes no difference. In openraft a term may have several "
        "leaders, but the maintainers replied that the bug cannot occur there either "
        "(databendlabs/openraft#1722).",
    },
)


def without_vote(server: Server) -> Server:
    """Return ``server`` without its vote."""
    return replace(server, stable=replace(server.stable, vote=None))


@bugs.add(
    "R03",
    violates="leader completeness",
    length=12,
    found_at={"nodes": 3, "terms": 3, "max_log": 2},
    missed_at={"terms": 2},
    source="sile/noraft#22; liferaft#8",
    note="Two leaders are elected in turn (6 steps), the second commits an entry (2), and the "
    "first is elected again (4).",
)
class ComparesLengthsOnly(Raft):
    """A voter compares only the lengths of the logs, not the terms of their last entries."""

    def is_up_to_date(self, log: Log, request: RequestVote) -> bool:
        return request.last_index >= len(log)


@bugs.add(
    "R04",
    violates="leader completeness",
    length=10,
    found_at={"nodes": 3, "terms": 2, "requests": 1, "noop": True},
    missed_at={"max_log": 1},
    source="a classic error, the opposite of R03",
    note="A leader is elected (3 steps), and a voter stores its no-op (1). The leader appends a "
    "client request, and commits it with another server (3). The first voter is then elected (3).",
)
class ComparesLastTermsOnly(Raft):
    """A voter compares only the terms of the last entries, not the lengths of the logs."""

    def is_up_to_date(self, log: Log, request: RequestVote) -> bool:
        return request.last_term >= term_at(log, len(log))


@bugs.add(
    "R05",
    violates="leader completeness",
    length=8,
    found_at={"nodes": 3, "terms": 2, "max_log": 1},
    missed_at={"terms": 1},
    source="a classic error",
    note="A leader is elected (3 steps) and commits an entry (2). A server without that entry is "
    "then elected (3).",
)
class VotesForAnyLog(Raft):
    """A voter ignores the candidate's log."""

    def is_up_to_date(self, log: Log, request: RequestVote) -> bool:
        return True


@bugs.add(
    "R07",
    length=7,
    found_at={**ONE_TERM, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source="tikv/tikv#8381; sofastack/sofa-jraft#1241",
    note=TWO_LEADERS_NOTE,
)
class ForgetsVote(Raft):
    """A server does not persist its vote."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        return super().persist(before, replace(after, vote=None))


@bugs.add(
    "R08",
    length=7,
    found_at={**ONE_TERM, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source=f"sofastack/sofa-jraft: a lost term file is read as term 0 ({SPECULA})",
    note=f"{TWO_LEADERS_NOTE} Losing the term is not itself a violation, because a node's term is "
    "compared only across steps in which the node keeps running.",
)
class ForgetsTerm(Raft):
    """A server does not persist its term."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        return super().persist(before, replace(after, term=0))


@bugs.add(
    "R09",
    length=10,
    found_at={**TWO_TERMS, "faults": CRASH},
    missed_at={"terms": 1},
    source=f"sofastack/sofa-jraft#1241; baidu/braft: two files for term and vote ({SPECULA})",
    note="A leader is elected (3 steps). A voter times out and rejects the leader's heartbeat, so "
    "the leader learns the new term and crashes between its two writes (3). It recovers with "
    "its old term and no vote (1), and a second leader is elected in that term (3). "
    "Writing in the opposite order is safe: see R09b.",
)
class WritesVoteThenTerm(Raft):
    """A server persists its vote, then its term, in two writes.

    After a crash between the writes, the old term is stored together with the vote of the new term,
    which may be empty.
    """

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        after_first_write = replace(before, vote=after.vote)
        return (
            *super().persist(before, after_first_write),
            *super().persist(after_first_write, after),
        )


@bugs.survivor(
    "R09b",
    found_at={**TWO_TERMS, "faults": CRASH},
    source="willemt/raft#47 forbids this order of writes",
)
class WritesTermThenVote(Raft):
    """A server persists its term, then its vote, in two writes.

    After a crash between the writes, the new term is stored with the old vote. That is safe,
    because the server has not yet sent any message in the new term.
    """

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        after_first_write = replace(before, term=after.term)
        return (
            *super().persist(before, after_first_write),
            *super().persist(after_first_write, after),
        )


@bugs.add(
    "R10",
    length=7,
    found_at=ONE_TERM,
    missed_at={"nodes": 2},
    source="ktoso/akka-raft#56; camunda/camunda#5368; microsoft/CCF#8094",
    note="A leader is elected, its heartbeat clears a voter's vote, and a second leader is "
    "elected in the same term. A heartbeat with entries would mask the bug.",
)
class ClearsVoteForLeader(Raft):
    """A server clears its vote on a message from the leader of its term."""

    def follow(self, server: Server, leader: NodeId) -> Server:
        return without_vote(super().follow(server, leader))


@bugs.survivor("CCF5891", found_at=TWO_TERMS, source="microsoft/CCF#5891")
class FormerCandidateVotes(Raft):
    """A candidate clears its vote for itself on a message from the leader of its term.

    It may then vote again, which is safe because its first vote elected nobody.
    """

    def follow(self, server: Server, leader: NodeId) -> Server:
        follower = super().follow(server, leader)
        return without_vote(follower) if isinstance(server.role, Candidate) else follower


@bugs.add(
    "R11",
    length=7,
    found_at=TWO_TERMS,
    missed_at={"terms": 1},
    source="xnnyygn/xraft#33, found by SandTable (EuroSys 2024) in 8 steps",
    note="A candidate times out again, then wins with a vote from its previous term (4 steps). A "
    "second leader is elected in the same term (3).",
)
class CountsOldVotes(Raft):
    """A candidate counts votes from earlier terms.

    The same bug occurs if a server requests votes one after another, and then becomes leader
    without checking that its term is unchanged.
    """

    def is_current_vote(self, server: Server, vote: RequestVoteResponse) -> bool:
        return vote.granted


@bugs.add(
    "R12",
    length=8,
    found_at={**ONE_TERM, "nodes": 4},
    missed_at={"nodes": 3},
    source="microsoft/coyote-samples#8",
    note="Two candidates each win by counting one vote twice (4 + 4 steps). With three nodes, a "
    "single vote from another server is enough to win, so a duplicate never matters.",
)
class CountsVotesTwice(Raft):
    """A candidate counts a duplicated vote twice, as an integer counter would.

    Here a candidate keeps a set of voters, not a counter. The mutant therefore credits the
    duplicate to another node, if one more vote is enough to win the election.
    """

    def on_vote(
        self, server: Server, source: NodeId, vote: RequestVoteResponse
    ) -> Step[Server] | None:
        match server.role:
            case Candidate(votes) if source in votes and self.is_current_vote(server, vote):
                one_more = (Candidate(votes | {node}) for node in self.nodes)
                wins = any(self.wins(server, each) for each in one_more)
                return self.become_leader(server) if wins else None
        return super().on_vote(server, source, vote)


@bugs.add(
    "R13",
    length=7,
    found_at={**ONE_TERM, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source=f"sofastack/sofa-jraft ({SPECULA})",
    note="The trace is like that of R07, but the voter crashes. If there were log entries, "
    "durability would be violated first.",
)
class RespondsBeforePersisting(Raft):
    """A server responds before it persists its state."""

    def order_effects(
        self, durable: tuple[Persist, ...], others: tuple[Effect, ...]
    ) -> tuple[Effect, ...]:
        return (*others, *durable)


@bugs.add(
    "R16",
    violates="no leader is disrupted",
    length=5,
    found_at=LIVENESS,
    missed_at={"nodes": 2},
    source="goraft#53; adjoint-io/raft#121; sile/noraft#24",
)
class StaysCandidate(Raft):
    """A candidate ignores the leader of its own term, and later times out and starts a new term."""

    def on_append_entries(
        self, server: Server, source: NodeId, append: AppendEntries
    ) -> Step[Server] | None:
        if isinstance(server.role, Candidate) and append.term == server.term:
            return None
        return super().on_append_entries(server, source, append)


@bugs.add(
    "R17",
    violates="no leader is disrupted",
    length=5,
    found_at=LIVENESS,
    missed_at={"nodes": 2},
    source="sile/noraft#24",
)
class FollowsOnlyItsCandidate(Raft):
    """A server ignores the leader of its term if it voted for a different candidate."""

    def on_append_entries(
        self, server: Server, source: NodeId, append: AppendEntries
    ) -> Step[Server] | None:
        if append.term == server.term and server.stable.vote not in (None, source):
            return None
        return super().on_append_entries(server, source, append)


@bugs.add(
    "R31",
    violates="durability",
    length=7,
    found_at={"nodes": 3, "terms": 1, "max_log": 1, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source="eBay/NuRaft#185",
    note="A leader is elected (3 steps) and commits an entry (2). A server that stored the entry "
    "crashes and recovers without it (2). Leader completeness is violated only later, when "
    "that server votes in another term.",
)
class VotesAfterLosingTail(Raft):
    """A server that has lost the end of its log participates as before."""

    def after_restart(self, node: NodeId, stable: Stable) -> Server:
        return Server(node, replace(stable, log=stable.log[:-1]))


@bugs.add(
    "R31b",
    length=7,
    found_at={**ONE_TERM, "faults": Faults(disk_losses=1)},
    missed_at={"faults": NO_FAULT},
    source="eBay/NuRaft#185, with an empty disk",
    note=TWO_LEADERS_NOTE,
)
class RejoinsEmpty(Raft):
    """A server that has lost its disk participates as if it were new."""

    def after_disk_loss(self, node: NodeId) -> Server:
        return Server(node)


@bugs.add(
    "Q6",
    length=2,
    found_at={**ONE_TERM, "nodes": 2},
    missed_at={"nodes": 1},
    source="a classic error with an even number of nodes",
    note="With two nodes, each node elects itself. With four nodes, the violation takes two "
    "elections (6 steps). With three nodes there is no violation, because at least half of the "
    "votes is already a majority.",
)
class WinsWithHalfTheVotes(Raft):
    """A candidate wins with exactly half of the votes instead of a majority."""

    def wins(self, server: Server, candidate: Candidate) -> bool:
        return 2 * len(candidate.votes) >= len(self.nodes)

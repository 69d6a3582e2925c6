"""Paxos in which promises carry votes, following Lamport's TLA+ module Paxos action by action.

In :mod:`~paxiom.spec.abstract.paxos`, proposers read the votes themselves. Here they see only what
the promises report: the highest vote of each acceptor at the time of its promise. The proof shows
that this is enough. The states are in one-to-one correspondence with those of the TLA+ module: a
ballot number such as maxBal is represented by the set of all rounds up to that number, and maxVBal
and maxVal are the round and value of the acceptor's highest vote. As in the TLA+ module, there are
no learners; a value is chosen if a quorum has voted for it in one round.

Sources: Lamport, the TLA+ modules Paxos and Voting (github.com/tlaplus/Examples,
specifications/Paxos); the invariants follow Padon, Losa, Sagiv, Shoham, "Paxos Made EPR", OOPSLA
2017.
"""

from typing import ClassVar

from paxiom.spec.abstract.consensus import Value
from paxiom.spec.abstract.paxos import Node, Round
from paxiom.spec.logic.formulas import (
    Formula,
    Relation,
    Rigid,
    Sort,
    Update,
    exists,
    forall,
    implies,
)
from paxiom.spec.logic.system import Action, Spec, action, axiom, invariant, reachable, safety, when


class Quorum(Sort):
    """A quorum of acceptors."""


class LamportPaxos(Spec):
    """Paxos in which proposers learn about votes from promises only."""

    # Guards that follow the paper, but that no proof of agreement needs.
    unneeded: ClassVar = {"promise": (1, 2), "report": (1, 2)}

    member: Rigid[Node, Quorum]

    prepared: Relation[Round]  # 1a
    promised: Relation[Node, Round]  # 1b
    reaches: Relation[Node, Round, Round]  # the promise reports a vote in this round or higher
    reports: Relation[Node, Round, Round, Value]  # the promise reports this vote
    proposal: Relation[Round, Value]  # 2a
    vote: Relation[Node, Round, Value]  # 2b
    joined: Relation[Node, Round]  # maxBal is this round or a higher one
    left: Relation[Node, Round]  # maxBal is higher than this round

    @axiom(because="majorities intersect")
    def quorums_intersect(self, p: Quorum, q: Quorum) -> Formula:
        """Any two quorums share an acceptor."""
        return exists(Node, lambda n: self.member(n, p) & self.member(n, q))

    def moves_to(self, n: Node, r: Round) -> tuple[Update, Update]:
        """Raise maxBal to ``r``, unless maxBal is already higher."""
        return (
            self.joined.add_where(lambda m, s: (m == n) & (s <= r)),
            self.left.add_where(lambda m, s: (m == n) & (s < r)),
        )

    @action
    def prepare(self, r: Round) -> Action:
        """Phase1a."""
        return when().then(self.prepared.add(r))

    @action
    def promise(self, n: Node, r: Round) -> Action:
        """Phase1b of an acceptor that has not voted."""
        return when(
            self.prepared(r),
            ~self.joined(n, r),
            forall(Round, Value, lambda s, v: ~self.vote(n, s, v)),
        ).then(self.promised.add(n, r), *self.moves_to(n, r))

    @action
    def report(self, n: Node, r: Round, last: Round, v: Value) -> Action:
        """Phase1b of an acceptor whose highest vote is for ``v`` in round ``last``."""
        return when(
            self.prepared(r),
            ~self.joined(n, r),
            self.vote(n, last, v),
            forall(Round, Value, lambda s, w: implies(self.vote(n, s, w), s <= last)),
        ).then(
            self.promised.add(n, r),
            self.reaches.add_where(lambda m, t, s: (m == n) & (t == r) & (s <= last)),
            self.reports.add(n, r, last, v),
            *self.moves_to(n, r),
        )

    @action
    def propose(self, r: Round, v: Value, q: Quorum, highest: Round) -> Action:
        """Phase2a: propose the value of the highest vote that the promises of ``q`` report."""
        return when(
            forall(Value, lambda w: ~self.proposal(r, w)),
            self.have_promised(q, r),
            exists(Node, lambda n: self.member(n, q) & self.reports(n, r, highest, v)),
            forall(
                Node,
                Round,
                lambda n, s: implies(self.member(n, q) & self.reaches(n, r, s), s <= highest),
            ),
        ).then(self.proposal.add(r, v))

    @action
    def propose_any(self, r: Round, v: Value, q: Quorum) -> Action:
        """Phase2a where the promises of ``q`` report no vote."""
        return when(
            forall(Value, lambda w: ~self.proposal(r, w)),
            self.have_promised(q, r),
            forall(Node, Round, lambda n, s: implies(self.member(n, q), ~self.reaches(n, r, s))),
        ).then(self.proposal.add(r, v))

    def have_promised(self, q: Quorum, r: Round) -> Formula:
        """Every member of ``q`` has promised ``r``."""
        return forall(Node, lambda n: implies(self.member(n, q), self.promised(n, r)))

    @action
    def cast(self, n: Node, r: Round, v: Value) -> Action:
        """Phase2b."""
        return when(self.proposal(r, v), ~self.left(n, r)).then(
            self.vote.add(n, r, v), *self.moves_to(n, r)
        )

    def is_chosen(self, q: Quorum, r: Round, v: Value) -> Formula:
        """Every member of ``q`` has voted for ``v`` in round ``r``."""
        return forall(Node, lambda n: implies(self.member(n, q), self.vote(n, r, v)))

    @safety
    def agreement(self, p: Quorum, r: Round, v: Value, q: Quorum, s: Round, w: Value) -> Formula:
        """At most one value is chosen."""
        return implies(self.is_chosen(p, r, v) & self.is_chosen(q, s, w), v == w)

    @invariant
    def joining_leaves_lower_rounds(self, n: Node, r: Round, lower: Round) -> Formula:
        return implies(self.joined(n, r) & (lower < r), self.left(n, lower))

    @invariant
    def promise_joins_its_round(self, n: Node, r: Round) -> Formula:
        return implies(self.promised(n, r), self.joined(n, r))

    @invariant
    def report_is_a_vote(self, n: Node, r: Round, s: Round, v: Value) -> Formula:
        return implies(self.reports(n, r, s, v), self.vote(n, s, v))

    @invariant
    def promise_reports_votes(self, n: Node, r: Round, s: Round, v: Value) -> Formula:
        """A promise reports the node's highest vote below its round."""
        return implies(self.promised(n, r) & self.vote(n, s, v) & (s < r), self.reaches(n, r, s))

    @invariant
    def one_proposal(self, r: Round, v: Value, w: Value) -> Formula:
        return implies(self.proposal(r, v) & self.proposal(r, w), v == w)

    @invariant
    def vote_is_proposed(self, n: Node, r: Round, v: Value) -> Formula:
        return implies(self.vote(n, r, v), self.proposal(r, v))

    @invariant
    def proposal_is_safe(self, r: Round, s: Round, v: Value, w: Value, q: Quorum) -> Formula:
        """If a value may still be chosen in a round, no higher round proposes a different value."""
        blocked = exists(Node, lambda n: self.member(n, q) & self.left(n, r) & ~self.vote(n, r, v))
        return implies((r < s) & self.proposal(s, w) & (v != w), blocked)

    @reachable(
        *("prepare", "promise", "promise", "propose_any", "cast", "cast"),
        *("prepare", "report", "report", "propose", "cast", "cast"),
    )
    def chosen_in_two_rounds(self, p: Quorum, q: Quorum, r: Round, s: Round, v: Value) -> Formula:
        """A value is chosen in two rounds, in an instance whose quorums have at least two nodes."""
        nontrivial_quorums = forall(
            Quorum, Node, lambda p, n: exists(Node, lambda m: self.member(m, p) & (m != n))
        )
        return nontrivial_quorums & (r < s) & self.is_chosen(p, r, v) & self.is_chosen(q, s, v)

"""Flexible Multi-Paxos: a log in which an instance of Paxos decides each entry.

Phase 1 runs once per round and covers all indexes, while phase 2 runs separately for each index. So
once a quorum has promised a proposer's round, the proposer needs to run only phase 2. As in
:mod:`~paxiom.spec.abstract.paxos`, promises carry no votes: the proposer reads the votes from
``vote``. Not modelled: the choice of a proposer and of its next index, and the execution of
commands.

Source: Lamport, "Paxos Made Simple", 2001, section 3; the invariants are those of Padon, Losa,
Sagiv, Shoham, "Paxos Made EPR", OOPSLA 2017; quorums per phase are those of Howard, Malkhi,
Spiegelman, "Flexible Paxos", 2016.
"""

from paxiom.spec.abstract.consensus import Index, Value
from paxiom.spec.abstract.paxos import Node, PaxosBase, Phase1, Phase2, Round
from paxiom.spec.logic.formulas import Formula, Relation, exists, forall, implies
from paxiom.spec.logic.system import Action, action, invariant, reachable, safety, when


class FlexibleMultiPaxos(PaxosBase):
    """Multi-Paxos with separate quorums for the two phases; classically they are the same."""

    proposal: Relation[Index, Round, Value]  # 2a
    vote: Relation[Node, Index, Round, Value]  # 2b
    decision: Relation[Index, Round, Value]

    @action
    def propose(self, i: Index, r: Round, q: Phase1, highest: Round, v: Value) -> Action:
        """Phase 2a: propose the value of a quorum's highest vote, or any value if none voted."""
        return when(
            r != self.none,
            forall(Value, lambda w: ~self.proposal(i, r, w)),
            forall(Node, lambda n: implies(self.promises(n, q), self.promised(n, r))),
            self.is_highest_vote(i, r, q, highest, v),
        ).then(self.proposal.add(i, r, v))

    def is_highest_vote(self, i: Index, r: Round, q: Phase1, highest: Round, v: Value) -> Formula:
        """The highest vote in ``q`` below ``r`` is for ``v``, or nobody in ``q`` voted."""

        def voted(n: Node, lower: Round, w: Value) -> Formula:
            return self.promises(n, q) & (lower < r) & self.vote(n, i, lower, w)

        no_vote = forall(Node, Round, Value, lambda n, lower, w: ~voted(n, lower, w))
        highest_vote = exists(Node, lambda n: voted(n, highest, v)) & forall(
            Node, Round, Value, lambda n, lower, w: implies(voted(n, lower, w), lower <= highest)
        )
        return ((highest == self.none) & no_vote) | ((highest != self.none) & highest_vote)

    @action
    def cast(self, n: Node, i: Index, r: Round, v: Value) -> Action:
        """Phase 2b: vote, unless the acceptor has promised a higher round."""
        return when(r != self.none, ~self.left(n, r), self.proposal(i, r, v)).then(
            self.vote.add(n, i, r, v)
        )

    @action
    def decide(self, i: Index, r: Round, v: Value, q: Phase2) -> Action:
        """Learn that a quorum voted."""
        return when(
            r != self.none,
            forall(Node, lambda n: implies(self.votes(n, q), self.vote(n, i, r, v))),
        ).then(self.decision.add(i, r, v))

    @safety
    def agreement(self, i: Index, r: Round, s: Round, v: Value, w: Value) -> Formula:
        """At most one value is decided at each index."""
        return implies(self.decision(i, r, v) & self.decision(i, s, w), v == w)

    @invariant
    def one_proposal(self, i: Index, r: Round, v: Value, w: Value) -> Formula:
        return implies(self.proposal(i, r, v) & self.proposal(i, r, w), v == w)

    @invariant
    def vote_is_proposed(self, n: Node, i: Index, r: Round, v: Value) -> Formula:
        return implies(self.vote(n, i, r, v), self.proposal(i, r, v))

    @invariant
    def decision_has_quorum(self, i: Index, r: Round, v: Value) -> Formula:
        votes = exists(
            Phase2,
            lambda q: forall(Node, lambda n: implies(self.votes(n, q), self.vote(n, i, r, v))),
        )
        return implies(self.decision(i, r, v), votes)

    @invariant
    def no_vote_in_round_none(self, n: Node, i: Index, v: Value) -> Formula:
        return ~self.vote(n, i, self.none, v)

    @invariant
    def proposal_is_safe(
        self, i: Index, r: Round, s: Round, v: Value, w: Value, q: Phase2
    ) -> Formula:
        """If a value may still be chosen in a round, no higher round proposes a different value."""
        blocked = exists(
            Node, lambda n: self.votes(n, q) & self.left(n, r) & ~self.vote(n, i, r, v)
        )
        return implies((r < s) & self.proposal(i, s, w) & (v != w), blocked)

    @reachable(
        *("prepare", "promise", "promise"),
        *("propose", "cast", "cast", "decide"),
        *("propose", "cast", "cast", "decide"),
    )
    def two_indexes_in_one_round(self, i: Index, j: Index, r: Round, v: Value, w: Value) -> Formula:
        """Two indexes are decided in one round, after a single phase 1.

        The instance must be one in which every quorum has at least two nodes.
        """
        both_decided = self.decision(i, r, v) & self.decision(j, r, w)
        return self.quorums_have_two_nodes() & (i != j) & (v != w) & both_decided

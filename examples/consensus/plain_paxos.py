"""Single-decree Paxos as a spec without lemmas, which inference proves for any number of nodes.

    paxiom prove examples/consensus/plain_paxos.py:History --infer
    paxiom prove examples/consensus/plain_paxos.py:Current --infer

Source: Leslie Lamport, "Paxos Made Simple", 2001.
"""

from collections.abc import Callable

from paxiom.logic import (
    Action,
    Formula,
    Ordered,
    Relation,
    Rigid,
    Sort,
    Spec,
    Variable,
    action,
    axiom,
    exists,
    forall,
    implies,
    safety,
    when,
)


class Node(Sort):
    """An acceptor."""


class Quorum(Sort):
    """A majority of the acceptors."""


class Value(Sort):
    """A value that may be decided."""


class Ballot(Ordered):
    """The number of an attempt to decide."""


class History(Spec):
    """Keeps every promise and every vote, in relations that only grow."""

    member: Rigid[Node, Quorum]
    promised: Relation[Node, Ballot]
    proposed: Relation[Ballot, Value]
    voted: Relation[Node, Ballot, Value]
    decided: Relation[Value]

    @axiom(because="majorities intersect")
    def quorums_intersect(self, p: Quorum, q: Quorum) -> Formula:
        """Any two quorums share an acceptor."""
        return exists(Node, lambda n: self.member(n, p) & self.member(n, q))

    def all_of(self, q: Quorum, test: Callable[[Node], Formula]) -> Formula:
        """Every member of the quorum passes the test."""
        return forall(Node, lambda n: implies(self.member(n, q), test(n)))

    def is_open(self, n: Node, b: Ballot) -> Formula:
        """The acceptor has promised no higher ballot."""
        return forall(Ballot, lambda c: implies(self.promised(n, c), c <= b))

    def join(self, n: Node, b: Ballot, *guards: Formula) -> Action:
        """Take part in a ballot, if the guards hold and the ballot is still open."""
        return when(*guards, self.is_open(n, b))

    @action
    def promise(self, n: Node, b: Ballot) -> Action:
        """Phase 1b: promise to vote in no lower ballot."""
        return self.join(n, b).then(self.promised.add(n, b))

    @action
    def propose(self, b: Ballot, v: Value, q: Quorum, top: Ballot) -> Action:
        """Phase 2a: propose the value of the quorum's highest earlier vote, if it has one."""

        def reported(c: Ballot, w: Value) -> Formula:
            return (c < b) & exists(Node, lambda n: self.member(n, q) & self.voted(n, c, w))

        is_free = forall(Ballot, Value, lambda c, w: ~reported(c, w))
        is_top = forall(Ballot, Value, lambda c, w: implies(reported(c, w), c <= top))
        return when(
            forall(Value, lambda w: ~self.proposed(b, w)),
            self.all_of(q, lambda n: self.promised(n, b)),
            is_free | (reported(top, v) & is_top),
        ).then(self.proposed.add(b, v))

    @action
    def vote(self, n: Node, b: Ballot, v: Value) -> Action:
        """Phase 2b: vote for a proposal."""
        return self.join(n, b, self.proposed(b, v)).then(self.voted.add(n, b, v))

    @action
    def decide(self, b: Ballot, v: Value, q: Quorum) -> Action:
        """Decide a value for which a quorum has voted in one ballot."""
        return when(self.all_of(q, lambda n: self.voted(n, b, v))).then(self.decided.add(v))

    @safety
    def agreement(self, v: Value, w: Value) -> Formula:
        """At most one value is decided."""
        return implies(self.decided(v) & self.decided(w), v == w)


class Current(History):
    """Each acceptor has a current ballot, as in the textbooks."""

    ballot: Variable[Node, Ballot]

    def is_open(self, n: Node, b: Ballot) -> Formula:
        """The acceptor's current ballot is not higher."""
        return self.ballot(n) <= b

    def join(self, n: Node, b: Ballot, *guards: Formula) -> Action:
        """Overwrite the acceptor's current ballot."""
        return super().join(n, b, *guards).then(self.ballot.set(n, to=b))

"""Tendermint's locking (Buchman, Kwon, Milosevic, 2018): one height, crash faults, quorums.

This spec is model-written, from the guide alone.
"""

from paxiom.logic import (
    Ordered,
    Relation,
    Rigid,
    Sort,
    Spec,
    action,
    axiom,
    exists,
    forall,
    implies,
    safety,
    when,
)


class Node(Sort):
    pass


class Quorum(Sort):
    pass


class Round(Ordered):
    pass


class Value(Sort):
    pass


class Tendermint(Spec):
    member: Rigid[Node, Quorum]
    prevoted: Relation[Node, Round, Value]
    precommitted: Relation[Node, Round, Value]
    decided: Relation[Value]

    @axiom(because="majorities intersect")
    def intersect(self, p: Quorum, q: Quorum):
        return exists(Node, lambda n: self.member(n, p) & self.member(n, q))

    def polka(self, q, r, v):
        return forall(Node, lambda m: implies(self.member(m, q), self.prevoted(m, r, v)))

    def fresh(self, n, r):
        return forall(
            Round,
            Value,
            lambda s, w: implies(self.prevoted(n, s, w) | self.precommitted(n, s, w), s < r),
        )

    def locked(self, n, r, v):
        return self.precommitted(n, r, v) & forall(
            Round, Value, lambda t, x: implies(self.precommitted(n, t, x), t <= r)
        )

    @action
    def prevote(self, n: Node, r: Round, v: Value):
        free = forall(Round, Value, lambda s, w: implies(self.precommitted(n, s, w), w == v))
        same = exists(Round, lambda s: self.locked(n, s, v))
        return when(self.fresh(n, r) & (free | same)).then(self.prevoted.add(n, r, v))

    @action
    def prevote_unlock(self, n: Node, r: Round, v: Value, vr: Round, q: Quorum):
        newer = forall(Round, Value, lambda s, w: implies(self.precommitted(n, s, w), s <= vr))
        return when(self.fresh(n, r) & (vr < r) & self.polka(q, vr, v) & newer).then(
            self.prevoted.add(n, r, v)
        )

    @action
    def precommit(self, n: Node, r: Round, v: Value, q: Quorum):
        current = forall(
            Round,
            Value,
            lambda s, w: (
                implies(self.prevoted(n, s, w), s <= r) & implies(self.precommitted(n, s, w), s < r)
            ),
        )
        return when(current & self.polka(q, r, v)).then(self.precommitted.add(n, r, v))

    @action
    def decide(self, r: Round, v: Value, q: Quorum):
        commit = forall(Node, lambda n: implies(self.member(n, q), self.precommitted(n, r, v)))
        return when(commit).then(self.decided.add(v))

    @safety
    def agreement(self, v: Value, w: Value):
        return implies(self.decided(v) & self.decided(w), v == w)

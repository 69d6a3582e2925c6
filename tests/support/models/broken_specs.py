"""Specs that must fail to prove, or whose proof is vacuous."""

from dataclasses import replace

from paxiom.spec.abstract.consensus import Value
from paxiom.spec.abstract.paxos import FlexiblePaxos, Node, Round
from paxiom.spec.logic.formulas import (
    Formula,
    Function,
    Ordered,
    Relation,
    Rigid,
    Sort,
    Update,
    exists,
    forall,
    implies,
)
from paxiom.spec.logic.system import Action, Spec, action, axiom, invariant, safety, when


class EagerPaxos(FlexiblePaxos):
    """Acceptors vote in rounds that they have left."""

    @action
    def cast(self, n: Node, r: Round, v: Value) -> Action:
        return when(r != self.none, self.proposal(r, v)).then(self.vote.add(n, r, v))


class ContradictoryPaxos(FlexiblePaxos):
    """Two contradictory axioms, from which everything follows."""

    @axiom
    def there_is_a_last_round(self) -> Formula:
        return exists(Round, lambda last: forall(Round, lambda r: r < last))

    @safety
    def nothing_is_ever_voted_for(self, n: Node, r: Round, v: Value) -> Formula:
        return ~self.vote(n, r, v)


class Cell(Ordered):
    """A number."""


class Endless(Spec):
    """Has only infinite counterexamples, which no solver can be expected to find."""

    next: Function[Cell, Cell]
    first: Cell
    marked: Relation[Cell]

    @axiom
    def next_is_greater(self, c: Cell) -> Formula:
        return c < self.next(c)

    @action
    def mark(self, c: Cell) -> Action:
        return when().then(self.marked.add(c))

    @safety
    def nothing_is_marked(self, c: Cell) -> Formula:
        return ~self.marked(c)


class Member(Sort):
    """A member of a club."""


class Lock(Spec):
    """Mutual exclusion: a member acquires the lock only if it is free."""

    holds: Relation[Member]
    allowed: Rigid[Member]

    @action
    def take(self, m: Member) -> Action:
        return when(forall(Member, lambda other: ~self.holds(other)), self.allowed(m)).then(
            self.holds.add(m)
        )

    @action
    def give_back(self, m: Member) -> Action:
        return when(self.holds(m)).then(self.holds.remove(m))

    @safety
    def exclusion(self, m: Member, other: Member) -> Formula:
        return implies(self.holds(m) & self.holds(other), m == other)


class CarelessLock(Lock):
    """Members acquire the lock without checking that it is free."""

    @action
    def take(self, m: Member) -> Action:
        return when(self.allowed(m)).then(self.holds.add(m))


class TakenLock(Lock):
    """Every member holds the lock initially."""

    def initial(self) -> tuple[Update, ...]:
        return (self.holds.becomes(lambda m: m == m),)  # noqa: PLR0124 - true


class StuckLock(Lock):
    """Has an action that is never enabled under the invariant."""

    @invariant
    def nobody_holds_it(self, m: Member) -> Formula:
        return ~self.holds(m)

    @action
    def take(self, m: Member) -> Action:
        return when(self.holds(m), self.allowed(m)).then(self.holds.add(m))


def without_guard(action: Action, place: int) -> Action:
    """Return an action without one of its guards."""
    return replace(action, guards=action.guards[:place] + action.guards[place + 1 :])

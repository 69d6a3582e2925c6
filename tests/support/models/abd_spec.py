"""The ABD register, as a spec without lemmas.

Source: Attiya, Bar-Noy, Dolev, "Sharing Memory Robustly in Message-Passing Systems", JACM 1995.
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
    action,
    axiom,
    exists,
    forall,
    implies,
    reachable,
    safety,
    when,
)


class Node(Sort):
    """A replica."""


class Quorum(Sort):
    """A majority of the replicas."""


class Stamp(Ordered):
    """The number of a write."""


class Read(Sort):
    """One read."""


class Register(Spec):
    """A read asks one quorum for its stamps, and writes its result back to another."""

    member: Rigid[Node, Quorum]
    acked: Relation[Node, Stamp]
    done: Relation[Stamp]  # an operation with this stamp has returned
    started: Relation[Read]
    before: Relation[Stamp, Read]  # the stamp was done when the read started
    answered: Relation[Node, Read, Stamp]
    returned: Relation[Read, Stamp]

    @axiom(because="majorities intersect")
    def quorums_intersect(self, p: Quorum, q: Quorum) -> Formula:
        return exists(Node, lambda n: self.member(n, p) & self.member(n, q))

    def all_of(self, q: Quorum, test: Callable[[Node], Formula]) -> Formula:
        return forall(Node, lambda n: implies(self.member(n, q), test(n)))

    @action
    def ack(self, n: Node, t: Stamp) -> Action:
        return when().then(self.acked.add(n, t))

    @action
    def end_write(self, t: Stamp, q: Quorum) -> Action:
        return when(self.all_of(q, lambda n: self.acked(n, t))).then(self.done.add(t))

    @action
    def begin_read(self, r: Read) -> Action:
        return when(~self.started(r)).then(
            self.started.add(r),
            self.before.becomes(lambda t, s: self.before(t, s) | ((s == r) & self.done(t))),
        )

    @action
    def answer(self, n: Node, r: Read, t: Stamp) -> Action:
        is_highest = forall(Stamp, lambda u: implies(self.acked(n, u), u <= t))
        return when(self.started(r), is_highest).then(self.answered.add(n, r, t))

    @action
    def end_read(self, r: Read, t: Stamp, p: Quorum, q: Quorum) -> Action:
        heard = self.all_of(p, lambda n: exists(Stamp, lambda u: self.answered(n, r, u) & (u <= t)))
        stored = self.all_of(q, lambda n: self.acked(n, t))
        return when(heard, stored).then(self.returned.add(r, t), self.done.add(t))

    @safety
    def atomic(self, r: Read, t: Stamp, u: Stamp) -> Formula:
        """A read returns no stamp below that of an operation that ended before it began."""
        return implies(self.returned(r, t) & self.before(u, r), u <= t)

    @reachable("ack", "ack", "end_write", "begin_read", "answer", "answer", "end_read")
    def reads_a_write(self, r: Read, t: Stamp) -> Formula:
        return self.returned(r, t) & self.before(t, r)

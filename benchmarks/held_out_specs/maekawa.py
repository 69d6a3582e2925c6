"""Maekawa's quorum mutual exclusion (1985), with relinquish.

This spec is model-written, from the guide alone.
"""

from paxiom.logic import (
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


class Client(Sort):
    pass


class Quorum(Sort):
    pass


class Maekawa(Spec):
    member: Rigid[Node, Quorum]
    request_msg: Relation[Client, Node]
    grant_msg: Relation[Node, Client]
    release_msg: Relation[Client, Node]
    locked: Relation[Node]
    has_grant: Relation[Client, Node]
    critical: Relation[Client]

    @axiom(because="majorities intersect")
    def intersect(self, p: Quorum, q: Quorum):
        return exists(Node, lambda n: self.member(n, p) & self.member(n, q))

    @action
    def request(self, c: Client, n: Node):
        return when(~self.critical(c)).then(self.request_msg.add(c, n))

    @action
    def grant(self, n: Node, c: Client):
        return when(self.request_msg(c, n) & ~self.locked(n)).then(
            self.request_msg.remove(c, n), self.locked.add(n), self.grant_msg.add(n, c)
        )

    @action
    def receive(self, c: Client, n: Node):
        return when(self.grant_msg(n, c)).then(
            self.grant_msg.remove(n, c), self.has_grant.add(c, n)
        )

    @action
    def enter(self, c: Client, q: Quorum):
        granted = forall(Node, lambda n: implies(self.member(n, q), self.has_grant(c, n)))
        return when(granted).then(self.critical.add(c))

    @action
    def leave(self, c: Client):
        return when(self.critical(c)).then(self.critical.remove(c))

    @action
    def release(self, c: Client, n: Node):
        return when(self.has_grant(c, n) & ~self.critical(c)).then(
            self.has_grant.remove(c, n), self.release_msg.add(c, n)
        )

    @action
    def unlock(self, n: Node, c: Client):
        return when(self.release_msg(c, n)).then(
            self.release_msg.remove(c, n), self.locked.remove(n)
        )

    @safety
    def mutex(self, c: Client, d: Client):
        return implies(self.critical(c) & self.critical(d), c == d)

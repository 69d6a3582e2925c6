"""Chain replication (van Renesse and Schneider, 2004), with fail-stop removal.

This spec is model-written, from the guide alone.
"""

from paxiom.logic import (
    Ordered,
    Relation,
    Sort,
    Spec,
    action,
    exists,
    forall,
    implies,
    safety,
    when,
)


class Node(Ordered):
    pass


class Seq(Ordered):
    pass


class Value(Sort):
    pass


class Chain(Spec):
    failed: Relation[Node]
    log: Relation[Node, Seq, Value]
    msg: Relation[Node, Node, Seq, Value]
    acked: Relation[Seq, Value]

    def is_next(self, n, s):
        return forall(Value, lambda v: ~self.log(n, s, v)) & forall(
            Seq, lambda t: implies(t < s, exists(Value, lambda v: self.log(n, t, v)))
        )

    def link(self, n, m):
        between = forall(Node, lambda k: implies((n < k) & (k < m), self.failed(k)))
        return (n < m) & ~self.failed(n) & ~self.failed(m) & between

    @action
    def write(self, n: Node, s: Seq, v: Value):
        head = ~self.failed(n) & forall(Node, lambda m: implies(m < n, self.failed(m)))
        return when(head & self.is_next(n, s)).then(self.log.add(n, s, v))

    @action
    def forward(self, n: Node, m: Node, s: Seq, v: Value):
        return when(self.link(n, m) & self.log(n, s, v)).then(self.msg.add(n, m, s, v))

    @action
    def receive(self, n: Node, m: Node, s: Seq, v: Value):
        return when(self.msg(n, m, s, v) & self.link(n, m) & self.is_next(m, s)).then(
            self.log.add(m, s, v)
        )

    @action
    def ack(self, n: Node, s: Seq, v: Value):
        tail = ~self.failed(n) & forall(Node, lambda m: implies(n < m, self.failed(m)))
        return when(tail & self.log(n, s, v)).then(self.acked.add(s, v))

    @action
    def fail(self, n: Node):
        return when(~self.failed(n)).then(self.failed.add(n))

    @safety
    def agreement(self, s: Seq, v: Value, w: Value):
        return implies(self.acked(s, v) & self.acked(s, w), v == w)

    @safety
    def durable(self, n: Node, s: Seq, v: Value):
        return implies(self.acked(s, v) & ~self.failed(n), self.log(n, s, v))

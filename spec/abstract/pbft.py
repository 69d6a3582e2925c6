"""PBFT with view changes: any number of slots, nodes, views and values; some nodes are Byzantine.

Models the messages of honest nodes in the three phases and in view changes. Byzantine nodes may
send anything to anyone, so their messages are not recorded: a certificate requires messages only
from the honest members of a quorum, and the Byzantine members are assumed to have sent matching
messages. Proposals of primaries are not recorded either: a primary may be Byzantine, so each honest
node accepts any proposal that it could receive, and two nodes may receive different proposals.

To send PREPARE in a view, a node needs VIEW-CHANGE messages from a quorum, which NEW-VIEW carries.
They show that the quorum has left all lower views. They also determine the value: it must have a
prepared certificate at least as recent as every certificate that an honest member of the quorum
reports. An honest node reports a slot as prepared in each lower view in which it has sent COMMIT;
since the node has left those views, its report can no longer change. A Byzantine member may show
any existing certificate, and each node may see a different quorum. With a single view, the spec
reduces to PBFT's normal-case operation.

Not modelled: signatures and digests (certificates cannot be forged), checkpoints and watermarks,
clients and replies, null requests for gaps (any value may fill them), which node is primary,
timeouts, crashes (honest nodes forget nothing).

Source: Castro, Liskov, "Practical Byzantine Fault Tolerance", OSDI 1999 (PBFT), section 4.2 normal
case, 4.4 view changes. The invariants are our own, of the kind used for Paxos in EPR (Padon, Losa,
Sagiv, Shoham, OOPSLA 2017); kazikame/PBFT-Ivy and nano-o/ivy-proofs have other proofs.
"""

from typing import ClassVar

from paxiom.spec.logic.formulas import (
    Formula,
    Ordered,
    Relation,
    Rigid,
    Sort,
    exists,
    forall,
    implies,
)
from paxiom.spec.logic.system import Action, Spec, action, axiom, invariant, reachable, safety, when


class Node(Sort):
    """A replica, honest or not."""


class View(Ordered):
    """A view; nothing is assumed about its primary."""


class Slot(Sort):
    """A sequence number. Slots do not depend on each other, so they need no order."""


class Value(Sort):
    """A request."""


class Quorum(Sort):
    """2f+1 of 3f+1 replicas, or any family of sets that satisfies the intersection axiom."""


class Pbft(Spec):
    """Practical Byzantine fault tolerance."""

    # The indices of the guards that no proof of agreement needs. Most only restrict an action to
    # honest nodes, which is unnecessary because a faulty node that follows the protocol does no
    # harm. Sending PREPARE in a view that the sender has left is harmless too, because a node still
    # sends COMMIT only in a view that it has not left.
    unneeded: ClassVar = {
        "change_view": (1,),
        "send_prepare": (1, 2),
        "send_commit": (1,),
        "decide": (1,),
    }

    honest: Rigid[Node]
    member: Rigid[Node, Quorum]

    left: Relation[Node, View]  # this and the following relations cover honest nodes only
    prepare: Relation[Node, View, Slot, Value]
    commit: Relation[Node, View, Slot, Value]
    decision: Relation[Node, View, Slot, Value]

    @axiom(because="⌈(n+f+1)/2⌉ share an honest node")
    def quorums_share_an_honest_node(self, p: Quorum, q: Quorum) -> Formula:
        """Two quorums of 2f+1 out of 3f+1 nodes share at least f+1 nodes, so one is honest."""
        return exists(Node, lambda n: self.honest(n) & self.member(n, p) & self.member(n, q))

    def is_prepared(self, q: Quorum, w: View, s: Slot, v: Value) -> Formula:
        """All honest nodes of ``q`` have sent PREPARE."""
        return forall(
            Node,
            lambda n: implies(self.member(n, q) & self.honest(n), self.prepare(n, w, s, v)),
        )

    def is_committed(self, q: Quorum, w: View, s: Slot, v: Value) -> Formula:
        """All honest nodes of ``q`` have sent COMMIT."""
        return forall(
            Node,
            lambda n: implies(self.member(n, q) & self.honest(n), self.commit(n, w, s, v)),
        )

    @action
    def change_view(self, n: Node, w: View) -> Action:
        """Send VIEW-CHANGE: leave all views below ``w`` (PBFT 4.4)."""
        return when(self.honest(n)).then(
            self.left.add_where(lambda m, lower: (m == n) & (lower < w))
        )

    @action
    def send_prepare(
        self, n: Node, w: View, s: Slot, v: Value, q: Quorum, highest: View, p: Quorum
    ) -> Action:
        """Accept a PRE-PREPARE, one per view and slot, if NEW-VIEW allows it (PBFT 4.2, 4.4).

        Quorum ``q`` sent the view-change messages. If they report a prepared value, quorum ``p``
        must have prepared ``v`` in view ``highest``.
        """
        return when(
            self.honest(n),
            ~self.left(n, w),
            forall(Value, lambda x: ~self.prepare(n, w, s, x)),
            self.have_left_below(q, w),
            self.is_free(q, w, s) | self.is_bound_to(q, w, s, v, highest, p),
        ).then(self.prepare.add(n, w, s, v))

    def have_left_below(self, q: Quorum, w: View) -> Formula:
        """All honest nodes of ``q`` have sent VIEW-CHANGE for ``w`` or a later view."""
        return forall(
            Node,
            View,
            lambda n, u: implies(self.member(n, q) & self.honest(n) & (u < w), self.left(n, u)),
        )

    def reports(self, n: Node, q: Quorum, u: View, w: View, s: Slot, x: Value) -> Formula:
        """``n`` is an honest node of ``q`` and has prepared ``x`` in view ``u``, below ``w``."""
        return self.member(n, q) & self.honest(n) & (u < w) & self.commit(n, u, s, x)

    def is_free(self, q: Quorum, w: View, s: Slot) -> Formula:
        """No honest node of ``q`` reports anything as prepared at the slot."""
        return forall(Node, View, Value, lambda n, u, x: ~self.reports(n, q, u, w, s, x))

    def is_bound_to(
        self, q: Quorum, w: View, s: Slot, v: Value, highest: View, p: Quorum
    ) -> Formula:
        """``v`` was prepared in a view at least as high as every view that ``q`` reports."""
        not_lower = forall(
            Node,
            View,
            Value,
            lambda n, u, x: implies(self.reports(n, q, u, w, s, x), u <= highest),
        )
        return (highest < w) & self.is_prepared(p, highest, s, v) & not_lower

    @action
    def send_commit(self, n: Node, w: View, s: Slot, v: Value, q: Quorum) -> Action:
        """Send COMMIT once prepared: a quorum has sent PREPARE (PBFT 4.2)."""
        return when(self.honest(n), ~self.left(n, w), self.is_prepared(q, w, s, v)).then(
            self.commit.add(n, w, s, v)
        )

    @action
    def decide(self, n: Node, w: View, s: Slot, v: Value, q: Quorum) -> Action:
        """Execute once committed: a quorum has sent COMMIT (PBFT 4.2)."""
        return when(self.honest(n), self.is_committed(q, w, s, v)).then(
            self.decision.add(n, w, s, v)
        )

    @safety
    def agreement(self, n: Node, m: Node, u: View, w: View, s: Slot, v: Value, x: Value) -> Formula:
        """Honest nodes never decide different values for a slot, even in different views."""
        return implies(self.decision(n, u, s, v) & self.decision(m, w, s, x), v == x)

    @invariant
    def one_prepare_per_view(self, n: Node, w: View, s: Slot, v: Value, x: Value) -> Formula:
        return implies(self.prepare(n, w, s, v) & self.prepare(n, w, s, x), v == x)

    @invariant
    def one_commit_per_view(
        self, n: Node, m: Node, w: View, s: Slot, v: Value, x: Value
    ) -> Formula:
        """No two honest nodes send COMMIT for different values in the same view and slot."""
        return implies(self.commit(n, w, s, v) & self.commit(m, w, s, x), v == x)

    @invariant
    def commit_has_certificate(self, w: View, s: Slot, v: Value) -> Formula:
        return implies(
            exists(Node, lambda n: self.commit(n, w, s, v)),
            exists(Quorum, lambda q: self.is_prepared(q, w, s, v)),
        )

    @invariant
    def decision_has_certificate(self, w: View, s: Slot, v: Value) -> Formula:
        return implies(
            exists(Node, lambda n: self.decision(n, w, s, v)),
            exists(Quorum, lambda q: self.is_committed(q, w, s, v)),
        )

    @invariant
    def prepare_is_safe(self, u: View, w: View, s: Slot, v: Value, x: Value) -> Formula:
        """Once an honest node sends PREPARE for a value, no lower view can decide another value."""
        blocked = forall(
            Quorum,
            lambda q: exists(
                Node,
                lambda n: (
                    self.member(n, q) & self.honest(n) & self.left(n, u) & ~self.commit(n, u, s, v)
                ),
            ),
        )
        prepared = exists(Node, lambda n: self.prepare(n, w, s, x))
        return implies((u < w) & (v != x) & prepared, blocked)

    @reachable(
        *("send_prepare", "send_prepare", "send_commit", "send_commit", "decide"),
        *("change_view", "change_view"),
        *("send_prepare", "send_prepare", "send_commit", "send_commit", "decide"),
    )
    def decides_in_two_views(self, u: View, w: View, s: Slot, v: Value) -> Formula:
        """The same value is decided in two views, and each quorum has at least two honest nodes."""
        nontrivial_quorums = forall(
            Quorum,
            Node,
            lambda q, n: exists(Node, lambda m: self.honest(m) & self.member(m, q) & (m != n)),
        )
        first = exists(Node, lambda n: self.decision(n, u, s, v))
        second = exists(Node, lambda n: self.decision(n, w, s, v))
        return nontrivial_quorums & (u < w) & first & second

"""Raft with membership changes: elections, replication and reconfiguration.

This spec extends :mod:`~paxiom.spec.abstract.raft_protocol` with configuration entries, which take
effect as soon as they are appended. A leader appends a configuration entry only after committing
both the previous configuration entry and an entry of its own term. The quorums of consecutive
configurations must intersect, so a change either adds or removes one server, or enters or leaves
joint consensus.

An entry is identified by its term and index; its command matters only if it is a configuration.
Entries are totally ordered by term and then by index, the order in which Raft compares the last
entries of two logs. An entry determines the log that ends with it. This is the Log Matching
property, which :mod:`~paxiom.spec.abstract.raft` proves without using quorum intersection.

There is no explicit network: an action reads the contents of a message from the sender's relations,
so messages may be lost, duplicated and reordered. Not modelled: which servers the leader replicates
to; learners; when a removed server steps down; compaction; reads.

Source: Ongaro, Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended Version)",
2014 (RAFT), section 6; Ongaro's thesis, 2014 (OD), sections 4.1 and 10.2.1; Ongaro, "Bug in
single-server membership changes", raft-dev mailing list, 2015 (OB).
"""

from paxiom.spec.logic.formulas import (
    Formula,
    Function,
    Ordered,
    Relation,
    Rigid,
    Sort,
    Update,
    either,
    exists,
    forall,
    implies,
)
from paxiom.spec.logic.system import Action, Spec, action, axiom, when


class Node(Sort):
    """A server."""


class Term(Ordered):
    """A term, with at most one leader."""


class Entry(Ordered):
    """A log entry, identified and ordered by its term and then its index."""


class Members(Sort):
    """A configuration: the voters or, during joint consensus, the old and the new voters."""


class Quorum(Sort):
    """A set of servers."""


class RaftMembershipProtocol(Spec):
    """Raft's elections and replication, with membership changes."""

    member: Rigid[Node, Quorum]
    quorum_of: Rigid[Quorum, Members]
    one_apart: Rigid[Members, Members]  # the configurations differ by at most one server
    joint_of: Rigid[Members, Members]  # the first is a joint configuration that includes the second
    term: Function[Entry, Term]
    term_0: Term  # the initial term, without a leader
    origin: Entry  # a sentinel that precedes the first entry
    first: Members  # the initial configuration

    seen: Relation[Node, Term]  # the server's term is this one or a later one
    left: Relation[Node, Term]  # the server's term is a later one, or it crashed as leader
    campaigned: Relation[Node, Term, Entry]  # the server requested votes, with this last entry
    vote: Relation[Node, Term, Node]
    leader: Relation[Node, Term]
    end: Relation[Node, Entry]  # the last entry of the server's log
    term_end: Relation[Term, Entry]  # the last entry in the log of the term's leader
    contains: Relation[Entry, Entry]  # the log that ends with the first entry contains the second
    last_change: Relation[Entry, Entry]  # a log's last entry, and its latest configuration entry
    members: Relation[Entry, Members]  # the configuration that the entry sets
    acked: Relation[Node, Entry]  # the server acknowledged the entry in the entry's term
    committed: Relation[Entry]  # the leader of the entry's term committed it directly
    applied: Relation[Node, Entry]

    # Ghost state, used only by the proof.
    settled: Relation[Entry]  # the entry is committed, directly or through a later entry
    passed: Relation[Entry, Term]  # a later entry was committed in a term below this one
    # The server acknowledged a later entry that was committed in a term below this one.
    bound: Relation[Node, Entry, Term]
    # The quorum elected a leader of this or a later term, whose log ended in a term below this one.
    elected: Relation[Term, Quorum]
    # The quorum elected a leader of a later term, whose log ended in this term or below it.
    deposed: Relation[Term, Quorum]

    @axiom(because="majorities intersect")
    def quorums_intersect(self, m: Members, p: Quorum, q: Quorum) -> Formula:
        """Any two quorums of one configuration intersect."""
        return implies(self.quorum_of(p, m) & self.quorum_of(q, m), self.intersect(p, q))

    @axiom(because="single-server change")
    def quorums_one_apart_intersect(
        self, m: Members, new: Members, p: Quorum, q: Quorum
    ) -> Formula:
        """Quorums of configurations that differ by one server intersect."""
        one_apart = self.one_apart(m, new)
        return implies(
            one_apart & self.quorum_of(p, m) & self.quorum_of(q, new), self.intersect(p, q)
        )

    @axiom(because="joint consensus")
    def joint_quorums_intersect_both(
        self, m: Members, part: Members, p: Quorum, q: Quorum
    ) -> Formula:
        """A joint quorum intersects the quorums of the old and of the new configuration."""
        joint = self.joint_of(m, part)
        return implies(joint & self.quorum_of(p, m) & self.quorum_of(q, part), self.intersect(p, q))

    @axiom
    def no_term_before_the_first(self, t: Term) -> Formula:
        return self.term_0 <= t

    @axiom
    def no_entry_before_the_first(self, e: Entry) -> Formula:
        return (self.origin <= e) & (self.term(self.origin) == self.term_0)

    @axiom
    def entries_are_ordered_by_term(self, d: Entry, e: Entry) -> Formula:
        return implies(d <= e, self.term(d) <= self.term(e))

    def initial(self) -> tuple[Update, ...]:
        """All servers are in term 0 with empty logs."""
        return (
            self.seen.becomes(lambda _, t: t == self.term_0),
            self.end.becomes(lambda _, e: e == self.origin),
            self.contains.becomes(lambda e, d: (e == self.origin) & (d == self.origin)),
            self.last_change.becomes(lambda e, d: (e == self.origin) & (d == self.origin)),
            self.members.becomes(lambda e, m: (e == self.origin) & (m == self.first)),
        )

    # --- helpers

    def intersect(self, p: Quorum, q: Quorum) -> Formula:
        """The two quorums share a server."""
        return exists(Node, lambda n: self.member(n, p) & self.member(n, q))

    def may_follow(self, m: Members, new: Members) -> Formula:
        """One change may lead from ``m`` to ``new`` (OD 4.1, 4.3)."""
        return self.one_apart(m, new) | self.joint_of(m, new) | self.joint_of(new, m)

    def exists_in_a_log(self, e: Entry) -> Formula:
        """A leader has created the entry."""
        return self.contains(e, e)

    def started(self, t: Term) -> Formula:
        """The term has a leader."""
        return exists(Node, lambda n: self.leader(n, t))

    def moves_to(self, n: Node, t: Term) -> tuple[Update, Update]:
        """Raise the server's term to at least ``t``, leaving all lower terms (RAFT 5.1)."""
        return (
            self.seen.add_where(lambda m, u: (m == n) & (u <= t)),
            self.left.add_where(lambda m, u: (m == n) & (u < t)),
        )

    def now_ends_with(self, n: Node, e: Entry) -> Update:
        """The server's log is now the one that ends with ``e``."""
        return self.end.becomes(lambda m, d: either(m == n, d == e, self.end(m, d)))

    # --- elections

    @action
    def learn_term(self, n: Node, t: Term) -> Action:
        """Learn of a higher term (RAFT 5.1)."""
        return when().then(*self.moves_to(n, t))

    @action
    def campaign(self, n: Node, t: Term, e: Entry) -> Action:
        """The server starts a new term, votes for itself and requests votes (RAFT 5.2)."""
        return when(~self.seen(n, t), self.end(n, e)).then(
            *self.moves_to(n, t), self.campaigned.add(n, t, e), self.vote.add(n, t, n)
        )

    @action
    def grant(self, n: Node, t: Term, c: Node, e: Entry, own_end: Entry) -> Action:
        """Vote once per term, for a candidate that is at least as up-to-date (RAFT 5.2, 5.4.1)."""
        return when(
            ~self.left(n, t),
            forall(Node, lambda d: implies(self.vote(n, t, d), d == c)),
            self.campaigned(c, t, e),
            self.end(n, own_end),
            own_end <= e,
        ).then(*self.moves_to(n, t), self.vote.add(n, t, c))

    @action
    def elect(self, n: Node, t: Term, e: Entry, a: Entry, m: Members, q: Quorum) -> Action:
        """Become leader with the votes of a quorum of the latest configuration (RAFT 5.2, 6)."""
        return when(
            ~self.left(n, t),
            ~self.leader(n, t),
            self.campaigned(n, t, e),
            self.last_change(e, a),
            self.members(a, m),
            self.quorum_of(q, m),
            forall(Node, lambda v: implies(self.member(v, q), self.vote(v, t, n))),
        ).then(
            self.leader.add(n, t),
            self.term_end.add(t, e),
            self.elected.add_where(lambda u, p: (p == q) & (self.term(e) < u) & (u <= t)),
            self.deposed.add_where(lambda u, p: (p == q) & (self.term(e) <= u) & (u < t)),
        )

    # --- replication

    def may_extend(self, n: Node, t: Term, end: Entry, a: Entry, e: Entry) -> tuple[Formula, ...]:
        """The server was elected in ``t``, and ``e`` is an entry of ``t`` after ``end``.

        The log of that term ends at ``end``, and its latest configuration entry is ``a``.
        """
        is_next = self.term_end(t, end), end < e, self.term(e) == t
        return (self.leader(n, t), *is_next, self.last_change(end, a))

    def may_reconfigure(
        self, t: Term, a: Entry, k: Entry, m: Members, new: Members
    ) -> tuple[Formula, ...]:
        """The last change ``a`` and an entry ``k`` of term ``t`` are committed (OB)."""
        is_committed = self.committed(k), self.term(k) == t, a <= k
        return (self.members(a, m), *is_committed, self.may_follow(m, new))

    def extend(self, t: Term, end: Entry, a: Entry, e: Entry) -> tuple[Update, ...]:
        """Append ``e`` to the log of term ``t``; its latest configuration entry becomes ``a``."""
        return (
            self.contains.add_where(lambda x, d: (x == e) & ((d == e) | self.contains(end, d))),
            self.term_end.becomes(lambda u, x: either(u == t, x == e, self.term_end(u, x))),
            self.last_change.add(e, a),
        )

    def write(self, n: Node, e: Entry) -> tuple[Update, ...]:
        """The leader stores its entry, and thereby acknowledges it (RAFT 5.3)."""
        return self.now_ends_with(n, e), self.acked.add(n, e)

    @action
    def append(self, n: Node, t: Term, end: Entry, a: Entry, e: Entry) -> Action:
        """Leader: append an ordinary entry (RAFT 5.3)."""
        return when(~self.left(n, t), *self.may_extend(n, t, end, a, e)).then(
            *self.extend(t, end, a, e), *self.write(n, e)
        )

    @action
    def change(
        self, n: Node, t: Term, end: Entry, a: Entry, e: Entry, k: Entry, m: Members, new: Members
    ) -> Action:
        """Leader: reconfigure, once the last change and an entry of its term are committed (OB)."""
        return when(
            ~self.left(n, t),
            *self.may_extend(n, t, end, a, e),
            *self.may_reconfigure(t, a, k, m, new),
        ).then(*self.extend(t, end, e, e), self.members.add(e, new), *self.write(n, e))

    @action
    def append_unwritten(self, n: Node, t: Term, end: Entry, a: Entry, e: Entry) -> Action:
        """An entry arrives whose leader crashed between sending and writing it (OD 10.2.1).

        The leader neither stores nor acknowledges the entry, and takes no further part in the term.
        """
        return when(*self.may_extend(n, t, end, a, e)).then(
            *self.extend(t, end, a, e), self.left.add(n, t)
        )

    @action
    def change_unwritten(
        self, n: Node, t: Term, end: Entry, a: Entry, e: Entry, k: Entry, m: Members, new: Members
    ) -> Action:
        """Like ``append_unwritten``, for a configuration entry."""
        return when(*self.may_extend(n, t, end, a, e), *self.may_reconfigure(t, a, k, m, new)).then(
            *self.extend(t, end, e, e), self.members.add(e, new), self.left.add(n, t)
        )

    @action
    def store(self, n: Node, t: Term, end: Entry, e: Entry, own_end: Entry) -> Action:
        """Follower: adopt the leader's log up to ``e``, unless it already has ``e`` (RAFT 5.3)."""
        return when(
            ~self.left(n, t),
            self.term_end(t, end),
            self.contains(end, e),
            self.end(n, own_end),
            ~self.contains(own_end, e),
        ).then(*self.moves_to(n, t), self.now_ends_with(n, e))

    @action
    def acknowledge(self, n: Node, t: Term, e: Entry, own_end: Entry) -> Action:
        """Follower: acknowledge the leader's entries up to ``e`` (RAFT 5.3)."""
        return when(~self.left(n, t), self.end(n, own_end), self.contains(own_end, e)).then(
            *self.moves_to(n, t),
            self.acked.add_where(lambda m, d: (m == n) & (self.term(d) == t) & self.contains(e, d)),
        )

    @action
    def commit(self, t: Term, end: Entry, a: Entry, m: Members, e: Entry, q: Quorum) -> Action:
        """Commit a current-term entry acked by a quorum of the configuration (RAFT 5.4.2, 6)."""
        return when(
            self.term(e) == t,
            self.term_end(t, end),
            self.last_change(end, a),
            self.members(a, m),
            self.quorum_of(q, m),
            forall(Node, lambda n: implies(self.member(n, q), self.acked(n, e))),
        ).then(
            self.committed.add(e),
            self.settled.add_where(lambda d: self.contains(e, d)),
            self.passed.add_where(lambda d, u: (d < e) & (t < u)),
            self.bound.add_where(lambda n, d, u: self.acked(n, e) & (d < e) & (t < u)),
        )

    @action
    def apply(self, n: Node, e: Entry, k: Entry, own_end: Entry) -> Action:
        """Apply a stored entry that is committed, directly or through a later one (RAFT 5.3)."""
        return when(
            self.committed(k), self.contains(k, e), self.end(n, own_end), self.contains(own_end, e)
        ).then(self.applied.add(n, e))

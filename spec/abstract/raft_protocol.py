"""Raft: leaders elected by votes, one log per term, entries committed by quorums.

A server may learn of a higher term at any time, and its term never decreases. A candidate's vote
request describes its last log entry, and each server votes at most once per term. A leader appends
to its log and never overwrites an entry. A follower deletes only entries that the leader lacks, and
accepts any number of entries at once if its log is then a prefix of the leader's. The spec also
models acknowledgements, a commit index for each term, and the application of committed
entries. Crashes are stuttering steps, because the term, the vote and the log survive them. Only an
entry that the leader has sent but not yet written does not (Ongaro's thesis, 2014, cited as OD).

There is no explicit network: an action reads the contents of a message from the sender's relations.
A RequestVote request is a tuple of ``campaigned``. An AppendEntries request is a segment of
``term_log``, which only grows within its term, so an old request remains valid. The commit index in
that request is read from ``commit_index``. Messages may therefore be lost, duplicated and
reordered.

Not modelled: rejections and ``nextIndex``, which affect only liveness; the no-op that a new leader
appends; the in-order, exactly-once application of entries; reads; membership changes; compaction.
In this spec, a server may remain candidate or leader after a crash.

Source: Ongaro, Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended Version)",
2014 (RAFT); each action names its sections. The safety properties are four of the five in Figure 3;
the fifth, leader append-only, holds as ``truncate`` deletes only what the leader lacks. The proof
follows that of mypyvy (github.com/wilcoxjay/mypyvy, examples/fol/raft.pyv): the log of a term is
ghost state; candidates keep their logs until the term has a leader; and an entry that may still be
committed is kept by every server that acknowledged it. Such an entry is also in the log of every
candidate that one of those servers voted for, and in the log of every later term. Unlike in mypyvy,
logs are relations instead of elements of a sort, several entries are accepted at once, each term
has a commit index, and servers apply entries.
"""

from paxiom.spec.abstract.consensus import Value
from paxiom.spec.logic.formulas import (
    Formula,
    Ordered,
    Relation,
    Rigid,
    Sort,
    Update,
    either,
    exists,
    forall,
    iff,
    implies,
)
from paxiom.spec.logic.system import Action, Spec, action, axiom, when


class Node(Sort):
    """A server."""


class Term(Ordered):
    """A term, with at most one leader."""


class Index(Ordered):
    """A position in a log."""


class Quorum(Sort):
    """A quorum for elections and commits."""


class RaftProtocol(Spec):
    """Raft's elections and replication."""

    member: Rigid[Node, Quorum]
    term_0: Term  # the initial term, without a leader
    index_0: Index  # the index before the first entry

    seen: Relation[Node, Term]  # the server's term is this one or a later one
    left: Relation[Node, Term]  # the server's term is a later one, or it crashed as leader
    campaigned: Relation[Node, Term, Index, Term]  # the server's RequestVote, with its last entry
    vote: Relation[Node, Term, Node]
    leader: Relation[Node, Term]
    log: Relation[Node, Index, Term, Value]
    term_log: Relation[Term, Index, Term, Value]  # the log of the leader of the term
    filled: Relation[Term, Index]  # the indexes at which that log has an entry
    acked: Relation[Node, Term, Index]  # the server has acknowledged the entry
    commit_index: Relation[Term, Index]  # the commit index of the term's leader
    # The columns are the server, the term of the commit, the index, and the entry's term and value.
    applied: Relation[Node, Term, Index, Term, Value]

    @axiom(because="majorities intersect")
    def quorums_intersect(self, p: Quorum, q: Quorum) -> Formula:
        """Any two quorums share a server."""
        return exists(Node, lambda n: self.member(n, p) & self.member(n, q))

    @axiom
    def no_term_before_the_first(self, t: Term) -> Formula:
        return self.term_0 <= t

    @axiom
    def no_index_before_the_first(self, i: Index) -> Formula:
        return self.index_0 <= i

    def initial(self) -> tuple[Update, ...]:
        """All servers are in term 0 with empty logs."""
        return (self.seen.becomes(lambda _, t: t == self.term_0),)

    # --- helpers

    def moves_to(self, n: Node, t: Term) -> tuple[Update, Update]:
        """Raise the server's term to at least ``t``, leaving all lower terms (RAFT 5.1)."""
        return (
            self.seen.add_where(lambda m, u: (m == n) & (u <= t)),
            self.left.add_where(lambda m, u: (m == n) & (u < t)),
        )

    def ends_at(self, n: Node, i: Index, u: Term) -> Formula:
        """The last entry of the server's log has index ``i`` and term ``u``."""
        is_empty = forall(Index, Term, Value, lambda j, x, v: ~self.log(n, j, x, v))
        last = exists(Value, lambda v: self.log(n, i, u, v)) & forall(
            Index, Term, Value, lambda j, x, v: implies(self.log(n, j, x, v), j <= i)
        )
        return ((i == self.index_0) & (u == self.term_0) & is_empty) | last

    def started(self, t: Term) -> Formula:
        """The term has a leader."""
        return exists(Node, lambda n: self.leader(n, t))

    def lost(self, t: Term, i: Index) -> Formula:
        """No quorum can still acknowledge index ``i`` in term ``t``, so ``t`` cannot commit it."""
        return forall(
            Quorum,
            lambda q: exists(
                Node, lambda n: self.member(n, q) & self.left(n, t) & ~self.acked(n, t, i)
            ),
        )

    def all_acked(self, q: Quorum, t: Term, i: Index) -> Formula:
        """Each member of ``q`` has acknowledged the entry."""
        return forall(Node, lambda n: implies(self.member(n, q), self.acked(n, t, i)))

    # --- elections

    @action
    def learn_term(self, n: Node, t: Term) -> Action:
        """Learn of a higher term (RAFT 5.1)."""
        return when().then(*self.moves_to(n, t))

    @action
    def campaign(self, n: Node, t: Term, i: Index, u: Term) -> Action:
        """The server starts a new term, votes for itself and requests votes (RAFT 5.2)."""
        return when(~self.seen(n, t), self.ends_at(n, i, u)).then(
            *self.moves_to(n, t), self.campaigned.add(n, t, i, u), self.vote.add(n, t, n)
        )

    @action
    def grant(self, n: Node, t: Term, c: Node, i: Index, u: Term) -> Action:
        """Vote once per term, for a candidate that is at least as up-to-date (RAFT 5.2, 5.4.1)."""
        up_to_date = forall(
            Index,
            Term,
            Value,
            lambda j, x, v: implies(self.log(n, j, x, v), (x < u) | ((x == u) & (j <= i))),
        )
        return when(
            ~self.left(n, t),
            forall(Node, lambda d: implies(self.vote(n, t, d), d == c)),
            self.campaigned(c, t, i, u),
            up_to_date,
        ).then(*self.moves_to(n, t), self.vote.add(n, t, c))

    @action
    def elect(self, n: Node, t: Term, q: Quorum) -> Action:
        """A server with a quorum of votes leads; its log becomes the term's log (RAFT 5.2)."""

        def has_entry_at(j: Index) -> Formula:
            return exists(Term, Value, lambda x, v: self.log(n, j, x, v))

        return when(
            ~self.left(n, t),
            ~self.leader(n, t),
            forall(Node, lambda m: implies(self.member(m, q), self.vote(m, t, n))),
        ).then(
            self.leader.add(n, t),
            self.term_log.becomes(
                lambda w, j, x, v: either(w == t, self.log(n, j, x, v), self.term_log(w, j, x, v))
            ),
            self.filled.becomes(lambda w, j: either(w == t, has_entry_at(j), self.filled(w, j))),
        )

    # --- replication

    @action
    def append(self, n: Node, t: Term, i: Index, v: Value) -> Action:
        """Leader: append an entry to the log, and thereby acknowledge it (RAFT 5.3)."""
        return when(
            self.leader(n, t),
            ~self.left(n, t),
            i != self.index_0,
            forall(Index, lambda j: iff(self.filled(t, j), (self.index_0 < j) & (j < i))),
        ).then(
            self.log.add(n, i, t, v),
            self.term_log.add(t, i, t, v),
            self.filled.add(t, i),
            self.acked.add(n, t, i),
        )

    @action
    def append_unwritten(self, n: Node, t: Term, i: Index, v: Value) -> Action:
        """An entry arrives whose leader crashed between sending and writing it (OD 10.2.1).

        The leader neither stores nor acknowledges the entry, and takes no further part in the term.
        """
        return when(
            self.leader(n, t),
            i != self.index_0,
            forall(Index, lambda j: iff(self.filled(t, j), (self.index_0 < j) & (j < i))),
        ).then(self.term_log.add(t, i, t, v), self.filled.add(t, i), self.left.add(n, t))

    @action
    def truncate(self, n: Node, t: Term, i: Index, x: Term, v: Value) -> Action:
        """Follower: delete an entry that the leader lacks, and all that follow it (RAFT 5.3)."""
        return when(
            ~self.left(n, t), self.started(t), self.log(n, i, x, v), ~self.term_log(t, i, x, v)
        ).then(
            *self.moves_to(n, t),
            self.log.becomes(lambda m, j, y, w: self.log(m, j, y, w) & ((m != n) | (j < i))),
        )

    @action
    def store(self, n: Node, t: Term, i: Index, x: Term, v: Value) -> Action:
        """Follower: extend a prefix of the leader's log up to ``i`` (RAFT 5.3 AppendEntries)."""
        is_prefix = forall(
            Index,
            Term,
            Value,
            lambda j, y, w: implies(self.log(n, j, y, w), self.term_log(t, j, y, w)),
        )
        return when(~self.left(n, t), self.term_log(t, i, x, v), is_prefix).then(
            *self.moves_to(n, t),
            self.log.add_where(lambda m, j, y, w: (m == n) & (j <= i) & self.term_log(t, j, y, w)),
        )

    @action
    def acknowledge(self, n: Node, t: Term, i: Index, x: Term, v: Value) -> Action:
        """Follower: acknowledge the leader's log up to ``i`` (RAFT 5.3)."""
        return when(~self.left(n, t), self.term_log(t, i, x, v), self.log(n, i, x, v)).then(
            *self.moves_to(n, t),
            self.acked.add_where(
                lambda m, u, j: (m == n) & (u == t) & (j <= i) & self.filled(t, j)
            ),
        )

    @action
    def commit(self, t: Term, i: Index, v: Value, q: Quorum) -> Action:
        """Commit an entry of the current term that a quorum stores (RAFT 5.3, 5.4.2)."""
        return when(
            self.term_log(t, i, t, v),
            self.all_acked(q, t, i),
            forall(Index, lambda j: implies(self.commit_index(t, j), j < i)),
        ).then(
            self.commit_index.becomes(lambda u, j: either(u == t, j == i, self.commit_index(u, j)))
        )

    @action
    def apply(self, n: Node, t: Term, i: Index, x: Term, v: Value, u: Term, k: Index) -> Action:
        """Apply an entry that the leader of ``t`` also has and knows to be committed (RAFT 5.3).

        The leader may have learned of the commit in a lower term ``u``, before it was elected.
        """
        return when(
            self.log(n, i, x, v),
            self.term_log(t, i, x, v),
            self.commit_index(u, k),
            i <= k,
            u <= t,
        ).then(self.applied.add(n, u, i, x, v))

"""Raft with membership changes: invariants of terms, votes, logs and committed entries.

The invariants about configurations are in :mod:`paxiom.spec.abstract.raft_membership`, which
explains the proof and the terms *passed*, *newer* and *older*. An entry is *settled* if it is
committed, either directly or indirectly through the commitment of a later entry. It is *lost* if it
can no longer be committed in its own term.
"""

from paxiom.spec.abstract.raft_membership_protocol import (
    Entry,
    Node,
    Quorum,
    RaftMembershipProtocol,
    Term,
)
from paxiom.spec.logic.formulas import Formula, exists, forall, iff, implies
from paxiom.spec.logic.system import invariant


class RaftMembershipLogs(RaftMembershipProtocol):
    """The invariants that do not mention configurations."""

    def lost(self, e: Entry) -> Formula:
        """The entry cannot be committed in its term.

        Some quorum deposed the leader of that term, and none of its members acknowledged the entry.
        """
        return exists(
            Quorum,
            lambda q: (
                self.deposed(self.term(e), q)
                & forall(Node, lambda n: implies(self.member(n, q), ~self.acked(n, e)))
            ),
        )

    def agree(self, x: Entry, y: Entry, d: Entry) -> Formula:
        """The logs that end with ``x`` and ``y`` both contain ``d``, or neither does."""
        return iff(self.contains(x, d), self.contains(y, d))

    # --- terms and votes

    @invariant
    def seen_leaves_lower_terms(self, n: Node, t: Term, lower: Term) -> Formula:
        return implies(self.seen(n, t) & (lower < t), self.left(n, lower) & self.seen(n, lower))

    @invariant
    def campaigns_once_per_term(self, n: Node, t: Term, e: Entry, d: Entry) -> Formula:
        """A server campaigns at most once per term, and its last entry is of an earlier term."""
        return implies(
            self.campaigned(n, t, e) & self.campaigned(n, t, d),
            (d == e) & self.seen(n, t) & (self.term(e) < t) & self.exists_in_a_log(e),
        )

    @invariant
    def voter_and_candidate_have_seen_term(self, n: Node, t: Term, c: Node) -> Formula:
        return implies(self.vote(n, t, c), self.seen(n, t) & self.seen(c, t))

    @invariant
    def one_vote_in_a_term(self, n: Node, t: Term, c: Node, d: Node) -> Formula:
        return implies(self.vote(n, t, c) & self.vote(n, t, d), c == d)

    @invariant
    def leader_has_votes_of_a_quorum(self, t: Term) -> Formula:
        voted = exists(
            Quorum,
            lambda q: (
                self.elected(t, q)
                & forall(
                    Node,
                    Node,
                    lambda n, m: implies(self.member(m, q) & self.leader(n, t), self.vote(m, t, n)),
                )
            ),
        )
        return implies(self.started(t), voted)

    @invariant
    def no_leader_in_term_0(self, n: Node) -> Formula:
        return ~self.leader(n, self.term_0)

    @invariant
    def leader_acks_the_entries_of_its_term(self, n: Node, t: Term, e: Entry) -> Formula:
        """A leader that has left its term may have crashed before it wrote its last entry."""
        of_term = self.exists_in_a_log(e) & (self.term(e) == t)
        has_acked = self.acked(n, e) | self.left(n, t)
        return implies(self.leader(n, t), self.seen(n, t) & implies(of_term, has_acked))

    # --- logs

    @invariant
    def logs_are_ordered(self, e: Entry, d: Entry) -> Formula:
        return implies(
            self.contains(e, d), self.exists_in_a_log(e) & self.exists_in_a_log(d) & (d <= e)
        )

    @invariant
    def contains_is_transitive(self, e: Entry, d: Entry, c: Entry) -> Formula:
        return implies(self.contains(e, d) & self.contains(d, c), self.contains(e, c))

    @invariant
    def prefix_contains_all_earlier_entries(self, e: Entry, d: Entry, c: Entry) -> Formula:
        return implies(self.contains(e, d) & self.contains(e, c) & (c <= d), self.contains(d, c))

    @invariant
    def entries_of_a_term_are_in_one_log(self, e: Entry, d: Entry) -> Formula:
        both = self.exists_in_a_log(e) & self.exists_in_a_log(d)
        return implies(both & (self.term(e) == self.term(d)) & (d <= e), self.contains(e, d))

    @invariant
    def term_of_an_entry_has_a_leader(self, e: Entry) -> Formula:
        return implies(self.exists_in_a_log(e), (e == self.origin) | self.started(self.term(e)))

    @invariant
    def leader_log_has_no_entry_of_a_later_term(self, t: Term, e: Entry) -> Formula:
        return implies(
            self.term_end(t, e), self.exists_in_a_log(e) & (self.term(e) <= t) & self.started(t)
        )

    @invariant
    def leader_log_has_all_entries_of_its_term(self, t: Term, end: Entry, e: Entry) -> Formula:
        of_term = self.exists_in_a_log(e) & (self.term(e) == t)
        return implies(self.term_end(t, end) & of_term, self.contains(end, e))

    @invariant
    def one_log_at_a_server(self, n: Node, e: Entry, d: Entry) -> Formula:
        return implies(
            self.end(n, e) & self.end(n, d),
            (d == e) & self.exists_in_a_log(e) & self.seen(n, self.term(e)),
        )

    # --- an acknowledged entry is either kept or never committed in its term

    @invariant
    def acks_are_cumulative(self, n: Node, e: Entry, d: Entry) -> Formula:
        before = self.exists_in_a_log(d) & (self.term(d) == self.term(e)) & (d <= e)
        return implies(
            self.acked(n, e),
            self.exists_in_a_log(e)
            & self.seen(n, self.term(e))
            & implies(before, self.acked(n, d)),
        )

    @invariant
    def acked_entry_is_kept_or_lost(self, n: Node, e: Entry, end: Entry) -> Formula:
        return implies(self.acked(n, e) & self.end(n, end), self.contains(end, e) | self.lost(e))

    @invariant
    def candidate_has_entries_acked_by_its_voters(
        self, n: Node, e: Entry, t: Term, c: Node, end: Entry
    ) -> Formula:
        voted = self.vote(n, t, c) & self.campaigned(c, t, end)
        return implies(self.acked(n, e) & (self.term(e) < t) & voted, (e <= end) | self.lost(e))

    @invariant
    def entry_precedes_later_terms_or_is_lost(self, e: Entry, d: Entry) -> Formula:
        both = self.exists_in_a_log(e) & self.exists_in_a_log(d)
        return implies(both & (self.term(d) < self.term(e)), self.contains(e, d) | self.lost(d))

    @invariant
    def entry_is_in_later_leader_logs_or_lost(self, t: Term, end: Entry, e: Entry) -> Formula:
        before = self.exists_in_a_log(e) & (self.term(e) < t)
        return implies(self.term_end(t, end) & before, self.contains(end, e) | self.lost(e))

    # --- committed entries

    @invariant
    def committed_is_settled(self, e: Entry) -> Formula:
        return implies(self.committed(e), self.settled(e) & (e != self.origin))

    @invariant
    def committed_entry_is_in_newer_logs(self, e: Entry, end: Entry) -> Formula:
        longer = self.exists_in_a_log(end) & (e <= end)
        return implies(self.committed(e) & longer, self.contains(end, e))

    @invariant
    def committed_entry_passes_older_logs(self, e: Entry, end: Entry, t: Term) -> Formula:
        return implies(self.committed(e) & (end < e) & (self.term(e) < t), self.passed(end, t))

    @invariant
    def settled_entries_are_prefix_closed(self, e: Entry, d: Entry) -> Formula:
        return implies(
            self.settled(e), self.exists_in_a_log(e) & implies(self.contains(e, d), self.settled(d))
        )

    @invariant
    def settled_entries_are_in_one_log(self, d: Entry, e: Entry) -> Formula:
        return implies(self.settled(d) & self.settled(e), self.contains(d, e) | self.contains(e, d))

    @invariant
    def entries_that_conflict_with_settled_ones_are_lost(self, d: Entry, e: Entry) -> Formula:
        return implies(
            self.settled(d) & self.exists_in_a_log(e),
            self.contains(d, e) | self.contains(e, d) | self.lost(e),
        )

    @invariant
    def applied_is_settled(self, n: Node, e: Entry) -> Formula:
        return implies(self.applied(n, e), self.settled(e))

    # --- logs that were passed

    @invariant
    def older_logs_are_passed_too(self, e: Entry, t: Term, d: Entry) -> Formula:
        return implies(self.passed(e, t) & (d <= e), self.passed(d, t))

    @invariant
    def passed_is_permanent(self, e: Entry, t: Term, u: Term) -> Formula:
        return implies(self.passed(e, t) & (t <= u), self.passed(e, u))

    @invariant
    def passing_a_leader_passes_its_whole_term(
        self, t: Term, end: Entry, u: Term, e: Entry
    ) -> Formula:
        """If the log of term ``t``'s leader is passed, so is every log with no later-term entry."""
        passed = self.term_end(t, end) & self.passed(end, u)
        return implies(passed & (self.term(e) <= t), self.passed(e, u) & (t < u))

    @invariant
    def passed_entry_is_settled_or_lost(self, e: Entry, t: Term) -> Formula:
        return implies(self.passed(e, t) & self.exists_in_a_log(e), self.settled(e) | self.lost(e))

    @invariant
    def passed_entry_is_settled_or_only_in_passed_logs(
        self, e: Entry, t: Term, end: Entry
    ) -> Formula:
        return implies(
            self.passed(e, t) & self.contains(end, e), self.settled(e) | self.passed(end, t)
        )

    @invariant
    def unpassed_logs_agree(self, e: Entry, t: Term, x: Entry, y: Entry, d: Entry) -> Formula:
        """Two logs that were not passed agree on every entry up to the end of a passed log."""
        both = self.exists_in_a_log(x) & self.exists_in_a_log(y)
        return implies(
            self.passed(e, t) & (d <= e) & both,
            self.agree(x, y, d) | self.passed(x, t) | self.passed(y, t),
        )

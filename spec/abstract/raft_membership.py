"""The safety properties of Raft with membership changes, and the invariants about configurations.

The protocol and the sources are in :mod:`paxiom.spec.abstract.raft_membership_protocol`. The proof
holds for any number of servers, terms, entries and changes.

Call a log *passed* before term t if an entry beyond the log's end was committed in a term below t.
The configuration of a passed log may be stale, so its quorums need not intersect the current ones.
Two invariants make up for this:

1. The configurations of two logs that were not passed are equal or consecutive, so their quorums
   intersect (``members of two logs are close``). A leader commits an entry of its own term before
   it reconfigures, so by then every log whose last entry has a lower term is passed.
2. Every quorum of a passed log's configuration contains a server that acknowledged the entry which
   passed the log (``no quorum is free to elect from a passed log``). That server is *bound*: its
   log is more up-to-date, so it denies its vote.

Hence only a candidate with every committed entry can win. The proof is by induction over steps
only. It needs no induction over the number of changes, unlike Honoré et al., "Adore: Atomic
Distributed Objects with Certified Reconfiguration", PLDI 2022. Schultz, Dardik and Tripakis
likewise prove that stale configurations are deactivated in MongoDB ("Formal Verification of a
Distributed Dynamic Reconfiguration Protocol", CPP 2022). MongoDB keeps configurations outside the
log, and their spec treats elections as atomic.
"""

from typing import ClassVar

from paxiom.spec.abstract.raft_membership_logs import RaftMembershipLogs
from paxiom.spec.abstract.raft_membership_protocol import Entry, Members, Node, Quorum, Term
from paxiom.spec.logic.formulas import Formula, exists, forall, implies
from paxiom.spec.logic.system import invariant, reachable, safety


class RaftMembership(RaftMembershipLogs):
    """Raft with membership changes, its safety properties and invariants."""

    # Guards that the safety proof does not need. A vote in a term that the voter has left is
    # harmless: the voter's log is still checked. A server with a quorum of votes may lead, even if
    # it cannot commit. A committed entry may be applied from any log.
    unneeded: ClassVar = {"grant": (0,), "elect": (0,), "apply": (2, 3)}

    # --- safety

    @safety
    def election_safety(self, n: Node, m: Node, t: Term) -> Formula:
        """At most one server is elected leader in a term."""
        return implies(self.leader(n, t) & self.leader(m, t), n == m)

    @safety
    def leader_completeness(self, e: Entry, t: Term, end: Entry) -> Formula:
        """An entry committed in a term is in the logs of the leaders of all later terms."""
        later = self.committed(e) & (self.term(e) < t) & self.term_end(t, end)
        return implies(later, self.contains(end, e))

    @safety
    def state_machine_safety(self, n: Node, m: Node, d: Entry, e: Entry) -> Formula:
        """All applied entries lie in one log, so no two have the same index."""
        both = self.applied(n, d) & self.applied(m, e)
        return implies(both, self.contains(d, e) | self.contains(e, d))

    # --- invariants: servers that are bound, since they helped to pass a log

    @invariant
    def bound_by_what_was_passed(self, n: Node, e: Entry, t: Term) -> Formula:
        return implies(self.bound(n, e, t), self.passed(e, t))

    @invariant
    def bound_not_to_elect_from_shorter_logs(self, n: Node, e: Entry, t: Term, d: Entry) -> Formula:
        return implies(self.bound(n, e, t) & (d <= e), self.bound(n, d, t))

    @invariant
    def bound_by_a_later_leader(self, n: Node, t: Term, end: Entry, u: Term, e: Entry) -> Formula:
        bound = self.term_end(t, end) & self.bound(n, end, u)
        return implies(bound & (self.term(e) <= t), self.bound(n, e, u))

    @invariant
    def bound_before_or_after_a_term(
        self, n: Node, e: Entry, u: Term, t: Term, d: Entry
    ) -> Formula:
        """Across a leaderless term, the log was passed earlier or the server is bound later."""
        bound = self.bound(n, e, u) & ~self.started(t) & (self.term(d) <= t)
        return implies(bound, self.passed(e, t) | self.bound(n, d, u))

    @invariant
    def bound_in_its_current_term(self, n: Node, e: Entry, u: Term, t: Term) -> Formula:
        present = ~self.left(n, t) & ~self.started(t)
        return implies(self.bound(n, e, u) & present, self.bound(n, e, t))

    @invariant
    def bound_has_a_longer_log(self, n: Node, e: Entry, t: Term, end: Entry) -> Formula:
        return implies(self.bound(n, e, t) & self.end(n, end), e < end)

    @invariant
    def bound_has_a_leader_with_a_longer_log(
        self, n: Node, e: Entry, u: Term, t: Term, end: Entry
    ) -> Formula:
        return implies(self.bound(n, e, u) & ~self.left(n, t) & self.term_end(t, end), e < end)

    @invariant
    def bound_votes_for_longer_logs(
        self, n: Node, e: Entry, u: Term, t: Term, c: Node, end: Entry
    ) -> Formula:
        voted = self.vote(n, t, c) & self.stood(c, t, end)
        return implies(self.bound(n, e, u) & (u <= t) & voted, e < end)

    @invariant
    def log_of_bound_agrees(
        self, n: Node, e: Entry, t: Term, own: Entry, x: Entry, d: Entry
    ) -> Formula:
        bound = self.bound(n, e, t) & (d <= e) & self.end(n, own)
        return implies(bound & self.exists_in_a_log(x), self.agree(own, x, d) | self.passed(x, t))

    @invariant
    def log_of_bound_agrees_with_its_leader(
        self, n: Node, e: Entry, u: Term, own: Entry, t: Term, end: Entry, d: Entry
    ) -> Formula:
        bound = self.bound(n, e, u) & (d <= e) & self.end(n, own)
        return implies(bound & ~self.left(n, t) & self.term_end(t, end), self.agree(own, end, d))

    @invariant
    def leader_of_bound_agrees(
        self, n: Node, e: Entry, u: Term, t: Term, end: Entry, x: Entry, d: Entry
    ) -> Formula:
        bound = self.bound(n, e, u) & (d <= e) & ~self.left(n, t) & self.term_end(t, end)
        return implies(bound & self.exists_in_a_log(x), self.agree(end, x, d) | self.passed(x, u))

    @invariant
    def leaders_of_bound_agree(
        self, n: Node, e: Entry, s: Term, t: Term, x: Entry, u: Term, y: Entry, d: Entry
    ) -> Formula:
        one, other = self.term_end(t, x) & ~self.left(n, t), self.term_end(u, y) & ~self.left(n, u)
        return implies(self.bound(n, e, s) & (d <= e) & one & other, self.agree(x, y, d))

    # --- invariants: configurations

    def latest_configuration(self, end: Entry, a: Entry, m: Members) -> Formula:
        """In the log ending with ``end``, the latest configuration is ``m``, set by entry ``a``."""
        return self.last_change(end, a) & self.members(a, m)

    @invariant
    def last_change_is_a_change(self, end: Entry, a: Entry) -> Formula:
        return implies(self.last_change(end, a), self.contains(end, a) & self.last_change(a, a))

    @invariant
    def no_change_after_the_last(self, end: Entry, a: Entry, b: Entry) -> Formula:
        other = self.contains(end, b) & self.last_change(b, b)
        return implies(self.last_change(end, a) & other, b <= a)

    @invariant
    def change_has_one_outcome(self, a: Entry, m: Members, other: Members) -> Formula:
        return implies(
            self.members(a, m) & self.members(a, other), (m == other) & self.last_change(a, a)
        )

    @invariant
    def change_passes_lower_terms(self, a: Entry, e: Entry, t: Term) -> Formula:
        """A leader commits an entry of its own term before it changes the configuration (OB)."""
        lower = (self.term(e) < self.term(a)) & (self.term(a) < t)
        return implies(self.last_change(a, a) & lower, self.passed(e, t))

    @invariant
    def members_of_two_logs_are_close(
        self, x: Entry, a: Entry, y: Entry, b: Entry, t: Term
    ) -> Formula:
        """The configurations of two logs are equal or adjacent, unless one log was passed."""
        close = forall(
            Members,
            Members,
            lambda m, k: implies(
                self.members(a, m) & self.members(b, k),
                (m == k) | self.may_follow(m, k) | self.may_follow(k, m),
            ),
        )
        both = self.last_change(x, a) & self.last_change(y, b)
        return implies(
            both & (self.term(x) < t) & (self.term(y) < t),
            close | self.passed(x, t) | self.passed(y, t),
        )

    @invariant
    def no_quorum_is_free_to_elect_from_a_passed_log(
        self, end: Entry, a: Entry, m: Members, t: Term, q: Quorum
    ) -> Formula:
        passed = self.passed(end, t) & (self.term(end) < t)
        return implies(
            passed & self.latest_configuration(end, a, m) & self.quorum_of(q, m),
            exists(Node, lambda n: self.member(n, q) & self.bound(n, end, t)),
        )

    @invariant
    def passed_leader_has_a_quorum_that_is_bound(
        self, t: Term, end: Entry, a: Entry, m: Members, u: Term, e: Entry
    ) -> Formula:
        """Before a passed leader may reconfigure, a quorum of its configuration is bound."""
        may_change = self.settled(e) & (self.term(e) == t) & (a <= e)
        bound = exists(
            Quorum,
            lambda q: (
                self.quorum_of(q, m)
                & forall(Node, lambda n: implies(self.member(n, q), self.bound(n, end, u)))
            ),
        )
        passed = self.term_end(t, end) & self.passed(end, u)
        return implies(passed & self.latest_configuration(end, a, m) & may_change, bound)

    # --- invariants: quorums that elected later leaders

    @invariant
    def deposers_have_left(self, t: Term, q: Quorum, n: Node) -> Formula:
        return implies(self.deposed(t, q) & self.member(n, q), self.left(n, t))

    @invariant
    def deposers_elect(self, t: Term, q: Quorum) -> Formula:
        no_leader = ~self.started(t) & (t != self.term_0)
        return implies(self.deposed(t, q) & no_leader, self.elected(t, q))

    def is_deposed(self, t: Term) -> Formula:
        return exists(Quorum, lambda q: self.deposed(t, q))

    @invariant
    def election_deposes_lower_terms(self, t: Term, lower: Term) -> Formula:
        some = exists(Quorum, lambda q: self.elected(t, q))
        return implies(some & (lower < t), self.is_deposed(lower))

    @invariant
    def passed_leader_is_deposed(self, t: Term, end: Entry, u: Term) -> Formula:
        return implies(self.term_end(t, end) & self.passed(end, u), self.is_deposed(t))

    @invariant
    def passed_before_or_after_a_term(self, t: Term, e: Entry, u: Term) -> Formula:
        """If a later term has no leader, a passed log was passed before it, or it is deposed."""
        passed = self.passed(e, u) & (self.term(e) <= t) & ~self.started(t)
        return implies(passed, self.passed(e, t) | self.is_deposed(t))

    @invariant
    def leader_without_a_settled_entry_is_deposed(self, t: Term, end: Entry, e: Entry) -> Formula:
        return implies(
            self.term_end(t, end) & self.settled(e), self.contains(end, e) | self.is_deposed(t)
        )

    @invariant
    def candidate_without_a_settled_entry_is_deposed(
        self, t: Term, end: Entry, e: Entry
    ) -> Formula:
        """A candidate that lacks a settled entry is deposed, or its log was passed."""
        may_campaign = self.exists_in_a_log(end) & (self.term(end) < t) & ~self.started(t)
        return implies(
            may_campaign & self.settled(e),
            self.contains(end, e) | self.passed(end, t) | self.is_deposed(t),
        )

    @invariant
    def deposers_intersect_leader_quorums(
        self, t: Term, q: Quorum, end: Entry, a: Entry, m: Members, p: Quorum
    ) -> Formula:
        members = self.term_end(t, end) & self.latest_configuration(end, a, m)
        return implies(self.deposed(t, q) & members & self.quorum_of(p, m), self.intersect(p, q))

    @invariant
    def electors_intersect_candidate_quorums(
        self, t: Term, q: Quorum, end: Entry, a: Entry, m: Members, p: Quorum
    ) -> Formula:
        """Electing quorums intersect the quorums of other candidates, unless a log was passed."""
        candidate = (self.term(end) < t) & self.latest_configuration(end, a, m)
        return implies(
            self.elected(t, q) & candidate & self.quorum_of(p, m),
            self.intersect(p, q) | self.passed(end, t),
        )

    def may_change(self, t: Term, end: Entry, a: Entry, m: Members, e: Entry) -> Formula:
        """The leader may change the configuration ``m`` once its entry ``e`` is committed."""
        own = self.exists_in_a_log(e) & (self.term(e) == t) & (a <= e)
        return self.term_end(t, end) & self.latest_configuration(end, a, m) & own

    def never_committed(self, e: Entry) -> Formula:
        return self.lost(e) & ~self.committed(e)

    @invariant
    def deposers_are_a_quorum_of_the_outgoing_configuration(
        self, t: Term, q: Quorum, end: Entry, a: Entry, m: Members, e: Entry
    ) -> Formula:
        return implies(
            self.deposed(t, q) & self.may_change(t, end, a, m, e),
            self.quorum_of(q, m) | self.never_committed(e),
        )

    @invariant
    def electors_are_a_quorum_of_the_outgoing_configuration(
        self, t: Term, q: Quorum, lower: Term, end: Entry, a: Entry, m: Members, e: Entry
    ) -> Formula:
        """The electors are a quorum of ``m``, or the log was passed, or ``e`` never commits."""
        changing = (lower < t) & self.may_change(lower, end, a, m, e)
        return implies(
            self.elected(t, q) & changing,
            self.quorum_of(q, m) | self.passed(end, t) | self.never_committed(e),
        )

    # --- reachability

    def needs(self, m: Members, n: Node) -> Formula:
        """The server is in every quorum of the configuration."""
        return forall(Quorum, lambda q: implies(self.quorum_of(q, m), self.member(n, q)))

    @reachable(
        *("campaign", "elect", "append", "commit"),
        *("change", "store", "acknowledge", "commit", "apply"),
    )
    def a_server_joins(self, n: Node, new: Node, e: Entry, m: Members) -> Formula:
        """A server is added, and every quorum then needs it."""
        joined = self.members(e, m) & self.committed(e) & self.applied(new, e)
        return (
            (n != new)
            & ~self.needs(self.first, new)
            & self.needs(m, n)
            & self.needs(m, new)
            & joined
        )

    @reachable(
        *("campaign", "elect", "append", "commit"),
        *("change", "store", "acknowledge", "commit"),
        *("change", "store", "acknowledge", "commit"),
    )
    def a_server_replaces_another(self, n: Node, new: Node, e: Entry, m: Members) -> Formula:
        """Joint consensus replaces a server; the old and new quorums need not intersect."""
        apart = forall(Quorum, lambda q: implies(self.quorum_of(q, m), ~self.member(n, q)))
        return (
            self.needs(self.first, n)
            & self.needs(m, new)
            & apart
            & self.members(e, m)
            & self.committed(e)
        )

"""The safety properties of Raft with membership changes, and the invariants about configurations.

The protocol and the sources are in :mod:`paxiom.spec.abstract.raft_membership_protocol`. The proof
holds for any number of servers, terms, entries and changes.

A log is *passed* before term t if some entry that is later than the log's last entry was committed
in a term below t. The configuration of a passed log may be stale, so its quorums need not intersect
the current ones. Two configurations are *adjacent* if a single change leads from one to the other.
The proof has two key invariants:

1. The configurations of two logs that were not passed are equal or adjacent, so their quorums
   intersect (``unpassed logs have adjacent configurations``). A leader commits an entry of its own
   term before it reconfigures, so by then every log whose last entry has a lower term is passed.
2. Every quorum of a passed log's configuration contains a server that acknowledged the entry which
   passed the log (``quorums of a passed log have a bound server``). That server is *bound*: its
   log is more up-to-date, so it denies its vote to a candidate with the passed log.

Hence only a candidate that has every committed entry can win an election.

The names of the invariants also use the following terms. A log is *newer* than another if it is
more up-to-date in Raft's sense, and *older* if it is less so. Two logs *agree* on an entry if both
contain it or neither does. The *electors* of a term and its *deposers* are the quorums in the ghost
relations ``elected`` and ``deposed``; a term with deposers is *deposed*.

The proof is by induction over steps only. It needs no induction over the number of changes, unlike
the proof by Honoré et al., "Adore: Atomic Distributed Objects with Certified Reconfiguration", PLDI
2022. Schultz, Dardik and Tripakis likewise prove that stale configurations are deactivated in
MongoDB ("Formal Verification of a Distributed Dynamic Reconfiguration Protocol", CPP 2022). MongoDB
keeps configurations outside the log, and their spec treats elections as atomic.
"""

from typing import ClassVar

from paxiom.spec.abstract.raft_membership_logs import RaftMembershipLogs
from paxiom.spec.abstract.raft_membership_protocol import Entry, Members, Node, Quorum, Term
from paxiom.spec.logic.formulas import Formula, exists, forall, implies
from paxiom.spec.logic.system import invariant, reachable, safety


class RaftMembership(RaftMembershipLogs):
    """Raft with membership changes, its safety properties and invariants."""

    # Guards that the safety proof does not need. A vote in a term that the voter has left is
    # harmless: the voter's log is still checked. A server with a quorum of votes could safely
    # become leader of a term that it has left. A server could safely apply a committed entry even
    # if its own log lacked that entry.
    unneeded: ClassVar = {"grant": (1,), "elect": (1,), "apply": (3, 4)}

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
        """All applied entries lie in one log, so no two different ones have the same index."""
        both = self.applied(n, d) & self.applied(m, e)
        return implies(both, self.contains(d, e) | self.contains(e, d))

    # --- invariants: bound servers, which acknowledged the entry that passed a log

    @invariant
    def bound_implies_passed(self, n: Node, e: Entry, t: Term) -> Formula:
        return implies(self.bound(n, e, t), self.passed(e, t))

    @invariant
    def bound_extends_to_older_logs(self, n: Node, e: Entry, t: Term, d: Entry) -> Formula:
        return implies(self.bound(n, e, t) & (d <= e), self.bound(n, d, t))

    @invariant
    def bound_extends_to_the_leaders_whole_term(
        self, n: Node, t: Term, end: Entry, u: Term, e: Entry
    ) -> Formula:
        bound = self.term_end(t, end) & self.bound(n, end, u)
        return implies(bound & (self.term(e) <= t), self.bound(n, e, u))

    @invariant
    def bound_extends_across_a_leaderless_term(
        self, n: Node, e: Entry, u: Term, t: Term, d: Entry
    ) -> Formula:
        """Extend ``bound`` over a term ``t`` that has no leader.

        A server that is bound for a log is also bound for every log that ends in term ``t`` or
        earlier, unless the first log was already passed before ``t``.
        """
        bound = self.bound(n, e, u) & ~self.started(t) & (self.term(d) <= t)
        return implies(bound, self.passed(e, t) | self.bound(n, d, u))

    @invariant
    def server_is_bound_in_its_current_term(self, n: Node, e: Entry, u: Term, t: Term) -> Formula:
        current_and_leaderless = ~self.left(n, t) & ~self.started(t)
        return implies(self.bound(n, e, u) & current_and_leaderless, self.bound(n, e, t))

    @invariant
    def bound_server_has_a_newer_log(self, n: Node, e: Entry, t: Term, end: Entry) -> Formula:
        return implies(self.bound(n, e, t) & self.end(n, end), e < end)

    @invariant
    def leader_of_a_bound_server_has_a_newer_log(
        self, n: Node, e: Entry, u: Term, t: Term, end: Entry
    ) -> Formula:
        return implies(self.bound(n, e, u) & ~self.left(n, t) & self.term_end(t, end), e < end)

    @invariant
    def bound_server_votes_only_for_newer_logs(
        self, n: Node, e: Entry, u: Term, t: Term, c: Node, end: Entry
    ) -> Formula:
        voted = self.vote(n, t, c) & self.campaigned(c, t, end)
        return implies(self.bound(n, e, u) & (u <= t) & voted, e < end)

    @invariant
    def bound_server_agrees_with_unpassed_logs(
        self, n: Node, e: Entry, t: Term, own_end: Entry, x: Entry, d: Entry
    ) -> Formula:
        bound = self.bound(n, e, t) & (d <= e) & self.end(n, own_end)
        return implies(
            bound & self.exists_in_a_log(x), self.agree(own_end, x, d) | self.passed(x, t)
        )

    @invariant
    def bound_server_agrees_with_its_leader(
        self, n: Node, e: Entry, u: Term, own_end: Entry, t: Term, end: Entry, d: Entry
    ) -> Formula:
        bound = self.bound(n, e, u) & (d <= e) & self.end(n, own_end)
        return implies(
            bound & ~self.left(n, t) & self.term_end(t, end), self.agree(own_end, end, d)
        )

    @invariant
    def leader_of_a_bound_server_agrees_with_unpassed_logs(
        self, n: Node, e: Entry, u: Term, t: Term, end: Entry, x: Entry, d: Entry
    ) -> Formula:
        bound = self.bound(n, e, u) & (d <= e) & ~self.left(n, t) & self.term_end(t, end)
        return implies(bound & self.exists_in_a_log(x), self.agree(end, x, d) | self.passed(x, u))

    @invariant
    def leaders_of_a_bound_server_agree(
        self, n: Node, e: Entry, s: Term, t: Term, x: Entry, u: Term, y: Entry, d: Entry
    ) -> Formula:
        one = self.term_end(t, x) & ~self.left(n, t)
        other = self.term_end(u, y) & ~self.left(n, u)
        return implies(self.bound(n, e, s) & (d <= e) & one & other, self.agree(x, y, d))

    # --- invariants: configurations

    def latest_configuration(self, end: Entry, a: Entry, m: Members) -> Formula:
        """In the log ending with ``end``, the latest configuration is ``m``, set by entry ``a``."""
        return self.last_change(end, a) & self.members(a, m)

    @invariant
    def last_change_is_a_configuration_entry(self, end: Entry, a: Entry) -> Formula:
        return implies(self.last_change(end, a), self.contains(end, a) & self.last_change(a, a))

    @invariant
    def no_change_after_the_last(self, end: Entry, a: Entry, b: Entry) -> Formula:
        other = self.contains(end, b) & self.last_change(b, b)
        return implies(self.last_change(end, a) & other, b <= a)

    @invariant
    def entry_sets_one_configuration(self, a: Entry, m: Members, other: Members) -> Formula:
        return implies(
            self.members(a, m) & self.members(a, other), (m == other) & self.last_change(a, a)
        )

    @invariant
    def change_passes_lower_terms(self, a: Entry, e: Entry, t: Term) -> Formula:
        """A leader commits an entry of its own term before it changes the configuration (OB)."""
        lower = (self.term(e) < self.term(a)) & (self.term(a) < t)
        return implies(self.last_change(a, a) & lower, self.passed(e, t))

    @invariant
    def unpassed_logs_have_adjacent_configurations(
        self, x: Entry, a: Entry, y: Entry, b: Entry, t: Term
    ) -> Formula:
        """The configurations of two logs are equal or adjacent, unless one log was passed."""
        adjacent = forall(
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
            adjacent | self.passed(x, t) | self.passed(y, t),
        )

    @invariant
    def quorums_of_a_passed_log_have_a_bound_server(
        self, end: Entry, a: Entry, m: Members, t: Term, q: Quorum
    ) -> Formula:
        passed = self.passed(end, t) & (self.term(end) < t)
        return implies(
            passed & self.latest_configuration(end, a, m) & self.quorum_of(q, m),
            exists(Node, lambda n: self.member(n, q) & self.bound(n, end, t)),
        )

    @invariant
    def passed_leader_has_a_bound_quorum(
        self, t: Term, end: Entry, a: Entry, m: Members, u: Term, e: Entry
    ) -> Formula:
        """If a leader with a passed log may reconfigure, it has a quorum of bound servers."""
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
    def deposers_have_left_the_term(self, t: Term, q: Quorum, n: Node) -> Formula:
        return implies(self.deposed(t, q) & self.member(n, q), self.left(n, t))

    @invariant
    def deposers_of_a_leaderless_term_are_electors(self, t: Term, q: Quorum) -> Formula:
        no_leader = ~self.started(t) & (t != self.term_0)
        return implies(self.deposed(t, q) & no_leader, self.elected(t, q))

    def is_deposed(self, t: Term) -> Formula:
        return exists(Quorum, lambda q: self.deposed(t, q))

    @invariant
    def election_deposes_lower_terms(self, t: Term, lower: Term) -> Formula:
        has_electors = exists(Quorum, lambda q: self.elected(t, q))
        return implies(has_electors & (lower < t), self.is_deposed(lower))

    @invariant
    def passed_leader_is_deposed(self, t: Term, end: Entry, u: Term) -> Formula:
        return implies(self.term_end(t, end) & self.passed(end, u), self.is_deposed(t))

    @invariant
    def passed_earlier_or_leaderless_term_is_deposed(self, t: Term, e: Entry, u: Term) -> Formula:
        """Relate a passed log to a term ``t`` that has no leader and is not below the log's term.

        Either the log was already passed before ``t``, or ``t`` is deposed.
        """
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
        """The electors intersect every quorum of a candidate whose log was not passed."""
        candidate = (self.term(end) < t) & self.latest_configuration(end, a, m)
        return implies(
            self.elected(t, q) & candidate & self.quorum_of(p, m),
            self.intersect(p, q) | self.passed(end, t),
        )

    def may_change(self, t: Term, end: Entry, a: Entry, m: Members, e: Entry) -> Formula:
        """The leader may change the configuration ``m`` once its entry ``e`` is committed."""
        of_term = self.exists_in_a_log(e) & (self.term(e) == t) & (a <= e)
        return self.term_end(t, end) & self.latest_configuration(end, a, m) & of_term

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

    def in_every_quorum(self, m: Members, n: Node) -> Formula:
        """The server is in every quorum of the configuration."""
        return forall(Quorum, lambda q: implies(self.quorum_of(q, m), self.member(n, q)))

    @reachable(
        *("campaign", "elect", "append", "commit"),
        *("change", "store", "acknowledge", "commit", "apply"),
    )
    def a_server_joins(self, n: Node, new: Node, e: Entry, m: Members) -> Formula:
        """A server is added, and every quorum of the new configuration contains it."""
        joined = self.members(e, m) & self.committed(e) & self.applied(new, e)
        return (
            (n != new)
            & ~self.in_every_quorum(self.first, new)
            & self.in_every_quorum(m, n)
            & self.in_every_quorum(m, new)
            & joined
        )

    @reachable(
        *("campaign", "elect", "append", "commit"),
        *("change", "store", "acknowledge", "commit"),
        *("change", "store", "acknowledge", "commit"),
    )
    def a_server_replaces_another(self, n: Node, new: Node, e: Entry, m: Members) -> Formula:
        """Joint consensus replaces a server; the old and new quorums need not intersect."""
        excludes_old_server = forall(
            Quorum, lambda q: implies(self.quorum_of(q, m), ~self.member(n, q))
        )
        return (
            self.in_every_quorum(self.first, n)
            & self.in_every_quorum(m, new)
            & excludes_old_server
            & self.members(e, m)
            & self.committed(e)
        )

    def is_unwritten(self, n: Node, follower: Node, e: Entry) -> Formula:
        """The follower stores an entry that its leader ``n`` never wrote."""
        return self.leader(n, self.term(e)) & self.end(follower, e) & ~self.acked(n, e)

    @reachable("campaign", "elect", "append_unwritten", "store")
    def only_a_follower_has_an_entry(self, n: Node, follower: Node, e: Entry) -> Formula:
        return self.is_unwritten(n, follower, e)

    @reachable("campaign", "elect", "append", "commit", "change_unwritten", "store")
    def only_a_follower_has_a_change(self, n: Node, follower: Node, e: Entry) -> Formula:
        return self.is_unwritten(n, follower, e) & self.last_change(e, e)

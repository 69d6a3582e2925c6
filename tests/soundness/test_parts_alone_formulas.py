"""Whatever a formula or an action of a spec reports alone, it reports among others too.

Both ``prove`` and the check of a refinement go through the members of a spec. Here each member
has a class of its own, and a spec inherits from a list of those classes. See
support/helpers/parts_alone.py for the relation.
"""

from collections.abc import Sequence
from types import new_class

import pytest

from paxiom import Report, check, prove
from paxiom.logic import (
    Action,
    Formula,
    Relation,
    Rigid,
    Spec,
    action,
    axiom,
    exists,
    implies,
    invariant,
    safety,
    when,
)
from paxiom.logic import reachable as scenario
from support.helpers.parts_alone import (
    EXPLORERS,
    VACUOUS,
    VIOLATED,
    Explore,
    Flaw,
    assert_reported_in_every_position,
)
from support.models.one_leader import Election, RiggedElection, Server, Usurping, electing

Member = type[Spec]  # a spec that adds one method to its base class


def spec_with(members: Sequence[Member]) -> type[Spec]:
    """Return the spec that has all the members, in this order. Later bases contribute first."""
    return new_class("Combined", tuple(reversed(members)))


class Candidacy(Spec):
    """An election without a safety formula, so that the first one that is added stands alone."""

    leader: Relation[Server]

    @action
    def win(self, n: Server) -> Action:
        return when(~exists(Server, self.leader)).then(self.leader.add(n))


class Voting(Candidacy):
    """Once there is a leader, servers may vote."""

    voted: Relation[Server]

    @action
    def vote(self, n: Server) -> Action:
        return when(exists(Server, self.leader)).then(self.voted.add(n))

    @safety
    def one_leader(self, m: Server, n: Server) -> Formula:
        return implies(self.leader(m) & self.leader(n), m == n)


class LeadsIfAlone(Candidacy):
    """A true safety formula."""

    @safety
    def leads_if_alone(self, m: Server, n: Server) -> Formula:
        return implies(self.leader(m) & (m != n), ~self.leader(n))


class AtMostTwoLead(Candidacy):
    """Another true safety formula."""

    @safety
    def at_most_two_lead(self, a: Server, b: Server, c: Server) -> Formula:
        all_lead = self.leader(a) & self.leader(b) & self.leader(c)
        return implies(all_lead, (a == b) | (a == c) | (b == c))


class LeaderExists(Candidacy):
    """A tautology, which no state could violate."""

    @safety
    def leader_exists(self, n: Server) -> Formula:
        return implies(self.leader(n), exists(Server, self.leader))


class NobodyLeads(Candidacy):
    """Is false after a step."""

    @safety
    def nobody_leads(self, n: Server) -> Formula:
        return ~self.leader(n)


class EverybodyLeads(Candidacy):
    """Is false initially."""

    @safety
    def everybody_leads(self, n: Server) -> Formula:
        return self.leader(n)


class VotesFollowAWin(Voting):
    """A true invariant."""

    @invariant
    def votes_follow_a_win(self, n: Server) -> Formula:
        return implies(self.voted(n), exists(Server, self.leader))


class LeadersAreOne(Voting):
    """Another true invariant."""

    @invariant
    def leaders_are_one(self, m: Server, n: Server) -> Formula:
        return (m == n) | ~(self.leader(m) & self.leader(n))


class NobodyVotes(Voting):
    """An invariant that only the second action violates."""

    @invariant
    def nobody_votes(self, n: Server) -> Formula:
        return ~self.voted(n)


class Retract(Voting):
    """A harmless action."""

    @action
    def retract(self, n: Server) -> Action:
        return when(self.voted(n)).then(self.voted.remove(n))


class Confirm(Voting):
    """Another harmless action."""

    @action
    def confirm(self, n: Server) -> Action:
        return when(self.leader(n)).then(self.voted.add(n))


class Usurp(Voting):
    """An action that can make a second leader."""

    @action
    def usurp(self, n: Server) -> Action:
        return when(self.voted(n)).then(self.leader.add(n))


class Dither(Voting):
    """An action that is never enabled."""

    @action
    def dither(self, n: Server) -> Action:
        return when(self.voted(n), ~self.voted(n)).then(self.voted.add(n))


class GetsAVote(Voting):
    """A possible scenario."""

    @scenario("win", "vote")
    def gets_a_vote(self, n: Server) -> Formula:
        return self.voted(n)


class HasALeader(Voting):
    """Another possible scenario."""

    @scenario("win")
    def has_a_leader(self, n: Server) -> Formula:
        return self.leader(n)


class VotesFirst(Voting):
    """An impossible scenario."""

    @scenario("vote")
    def votes_first(self, n: Server) -> Formula:
        return self.voted(n)


class Undecorated(Voting):
    """A formula whose decorator was forgotten."""

    def undecorated(self, n: Server) -> Formula:
        return ~self.voted(n)


# --- proofs ------------------------------------------------------------------------------------

IGNORED = Flaw(finding="undecorated is ignored")


def prove_members(members: Sequence[Member]) -> Report:
    return prove(spec_with(members)(), workers=1)


SAFETY: Sequence[Member] = (LeadsIfAlone, AtMostTwoLead)
INVARIANTS = (VotesFollowAWin, LeadersAreOne)
ACTIONS = (Retract, Confirm)
SCENARIOS = (GetsAVote, HasALeader)


@pytest.mark.parametrize(
    ("flawed", "flaw", "healthy"),
    [
        (NobodyLeads, VIOLATED, SAFETY),
        (EverybodyLeads, VIOLATED, SAFETY),
        (LeaderExists, VACUOUS, SAFETY),
        (NobodyVotes, VIOLATED, INVARIANTS),
        (Usurp, VIOLATED, ACTIONS),
        (Dither, VACUOUS, ACTIONS),
        (VotesFirst, VACUOUS, SCENARIOS),
        (Undecorated, IGNORED, INVARIANTS),
    ],
)
def test_a_member_fails_the_proof_among_others_of_its_kind(
    flawed: Member, flaw: Flaw, healthy: Sequence[Member]
) -> None:
    assert_reported_in_every_position(flaw, prove_members, flawed, healthy)


@pytest.mark.parametrize(
    ("flawed", "flaw"),
    [
        (RiggedElection, VIOLATED),
        pytest.param(Dither, VACUOUS, marks=pytest.mark.thorough),
        (Undecorated, IGNORED),
    ],
)
def test_a_spec_fails_among_others_that_are_proved_together(flawed: type[Spec], flaw: Flaw) -> None:
    def run(specs: Sequence[type[Spec]]) -> Report:
        return prove(*(spec() for spec in specs), workers=1)

    healthy: list[Member] = [Election, Voting]
    assert_reported_in_every_position(flaw, run, flawed, healthy)


# --- refinements -------------------------------------------------------------------------------


@pytest.mark.parametrize("flawed", [NobodyLeads, EverybodyLeads])
@pytest.mark.parametrize("explore", EXPLORERS)
def test_the_code_violates_a_safety_formula_among_true_ones(
    explore: Explore, flawed: Member
) -> None:
    def run(members: Sequence[Member]) -> Report:
        return explore(electing(Usurping(), spec=spec_with(members)))

    assert_reported_in_every_position(VIOLATED, run, flawed, SAFETY)


class Appointed(Election):
    """The model makes only the first server eligible."""

    eligible: Rigid[Server]


class SomeAreEligible(Appointed):
    """An axiom that the model satisfies."""

    @axiom
    def some_are_eligible(self) -> Formula:
        return exists(Server, self.eligible)


class AtMostOneIsEligible(Appointed):
    """Another axiom that the model satisfies."""

    @axiom
    def at_most_one_is_eligible(self, m: Server, n: Server) -> Formula:
        return implies(self.eligible(m) & self.eligible(n), m == n)


class AllAreEligible(Appointed):
    """An axiom that the model violates."""

    @axiom
    def all_are_eligible(self, n: Server) -> Formula:
        return self.eligible(n)


def test_a_model_that_violates_an_axiom_is_refused_among_true_axioms() -> None:
    code = Usurping()

    def run(axioms: Sequence[Member]) -> Report:
        spec = spec_with(axioms)
        return check(electing(code, spec=spec, rigid={"eligible": [(code.nodes[0],)]}))

    flawed: Member = AllAreEligible
    healthy: list[Member] = [SomeAreEligible, AtMostOneIsEligible]
    assert_reported_in_every_position(Flaw(refusal="all are eligible"), run, flawed, healthy)

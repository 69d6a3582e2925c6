"""Which guards, axioms and invariants the proofs need."""

from dataclasses import replace
from itertools import takewhile
from typing import ClassVar

import pytest

from paxiom.proofs.audit import Omission, audit
from paxiom.proofs.obligations import obligations
from paxiom.proofs.prove import prove
from paxiom.proofs.solving import SatResult, SolverLimits
from paxiom.spec.abstract.ben_or import BenOr
from paxiom.spec.abstract.hotstuff import HotStuff
from paxiom.spec.abstract.multi_paxos import FlexibleMultiPaxos
from paxiom.spec.abstract.paxos import FlexiblePaxos
from paxiom.spec.abstract.pbft import Pbft
from paxiom.spec.abstract.raft import Raft
from paxiom.spec.abstract.view_change import ViewChange
from paxiom.spec.abstract.zyzzyva import Zyzzyva
from paxiom.spec.logic.formulas import Formula, forall
from paxiom.spec.logic.system import Action, Spec, action, axiom, invariant, when
from support.models.broken_specs import Lock, Member, without_guard
from support.models.lamport_paxos import LamportPaxos


def answers(spec: Spec, kind: str) -> dict[str, SatResult]:
    return {each.name: each.answer for each in audit(spec.system) if each.kind == kind}


Named = set[tuple[str, str]]


def require_exactly(omissions: list[Omission], *, needed: Named, unneeded: Named) -> None:
    """Omitting a needed formula must give a counterexample to induction, and others none."""
    assert {each.answer for each in omissions} == {SatResult.SAT, SatResult.UNSAT}
    assert [each for each in omissions if not each.as_declared] == []
    assert {(each.kind, each.name) for each in omissions if each.answer is SatResult.SAT} == needed
    assert {
        (each.kind, each.name) for each in omissions if each.answer is SatResult.UNSAT
    } == unneeded


def require_paxos_is_tight(omissions: list[Omission]) -> None:
    needed = {
        ("guard", "propose[2]"),  # one proposal a round
        ("guard", "propose[3]"),  # a quorum has promised
        ("guard", "propose[4]"),  # the value of the highest vote
        ("guard", "cast[1]"),  # no vote in the round that stands for none
        ("guard", "cast[2]"),  # no vote in a round left
        ("guard", "cast[3]"),  # votes are for what was proposed
        ("guard", "decide[2]"),  # a quorum has voted
        ("axiom", "Round is ordered"),
        ("axiom", "quorums intersect"),
        ("invariant", "one proposal"),
        ("invariant", "vote is proposed"),
        ("invariant", "decision has quorum"),
        ("invariant", "promise leaves lower rounds"),
        ("invariant", "proposal is safe"),
    }
    unneeded = {
        *(("guard", name) for name in ("prepare[1]", "propose[1]", "decide[1]")),
        *(("guard", f"promise[{place}]") for place in (1, 2, 3)),
        ("safety", "agreement"),  # no other proof uses it
        ("invariant", "no vote in round none"),
    }
    require_exactly(omissions, needed=needed, unneeded=unneeded)


@pytest.mark.thorough
@pytest.mark.parametrize("spec", [FlexiblePaxos, FlexibleMultiPaxos])
def test_paxos_needs_all_guards_but_those_declared_unneeded(spec: type[Spec]) -> None:
    require_paxos_is_tight(list(audit(spec().system)))


@pytest.mark.thorough
def test_promises_that_carry_votes_need_all_guards_but_those_declared_unneeded() -> None:
    needed = {
        ("guard", "promise[3]"),  # a node that has voted reports it
        ("guard", "report[3]"),  # what is reported is a vote
        ("guard", "report[4]"),  # the highest
        ("guard", "propose[1]"),  # one proposal a round
        ("guard", "propose[2]"),  # a quorum has promised
        ("guard", "propose[3]"),  # a member reports the value
        ("guard", "propose[4]"),  # and none a higher vote
        ("guard", "propose_any[1]"),
        ("guard", "propose_any[2]"),
        ("guard", "propose_any[3]"),  # no member reports a vote
        ("guard", "cast[1]"),  # votes are for what was proposed
        ("guard", "cast[2]"),  # no vote in a round left
        ("axiom", "Round is ordered"),
        ("axiom", "quorums intersect"),
        ("invariant", "joining leaves lower rounds"),
        ("invariant", "promise joins its round"),
        ("invariant", "report is a vote"),
        ("invariant", "promise reports votes"),
        ("invariant", "one proposal"),
        ("invariant", "vote is proposed"),
        ("invariant", "proposal is safe"),
    }
    unneeded = {
        *(("guard", f"{action}[{place}]") for action in ("promise", "report") for place in (1, 2)),
        ("safety", "agreement"),
    }
    require_exactly(list(audit(LamportPaxos().system)), needed=needed, unneeded=unneeded)


@pytest.mark.thorough
@pytest.mark.parametrize("place", [2, 4, 5])
def test_a_view_cannot_start_with_just_any_prefix(place: int) -> None:
    system = ViewChange().system
    weakened = without_guard(system.actions["start_view"], place)
    system = replace(system, actions={"start_view": weakened})
    (goal,) = (x for x in obligations(system) if x.name == "start_view: view completeness")

    assert prove(system, goal).counterexample is not None


@pytest.mark.slow
def test_view_change_needs_all_guards_but_those_declared_unneeded() -> None:
    needed = {
        ("guard", "start_view[1]"),  # a view begins once
        ("guard", "start_view[2]"),  # a quorum has come to it
        ("guard", "start_view[3]"),  # with a prefix of the log of a lower view
        ("guard", "start_view[4]"),  # after which no member was normal
        ("guard", "start_view[5]"),  # which covers what the members acknowledged
        ("guard", "start_view[6]"),  # and what that view inherited
        ("guard", "join[1]"),  # a log is there to be taken
        ("guard", "join[2]"),  # not in a view that was left
        ("guard", "append[1]"),  # the primary has that log
        ("guard", "append[3]"),  # at its end
        ("guard", "acknowledge[1]"),  # the replica has joined the view
        ("guard", "acknowledge[2]"),  # not in a view that was left
        ("guard", "acknowledge[3]"),  # what is there
        ("guard", "acknowledge[4]"),  # in order
        ("guard", "commit[1]"),  # a quorum has acknowledged
        ("axiom", "View is ordered"),
        ("axiom", "Index is ordered"),
        ("axiom", "quorums intersect"),
        ("axiom", "no view before the first"),
        ("invariant", "seen leaves lower views"),
        ("invariant", "normal view has started"),
        ("invariant", "commit has quorum"),
        ("invariant", "acked index is filled"),
        ("invariant", "inherited index is filled"),
        ("invariant", "entry index is filled"),
        ("invariant", "one entry at an index"),
        ("invariant", "no gaps in inherited log"),
        ("invariant", "no gaps in log"),
        ("invariant", "view has quorum"),
        ("invariant", "view completeness"),
    }
    unneeded = {
        ("guard", "append[2]"),
        ("guard", "commit[2]"),
        ("guard", "commit[3]"),
        ("safety", "state machine safety"),
        ("invariant", "normal leaves lower views"),
        ("invariant", "filled view has started"),
        ("invariant", "normal has inherited log"),
        ("invariant", "no gaps in acknowledgements"),
    }
    require_exactly(list(audit(ViewChange().system)), needed=needed, unneeded=unneeded)


@pytest.mark.thorough
def test_pbft_needs_all_guards_but_those_declared_unneeded() -> None:
    needed = {
        ("guard", "send_prepare[3]"),  # one value a view and slot
        ("guard", "send_prepare[4]"),  # a quorum has left all lower views
        ("guard", "send_prepare[5]"),  # the quorum's reports determine the value
        ("guard", "send_commit[2]"),  # not in a view that was left: its reports no longer change
        ("guard", "send_commit[3]"),  # a quorum has prepared
        ("guard", "decide[2]"),  # a quorum has sent COMMIT
        ("axiom", "View is ordered"),
        ("axiom", "quorums share an honest node"),
        ("invariant", "one prepare per view"),
        ("invariant", "commit has certificate"),
        ("invariant", "decision has certificate"),
        ("invariant", "prepare is safe"),
    }
    unneeded = {
        *(("guard", f"{name}[1]") for name in ("change_view", "send_commit", "decide")),
        *(("guard", f"send_prepare[{place}]") for place in (1, 2)),
        ("safety", "agreement"),
        ("invariant", "one commit per view"),  # it follows from the certificates
    }
    require_exactly(list(audit(Pbft().system)), needed=needed, unneeded=unneeded)


@pytest.mark.thorough
def test_hotstuff_needs_all_guards_but_those_declared_unneeded() -> None:
    system = HotStuff().system
    needed = {
        ("guard", "propose[1]"),  # one parent a block
        ("guard", "send_prepare[3]"),  # one block a view
        ("guard", "send_prepare[4]"),  # what the node is locked on
        ("guard", "send_precommit[3]"),  # a quorum has prepared
        ("guard", "send_commit[2]"),  # no lock in a view that was left
        ("guard", "send_commit[3]"),  # a quorum has sent PRE-COMMIT
        ("guard", "decide[1]"),  # a quorum has sent COMMIT
        *(("axiom", name) for name in system.axioms),
        *(("invariant", name) for name in system.invariants),
    }
    unneeded = {
        *(("guard", f"send_prepare[{place}]") for place in (1, 2)),
        *(("guard", f"send_precommit[{place}]") for place in (1, 2)),
        ("guard", "send_commit[1]"),
        ("safety", "agreement"),
    }
    require_exactly(list(audit(system)), needed=needed, unneeded=unneeded)


@pytest.mark.thorough
def test_zyzzyva_needs_all_guards_but_those_declared_unneeded() -> None:
    system = Zyzzyva().system
    needed = {
        ("guard", "execute[2]"),  # one request a view
        ("guard", "execute[3]"),  # the node has left all lower views
        ("guard", "execute[4]"),  # not in a view that was left: its reports no longer change
        ("guard", "execute[5]"),  # a quorum has reported
        ("guard", "execute[6]"),  # the request outranks each reported certificate
        ("guard", "execute[7]"),  # and what all honest members report as executed
        ("guard", "commit[1]"),  # only what the node has executed
        ("guard", "commit[2]"),  # not in a view that was left
        ("guard", "commit[3]"),  # a quorum has responded
        ("guard", "complete[1]"),  # all have responded, or a quorum has acknowledged
        *(("axiom", name) for name in system.axioms),
        *(("invariant", name) for name in system.invariants),
    }
    unneeded = {("guard", "leave[1]"), ("guard", "execute[1]"), ("safety", "agreement")}
    require_exactly(list(audit(system)), needed=needed, unneeded=unneeded)


@pytest.mark.thorough
def test_ben_or_needs_all_guards() -> None:
    """The audit begins with the guards. The rest of it is slow."""
    guards = takewhile(lambda each: each.kind == "guard", audit(BenOr().system, workers=1))

    assert [each.answer for each in guards] == [SatResult.SAT] * 17


@pytest.mark.slow  # minutes: sixty omissions, each with those of 312 obligations that use it
def test_raft_needs_all_guards_but_those_declared_unneeded() -> None:
    system = Raft().system
    guards = {
        ("guard", f"{name}[{place}]")
        for name, each in system.actions.items()
        for place in range(1, len(each.guards) + 1)
    }
    unneeded = {
        ("guard", "grant[1]"),  # not in a term that was left
        ("guard", "store[2]"),  # only up to an entry that the leader has
        ("guard", "apply[1]"),  # only entries of the server's own log
    }
    safety = {("safety", name) for name in system.safety}  # no other proof uses it
    needed = guards - unneeded
    needed |= {("axiom", name) for name in system.axioms}
    needed |= {("invariant", name) for name in system.invariants}

    assert len(needed) == 58
    require_exactly(list(audit(system)), needed=needed, unneeded=unneeded | safety)


def test_the_proof_that_breaks_is_named() -> None:
    omissions = {each.name: each for each in audit(Lock().system)}

    assert omissions["take[1]"].breaks == "take: exclusion"
    assert omissions["take[1]"].formula == "∀ other: Member. ¬holds(other)"
    assert omissions["take[2]"].breaks == ""
    assert omissions["exclusion"].answer is SatResult.UNSAT  # there is no other proof


class Undeclared(Lock):
    """Omits a guard that is not needed from ``unneeded``."""

    unneeded: ClassVar = {"give_back": (1,)}


class Overdeclared(Lock):
    """Lists a guard in ``unneeded`` that is needed."""

    unneeded: ClassVar = {"take": (1, 2), "give_back": (1,)}


@pytest.mark.parametrize(("spec", "wrong"), [(Undeclared, "take[2]"), (Overdeclared, "take[1]")])
def test_a_wrong_declaration_is_found(spec: type[Spec], wrong: str) -> None:
    as_declared = {
        each.name: each.as_declared for each in audit(spec().system) if each.kind == "guard"
    }

    assert [name for name, right in as_declared.items() if not right] == [wrong]


def test_a_solver_that_gives_up_breaks_nothing() -> None:
    omissions = {each.name: each for each in audit(Lock().system, SolverLimits(resources=1))}

    assert omissions["take[1]"].answer is SatResult.UNKNOWN
    assert omissions["take[1]"].breaks == ""
    assert not omissions["take[1]"].as_declared


class Idle(Lock):
    """Has an axiom and an invariant that no proof needs."""

    @axiom
    def somebody_may(self) -> Formula:
        return ~forall(Member, lambda m: ~self.allowed(m))

    @invariant
    def holders_are_allowed(self, m: Member) -> Formula:
        return ~self.holds(m) | self.allowed(m)

    @action
    def wait(self, m: Member) -> Action:
        return when().then()


@pytest.mark.thorough
def test_an_axiom_or_invariant_that_no_proof_needs_is_reported() -> None:
    assert answers(Idle(), "axiom") == {"somebody may": SatResult.UNSAT}
    assert answers(Idle(), "invariant") == {"holders are allowed": SatResult.UNSAT}
    assert answers(Idle(), "guard") == {
        "take[1]": SatResult.SAT,
        "take[2]": SatResult.SAT,  # now for the invariant
        "give_back[1]": SatResult.UNSAT,
    }

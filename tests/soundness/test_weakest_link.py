"""The verdict of ``verify`` is that of its weakest link, wherever in the chain that link is."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from itertools import combinations
from typing import Any

import pytest

from paxiom import (
    Lead,
    Model,
    ModelError,
    Node,
    NodeId,
    Objects,
    Report,
    Step,
    Subject,
    Verdict,
    always,
    node_ids,
    reachable,
    suite,
    verify,
)
from paxiom.logic import FALSE, Action, Formula, Rigid, Spec, axiom, exists, forall, when
from paxiom.logic import reachable as scenario
from paxiom.model_check.targets.target import Target
from paxiom.proofs import prove as proving
from paxiom.proofs.quorum import THEOREMS
from paxiom.proofs.quorum import solving as quorum_solving
from paxiom.proofs.solving import SatResult
from paxiom.spec.abstract import SPECS
from paxiom.spec.abstract.abstractions import ABSTRACTIONS
from paxiom.spec.logic.abstraction import Abstraction
from paxiom.spec.logic.formulas import disjunction
from support.helpers.findings import findings_of
from support.models.from_functions import invariant
from support.models.one_leader import Election, RiggedElection, Server, Usurping, electing

pytestmark = pytest.mark.usefixtures("plain_first")

VIOLATED = Verdict.VIOLATED
VACUOUS = Verdict.VACUOUS
INCOMPLETE = Verdict.INCOMPLETE

REFINES = "the code refines the spec"
SAFE = "the spec is safe"
AXIOMS = "the axioms of the spec hold"
OWN = "the model's own properties hold"
ROWS = "the cheap rows of the suite hold"
LARGER = "the code is safe with more nodes"

NEVER_BAD = invariant(lambda state: state != "bad")


def verified(model: Model | Callable[..., Model], **options: Any) -> Report:
    return verify(model, **{"cross_check": False, "workers": 1, **options})


def broken_links(report: Report) -> dict[str, Verdict]:
    return {link.name: link.verdict for link in report.parts if not link}


def assert_broken_only_at(link: str, verdict: Verdict, report: Report) -> None:
    assert broken_links(report) == {link: verdict}
    assert report.verdict is verdict


# --- the code refines the spec -----------------------------------------------------------------


class FirstLeads(Node):
    """Existing code, in which only the first node ever leads."""

    def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: None) -> None:
        self.may_lead = name == nodes[0]

    def timers(self) -> tuple[str, ...]:
        return ("lead",) if self.may_lead else ()

    def fire(self, timer: str) -> None:
        self.may_lead = False
        self.emit(Lead(1))


def test_no_link_builds_on_an_inexact_search() -> None:
    @suite("--servers 1")
    def model(servers: int = 2) -> Model:
        return electing(Objects(FirstLeads, node_ids(servers)), NEVER_BAD)

    report = verified(model)

    assert broken_links(report) == {REFINES: INCOMPLETE, OWN: INCOMPLETE, ROWS: INCOMPLETE}
    assert report.verdict is INCOMPLETE


# --- the spec is safe --------------------------------------------------------------------------


class TwoWins(Election):
    """Has an impossible scenario."""

    @scenario("win", "win")
    def won_twice(self, n: Server) -> Formula:
        return self.leader(n)


@pytest.mark.parametrize(("spec", "verdict"), [(RiggedElection, VIOLATED), (TwoWins, VACUOUS)])
def test_the_proof_of_the_spec_can_break_the_chain(spec: type[Spec], verdict: Verdict) -> None:
    assert_broken_only_at(SAFE, verdict, verified(electing(Usurping(), spec=spec)))


def test_by_default_cvc5_must_confirm_the_proof(monkeypatch: pytest.MonkeyPatch) -> None:
    pytest.importorskip("cvc5")
    monkeypatch.setattr(proving, "prove_with_cvc5", lambda *_: SatResult.UNKNOWN)

    assert_broken_only_at(SAFE, INCOMPLETE, verified(electing(Usurping()), cross_check=None))


# --- the axioms of the spec hold ---------------------------------------------------------------


class SeveralServers(Election):
    """Assumes a second server by the last guard of initial(), and has no axiom."""

    def initial(self, m: Server, n: Server) -> Action:
        return when(~self.leader(m), m != n).then(self.leader.becomes(lambda _: FALSE))


def test_a_guard_of_initial_that_excludes_an_instance_breaks_the_chain() -> None:
    assert_broken_only_at(AXIOMS, INCOMPLETE, verified(electing(Usurping(), spec=SeveralServers)))


class Appointed(Election):
    """Assumes that some server is eligible, and also that every server is."""

    eligible: Rigid[Server]

    @axiom
    def some_are_eligible(self) -> Formula:
        return exists(Server, self.eligible)

    @axiom
    def all_are_eligible(self) -> Formula:
        return forall(Server, self.eligible)


def appointing(*, ineligible_at: int) -> Callable[..., Model]:
    """Return a model function that violates the second axiom with just one number of nodes."""

    def model(nodes: int = 2) -> Model:
        names = node_ids(nodes)
        eligible = names[:1] if nodes == ineligible_at else names
        rigid = {"eligible": [(name,) for name in eligible]}
        return electing(Usurping(names), spec=Appointed, rigid=rigid)

    return model


def test_a_model_that_violates_an_axiom_refines_nothing() -> None:
    report = verified(appointing(ineligible_at=2))

    assert broken_links(report) == {REFINES: VIOLATED, AXIOMS: INCOMPLETE}
    assert report.verdict is VIOLATED


@pytest.mark.parametrize("nodes", [3, 4])
def test_an_axiom_that_is_false_at_one_larger_size_breaks_the_chain(nodes: int) -> None:
    assert_broken_only_at(AXIOMS, INCOMPLETE, verified(appointing(ineligible_at=nodes)))


class FewServers(Election):
    """Its two axioms allow only two servers, though either alone allows any number."""

    eligible: Rigid[Server]

    @axiom
    def all_are_eligible(self) -> Formula:
        return forall(Server, self.eligible)

    @axiom
    def at_most_two_are_eligible(self, a: Server, b: Server, c: Server) -> Formula:
        some_are_equal = disjunction(*(x == y for x, y in combinations((a, b, c), 2)))
        return ~(self.eligible(a) & self.eligible(b) & self.eligible(c)) | some_are_equal


def test_axioms_that_limit_a_sort_only_together_break_the_chain() -> None:
    code = Usurping()
    model = electing(code, spec=FewServers, rigid={"eligible": [(x,) for x in code.nodes]})

    assert_broken_only_at(AXIOMS, INCOMPLETE, verified(model))


class Supported(Election):
    """The supporters of each server are a quorum."""

    supports: Rigid[Server, Server]

    @axiom(because="majorities intersect")
    def supporters_intersect(self, a: Server, b: Server) -> Formula:
        return exists(Server, lambda n: self.supports(n, a) & self.supports(n, b))


def supported(*supporters: str) -> Model:
    code = Usurping()
    supports = [(NodeId(supporter), node) for supporter in supporters for node in code.nodes]
    return electing(code, spec=Supported, rigid={"supports": supports})


def test_an_axiom_is_no_better_than_its_theorem(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without its hypothesis, the theorem says that any two sets intersect."""
    name = "majorities intersect"
    monkeypatch.setitem(THEOREMS, name, replace(THEOREMS[name], hypotheses=()))

    assert_broken_only_at(AXIOMS, VIOLATED, verified(supported("n1", "n2")))


def test_an_axiom_whose_theorem_is_undecided_breaks_the_chain(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    model = supported("n1", "n2")
    assert verified(model).verdict is Verdict.HOLDS

    monkeypatch.setattr(quorum_solving, "satisfiability", lambda *_: SatResult.UNKNOWN)

    assert_broken_only_at(AXIOMS, INCOMPLETE, verified(model))


def test_a_true_axiom_needs_quorums_that_satisfy_its_theorem() -> None:
    """The only quorum intersects itself, but one of two nodes is no majority."""
    assert_broken_only_at(AXIOMS, INCOMPLETE, verified(supported("n1")))


# --- the spec refines a more abstract one ------------------------------------------------------


def test_a_spec_that_does_not_refine_its_abstraction_breaks_the_chain(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The initial states correspond, but the mapping claims that winning is a stuttering step."""
    spec = Election()
    mapping = Abstraction(spec.system, (spec.leader.becomes(spec.leader),), steps={})
    monkeypatch.setitem(SPECS, "paxos", Election)
    monkeypatch.setitem(ABSTRACTIONS, "paxos", lambda: mapping)

    assert_broken_only_at("the spec refines Election", VIOLATED, verified(electing(Usurping())))


# --- the model's own properties hold -----------------------------------------------------------


@reachable(Subject.NODE)
def resigns(state: str) -> bool:
    """A leader resigns, which none does."""
    return state == "resigned"


@pytest.mark.parametrize(
    ("own", "verdict"), [(invariant(lambda state: state != "leader"), VIOLATED), (resigns, VACUOUS)]
)
def test_a_property_of_the_model_can_break_the_chain(own: Any, verdict: Verdict) -> None:
    assert_broken_only_at(OWN, verdict, verified(electing(Usurping(), own)))


def test_a_finding_about_a_property_of_the_model_is_one_of_the_chain() -> None:
    @always(Subject.NODE)
    def misspelt(state: str) -> bool:
        return state != "laeder" or len(state) > 1

    report = verified(electing(Usurping(), misspelt))

    assert report.verdict is Verdict.VACUOUS
    assert "which no state has held" in " ".join(findings_of(report).values())


# --- the cheap rows of the suite hold ----------------------------------------------------------


@dataclass(frozen=True)
class Dithering(Usurping):
    """The leader takes ``delay`` further steps."""

    delay: int = 0

    def timers(self, state: str) -> tuple[str, ...]:
        is_dithering = state.startswith("leader") and state.count(".") < self.delay
        return ("dither",) if is_dithering else super().timers(state)

    def fire(self, state: str, timer: str) -> Step[str]:
        return Step(f"{state}.") if timer == "dither" else super().fire(state, timer)


@pytest.mark.parametrize(
    ("row", "verdict"),
    [("--candidates 2", VIOLATED), ("--delay 50", INCOMPLETE)],
)
def test_a_later_row_of_the_suite_can_break_the_chain(row: str, verdict: Verdict) -> None:
    @suite("--delay 1", row)
    def model(candidates: int = 1, delay: int = 0) -> Model:
        return electing(Dithering(candidates=candidates, delay=delay))

    assert_broken_only_at(ROWS, verdict, verified(model, reference=True, max_states=20))


def test_rows_that_all_miss_a_goal_break_the_chain() -> None:
    @suite("--candidates 0")
    def model(candidates: int = 1) -> Model:
        return electing(Usurping(candidates=candidates))

    assert_broken_only_at(ROWS, VACUOUS, verified(model))


def test_a_rejected_row_is_a_finding_of_the_chain(monkeypatch: pytest.MonkeyPatch) -> None:
    @suite("--servers 1", "--servers 3")
    def model(servers: int = 2) -> Model:
        if servers == 3:
            raise ModelError("too many servers")
        return electing(Usurping(node_ids(servers)))

    monkeypatch.setattr(Target, "is_changed", True)  # as with --mutant, which may reject a row

    report = verified(model)

    assert report.verdict is Verdict.VACUOUS
    assert "too many servers" in " ".join(findings_of(report).values())


# --- the code is safe with more nodes ----------------------------------------------------------


@pytest.mark.parametrize("size", [3, 4])
def test_a_violation_at_one_larger_size_breaks_the_chain(size: int) -> None:
    """Only the refinement is violated, although the model has a property of its own."""

    def model(nodes: int = 2) -> Model:
        return electing(Usurping(node_ids(nodes), 2 if nodes == size else 1), NEVER_BAD)

    assert_broken_only_at(LARGER, VIOLATED, verified(model))


def test_interrupted_walks_at_the_last_size_break_the_chain() -> None:
    class Interrupted(Usurping):
        def fire(self, state: str, timer: str) -> Step[str]:
            if len(self.nodes) == 4:
                raise KeyboardInterrupt
            return super().fire(state, timer)

    def model(nodes: int = 2) -> Model:
        return electing(Interrupted(node_ids(nodes)))

    assert_broken_only_at(LARGER, INCOMPLETE, verified(model))

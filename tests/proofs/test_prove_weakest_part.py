"""The verdict of ``prove`` is that of its weakest part, even if all parts before it are proved."""

from dataclasses import replace
from typing import Any

import pytest
import z3

from paxiom import Report, Verdict, check, prove
from paxiom.logic import (
    Action,
    Formula,
    Relation,
    Rigid,
    Sort,
    Spec,
    action,
    axiom,
    invariant,
    reachable,
    safety,
    when,
)
from paxiom.model_check.refinement.spec_model import spec_model
from paxiom.model_check.verification import proofs
from paxiom.proofs import cross_check
from paxiom.proofs import prove as proving
from paxiom.proofs.solving import SatResult, SolverLimits, SolverResult, satisfiable
from paxiom.spec.logic.structure import Scope
from support.helpers.findings import findings_of
from support.models.one_leader import Election, Server

VIOLATED = Verdict.VIOLATED
VACUOUS = Verdict.VACUOUS
INCOMPLETE = Verdict.INCOMPLETE


def failed_parts(report: Report) -> dict[str, Verdict]:
    return {part.name: part.verdict for part in report.parts if not part}


class Resigning(Election):
    """Is proved, and has a second action."""

    @action
    def resign(self, retiree: Server) -> Action:
        return when().then(self.leader.remove(retiree))


class Leaderless(Election):
    """Its invariant holds initially, but is not inductive."""

    @invariant
    def nobody_leads(self, n: Server) -> Formula:
        return ~self.leader(n)


class Tautologous(Election):
    """Its second safety property cannot be violated."""

    @safety
    def trivial(self, n: Server) -> Formula:
        return self.leader(n) | ~self.leader(n)


class WonTwice(Election):
    """Its second scenario is impossible."""

    @reachable("win")
    def won(self, n: Server) -> Formula:
        return self.leader(n)

    @reachable("win", "win")
    def won_twice(self, n: Server) -> Formula:
        return self.leader(n)


class Excluding(Election):
    """An axiom disables its second action."""

    banned: Rigid[Server]

    @axiom
    def nobody_is_banned(self, n: Server) -> Formula:
        return ~self.banned(n)

    @action
    def depose(self, n: Server) -> Action:
        return when(self.banned(n)).then(self.leader.remove(n))


@pytest.mark.parametrize(
    ("spec", "part", "verdict"),
    [
        (Leaderless, "win: nobody leads", VIOLATED),
        (Tautologous, "possible: a state that violates trivial", VACUOUS),
        (WonTwice, "possible: reachable: won twice", VACUOUS),
        (Excluding, "possible: depose changes something", VACUOUS),
    ],
)
def test_a_later_part_decides_the_verdict(spec: type[Spec], part: str, verdict: Verdict) -> None:
    report = prove(spec(), workers=1)

    assert failed_parts(report) == {part: verdict}
    assert report.verdict is verdict


@pytest.mark.parametrize(("spec", "verdict"), [(Leaderless, VIOLATED), (Tautologous, VACUOUS)])
def test_a_later_spec_decides_the_verdict(spec: type[Spec], verdict: Verdict) -> None:
    report = prove(Election(), spec(), workers=1)

    assert [part.verdict for part in report.parts] == [Verdict.PROVED, verdict]
    assert report.verdict is verdict


# --- solvers that give up or disagree ----------------------------------------------------------


def test_a_query_that_z3_cannot_decide_proves_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Z3 gives up on whatever mentions the last action of the last spec."""
    check = z3.Solver.check

    def giving_up(solver: z3.Solver, *assumptions: Any) -> Any:
        return z3.unknown if "retiree" in solver.sexpr() else check(solver, *assumptions)

    monkeypatch.setattr(z3.Solver, "check", giving_up)

    report = prove(Election(), Resigning(), workers=1)

    assert failed_parts(report.parts[1]) == {
        "resign: one leader": INCOMPLETE,
        "possible: resign changes something": INCOMPLETE,
    }
    assert report.verdict is INCOMPLETE


def test_an_audit_that_z3_cannot_finish_is_incomplete(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(proofs, "LIMITS", SolverLimits(resources=1))

    report = prove(Election(), audit=True, workers=1)

    assert report["audit of guard win[1]"].verdict is INCOMPLETE


DOUBTS = [(SatResult.SAT, VIOLATED), (SatResult.UNKNOWN, INCOMPLETE)]


@pytest.mark.parametrize(("answer", "verdict"), DOUBTS)
def test_the_last_seed_must_prove_each_obligation_too(
    answer: SatResult, verdict: Verdict, monkeypatch: pytest.MonkeyPatch
) -> None:
    def by_seed(system: Any, formulas: Any, parameters: Any, limits: SolverLimits) -> SolverResult:
        result = satisfiable(system, formulas, parameters, limits)
        return replace(result, answer=answer) if parameters and limits.seed == 2 else result

    monkeypatch.setattr(proving, "satisfiable", by_seed)

    report = prove(Election(), repeats=2, workers=1)

    assert failed_parts(report) == {"win: one leader": verdict}
    assert report.verdict is verdict


@pytest.mark.thorough  # it needs cvc5
@pytest.mark.parametrize(("answer", "verdict"), DOUBTS)
def test_cvc5_must_prove_each_obligation_too(
    answer: SatResult, verdict: Verdict, monkeypatch: pytest.MonkeyPatch
) -> None:
    def doubting(text: str, _: object) -> SatResult:
        return answer if "win: one leader" in text else SatResult.UNSAT

    monkeypatch.setattr(cross_check, "_run_cvc5", doubting)

    report = prove(Election(), cross_check=True, workers=1)

    assert failed_parts(report) == {"win: one leader": verdict}
    assert report.verdict is verdict
    assert report.summary.startswith("1 of 2 obligations proved")


# --- findings, which fail a proof ----------------------------------------------------------------


class Site(Sort):
    """A site."""


class Sloppy(Election):
    """Has three flaws, none of which is in its first sort, axiom or relation."""

    located: Rigid[Server, Site]
    spare: Relation[Server]

    @axiom
    def one_site(self, a: Site, b: Site) -> Formula:
        return a == b

    @axiom(because="majorities intersect")
    def is_located(self, n: Server, site: Site) -> Formula:
        return self.located(n, site)


def test_every_kind_of_caveat_reaches_the_report() -> None:
    report = prove(Sloppy(), workers=1)
    (empty,) = (report[name].summary for name in findings_of(report))
    singleton, miscited = report.warnings

    assert report.verdict is Verdict.VACUOUS
    assert empty.startswith("spare is always empty")
    assert singleton.endswith("do not allow two elements of Site")
    assert miscited.startswith("because= does not justify the axiom 'is located'")


class Alarmed(Election):
    """Only a violation enables its second action."""

    alarm: Relation[()]

    @action
    def notice(self, m: Server, n: Server) -> Action:
        return when(self.leader(m), self.leader(n), m != n).then(self.alarm.add())


class WithoutCrashes(Election):
    """Keeps the guard of a variant in which nodes crash."""

    crashed: Relation[Server]

    @action
    def resign(self, n: Server) -> Action:
        return when(~self.crashed(n)).then(self.leader.remove(n))


class NeverCrashes(WithoutCrashes):
    """Its second action needs a relation that nothing fills."""

    @action
    def resign(self, n: Server) -> Action:
        return when(self.crashed(n)).then(self.leader.remove(n))


class NeverTwoCrashes(WithoutCrashes):
    """Its second safety property cannot fail, since nothing fills that relation."""

    @safety
    def one_crash(self, m: Server, n: Server) -> Formula:
        return ~(self.crashed(m) & self.crashed(n) & (m != n))


@pytest.mark.parametrize(
    ("spec", "warning"), [(Alarmed, "idle notice"), (WithoutCrashes, "empty crashed")]
)
def test_a_part_that_is_merely_idle_is_a_warning(spec: type[Spec], warning: str) -> None:
    report = prove(spec(), workers=1)

    assert report.verdict is Verdict.PROVED
    assert [caveat.name for caveat in report.warnings] == [warning]


@pytest.mark.parametrize(
    ("spec", "finding"),
    [
        (NeverCrashes, "empty crashed"),
        (NeverTwoCrashes, "empty crashed"),
        (Tautologous, "possible: a state that violates trivial"),
        (Excluding, "possible: depose changes something"),
    ],
)
def test_each_finding_can_be_accepted(spec: type[Spec], finding: str) -> None:
    assert list(findings_of(prove(spec(), workers=1))) == [finding]
    assert prove(spec(), workers=1, accept=[finding]).verdict is Verdict.PROVED


@pytest.mark.parametrize(
    ("spec", "findings"),
    [(WithoutCrashes, []), (NeverCrashes, ["empty crashed"]), (NeverTwoCrashes, ["empty crashed"])],
)
def test_a_search_of_the_spec_has_the_same_finding(spec, findings):
    report = check(spec_model(Scope(spec().system, {Server: 2}, {}, {})))

    assert list(findings_of(report)) == findings

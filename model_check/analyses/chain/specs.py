"""Prove specs, check the proofs for vacuity, and audit which formulas they need."""

import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TypeVar

from paxiom.model_check.analyses.chain.records import (
    OmissionRecord,
    ProofRecord,
    ProofVerdict,
    SpecProofs,
    VacuityRecord,
)
from paxiom.model_check.explore.progress import CounterFactory
from paxiom.proofs import audit as auditing
from paxiom.proofs import prove as proving
from paxiom.proofs import vacuity
from paxiom.proofs.abstraction import abstraction_obligations
from paxiom.proofs.counterexample import rows_of
from paxiom.proofs.obligations import obligations
from paxiom.proofs.prove import Options, prove, prove_all
from paxiom.proofs.solving import LIMITS, SatResult, in_parallel
from paxiom.spec.logic.abstraction import Abstraction
from paxiom.spec.logic.system import System
from paxiom.spec.logic.text import text

Item = TypeVar("Item")

CROSS_CHECK: Mapping[SatResult | None, ProofVerdict | None] = {
    None: None,
    SatResult.UNSAT: ProofVerdict.PROVED,
    SatResult.SAT: ProofVerdict.REFUTED,
    SatResult.UNKNOWN: ProofVerdict.UNKNOWN,
}
IS_SATISFIABLE = {SatResult.SAT: True, SatResult.UNSAT: False, SatResult.UNKNOWN: None}


def prove_spec(
    name: str,
    system: System,
    options: Options,
    progress: CounterFactory,
    *,
    abstraction: Abstraction | None = None,
    audit: bool = False,
) -> SpecProofs:
    """Prove a spec and check it for vacuity, or prove that it refines ``abstraction``.

    With ``audit``, if all proofs succeed, also determine which formulas they need. After Ctrl-C,
    return the results so far.
    """
    proofs: list[ProofRecord] = []
    checks: list[VacuityRecord] = []
    omissions: list[OmissionRecord] = []
    warnings: list[str] = []
    start, workers = time.perf_counter(), options.workers
    if abstraction:
        goals = tuple(abstraction_obligations(system, abstraction))
        attempts = in_parallel(lambda each: prove(system, each, options), goals, workers)
    else:
        goals, attempts = tuple(obligations(system)), prove_all(system, options)
    complete = True
    try:
        _collect(map(_proof_record, attempts), proofs, progress(name, "obligations"))
        if not abstraction:
            warnings += (*system.warnings, *vacuity.singleton_warnings(system))
            results = vacuity.checks(system, LIMITS, workers)
            _collect(map(_vacuity_record, results), checks, progress(name, "checks"))
        if audit and all(each.holds for each in proofs):
            omitted = map(_omission_record, auditing.audit(system, LIMITS, workers))
            _collect(omitted, omissions, progress(name, "formulas omitted"))
    except KeyboardInterrupt:
        complete = False
    return SpecProofs(
        name=name,
        verdict=_verdict(proofs, checks, omissions, complete=complete),
        obligations=len(goals),
        proved=sum(each.verdict is ProofVerdict.PROVED for each in proofs),
        seconds=round(time.perf_counter() - start, 3),
        seeds=options.seeds,
        cross_check=options.cross_check,
        complete=complete,
        proofs=proofs,
        checks=checks,
        audit=omissions,
        actions=list(system.actions),
        guards=list(map(text, system.initial.guards)),
        warnings=warnings,
    )


def _collect(items: Iterable[Item], results: list[Item], count: Callable[[int], None]) -> None:
    """Append items one by one, so that those found before Ctrl-C are kept."""
    for each in items:
        results.append(each)
        count(len(results))


def _verdict(
    proofs: Sequence[ProofRecord],
    checks: Sequence[VacuityRecord],
    omissions: Sequence[OmissionRecord],
    *,
    complete: bool,
) -> ProofVerdict:
    outcomes = {each.verdict for each in proofs} | {each.cross_check for each in proofs}
    possible = {each.possible for each in checks}
    unexpected = {each.needed for each in omissions if not each.as_declared}
    # If initial() is to blame, the counterexamples may lie in instances that have no behaviour.
    blames_initial = any(each.possible is False and each.reason for each in checks)
    if ProofVerdict.REFUTED in outcomes and not blames_initial:
        return ProofVerdict.REFUTED
    if False in possible:
        return ProofVerdict.VACUOUS
    if unexpected - {None}:
        return ProofVerdict.AUDIT_DIFFERS
    if not complete:
        return ProofVerdict.INTERRUPTED
    unknown = ProofVerdict.UNKNOWN in outcomes or None in possible | unexpected
    return ProofVerdict.UNKNOWN if unknown else ProofVerdict.PROVED


def _proof_record(proof: proving.Proof) -> ProofRecord:
    counterexample = proof.counterexample
    return ProofRecord(
        name=proof.obligation.name,
        verdict=ProofVerdict(proof.outcome),
        cross_check=CROSS_CHECK[proof.cross_check],
        seconds=round(proof.seconds, 3),
        resources=proof.resources,
        seeds=proof.seeds,
        reason=proof.reason,
        cycle=[str(edge) for edge in proof.cycle],
        counterexample=list(rows_of(counterexample)) if counterexample else [],
    )


def _vacuity_record(check: vacuity.Check) -> VacuityRecord:
    trace = list(check.trace.lines()) if check.trace else []
    return VacuityRecord(
        name=check.name, possible=IS_SATISFIABLE[check.answer], trace=trace, reason=check.reason
    )


def _omission_record(omission: auditing.Omission) -> OmissionRecord:
    return OmissionRecord(
        kind=omission.kind,
        name=omission.name,
        formula=omission.formula,
        needed=IS_SATISFIABLE[omission.answer],
        as_declared=omission.as_declared,
        breaks=omission.breaks,
    )

"""Find which guards, axioms and invariants the proofs need, by omitting each in turn.

A proof counts as broken only if there is a counterexample; an ``unknown`` result does not count. A
guard that no proof needs may still be part of the protocol: a spec lists such guards in
``unneeded``, and the audit fails if the list is wrong. Axioms and invariants that no proof needs
are reported, and are not an error.

After a formula is omitted, only the proofs whose unsat core contains that formula are repeated.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from paxiom.proofs.cross_check import unsat_core
from paxiom.proofs.finite import possible
from paxiom.proofs.obligations import Obligation, guards, obligations
from paxiom.proofs.solving import LIMITS, SatResult, SolverLimits, in_parallel
from paxiom.spec.logic.system import System
from paxiom.spec.logic.text import text


@dataclass(frozen=True)
class Omission:
    """A formula that was omitted, and whether a proof breaks."""

    kind: str  # guard, axiom, safety or invariant
    name: str  # the name of the formula; for a guard, its action and index, as in "cast[1]"
    formula: str
    source: str  # the formula's label in Obligation.sources
    unneeded: bool = False  # whether the spec lists it as unneeded
    answer: SatResult = SatResult.UNKNOWN  # SAT if a proof breaks
    breaks: str = ""  # the first obligation with a counterexample

    @property
    def as_declared(self) -> bool:
        """Whether the result agrees with ``unneeded``; always true for anything but a guard."""
        expected = SatResult.UNSAT if self.unneeded else SatResult.SAT
        return self.kind != "guard" or self.answer is expected


def audit(
    system: System, limits: SolverLimits = LIMITS, workers: int | None = None
) -> Iterator[Omission]:
    """Omit each guard, axiom and invariant in turn, and yield the effect on the proofs."""

    def with_core(obligation: Obligation) -> tuple[Obligation, frozenset[str]]:
        core = unsat_core(system, obligation, limits)
        return obligation, frozenset(
            obligation.sources if core is None else [source for source, _ in core]
        )

    proofs = tuple(in_parallel(with_core, obligations(system), workers))

    def reprove(omission: Omission) -> Omission:
        answer = SatResult.UNSAT
        for obligation, core in proofs:
            is_own_goal = omission.source == f"invariant {obligation.formula}"
            if omission.source in core and not is_own_goal:
                result = _check_without(system, obligation, omission.source, limits)
                if result is SatResult.SAT:
                    return replace(omission, answer=result, breaks=obligation.name)
                answer = SatResult.UNKNOWN if result is SatResult.UNKNOWN else answer
        return replace(omission, answer=answer)

    yield from in_parallel(reprove, _omissions(system), workers)


def _omissions(system: System) -> Iterator[Omission]:
    for action in (system.initial, *system.actions.values()):
        for number, (source, guard) in enumerate(guards(action).items(), start=1):
            name = f"{action.name}[{number}]"
            unneeded = number in action.unneeded
            yield Omission("guard", name, text(guard), source, unneeded)
    for kind, source_kind, formulas in (
        ("axiom", "axiom", system.axioms),
        ("safety", "invariant", system.safety),
        ("invariant", "invariant", system.invariants),
    ):
        for name, formula in formulas.items():
            yield Omission(kind, name, text(formula), f"{source_kind} {name}")


def _check_without(
    system: System, obligation: Obligation, source: str, limits: SolverLimits
) -> SatResult:
    """Check whether an obligation has a counterexample without the assumption ``source``."""
    sources = zip(obligation.sources, obligation.given, strict=True)
    given = (formula for name, formula in sources if name != source)
    return possible(system, (*given, ~obligation.goal), obligation.parameters, limits)

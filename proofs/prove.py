"""Proofs that the inductive formulas of a spec hold in every reachable state, for any size.

Only ``unsat`` counts as a proof. If Z3 returns ``unknown``, small structures are searched for a
counterexample.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import StrEnum

from paxiom.proofs.counterexample import Counterexample, counterexample
from paxiom.proofs.cross_check import prove_with_cvc5
from paxiom.proofs.epr import Edge, cycle
from paxiom.proofs.obligations import Obligation, obligations
from paxiom.proofs.solving import LIMITS, SatResult, SolverLimits, in_parallel, satisfiable
from paxiom.spec.logic.system import System


class ProofOutcome(StrEnum):
    """The result for an obligation."""

    PROVED = "proved"
    REFUTED = "refuted"  # by a counterexample to induction, or by a solver's "sat"
    UNKNOWN = "unknown"


@dataclass(frozen=True, eq=False)
class Proof:
    """The attempt to prove an obligation."""

    obligation: Obligation
    outcome: ProofOutcome
    seconds: float
    resources: int  # units of Z3's rlimit
    reason: str = ""  # why the outcome is unknown
    cycle: tuple[Edge, ...] = ()  # of the quantifier alternation graph: none if in EPR
    counterexample: Counterexample | None = None
    cross_check: SatResult | None = None  # cvc5's result, if it was used
    seeds: int = 0  # further seeds with which it was proved as well

    @property
    def holds(self) -> bool:
        """Whether every solver that was used proved it."""
        return self.outcome is ProofOutcome.PROVED and self.cross_check in (None, SatResult.UNSAT)

    def __bool__(self) -> bool:
        return self.holds


@dataclass(frozen=True)
class Options:
    """Options of the proofs."""

    limits: SolverLimits = LIMITS
    cross_check: bool = False  # check each proof with cvc5
    seeds: int = 0  # number of further seeds to prove each with
    workers: int | None = None


def prove_all(system: System, options: Options | None = None) -> Iterator[Proof]:
    """Prove all obligations, in the order of the spec."""
    how = options or Options()
    yield from in_parallel(
        lambda each: prove(system, each, how), tuple(obligations(system)), how.workers
    )


def prove(system: System, obligation: Obligation, options: Options | None = None) -> Proof:
    """Try to prove one obligation with Z3, for sorts of any size.

    Args:
        system: The ``system`` of a :class:`~paxiom.logic.Spec`.
        obligation: One of its :func:`~paxiom.logic.obligations`.
        options: The resource limit, further random seeds, and whether to cross-check with cvc5.

    Returns:
        A result that is true only if the obligation was proved. Its ``outcome`` is "proved",
        "refuted" or "unknown". If Z3 finds a small counterexample to induction, it is in
        ``counterexample``.

    Example:
        >>> from paxiom.logic import obligations, prove
        >>> from paxiom.spec.abstract.consensus import Consensus
        >>> system = Consensus().system
        >>> all(prove(system, each) for each in obligations(system))
        True
    """
    how = options or Options()
    made = _by_z3(system, obligation, how.limits)
    made = replace(made, cycle=cycle(system, obligation))
    for seed in range(how.limits.seed + 1, how.limits.seed + how.seeds + 1):
        if made.outcome is not ProofOutcome.PROVED:
            return made
        again = _by_z3(system, obligation, replace(how.limits, seed=seed))
        if again.outcome is ProofOutcome.PROVED:
            made = replace(made, seeds=made.seeds + 1)
        else:
            reason = f"with seed {seed}: {again.reason or again.outcome}"
            return replace(made, outcome=again.outcome, reason=reason)
    if how.cross_check and made.outcome is ProofOutcome.PROVED:
        return replace(made, cross_check=prove_with_cvc5(system, obligation, how.limits))
    return made


def _by_z3(system: System, obligation: Obligation, limits: SolverLimits) -> Proof:
    formulas = (*obligation.given, ~obligation.goal)
    checked = satisfiable(system, formulas, obligation.parameters, limits)
    outcome = {
        SatResult.UNSAT: ProofOutcome.PROVED,
        SatResult.SAT: ProofOutcome.REFUTED,
        SatResult.UNKNOWN: ProofOutcome.UNKNOWN,
    }[checked.answer]
    made = Proof(obligation, outcome, checked.seconds, checked.resources, checked.reason)
    if outcome is ProofOutcome.PROVED:
        return made
    found = counterexample(system, obligation, limits)
    if found is None:
        return made
    return replace(made, outcome=ProofOutcome.REFUTED, reason="", counterexample=found)

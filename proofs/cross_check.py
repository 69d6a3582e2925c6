"""Cross-checking of proofs with cvc5, through SMT-LIB.

cvc5 receives only the assumptions in Z3's unsat core. This is sound, because a goal that follows
from a subset of the assumptions follows from all of them. Z3 selects the assumptions, but the proof
is cvc5's own.
"""

from collections.abc import Sequence

import z3

from paxiom.proofs.epr import cycle
from paxiom.proofs.lowering import Lowering
from paxiom.proofs.obligations import Obligation
from paxiom.proofs.solving import (
    LIMITS,
    SatResult,
    SolverLimits,
    SolverResult,
    check_sat,
    new_solver,
    with_restarts,
)
from paxiom.spec.logic.formulas import And, Formula, operands
from paxiom.spec.logic.system import System

# The cvc5 strategies to try in turn, with their resource limits. Each of the two strategies is
# about twenty times faster than the other on some obligations, so both get a small limit first.
STRATEGIES = (
    ("enum-inst", 30_000),
    ("finite-model-find", 300_000),
    ("enum-inst", 300_000),
    ("finite-model-find", 2_000_000),
    ("enum-inst", 2_000_000),
)


def prove_with_cvc5(
    system: System, obligation: Obligation, limits: SolverLimits = LIMITS
) -> SatResult:
    """Prove an obligation with cvc5 from the assumptions that Z3 uses."""
    core = unsat_core(system, obligation, limits)
    if core is None:
        return SatResult.UNKNOWN
    return by_cvc5(smtlib(system, obligation, [formula for _, formula in core]))


def unsat_core(
    system: System, obligation: Obligation, limits: SolverLimits = LIMITS
) -> list[tuple[str, Formula]] | None:
    """Return the assumptions in Z3's unsat core with their sources, or None if the proof fails."""
    if obligation.is_trivial:
        sources = zip(obligation.sources, obligation.given, strict=True)
        return [next((source, given) for source, given in sources if given is obligation.goal)]
    parts = {
        f"given!{number}": part
        for number, part in enumerate(
            (source, part)
            for source, given in zip(obligation.sources, obligation.given, strict=True)
            for part in operands(And, given)
        )
    }
    used: set[str] = set()

    def attempt(share: SolverLimits) -> SolverResult:
        lowering = Lowering(system)
        constants = lowering.constants(obligation.parameters)
        solver = new_solver(lowering.context, share)
        solver.set("unsat_core", True)  # noqa: FBT003 - Z3 takes a name and a value
        for name, (_, part) in parts.items():
            solver.assert_and_track(lowering.lower(part, constants), name)
        solver.add(z3.Not(lowering.lower(obligation.goal, constants)))
        result = check_sat(solver)
        if result.answer is SatResult.UNSAT:
            used.update(map(str, solver.unsat_core()))
        return result

    result = with_restarts(attempt, limits) if cycle(system, obligation) else attempt(limits)
    if result.answer is not SatResult.UNSAT:
        return None
    return [part for name, part in parts.items() if name in used]


def smtlib(system: System, obligation: Obligation, given: Sequence[Formula] | None = None) -> str:
    """Return an obligation in SMT-LIB; the answer ``unsat`` proves it."""
    lowering = Lowering(system)
    constants = lowering.constants(obligation.parameters)
    solver = z3.Solver(ctx=lowering.context)
    hypotheses = obligation.given if given is None else given
    for formula in hypotheses:
        solver.add(lowering.lower(formula, constants))
    solver.add(z3.Not(lowering.lower(obligation.goal, constants)))
    lines = solver.to_smt2().splitlines()
    body = [line for line in lines if line and not line.startswith((";", "(set-info"))]
    heading = f"; {system.name}, {obligation.name}: proved by the answer unsat"
    return "\n".join([heading, "(set-logic UF)", *body, ""])


def by_cvc5(text: str) -> SatResult:
    """Solve SMT-LIB text with cvc5."""
    for strategy, resources in STRATEGIES:
        answer = _run_cvc5(text, {strategy: "true", "rlimit": str(resources)})
        if answer is not SatResult.UNKNOWN:
            return answer
    return SatResult.UNKNOWN


def _run_cvc5(text: str, options: dict[str, str]) -> SatResult:
    import cvc5  # noqa: PLC0415 - an optional dependency

    manager = cvc5.TermManager()
    solver = cvc5.Solver(manager)
    for name, value in options.items():
        solver.setOption(name, value)
    parser = cvc5.InputParser(solver)
    parser.setStringInput(cvc5.InputLanguage.SMT_LIB_2_6, text, "obligation")
    symbols = parser.getSymbolManager()
    answer = ""
    while not (command := parser.nextCommand()).isNull():
        answer = command.invoke(solver, symbols).strip() or answer
    return SatResult(answer) if answer in ("sat", "unsat") else SatResult.UNKNOWN

"""Outside EPR, Z3 is restarted with several seeds, within one resource limit."""

from dataclasses import replace
from typing import Any

import pytest
import z3

from paxiom.proofs import cross_check, solving
from paxiom.proofs.obligations import obligations
from paxiom.proofs.prove import Options, Proof, ProofOutcome, prove
from paxiom.proofs.solving import SatResult, SolverLimits, SolverResult, with_restarts
from paxiom.spec.logic.system import Spec
from support.models.broken_specs import Endless, Lock


def schedule(limits: SolverLimits) -> list[SolverLimits]:
    """Return the attempts at a query that is never answered."""
    made = []

    def attempt(share: SolverLimits) -> SolverResult:
        made.append(share)
        return SolverResult(SatResult.UNKNOWN, 1.0, share.resources)

    assert with_restarts(attempt, limits).answer is SatResult.UNKNOWN
    return made


@pytest.mark.parametrize("resources", [1, 16, 33, 20_000_000])
def test_the_attempts_share_the_limit(resources: int) -> None:
    shares = [each.resources for each in schedule(SolverLimits(resources))]

    assert sum(shares) == resources
    assert min(shares) > 0  # to Z3, 0 means no limit


def test_another_seed_repeats_no_attempt() -> None:
    made = [each for seed in range(3) for each in schedule(SolverLimits(seed=seed))]

    assert len(set(made)) == len(made)


@pytest.mark.parametrize(
    "last",
    [
        SolverResult(SatResult.UNSAT, 2.0, 100),
        SolverResult(SatResult.SAT, 2.0, 100),
        SolverResult(SatResult.UNKNOWN, 2.0, 100, interrupted=True),
    ],
)
def test_only_an_answer_or_an_interrupt_ends_the_restarts(last: SolverResult) -> None:
    results = iter([SolverResult(SatResult.UNKNOWN, 1.0, 7, "gave up early"), last])
    total = with_restarts(lambda _: next(results), SolverLimits(3_200))

    assert total == replace(last, seconds=3.0, resources=107)


@pytest.fixture
def attempts(monkeypatch: pytest.MonkeyPatch) -> list[SolverLimits]:
    """Record the limits of each solver that looks for a proof or an unsat core."""
    made = []
    new_solver = solving.new_solver

    def recording(context: z3.Context, limits: SolverLimits) -> Any:
        made.append(limits)
        return new_solver(context, limits)

    monkeypatch.setattr(solving, "new_solver", recording)
    monkeypatch.setattr(cross_check, "new_solver", recording)
    return made


def prove_a_step(spec: Spec, limits: SolverLimits) -> Proof:
    step = next(each for each in obligations(spec.system) if each.action)
    return prove(spec.system, step, Options(limits))


def test_in_epr_one_attempt_has_the_whole_limit(attempts: list[SolverLimits]) -> None:
    limits = SolverLimits(100_000, seed=3)

    assert prove_a_step(Lock(), limits)
    assert attempts == [limits]


@pytest.mark.thorough
def test_restarts_are_deterministic_and_limited(attempts: list[SolverLimits]) -> None:
    proof = prove_a_step(Endless(), SolverLimits(50_000))

    assert proof.outcome is ProofOutcome.UNKNOWN
    assert len({each.seed for each in attempts}) > 1
    assert proof.resources == pytest.approx(50_000, rel=0.05)  # Z3 stops a little late
    assert proof.resources == prove_a_step(Endless(), SolverLimits(50_000)).resources


@pytest.mark.thorough
def test_the_search_for_an_unsat_core_restarts_too(attempts: list[SolverLimits]) -> None:
    system = Endless().system
    (step,) = (each for each in obligations(system) if each.action)

    assert cross_check.unsat_core(system, step, SolverLimits(20_000)) is None
    assert len({each.seed for each in attempts}) > 1


def test_z3_is_not_called_after_an_interrupt(monkeypatch: pytest.MonkeyPatch) -> None:
    calls = []
    check = z3.Solver.check

    def interrupted(solver: z3.Solver) -> Any:
        calls.append(solver)
        answer = check(solver)
        solving.interrupt_solvers()
        return answer

    monkeypatch.setattr(z3.Solver, "check", interrupted)

    assert prove_a_step(Endless(), SolverLimits(50_000)).outcome is ProofOutcome.UNKNOWN
    assert len(calls) == 1

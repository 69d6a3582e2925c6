"""Helpers that compare the two explorers on a model, or assert that it holds."""

from typing import Any

from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options, Reduction
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Result, Verdict
from paxiom.model_check.model.model import Model


def summary(result: Result) -> dict[str, Any]:
    """Return the fields of a result on which the two explorers must agree."""
    violation = result.violation
    return {
        "verdict": result.verdict,
        "states": result.states,
        "transitions": result.transitions,
        "depth": result.depth,
        "actions": result.actions,
        "pruned": result.pruned,
        "examples": result.examples,
        "warnings": result.warnings,
        "violated": violation.name if violation else None,
        "length": len(violation.trace) if violation else None,
    }


def by_engine(model: Model, **options: Any) -> Result:
    """Check a model, and assert that the engine did it."""
    result = search(model, Options(plain_first=False, **options))

    assert result.explorer == "engine"
    return result


def exhausted(result: Result) -> bool:
    """Whether the search finished without reaching a limit."""
    return not result.stopped


def no_violation(result: Result) -> bool:
    """Whether the search finished without a violation; examples may be out of bounds."""
    return result.verdict in (Verdict.HOLDS, Verdict.VACUOUS)


def both_hold(model: Model, max_states: int | None = None) -> None:
    """Assert that the reference explorer finds no violation, and that the engine agrees."""
    oracle = reference.explore(model, Options(max_states=max_states, reduce=False))

    assert no_violation(oracle)
    assert summary(explore(model, Options(symmetry=False, reduce=False))) == summary(oracle)


def holds(model: Model) -> int:
    """Assert that the model holds and has its examples; return the number of states."""
    result = explore(model, Options(reduce=False))

    assert no_violation(result)
    assert all(result.examples.values())
    return result.states


def obstacle(result: Result, reduction: Reduction) -> str:
    """Return why the plan of a search left a reduction off."""
    assert result.plan
    return result.plan.obstacles[reduction]

"""Comparing two explorers on one model, and checks of a search that should hold."""

from typing import Any

from paxiom.model_check.explore import reference
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.result import Result, Verdict
from paxiom.model_check.model.model import Model


def essence(result: Result) -> dict[str, Any]:
    """All that two explorers must agree on."""
    violation = result.violation
    return {
        "verdict": result.verdict,
        "states": result.states,
        "transitions": result.transitions,
        "depth": result.depth,
        "actions": result.actions,
        "pruned": result.pruned,
        "examples": result.examples,
        "deadlocks": result.deadlocks,
        "warnings": result.warnings,
        "violated": violation.name if violation else None,
        "length": len(violation.trace) if violation else None,
    }


def exhausted(result: Result) -> bool:
    """Whether the search got to its end."""
    return result.verdict is not Verdict.INCOMPLETE


def stands(result: Result) -> bool:
    """Whether all states were visited and no property falls; small bounds may not reach all."""
    return result.verdict in (Verdict.HOLDS, Verdict.UNREACHED)


def both_hold(model: Model, max_states: int | None = None) -> None:
    """Check that no property fails, by the reference explorer within limits and by the engine."""
    oracle = reference.explore(model, max_states=max_states)

    assert stands(oracle)
    assert essence(explore(model, symmetry=False, reduce=False)) == essence(oracle)


def holds(model: Model) -> int:
    """Check that it holds and has steps; return the number of states."""
    result = explore(model, reduce=False)

    assert stands(result)
    assert all(result.examples.values())
    return result.states

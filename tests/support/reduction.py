"""What a reduced search must agree on with a whole one."""

from typing import Any

from paxiom.model_check.explore.result import Result


def telling(result: Result) -> dict[str, Any]:
    """Return all that a reduced search must agree on with a whole one."""
    violation = result.violation
    return {
        "verdict": result.verdict,
        "violated": violation.name if violation else None,
        "length": len(violation.trace) if violation else None,
        "examples": result.examples,
        "warnings": result.warnings,
    }


def coverage(result: Result) -> set[str]:
    """Return the kinds of steps and faults that were taken, and the bounds that cut steps off."""
    return {kind for action in result.actions for kind in action.split(", ")} | set(result.pruned)

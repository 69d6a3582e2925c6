"""The results that partial-order reduction must preserve."""

from typing import Any

from paxiom.model_check.explore.result import Result


def preserved(result: Result) -> dict[str, Any]:
    """Return the fields on which a reduced and an unreduced search must agree."""
    violation = result.violation
    return {
        "verdict": result.verdict,
        "violated": violation.name if violation else None,
        "length": len(violation.trace) if violation else None,
        "examples": result.examples,
        "warnings": result.warnings,
    }


def coverage(result: Result) -> set[str]:
    """Return the actions and faults that were covered, and the bounds that pruned steps."""
    return {kind for action in result.actions for kind in action.split(", ")} | set(result.pruned)

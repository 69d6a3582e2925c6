"""Search from a given state for the nearest violation, or witness of a reachability property."""

from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.report.viewer.nearest import nearest
from paxiom.model_check.report.viewer.session import Path, Session


class GoalError(UserError):
    """The goal of a search is not a property of the model."""


def goals(model: Model) -> list[str]:
    """Return the names of the properties that can be search goals."""
    return [*(prop.name for prop in model.properties), RAISED]


def find(session: Session, goal: str, start: Path) -> tuple[str, list[int] | None]:
    """Return the outcome of a search from the end of ``start``, and the path to the goal."""
    prop = next((each for each in session.model.properties if each.name == goal), None)
    if prop is None and goal != RAISED:
        raise GoalError(f"{session.model.name} has no property {goal!r}")
    state = session.end(start)
    if state is None:
        return "the trace ends here", None
    result = nearest(session.model, prop, state)
    if result.violation:
        outcome = RAISED if result.violation.name == RAISED else "found"
        return outcome, session.path_of(start, result.violation.trace.steps)
    if result.is_undecided:
        return "undecided: a behaviour leaves the bounds first", None
    reason = result.stopped or result.inexact
    return f"not found: {reason}" if reason else "unreachable within the bounds", None

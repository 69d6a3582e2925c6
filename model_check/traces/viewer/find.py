"""Search from a given state for the nearest violation, or witness of a reachability property."""

from collections.abc import Callable
from dataclasses import replace

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.limits import Reason
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.semantics.global_state import has_several_starts, initial_states
from paxiom.model_check.semantics.states import GlobalState
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.goals import seeking
from paxiom.model_check.traces.viewer.session import Path, Session
from paxiom.spec.property import Kind, Property

MAX_SECONDS = 30.0
CANCELLED = Reason("the search was cancelled")


class GoalError(UserError):
    """The goal of a search is not a property of the model."""


def goals(model: Model) -> list[str]:
    """Return the names of the properties that the user can ask for."""
    return [*(prop.name for prop in model.all_properties), RAISED]


def needing_check(model: Model) -> list[str]:
    """Return the goals that are left to ``paxiom check``.

    The page's search returns one finite path. That cannot show a violation of liveness, which needs
    a cycle, or of ``@stays_reachable``, which depends on all further paths. Nor does the search
    look for a property that is checked only after GST.
    """
    return [
        prop.name
        for prop in model.all_properties
        if prop.kind.is_liveness
        or prop.kind is Kind.STAYS_REACHABLE
        or prop not in model.properties
    ]


def find(
    session: Session, goal: str, prefix: Path, is_cancelled: Callable[[], bool] = lambda: False
) -> tuple[str, list[int] | None]:
    """Return the outcome of a search from the end of ``prefix``, and the path to the goal."""
    if goal in needing_check(session.model):
        raise GoalError(f"this page cannot search for {goal!r}: use paxiom check")
    prop = next((prop for prop in session.model.properties if prop.name == goal), None)
    if prop is None and goal != RAISED:
        raise GoalError(f"{session.model.name} has no property {goal!r}")
    cursor = session.end(prefix)
    if cursor.has_raised:
        return "the trace ends here", None
    if cursor.synchronous:
        return "a search must begin before GST", None
    result = nearest(session.model, prop, cursor.state, is_cancelled)
    sought = "example" if prop and prop.kind is Kind.REACHABLE else "violation"
    violation = result.violation
    if violation is None:
        return _why_not_found(result, sought), None
    path = session.path_of(prefix, violation.trace)
    if violation.property_name != goal:
        return "the search stopped because a handler raised an exception", path
    if violation.raised:
        return "the property raised an exception", path
    return f"{sought} found", path


def _why_not_found(result: Result, sought: str) -> str:
    if result.is_undecided:
        return "undecided: a behaviour leaves the bounds first"
    if reason := result.stopped or result.inexact:
        return f"no {sought} found from here, but there may be one: {reason}"
    return f"no {sought} within the bounds from here"


def nearest(
    model: Model,
    prop: Property | None,
    start: GlobalState | None,
    is_cancelled: Callable[[], bool] = lambda: False,
) -> Result:
    """Search from ``start``, and report the nearest matching state as a violation.

    If ``prop`` is None, search for an exception in a handler. If ``start`` is None, search from
    all initial states. Only then, and before GST, can the engine replace the reference explorer.
    """
    options = Options(
        max_seconds=MAX_SECONDS,
        stops_at_gst=prop in model.only_before_gst,
        on_work=lambda *_: CANCELLED if is_cancelled() else None,
    )
    model = seeking(model, prop)
    if not has_several_starts(model) and start == next(initial_states(model)):
        start = None
    if start is None and model.synchrony is None:
        return search(model, replace(options, shortest=True))
    options = replace(options, reduce=False)
    return reference.explore(model, options, after=Trace(start, ()) if start else None)

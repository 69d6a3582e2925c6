"""Find the nearest state that violates a property or satisfies a ``@reachable`` one."""

from dataclasses import replace

from paxiom.model_check.explore import reference
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import (
    GlobalState,
    has_several_starts,
    initial_states,
)
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Kind, Property

MAX_SECONDS = 30.0


def nearest(model: Model, prop: Property | None, start: GlobalState | None) -> Result:
    """Search from ``start``, and report the nearest matching state as a violation.

    If ``prop`` is None, search for an exception in a handler. If ``start`` is None, search from
    all initial states. Only then, and before GST, can the engine replace the reference explorer.
    """
    model = replace(model, properties=(_violated_when_found(prop),) if prop else ())
    if not has_several_starts(model) and start == next(initial_states(model)):
        start = None
    if start is None and model.synchrony is None:
        return search(model, shortest=True, max_seconds=MAX_SECONDS)
    return reference.explore(
        model, after=Trace(start, ()) if start else None, max_seconds=MAX_SECONDS
    )


def _violated_when_found(prop: Property) -> Property:
    if prop.kind is not Kind.REACHABLE:
        return prop
    return replace(prop, kind=Kind.ALWAYS, predicate=lambda *observed: not prop(*observed))

"""The nearest state that violates a property, or shows what should be reachable."""

from dataclasses import replace

from paxiom.model_check.explore import reference
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import GlobalState, initial_state
from paxiom.model_check.targets.search import SearchOptions
from paxiom.spec.property import Kind, Property

MAX_SECONDS = 30.0


def nearest(model: Model, prop: Property | None, start: GlobalState) -> Result:
    """Search from ``start``; what is found is a violation. Without ``prop``, a handler must raise.

    The engine searches from the initial state, the slower reference explorer from all others.
    """
    model = replace(model, properties=(_violated_when_found(prop),) if prop else ())
    if start == initial_state(model) and model.synchrony is None:
        return SearchOptions(max_seconds=MAX_SECONDS).explore(model, lambda _: None)
    return reference.explore(model, start=start, max_seconds=MAX_SECONDS)


def _violated_when_found(prop: Property) -> Property:
    if prop.kind is not Kind.REACHABLE:
        return prop
    return replace(prop, kind=Kind.ALWAYS, predicate=lambda *observed: not prop(*observed))

"""A tour of a model: one run to all that its properties call reachable."""

from dataclasses import dataclass, replace

from paxiom.model_check.analyses.nearest import nearest
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import calmed, initial_world, reconnected, satisfied
from paxiom.model_check.semantics.trace import Trace, retaken
from paxiom.spec.property import Kind


@dataclass(frozen=True, slots=True)
class Tour:
    """A run, and what it ``missed``: the names of properties, and why a search for one stopped.

    If it did not stop, the property cannot be reached from there within the bounds.
    """

    trace: Trace
    missed: dict[str, str | None]


def tour(model: Model) -> Tour:
    """Go to the nearest state with each property in turn, at last on a calm network if any."""
    first = _continued(replace(model, after_gst=None), Trace(initial_world(model), ()))
    if not model.after_gst:
        return first
    end = first.trace.end
    then = _continued(model.after_gst, Trace(calmed(model, end), ()))
    steps = retaken(model.reconnected, reconnected(model, end), then.trace.steps)
    trace = replace(first.trace, steps=(*first.trace.steps, *steps), calm=len(first.trace))
    return Tour(trace, first.missed | then.missed)


def _continued(model: Model, trace: Trace) -> Tour:
    missed = dict[str, str | None]()
    for prop in model.properties:
        if prop.kind is Kind.REACHABLE and not satisfied(model, trace.end, prop):
            found = nearest(model, prop, trace.end)
            if found.violation and found.violation.name == prop.name:
                trace = replace(trace, steps=(*trace.steps, *found.violation.trace.steps))
            else:
                missed[prop.name] = found.stopped
    return Tour(trace, missed)

"""An example trace: one trace that satisfies each ``@reachable`` property of a model in turn."""

from dataclasses import dataclass, replace

from paxiom.model_check.analyses.nearest import nearest
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import (
    initial_state,
    reconnected,
    satisfied,
    state_at_gst,
)
from paxiom.model_check.semantics.trace import Trace, replay_steps
from paxiom.spec.property import Kind


@dataclass(frozen=True, slots=True)
class ExampleTrace:
    """A trace, and the ``@reachable`` properties that it ``missed``.

    ``missed`` maps each property's name to the reason that the search for it stopped. None means
    that the search completed: within the bounds, no example is reachable from the end of the trace
    built so far.
    """

    trace: Trace
    missed: dict[str, str | None]


def example_trace(model: Model) -> ExampleTrace:
    """Build a trace by extending it to the nearest example of each property in turn.

    Properties that apply after GST come last.
    """
    prefix = _extend_to_examples(replace(model, after_gst=None), Trace(initial_state(model), ()))
    if not model.after_gst:
        return prefix
    end = prefix.trace.end
    suffix = _extend_to_examples(model.after_gst, Trace(state_at_gst(model, end), ()))
    steps = replay_steps(model.reconnected, reconnected(model, end), suffix.trace.steps)
    trace = replace(prefix.trace, steps=(*prefix.trace.steps, *steps), gst=len(prefix.trace))
    return ExampleTrace(trace, prefix.missed | suffix.missed)


def _extend_to_examples(model: Model, trace: Trace) -> ExampleTrace:
    missed = dict[str, str | None]()
    for prop in model.properties:
        if prop.kind is Kind.REACHABLE and not satisfied(model, trace.end, prop):
            result = nearest(model, prop, trace.end)
            if result.violation and result.violation.name == prop.name:
                trace = replace(trace, steps=(*trace.steps, *result.violation.trace.steps))
            else:
                missed[prop.name] = result.stopped
    return ExampleTrace(trace, missed)

"""An example trace: one trace that satisfies each ``@reachable`` property of a model in turn."""

from dataclasses import dataclass, replace

from paxiom.model_check.analyses.nearest import nearest
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import (
    initial_states,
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
    first = Trace(next(initial_states(model)), ())
    prefix = _extend_to_examples(replace(model, after_gst=None), first, is_start_open=True)
    if not model.after_gst:
        return prefix
    end = prefix.trace.end
    suffix = _extend_to_examples(model.after_gst, Trace(state_at_gst(model, end), ()))
    steps = replay_steps(model.reconnected, reconnected(model, end), suffix.trace.steps)
    trace = replace(prefix.trace, steps=(*prefix.trace.steps, *steps), gst=len(prefix.trace))
    return ExampleTrace(trace, prefix.missed | suffix.missed)


def _extend_to_examples(model: Model, trace: Trace, *, is_start_open: bool = False) -> ExampleTrace:
    """Extend ``trace``. If ``is_start_open``, the first example may choose the initial state."""
    missed = dict[str, str | None]()
    for prop in model.properties:
        if prop.kind is not Kind.REACHABLE:
            continue
        if not satisfied(model, trace.end, prop):
            result = nearest(model, prop, None if is_start_open else trace.end)
            if not (result.violation and result.violation.name == prop.name):
                missed[prop.name] = result.stopped
                continue
            found = result.violation.trace
            trace = found if is_start_open else replace(trace, steps=(*trace.steps, *found.steps))
        is_start_open = False
    return ExampleTrace(trace, missed)

"""Slice a counterexample down to the causal cone of its violation."""

from paxiom.model_check.explore.rerun import rerun, start_of, steps_of
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.traces.causal_analysis import analyse_trace
from paxiom.model_check.traces.recording import trace_document


def replay_causal_cone(model: Model, violation: Violation) -> Violation | None:
    """Replay only the steps in the causal cone; the last must violate the same property.

    The model's bounds are lifted, because some traces stay within the network's capacity only by
    losing messages.
    """
    causal_steps = analyse_trace(trace_document(model, violation)).causal_steps
    steps = [
        step
        for step, causal_step in zip(steps_of(violation.trace), causal_steps, strict=True)
        if causal_step.relevant
    ]
    start = start_of(model, violation.trace)
    found = rerun(unbounded(model, len(steps)), steps, violation.name, start=start).violation
    assert found is None or len(found.trace) == len(steps), "a step that matters was not possible"
    return found

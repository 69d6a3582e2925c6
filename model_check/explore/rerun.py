"""Repeating a run: in the same model, in one that has changed, or with steps left out.

A step is found again by its node and event, and if a fault struck, by the fault and the effects
before it. The current handlers decide its outcome.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import NamedTuple

from paxiom.impl.names import NodeId
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.json_values import Json, kind_of, to_json
from paxiom.model_check.model.model import BYZANTINE, Model, UserError
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.semantics.environment import Fail, outcomes
from paxiom.model_check.semantics.global_state import (
    GlobalState,
    Transition,
    initial_state,
    network_events,
    reconnected,
    state_at_gst,
    steps_at,
    violated_by_state,
    violated_by_step,
)
from paxiom.model_check.semantics.trace import Trace, same_step


class TraceMismatchError(UserError):
    """A saved run is not possible in the model; the message says why."""


class ScheduledStep(NamedTuple):
    """What identifies a step; event and effects are in their JSON form, as in a trace file."""

    node: str
    event: Json
    fault: str | None = None
    effects: Sequence[Json] = ()


@dataclass(frozen=True, slots=True)
class Rerun:
    """A repeated run.

    ``taken`` are the numbers of the steps that were possible, ``left_out`` is the first other one,
    and ``mismatch`` the step at which an exact rerun had to stop. ``changed`` says why the run can no
    longer go on for ever as it did. If ``is_pending``, it ended before it satisfied a property of
    whole runs.
    """

    trace: Trace
    taken: tuple[int, ...]
    violation: Violation | None
    left_out: int | None
    mismatch: int | None = None
    changed: str | None = None
    is_pending: bool = False


def steps_of(trace: Trace) -> list[ScheduledStep]:
    """Return what identifies the steps of ``trace``."""
    return [
        ScheduledStep(
            str(step.node),
            _json(step.event),
            step.outcome.fault.phrase if step.outcome.fault else None,
            [] if step.outcome.fault == BYZANTINE else to_json(step.outcome.done),
        )
        for step in trace.steps
    ]


def rerun(
    model: Model,
    schedule: Sequence[ScheduledStep],
    name: str | None = None,
    *,
    exactly: bool = False,
    gst: int | None = None,
) -> Rerun:
    """Take the steps of ``schedule`` until the property ``name`` is violated or a handler raises.

    Steps that are not possible are left out. Where an earlier step is missing, numbers in messages
    may differ; so a message of the same kind on the same route will do. If ``exactly``, the run
    stops at a step that is not possible, unless the node merely ignores the message now. After step
    number ``gst`` of the schedule, the network is calm.
    """
    state: GlobalState | None
    state = initial = initial_state(model)
    quiet: GlobalState | None = None  # the same state as ``state``, on the calm network
    freely = model.after_gst and unbounded(model.after_gst, len(schedule))
    steps: list[Transition] = []
    taken: list[int] = []
    left_out = began = None
    violation = violation_at_end(model, initial, Trace(initial, ()), name)
    for number, wanted in enumerate([*schedule, None], start=1):  # GST may follow the last step
        if violation or state is None:
            break
        if model.after_gst and gst == number - 1:
            quiet, began = state_at_gst(model, state), len(steps)
            if at_gst := violation_at_end(model.after_gst, quiet, Trace(quiet, ()), name):
                violation = replace(at_gst, trace=Trace(initial, tuple(steps), gst=began))
            state = reconnected(model, state)
            model = model.reconnected
        if violation or wanted is None:
            break
        step = _same_step(model, state, wanted, exactly=exactly)
        if step and quiet and freely:
            also = same_step(freely, quiet, step)
            step, quiet = (step, also.target) if also else (None, quiet)
        if step is None:
            left_out = left_out or number
            if exactly and not _ignores(model, state, wanted):
                trace = Trace(initial, tuple(steps), gst=began)
                return Rerun(trace, tuple(taken), None, left_out, number)
            continue
        steps.append(step)
        taken.append(number)
        asked = model.after_gst if quiet and model.after_gst else model
        trace = Trace(initial, tuple(steps), gst=began)
        violation = violation_at_end(asked, state, trace, name)
        state = step.target
    return Rerun(Trace(initial, tuple(steps), gst=began), tuple(taken), violation, left_out)


def violation_at_end(
    model: Model, before: GlobalState, trace: Trace, name: str | None
) -> Violation | None:
    """Return the violation of ``name`` by the last step of ``trace``, taken in ``before``.

    A handler that raises is a violation whatever the property. Without a step, the initial state is
    evaluated.
    """
    if not trace.steps:
        violated = violated_by_state(model, before)
    elif (last := trace.steps[-1]).target is None:
        return Violation.of(None, trace)
    else:
        violated = [*violated_by_state(model, last.target), *violated_by_step(model, before, last)]
    named = [prop for prop in violated if prop.name == name]
    return Violation.of(named[0], trace) if named else None


def shortened(model: Model, violation: Violation) -> Violation:
    """Leave out every step that can be left out alone.

    Steps are left out many at a time and then one by one, as long as the rest violates the same
    property: "delta debugging" (Zeller and Hildebrandt, IEEE TSE 28(2), 2002). A shorter
    counterexample of another kind may exist.
    """
    best, chunk = violation, max(1, len(violation.trace) // 2)
    while True:
        start, before, steps = 0, best, steps_of(best.trace)
        while start < len(best.trace):
            fewer = rerun(model, [*steps[:start], *steps[start + chunk :]], best.name).violation
            if fewer and fewer.name == best.name and len(fewer.trace) < len(best.trace):
                best, steps = fewer, steps_of(fewer.trace)
            else:
                start += chunk
        if chunk > 1:
            chunk //= 2
        elif best is before:
            return best


# --- finding a step again ----------------------------------------------------------------------


_json = lru_cache(2**16)(to_json)  # of events: the same ones are compared at every step


def _same_step(
    model: Model, state: GlobalState, wanted: ScheduledStep, *, exactly: bool
) -> Transition | None:
    """Return the possible step that is closest to ``wanted``: by its event, then by its effects.

    If ``exactly``, the event must be the same, and a fault must strike after the same effects.
    """
    if wanted.node not in model.nodes:
        return None
    found = []
    for step in steps_at(model, state, model.nodes.index(NodeId(wanted.node))):
        event, outcome = _json(step.event), step.outcome
        interrupted = outcome.fault is not None and not isinstance(step.event, Fail)
        effects = len(outcome.done if interrupted else wanted.effects)
        struck = outcome.fault.phrase if outcome.fault else None, effects
        if step.pruned_by or struck != (wanted.fault, len(wanted.effects)):
            continue
        if _kind(event) == _kind(wanted.event):
            other_effects = to_json(outcome.done) != list(wanted.effects)
            found.append((event != wanted.event, other_effects, step))
    if not found:
        return None
    other_event, other_effects, step = min(found, key=lambda each: each[:2])
    interrupted = wanted.fault is not None and not isinstance(step.event, Fail)
    is_exact = not other_event and not (other_effects and interrupted)
    return step if is_exact or not exactly else None


def _kind(event: Json) -> object:
    """Return what events have in common that stand for each other: of messages, kind and route."""
    if "envelope" not in event:
        return event
    envelope = event["envelope"]
    return event["$"], envelope["source"], envelope["to"], kind_of(envelope["message"])


def _ignores(model: Model, state: GlobalState, wanted: ScheduledStep) -> bool:
    """Whether the message of a step is in flight, but the node ignores it now."""
    if wanted.node not in model.nodes or wanted.fault is not None:
        return False
    place = model.nodes.index(NodeId(wanted.node))
    node, local = model.nodes[place], state.locals[place]
    return any(
        _json(event) == wanted.event and not list(outcomes(model, node, local, event))
        for event in network_events(model, state.flight, node)
    )

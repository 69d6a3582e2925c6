"""Replay a recorded trace on the current version of its model, or on another model.

Replaying on the same model is a regression test for a bug. Replaying a mutant's counterexample on
the correct protocol shows the purpose of the mutated rule.

A counterexample names a property, as does a trace that leaves the bounds while one is pending. An
example names its ``@reachable`` goal. A *saved run*, such as an undecided fair run, names neither.
"""

from dataclasses import dataclass, replace

from paxiom.model_check.base.errors import GST_ADVICE
from paxiom.model_check.explore.liveness.lasso import check_lasso, verdict_on
from paxiom.model_check.explore.rerun import (
    Rerun,
    ScheduledStep,
    TraceMismatchError,
    first_violation,
    rerun,
    without_duplicate_mark,
)
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.deadlock import with_deadlock_freedom_if_named
from paxiom.model_check.model.derivation import OWN, with_discards
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.semantics.assumptions import DUPLICATES
from paxiom.model_check.semantics.evaluation import satisfied
from paxiom.model_check.semantics.trace import Trace, gst_suffix
from paxiom.model_check.traces.format import StepRecord, TraceDocument
from paxiom.model_check.traces.recording import behaviour_document
from paxiom.spec.property import Kind, Property


@dataclass(frozen=True, slots=True)
class ReplayComparison:
    """A replayed trace, compared with the recorded one.

    Attributes:
        document: The replayed trace.
        taken: For each replayed step, its number in the recorded trace.
        diverges_at: The first recorded step whose outcome differs; 0 if the initial states differ,
            and None if nothing differs.
        replacement: The replayed step at ``diverges_at``; None if the recorded event is disabled or
            the node ignores it.
        changed: Why the trace is no longer a fair lasso although all steps agree, or None.
    """

    document: TraceDocument
    taken: tuple[int, ...]
    diverges_at: int | None
    replacement: StepRecord | None = None
    changed: str | None = None


def rerun_exactly(model: Model, recorded: TraceDocument) -> Rerun:
    """Replay the recorded steps; raise TraceMismatchError if that fails."""
    result = rerun_recorded(model, recorded)
    if result.mismatch:
        raise TraceMismatchError(mismatch_text(model, recorded, result.mismatch))
    if result.changed:
        raise TraceMismatchError(result.changed)
    return result


def as_recorded(model: Model, trace: TraceDocument) -> Model:
    """Return the variant of ``model`` in which ``trace`` was found."""
    if trace.logs:
        model = with_discards(model.unrefined())
    return _with_recorded_duplicates(_with_recorded_property(model, trace), trace)


def _with_recorded_property(model: Model, trace: TraceDocument) -> Model:
    """Return the variant of ``model`` that has the property of ``trace``.

    ``paxiom verify`` saves traces of both the refined and the unrefined model. Descriptions are
    compared as well as names, since both models may have a property called "agreement".
    """
    unrefined = model.unrefined()
    prop = trace.property
    if prop is None:
        return model
    known = {(own.name, own.description) for own in unrefined.properties}
    if (prop.name, prop.description) in known:
        return unrefined
    if model.refinement and prop.name.endswith(OWN):  # the trace may end beyond the spec's instance
        return model.without(model.refinement.names)
    return with_deadlock_freedom_if_named(model, prop.name)


def _with_recorded_duplicates(model: Model, trace: TraceDocument) -> Model:
    """Select the properties of the check behind a trace, if that changes the network.

    Only with a temporal property does a duplicating network tell a message from its duplicate. A
    message that is sent again is then in flight twice: it takes two steps to lose it, and it takes
    up two places of the capacity. So a trace of ``--property INVARIANT`` may not fit the whole
    model, and one of ``--deadlock`` may not fit the model without deadlock freedom.
    """
    were_distinct = DUPLICATES in trace.model.assumptions
    is_saved_run = not (trace.property or trace.goal)  # that is checked against every property
    if is_saved_run or were_distinct == model.tracks_optional:
        return model
    recorded = {prop.name for prop in trace.properties}
    unselected = {prop.name for prop in model.temporal_properties} - recorded
    if model.after_gst and trace.model.network_after_gst is None:  # that phase was not searched
        unselected |= {prop.name for prop in model.after_gst.properties} - recorded | {RAISED}
    selected = model.without(unselected)
    for name in sorted(recorded):
        selected = with_deadlock_freedom_if_named(selected, name)
    return selected if were_distinct == selected.tracks_optional else model


def left_out_by(recorded: Model, model: Model) -> list[str]:
    """Name the temporal properties of ``model`` that :func:`as_recorded` has left out."""
    kept = {prop.name for prop in recorded.all_properties}
    temporal = (prop.name for prop in model.all_properties if prop.kind.is_temporal)
    return [name for name in temporal if name not in kept]


def rerun_recorded(model: Model, recorded: TraceDocument, *, exactly: bool = True) -> Rerun:
    """Replay the recorded steps; with ``exactly``, stop at the first step that is not enabled."""
    name = recorded.property.name if recorded.property else RAISED
    if name not in {RAISED, *(prop.name for prop in model.all_properties)}:
        raise TraceMismatchError(f"{model.name} has no property {name!r}")
    if recorded.gst is not None:
        require_checked_after_gst(model, name)
    steps = [
        ScheduledStep(
            step.node,
            step.event,
            step.fault,
            step.effects,
            step.alternative,
            step.after.state if step.after else None,
        )
        for step in recorded.steps
    ]
    start = [
        ScheduledStep(node.node, None, alternative=node.alternative, state=node.state)
        for node in recorded.initial.nodes
    ]
    result = rerun(model, steps, name, exactly=exactly, gst=recorded.gst, start=start)
    prop = next((prop for prop in model.all_properties if prop.name == name), None)
    if prop is None or not prop.kind.is_temporal or result.violation or result.mismatch:
        return result
    return _check_lasso(model, recorded, result, prop)


def require_checked_after_gst(model: Model, name: str) -> None:
    """Raise TraceMismatchError if a property that once failed after GST now ends there."""
    if any(prop.name == name for prop in model.only_before_gst):
        raise TraceMismatchError(
            f"{name!r} failed after GST, but {model.name} now checks it only before GST. Keep what "
            f"the property reads in after_gst(): {GST_ADVICE}"
        )


def _check_lasso(model: Model, recorded: TraceDocument, result: Rerun, prop: Property) -> Rerun:
    """Check that the replayed trace is still a fair lasso, and evaluate a temporal property."""
    if prop.kind is Kind.STAYS_REACHABLE:
        raise TraceMismatchError(
            f"{prop.name!r} depends on all successors of a state, so it cannot be replayed: "
            "use `paxiom check`"
        )
    if recorded.cycle is None:
        verdict = verdict_on(*gst_suffix(model, result.trace), prop)
        return replace(result, pending=prop.name if verdict is Verdict.INCOMPLETE else None)
    lasso = _lasso(recorded, result)
    changed, violation = check_lasso(model, lasso, lambda name: name == prop.name)
    return replace(result, changed=changed, violation=violation)


def _lasso(recorded: TraceDocument, result: Rerun) -> Trace:
    """Return the replayed trace with the recorded cycle; without one, it stutters at its end."""
    cycle = recorded.cycle
    prefix = [number for number in result.taken if cycle is None or number < cycle.first]
    return replace(result.trace, cycle_start=len(prefix))


def with_other_properties(model: Model, recorded: TraceDocument, result: Rerun) -> Rerun:
    """Check a saved run against every property, and a counterexample against those of its check."""
    if result.violation or result.mismatch or result.changed:
        return result
    checked = recorded.properties if recorded.property else model.all_properties
    names = {prop.name for prop in checked}
    if violation := first_violation(result.cursor, lambda name: name in names):
        return replace(result, violation=violation, taken=result.taken[: len(violation.trace)])
    if recorded.goal:  # an example stops at its goal, so it says nothing about temporal properties
        return replace(result, changed=_why_not_reached(model, result.trace, recorded.goal))
    temporal = [prop for prop in model.all_properties if prop.kind.is_temporal]
    if recorded.property or not temporal:
        return result
    return _check_temporal(model, recorded, result, temporal)


def _why_not_reached(model: Model, trace: Trace, name: str) -> str | None:
    """Say why a trace is no longer an example of a ``reachable`` property, if it is not."""
    goal = next((prop for prop in model.properties if prop.name == name), None)
    if goal is None:
        return f"{model.name} has no property {name!r}"
    return None if satisfied(model, trace.end, goal) else f"these steps no longer reach {name!r}"


def _check_temporal(
    model: Model, recorded: TraceDocument, result: Rerun, temporal: list[Property]
) -> Rerun:
    """Add the first temporal property that a run violates, and the first that it leaves open."""
    # Without a cycle, the run is a whole behaviour if it is fair to stay in its last state.
    why_unfair, violation = check_lasso(model, _lasso(recorded, result), is_chosen=bool)
    phase, suffix = gst_suffix(model, result.trace)

    def is_decided(prop: Property) -> bool:
        if prop.kind is Kind.STAYS_REACHABLE or prop not in phase.properties:
            return False
        is_open = bool(why_unfair) and prop.kind.is_liveness
        return not is_open or verdict_on(phase, suffix, prop) is Verdict.HOLDS

    pending = next((prop.name for prop in temporal if not is_decided(prop)), None)
    return replace(result, violation=violation, pending=pending)


def mismatch_text(model: Model, recorded: TraceDocument, number: int) -> str:
    """Describe a recorded step that is not enabled."""
    step = recorded.steps[number - 1]
    fault = f" after {len(step.effects)} of its effects" if step.fault else ""
    return (
        f"step {number} of {len(recorded.steps)} is not enabled in {model.name}: "
        f"{step.action} at {step.node}{fault}"
    )


def compare_with_recorded(model: Model, recorded: TraceDocument, result: Rerun) -> ReplayComparison:
    """Find the first difference between a replayed trace and the recorded one."""
    document = behaviour_document(model, result.trace)
    if _initial_state(recorded) != _initial_state(document):
        return ReplayComparison(document, result.taken, 0)
    steps = dict(zip(result.taken, document.steps, strict=True))
    last_tried = max([*result.taken, result.first_skipped or 0])
    for old in recorded.steps[:last_tried]:
        new = steps.get(old.number)
        if new is None or outcome_of(old) != outcome_of(new):
            return ReplayComparison(document, result.taken, old.number, new)
    return ReplayComparison(document, result.taken, None, changed=result.changed)


def _initial_state(document: TraceDocument) -> tuple[object, ...]:
    """Return the parts of the initial state to compare."""
    nodes = [(node.status, node.state, node.disk) for node in document.initial.nodes]
    return nodes, document.initial.flight


def outcome_of(step: StepRecord) -> tuple[object, ...]:
    """Return the parts of a step to compare.

    The sends of a Byzantine node are excluded, because a trace records such a node's messages only
    if they are delivered.
    """
    is_byzantine = step.after is not None and step.after.status is Status.BYZANTINE
    effects = None if is_byzantine else step.effects
    event = without_duplicate_mark(step.event)
    return step.node, event, step.fault, step.error, effects, step.after


def compare_replay(model: Model, recorded: TraceDocument) -> ReplayComparison:
    """Replay the recorded steps that are enabled in ``model``, ignoring its bounds."""
    unbounded_model = unbounded(model, len(recorded.steps))
    return compare_with_recorded(
        unbounded_model, recorded, rerun_recorded(unbounded_model, recorded, exactly=False)
    )

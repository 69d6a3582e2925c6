"""Replaying a recorded run on the current version of its model, or on another model.

The first shows whether a bug is still there. The second shows what a rule is for: the run of a bug
is replayed on the protocol that has the rule.
"""

from dataclasses import dataclass, replace

from paxiom.model_check.explore.liveness.lasso import closes, fairness_constraints, verdict_on
from paxiom.model_check.explore.rerun import Rerun, ScheduledStep, TraceMismatchError, rerun
from paxiom.model_check.explore.result import RAISED, Verdict, Violation
from paxiom.model_check.model.model import Model, Status
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.semantics.trace import gst_suffix
from paxiom.model_check.traces.format import StepRecord, TraceDocument
from paxiom.model_check.traces.recording import behaviour_document
from paxiom.spec.property import Kind, Property


@dataclass(frozen=True, slots=True)
class ReplayComparison:
    """A replayed run, compared with the recorded one.

    ``taken`` are the numbers of its steps in the recorded run. ``departs_at`` is the first
    recorded step with another outcome now, None if there is none, and 0 if the initial states
    differ.
    ``instead`` is the step taken now, None if the step is not possible or the node ignores it.
    If all steps agree, ``changed`` says why they no longer form a fair lasso.
    """

    document: TraceDocument
    taken: tuple[int, ...]
    departs_at: int | None
    instead: StepRecord | None = None
    changed: str | None = None


def replay(model: Model, recorded: TraceDocument) -> Violation | None:
    """Take the recorded steps; return the violation if the same property is violated.

    None means that every step was taken and the property held. A handler that raises ends the run,
    and is a violation whatever the property. The model's bounds apply, see
    :func:`~paxiom.model_check.model.unbounded.unbounded`. Raises TraceMismatchError if a step is not
    possible.
    """
    again = replayed(model, recorded)
    if again.mismatch:
        raise TraceMismatchError(mismatch_text(model, recorded, again.mismatch))
    if again.changed:
        raise TraceMismatchError(again.changed)
    return again.violation


def replayed(model: Model, recorded: TraceDocument, *, exactly: bool = True) -> Rerun:
    """Take the recorded steps, up to one that is not possible if ``exactly``."""
    name = recorded.property.name if recorded.property else RAISED
    if name not in {RAISED, *(prop.name for prop in model.all_properties)}:
        raise TraceMismatchError(f"{model.name} has no property {name!r}")
    steps = [
        ScheduledStep(each.node, each.event, each.fault, each.effects) for each in recorded.steps
    ]
    again = rerun(model, steps, name, exactly=exactly, gst=recorded.gst)
    prop = next((prop for prop in model.all_properties if prop.name == name), None)
    if prop is None or not prop.kind.is_temporal or again.violation or again.mismatch:
        return again
    return _for_ever(model, recorded, again, prop)


def _for_ever(model: Model, recorded: TraceDocument, again: Rerun, prop: Property) -> Rerun:
    """Repeat the loop of a run, if it still is one, and judge a property of whole runs."""
    if prop.kind is Kind.STAYS_REACHABLE:
        raise TraceMismatchError(
            f"{prop.name!r} is about all that can follow a run, and a replay sees one: "
            "ask paxiom check"
        )
    loop = recorded.cycle
    first = None if loop is None else sum(number < loop.first for number in again.taken)
    trace = replace(again.trace, cycle_start=first)
    part = gst_suffix(model, trace)
    if loop is None:
        return replace(again, is_pending=verdict_on(*part, prop) is Verdict.INCONCLUSIVE)
    if not closes(*part):
        last = len(recorded.steps)
        steps = f"steps {loop.first} to {last} do" if loop.first < last else f"step {last} does"
        how = f"{steps} not lead back to where the loop begins"
        return replace(again, changed=f"{how}: the run no longer goes on for ever")
    if owed := next((each for each in fairness_constraints(*part) if each.is_pending), None):
        how = f"{owed.step.outcome.action!r} at {owed.step.node} is possible"
        return replace(again, changed=f"the run is not fair: {how}, and never happens")
    is_violated = verdict_on(*part, prop) is Verdict.VIOLATED
    return replace(again, trace=trace, violation=Violation.of(prop, trace) if is_violated else None)


def mismatch_text(model: Model, recorded: TraceDocument, number: int) -> str:
    """Describe a recorded step that is not possible."""
    step = recorded.steps[number - 1]
    fault = f" after {len(step.effects)} of its effects" if step.fault else ""
    return (
        f"step {number} of {len(recorded.steps)} is not possible in {model.name}: "
        f"{step.action} at {step.node}{fault}"
    )


def compared(model: Model, recorded: TraceDocument, again: Rerun) -> ReplayComparison:
    """Find the first difference between a replayed run and its record."""
    document = behaviour_document(model, again.trace)
    states = [[(n.status, n.state, n.disk) for n in d.initial.nodes] for d in (recorded, document)]
    if states[0] != states[1] or recorded.initial.flight != document.initial.flight:
        return ReplayComparison(document, again.taken, 0)
    steps = dict(zip(again.taken, document.steps, strict=True))
    for old in recorded.steps[: max([*again.taken, again.left_out or 0])]:
        new = steps.get(old.number)
        if new is None or outcome_of(old) != outcome_of(new):
            return ReplayComparison(document, again.taken, old.number, new)
    return ReplayComparison(document, again.taken, None, changed=again.changed)


def outcome_of(step: StepRecord) -> tuple[object, ...]:
    """Return what to compare of two steps.

    What a faulty node sends is not part of it: a trace has only the lies that arrive later.
    """
    lies = step.after is not None and step.after.status is Status.BYZANTINE
    effects = None if lies else step.effects
    return step.node, step.event, step.fault, step.error, effects, step.after


def compare_replay(model: Model, recorded: TraceDocument) -> ReplayComparison:
    """Take the recorded steps that are possible in ``model``, whose bounds are removed."""
    free = unbounded(model, len(recorded.steps))
    return compared(free, recorded, replayed(free, recorded, exactly=False))


def with_the_rule(bug: Bug, recorded: TraceDocument) -> ReplayComparison:
    """Take the recorded steps of a bug with the rule in place."""
    return compare_replay(bug.correct(), recorded)

"""What a trace document records about its violation: the property, and the values that it read.

The model and the trace are those of the phase in which the violation occurs. ``offset`` is the
number of steps before that phase.
"""

from collections.abc import Hashable, Iterable, Iterator

from msgspec import UNSET

from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.base.json_values import Json, to_json
from paxiom.model_check.explore.liveness.lasso import failing_group
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.adapter import with_views
from paxiom.model_check.semantics.evaluation import (
    evaluate_property,
    history_for,
    named,
    observation,
    shown,
)
from paxiom.model_check.semantics.falsification import (
    Falsification,
    exception_of,
    falsification_of,
    last_two_states,
)
from paxiom.model_check.semantics.purity.calls import call_user_code, describe_error
from paxiom.model_check.semantics.purity.user_code import raised_at
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.flights import flight_records, last_flight
from paxiom.model_check.traces.format import EvidenceRecord, InFlightRecord, ViolatedProperty
from paxiom.spec.property import Explanation, Kind, Property, Subject


def violated_property(
    model: Model, trace: Trace, violation: Violation, prop: Property | None, offset: int
) -> ViolatedProperty:
    """Return the property of a violation, and why it is false."""
    error = exception_of(model, trace, prop) if prop else None
    explanation, parts = _explanation(model, trace, prop, offset) if error is None else (None, [])
    false_after = _false_after(model, trace, prop)
    return ViolatedProperty(
        name=violation.property_name,
        description=violation.description,
        kind=prop.kind if prop else Kind.STEP,
        subject=prop.subject if prop else Subject.NODE,
        explanation=explanation,
        parts=parts,
        message=_offending_message(model, trace, prop),
        error=UNSET if error is None else f"{describe_error(error)}, at {raised_at(error)}",
        false_after=offset + false_after if false_after < len(trace) else UNSET,
    )


def evidence_of(model: Model, trace: Trace, prop: Property | None) -> list[EvidenceRecord]:
    """Return the values that violate ``prop``.

    If ``prop`` is None, a handler raised an exception; return the state of that handler's node.
    """
    steps = trace.steps[: _false_after(model, trace, prop)]
    before, after = last_two_states(Trace(trace.initial, steps))
    if prop is None:
        node = trace.steps[-1].node
        state = after.locals[model.nodes.index(node)].state
        return [EvidenceRecord(of=str(node), value=to_json(state))]

    def read(of: str, old: Hashable, new: Hashable) -> EvidenceRecord:
        is_step = prop.kind is Kind.STEP
        return EvidenceRecord(of=of, value=to_json(new), before=to_json(old) if is_step else UNSET)

    indexes: Iterable[int | None]
    if prop.kind.is_liveness:
        indexes = failing_group(model, trace, prop)
    else:
        indexes = falsification_of(model, trace, prop).nodes
    evidence = [
        read(
            str(model.nodes[index]),
            shown(model, before.locals[index]),
            shown(model, after.locals[index]),
        )
        for index in sorted({index for index in indexes if index is not None})
    ]
    if prop.subject.reads_history:
        histories = (history_for(model, prop, state.history) for state in (before, after))
        evidence.append(read("history", *histories))
    return evidence


def _explanation(
    model: Model, trace: Trace, prop: Property | None, offset: int
) -> tuple[str | None, list[Json]]:
    """Return why ``prop`` is false, and the entries of the history that conflict."""
    if prop is None or prop.explain is None:
        return None, []
    step = _false_after(model, trace, prop)
    if prop.kind.is_liveness:
        falsification = dict(_falsifications_in_cycle(model, trace, prop)).get(step)
    else:
        falsification = falsification_of(model, trace, prop)
    if falsification is None:  # a node is down, or <>[]P is pending at a bound although P holds
        return None, []
    indexes, arguments, _ = falsification
    nodes = tuple(None if index is None else model.nodes[index] for index in indexes)
    names = () if prop.subject is Subject.HISTORY else (nodes,)
    with with_views(model, named(model, prop, arguments)) as values:
        explanation: object = call_user_code(
            lambda: f"explain of {prop.name!r}", prop.explain, *names, *values
        )
    if isinstance(explanation, str):
        explanation = Explanation(explanation)
    if not isinstance(explanation, Explanation):
        raise ModelError(
            f"{prop.name!r} is violated, but its explain= returned {explanation!r}: "
            "return a string or an Explanation"
        )
    when = f"After step {offset + step}: " if step < len(trace) else ""
    return when + explanation.description, to_json(explanation.parts)


def _offending_message(model: Model, trace: Trace, prop: Property | None) -> InFlightRecord | None:
    """Return the message that violates a ``Subject.MESSAGE`` property, as the trace shows it."""
    if prop is None or prop.subject is not Subject.MESSAGE:
        return None
    (envelope,) = falsification_of(model, trace, prop).messages
    return next(
        entry
        for entry in flight_records(model, last_flight(model, trace))
        if (entry.to, entry.message) == (str(envelope.to), to_json(envelope.message))
        and (envelope.source is None or entry.source == str(envelope.source))
    )


def _false_after(model: Model, trace: Trace, prop: Property | None) -> int:
    """Return the number of the step after which the evidence against ``prop`` is read.

    That is usually the last step. But the predicate of a liveness property may be false in only a
    part of a cycle, so the last such step is chosen, if possible one after which its nodes are up.
    """
    if prop is None or not prop.kind.is_liveness:
        return len(trace)
    found = dict(_falsifications_in_cycle(model, trace, prop))
    return max(found, key=lambda step: (found[step] is not None, step), default=len(trace))


def _falsifications_in_cycle(
    model: Model, trace: Trace, prop: Property
) -> Iterator[tuple[int, Falsification | None]]:
    """Yield the steps after which a predicate is false; without a cycle, only the last counts."""
    group = failing_group(model, trace, prop)
    first = len(trace) if trace.cycle_start is None else trace.cycle_start
    for step in range(first, len(trace) + 1):
        state = Trace(trace.initial, trace.steps[:step]).end
        observed = tuple(observation(model, state.locals[index]) for index in group)
        arguments = next(prop.arguments(observed, state.history), None)
        if arguments is None:  # it counts as false while a node is down
            yield step, None
        elif not evaluate_property(model, prop, *arguments):
            yield step, Falsification(group, arguments)

"""The replay of a saved trace, as a report."""

from collections.abc import Iterable
from itertools import islice

from paxiom.model_check.explore.coverage import declared
from paxiom.model_check.explore.rerun import Rerun, TraceMismatchError
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.json_values import Json, to_json
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.report.layout import count
from paxiom.model_check.report.report import Report, Row
from paxiom.model_check.report.search import trace_rows, violation_summary
from paxiom.model_check.report.trace.divergence import divergence
from paxiom.model_check.report.trace.format import TraceDocument
from paxiom.model_check.report.trace.recording import trace_document
from paxiom.model_check.report.trace.replay import (
    compare_with_recorded,
    mismatch_text,
    rerun_recorded,
)
from paxiom.model_check.semantics.global_state import network_events, successors
from paxiom.model_check.semantics.trace import Trace

NEARBY_STATES = 2000  # states to search for a message that the replay does not send


def replay_report(
    model: Model, recorded: TraceDocument, *, skip_disabled: bool, diverges_at: int | None
) -> Report:
    """Replay a trace without the model's bounds; see :func:`paxiom.replay`."""
    model = unbounded(_as_recorded(model, recorded), len(recorded.steps))
    outcome = rerun_recorded(model, recorded, exactly=not skip_disabled)
    comparison = compare_with_recorded(model, recorded, outcome)
    rows: tuple[Row, ...] = ()
    if comparison.diverges_at is not None or (skip_disabled and outcome.changed):
        rows = (("differs", f"On the current model, {divergence(recorded, comparison)}"),)
    if not skip_disabled and (outcome.mismatch or outcome.changed):
        problem = outcome.changed or mismatch_text(model, recorded, outcome.mismatch or 0)
        raise TraceMismatchError("\n".join([problem, *(text for _, text in rows)]))
    if outcome.violation:
        trace = trace_document(model, outcome.violation, shortest=False)
        name, description = outcome.violation.name, outcome.violation.description
        return Report(
            name=model.name,
            verdict=Verdict.VIOLATED,
            summary=violation_summary(trace),
            description=description,
            rows=(*trace_rows(trace), *rows),
            parts=(Report(name=name, verdict=Verdict.VIOLATED, description=description),),
            trace=trace,
        )
    name = recorded.property.name if recorded.property else RAISED
    steps, state = count(len(outcome.taken), "step"), "pending" if outcome.is_pending else "true"
    return Report(
        name=model.name,
        verdict=Verdict.INCOMPLETE if outcome.is_pending else Verdict.PASSED,
        summary=f"{name} is still {state} after these {steps}",
        rows=rows,
        warnings=_skipped(model, recorded, outcome, diverges_at) if skip_disabled else (),
    )


def _as_recorded(model: Model, trace: TraceDocument) -> Model:
    """Return the unrefined model if ``trace`` violates one of its properties, else ``model``.

    ``paxiom verify`` saves traces of both the refined and the unrefined model. Descriptions are
    compared as well as names, since both models may have a property called "agreement".
    """
    unrefined, prop = model.unrefined(), trace.property
    known = {(each.name, each.description) for each in unrefined.properties}
    return unrefined if prop and (prop.name, prop.description) in known else model


def _skipped(
    model: Model, recorded: TraceDocument, outcome: Rerun, diverges_at: int | None
) -> tuple[str, ...]:
    """Warn about skipped steps; raise TraceMismatchError if the trace no longer tests anything."""
    steps, first = len(recorded.steps), outcome.first_skipped
    if steps and not outcome.taken:
        raise TraceMismatchError(
            f"none of {count(steps, 'step')} is enabled in {model.name}: record the trace again"
        )
    if kinds := _never_sent(model, outcome.trace, recorded):
        raise TraceMismatchError(
            f"{model.name} no longer sends {', '.join(kinds)}: record the trace again"
        )
    if first in (None, diverges_at):
        return ()
    return (
        (
            f"step {first} of {steps} is no longer enabled. If that is the fix, add "
            f"diverges_at={first}; if not, record the trace again"
        ),
    )


def _never_sent(model: Model, trace: Trace, document: TraceDocument) -> list[str]:
    """List the recorded message types that are never in flight in ``trace`` or nearby states.

    A fix may stop a message from being sent in the trace itself, but seldom in every behaviour that
    branches off the trace.
    """
    missing = _kinds(step.event for step in document.steps) - {
        kind for each in model.protocols for kind in declared(type(each))
    }
    queue = [trace.initial, *(step.target for step in trace.steps if step.target)]
    visited = set(queue)
    for state in islice(queue, NEARBY_STATES):  # the list grows during the loop
        events = (
            each for node in model.nodes for each in network_events(model, state.flight, node)
        )
        missing -= _kinds(map(to_json, events))
        if not missing:
            break
        for step in successors(model, state):
            if step.target and step.target not in visited:
                visited.add(step.target)
                queue.append(step.target)
    return sorted(missing)


def _kinds(events: Iterable[Json]) -> set[str]:
    return {_kind(event["envelope"]["message"]) for event in events if "envelope" in event}


def _kind(message: Json) -> str:
    """Name the kind of a message like ``model.model.kind_name``, but from its JSON."""
    match message:
        case {"$": str(name)} | {"$enum": _, "name": str(name)} | str(name):
            return name
        case [first, *_]:
            return _kind(first)
        case _:
            return type(message).__name__

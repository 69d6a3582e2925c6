"""The outline of a long trace: its requests, outputs and faults, on at most one screen."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from paxiom.model_check.model.json_values import Json, changes, plain, short
from paxiom.model_check.report.layout import count
from paxiom.model_check.report.trace.causal_analysis import CausalAnalysis
from paxiom.model_check.report.trace.format import StepRecord, TraceDocument

MAX_LINES = 20  # of an outline, with its heading; a trace with no more steps needs none
FIRST_LINES = 5  # of an outline that is too long, these are kept, and as many of the last as fit


@dataclass(frozen=True, slots=True)
class Entry:
    """What some nodes did, each in one of ``steps``. A note between two steps has neither."""

    steps: tuple[int, ...]
    nodes: tuple[str, ...]
    parts: tuple[str, ...]
    is_news: bool = False  # whether it is an output or an observation that another node may repeat
    is_minor: bool = False  # whether it is listed only if there is room


def outline(document: TraceDocument, analysis: CausalAnalysis) -> list[Entry]:
    """Return the entries of the outline in order; a short trace has none."""
    if len(document.steps) <= MAX_LINES:
        return []
    room = MAX_LINES - 1
    entries = [*_entries(document, analysis)]
    if len(entries) > room:
        entries = [entry for entry in entries if not entry.is_minor]
    if len(entries) > room:
        entries = _merge_repetitions(entries)
    if len(entries) > room:
        end = len(entries) - (room - FIRST_LINES - 1)
        steps = {step for entry in entries[FIRST_LINES:end] for step in entry.steps}
        gap = Entry((), (), (f"... and {count(len(steps), 'more step')} of these kinds",))
        entries[FIRST_LINES:end] = [gap]
    return entries


def _entries(document: TraceDocument, analysis: CausalAnalysis) -> Iterator[Entry]:
    has_outputs = any(map(_outputs, document.steps))
    observed = {} if has_outputs else _observed_changes(document)
    notes = _notes(document, analysis)
    for step in document.steps:
        if note := notes.get(step.number):
            yield Entry((), (), (note,))
        news = _outputs(step) or observed.get(step.number, [])
        major = [*_event(step), *news, *_failure(step, document)]
        if parts := major or [*_minor_event(step, document)]:
            nodes = () if document.model.transition_system else (plain(step.node),)
            yield Entry((step.number,), nodes, (*parts,), is_news=parts == news, is_minor=not major)
    if note := notes.get(len(document.steps) + 1):
        yield Entry((), (), (note,))


def _notes(document: TraceDocument, analysis: CausalAnalysis) -> dict[int, str]:
    """Mark GST and the start of a cycle, each by the number of the step that follows."""
    notes = dict[int, str]()
    if document.gst is not None:
        notes[document.gst + 1] = "GST"
    if document.cycle and analysis.ending:
        first = document.cycle.first
        notes[first] = f"GST; {analysis.ending}" if first in notes else analysis.ending
    return notes


def _event(step: StepRecord) -> Iterator[str]:
    match step.event:
        case {"$": "ClientRequest", "command": command}:
            yield f"receives request {short(command)}"
        case {"$": "Recover"}:
            yield "restarts"
        case {"$": "Reset", "peer": peer}:
            yield f"loses its connection to {short(peer)}"
        case _:
            return


def _minor_event(step: StepRecord, document: TraceDocument) -> Iterator[str]:
    """Describe a lost message, or a timer that may stand for a request."""
    match step.event:
        case {"$": "Lose"}:
            yield f"never gets from {short(step.source)}: {short(step.message)}"
        case {"$": "Fire", "timer": timer} if not document.model.requests:
            yield f"fires {short(timer)}"
        case _:
            return


def _outputs(step: StepRecord) -> list[str]:
    return [short(each) for each in step.effects if each.get("$") not in ("Send", "Persist")]


def _failure(step: StepRecord, document: TraceDocument) -> Iterator[str]:
    if step.fault is not None:
        yield plain(step.fault)
    if step.error is not None:
        yield "raises an exception"
    elif document.property and document.property.name in step.violates:
        yield f"violates {plain(document.property.name)}"


def _observed_changes(document: TraceDocument) -> dict[int, list[str]]:
    """Describe each change in what the property reads, by the number of its step."""
    read = {each.of for each in document.evidence}
    shown = {node.node: node.shows for node in document.initial.nodes}
    history = document.initial.history
    described = dict[int, list[str]]()
    for step in document.steps:
        if step.after is None or step.after.state is None:  # it has raised, or is down
            continue
        if "history" in read:
            described[step.number] = [*_differences(history, step.history)]
        if read != {"history"} and step.shows != shown[step.node]:
            described[step.number] = [*_differences(shown[step.node], step.shows)]
        shown[step.node] = step.shows
        history = step.history
    return described


def _differences(before: Json, after: Json) -> Iterator[str]:
    for change in changes(before, after):
        path = plain(change["path"])
        if added := change.get("added"):
            yield f"{path} + {', '.join(map(short, added))}".lstrip()
        elif "after" in change:
            yield f"{path} = {short(change['after'])}" if path else f"is {short(change['after'])}"
        else:
            yield f"{path} shrinks".lstrip()


def _merge_repetitions(entries: list[Entry]) -> list[Entry]:
    """Join each output or observation to the same one of other nodes, if they had it earlier."""
    merged = list[Entry]()
    positions = dict[tuple[str, ...], int]()  # of the latest entry with these parts
    for entry in entries:
        position = positions.get(entry.parts) if entry.is_news else None
        if position is None or set(entry.nodes) <= set(merged[position].nodes):
            positions[entry.parts] = len(merged)
            merged.append(entry)
        else:
            first = merged[position]
            steps = first.steps + entry.steps
            merged[position] = replace(first, steps=steps, nodes=first.nodes + entry.nodes)
    return merged

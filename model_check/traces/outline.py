"""The outline of a long trace: its requests, outputs and faults, on at most one screen.

An *output* is an effect such as ``Decide``, which neither sends a message nor writes to disk. An
*observation* is here a change in what the properties read. In a trace without outputs, the
observations take their place, and get their rank.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import IntEnum, auto

from paxiom.model_check.base.json_values import Json, changes, plain, short
from paxiom.model_check.base.layout import count, quoted_name
from paxiom.model_check.traces.causal_analysis import CausalAnalysis
from paxiom.model_check.traces.format import StepRecord, TraceDocument

MAX_LINES = 20  # of an outline, with its heading; a trace with no more steps needs none
KEPT_LINES = 5  # at each end of an outline that is too long
NO_OUTPUTS = ("Send", "Persist", "Forward")  # the other classes of effects are outputs


class Rank(IntEnum):
    """How much an entry matters. If there is not room for all, the lowest rank goes first."""

    OBSERVATION = auto()  # beside outputs
    CIRCUMSTANCE = auto()  # a lost message, or a timer
    OUTPUT = auto()  # or an observation, in a trace without outputs
    EVENT = auto()  # a request, a fault or the violation
    NOTE = auto()


@dataclass(frozen=True, slots=True)
class Entry:
    """What some nodes did, each in one of ``steps``. A note between two steps has neither."""

    rank: Rank
    parts: tuple[str, ...]
    steps: tuple[int, ...] = ()
    nodes: tuple[str, ...] = ()


def outline(document: TraceDocument, analysis: CausalAnalysis) -> list[Entry]:
    """Return the entries of the outline in order; a short trace has none."""
    if len(document.steps) <= MAX_LINES:
        return []
    room = MAX_LINES - 1
    entries = list(_entries(document, analysis))
    for optional in (Rank.OBSERVATION, Rank.CIRCUMSTANCE):
        if len(entries) > room:
            entries = [entry for entry in entries if entry.rank > optional]
    if len(entries) > room:
        entries = _merge_repetitions(entries)
    return _abridge(entries, room) if len(entries) > room else entries


def _entries(document: TraceDocument, analysis: CausalAnalysis) -> Iterator[Entry]:
    has_outputs = any(map(_outputs, document.steps))
    observed = _observed_changes(document)
    notes = _notes(document, analysis)
    for step in document.steps:
        if note := notes.get(step.number):
            yield Entry(Rank.NOTE, (note,))
        observations = observed.get(step.number, [])
        outputs = _outputs(step) if has_outputs else observations
        events = list(_event(step))
        failures = list(_failure(step, document))
        candidates = {
            Rank.EVENT: [*events, *outputs, *failures] if events or failures else [],
            Rank.OUTPUT: outputs,
            Rank.CIRCUMSTANCE: list(_circumstance(step, document)),
            Rank.OBSERVATION: observations,
        }
        if rank := max((rank for rank in candidates if candidates[rank]), default=None):
            nodes = () if document.model.transition_system else (plain(step.node),)
            yield Entry(rank, tuple(candidates[rank]), (step.number,), nodes)
    if note := notes.get(len(document.steps) + 1):
        yield Entry(Rank.NOTE, (note,))


def _notes(document: TraceDocument, analysis: CausalAnalysis) -> dict[int, str]:
    """Mark GST and the start of a cycle, each by the number of the step that follows."""
    notes: dict[int, str] = {}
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


def _circumstance(step: StepRecord, document: TraceDocument) -> Iterator[str]:
    """Describe a lost message, or a timer that is worth a line.

    A timer is worth one if it fires in the cycle of a lasso, or if the model has no requests, since
    the timer may then stand for a request.
    """
    is_in_cycle = document.cycle and step.number >= document.cycle.first
    match step.event:
        case {"$": "Lose"}:
            yield f"loses a message from {short(step.source)}: {short(step.message)}"
        case {"$": "Fire", "timer": timer} if is_in_cycle or not document.model.requests:
            yield f"fires {short(timer)}"
        case _:
            return


def _outputs(step: StepRecord) -> list[str]:
    return [short(effect) for effect in step.effects if effect.get("$") not in NO_OUTPUTS]


def _failure(step: StepRecord, document: TraceDocument) -> Iterator[str]:
    if step.fault is not None:
        yield plain(step.fault)
    if step.error is not None:
        yield "raises an exception"
    elif document.property and document.property.name in step.violates:
        yield f"violates {quoted_name(document.property.name)}"


def _observed_changes(document: TraceDocument) -> dict[int, list[str]]:
    """Describe each change in what the property reads, by the number of its step."""
    read = {evidence.of for evidence in document.evidence}
    shown = {node.node: node.shows for node in document.initial.nodes}
    history = document.initial.history
    described: dict[int, list[str]] = {}
    for step in document.steps:
        if step.after is None:  # it has raised
            continue
        if "history" in read:
            described[step.number] = _differences(history, step.history)
        history = step.history
        if step.after.state is None:  # it is down
            continue
        if read != {"history"} and step.shows != shown[step.node]:
            described[step.number] = _differences(shown[step.node], step.shows)
        shown[step.node] = step.shows
    return described


def _differences(before: Json, after: Json) -> list[str]:
    """Describe the new values. Only if there are none, name the parts that have lost values."""
    new: list[str] = []
    lost: list[str] = []
    for change in changes(before, after):
        path = plain(change["path"])
        if added := change.get("added"):
            new.append(f"{path} + {', '.join(map(short, added))}")
        elif "after" in change:
            new.append(f"{path} {'=' if path else 'is'} {short(change['after'])}")
        else:
            lost.append(f"{path} shrinks")
    return [text.lstrip() for text in new or lost]


def _merge_repetitions(entries: list[Entry]) -> list[Entry]:
    """Join each output or observation to the same one of other nodes, if they had it earlier."""
    merged: list[Entry] = []
    positions: dict[tuple[str, ...], int] = {}  # of the latest entry with these parts
    for entry in entries:
        position = positions.get(entry.parts) if entry.rank is Rank.OUTPUT else None
        if position is None or set(entry.nodes) <= set(merged[position].nodes):
            positions[entry.parts] = len(merged)
            merged.append(entry)
        else:
            first = merged[position]
            steps = first.steps + entry.steps
            merged[position] = replace(first, steps=steps, nodes=first.nodes + entry.nodes)
    return merged


def _abridge(entries: list[Entry], room: int) -> list[Entry]:
    """Replace the earliest entries of the lowest rank in the middle by one note."""
    middle = range(KEPT_LINES, len(entries) - KEPT_LINES)
    dropped = sorted(middle, key=lambda index: entries[index].rank)[: len(entries) - room + 1]
    steps = count(sum(len(entries[index].steps) for index in dropped), "more step")
    kept = [entry for index, entry in enumerate(entries) if index not in dropped]
    kept.insert(min(dropped), Entry(Rank.NOTE, (f"... and {steps} of these kinds",)))
    return kept

"""Compare two traces: the state after each step, the steps themselves, and the endings.

:func:`whole_states` defines what a state consists of. Both the first difference and the differences
at each step follow from it. Values are compared by ``sort_key``, which tells True from 1.

A trace does not record everything that a check distinguishes. :func:`_unrecorded` names the rest,
so that the page can say what it has not compared.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import zip_longest
from operator import add

from msgspec import to_builtins

from paxiom.model_check.base.json_values import Change, Json, changes, sort_key
from paxiom.model_check.model.environment import Delivery, Status
from paxiom.model_check.traces.format import (
    InFlightRecord,
    InitialRecord,
    LocalRecord,
    StepRecord,
    TraceDocument,
)
from paxiom.model_check.traces.replay import outcome_of

State = dict[str, Json]  # the parts of a state, by names such as "the disk of n1"
Key = tuple[object, ...]  # the sort key of a message with its sender and its receiver

VARIABLES = "the variables"  # the state of the only node of a transition system
PROPERTIES = "the properties that are violated or reached"
FLIGHT = "the messages in flight"
FLIGHT_AT_GST = "the messages that GST leaves in flight"
ABSENT = {"$repr": "absent"}  # the status of a node that only the other trace has


@dataclass(frozen=True, slots=True)
class Difference:
    """A part of a state, and the changes that lead from its value in one trace to the other's."""

    part: str
    changes: list[Change]


@dataclass(frozen=True, slots=True)
class Comparison:
    """How two traces differ.

    Attributes:
        diverges_at: The first step that differs, or after which the states or the endings do; 0 for
            the initial state, and None if the traces are the same.
        diverges_in: The names of what differs there.
        steps: For each trace, and for each step from 0 on, how the other trace's step differs.
        states: For each trace, and for each step from 0 on, how the other trace's state differs.
            After its end, a trace stays in its last state.
        unrecorded: The parts of a state that could not be compared.
    """

    diverges_at: int | None
    diverges_in: list[str]
    steps: tuple[list[list[Difference]], list[list[Difference]]]
    states: tuple[list[list[Difference]], list[list[Difference]]]
    unrecorded: list[str]


def compare(first: TraceDocument, second: TraceDocument) -> Comparison:
    """Compare two traces, from their initial states on."""
    ours = whole_states(first, second)
    theirs = whole_states(second, first)
    shorter = min(ours, theirs, key=len)
    states = _both_ways(zip_longest(ours, theirs, fillvalue=shorter[-1]))
    steps = _both_ways(zip_longest(_steps_of(first), _steps_of(second), fillvalue={}))
    diverges_at, diverges_in = _first_difference(first, second, map(add, steps[0], states[0]))
    unrecorded = list(_unrecorded(first, second, [*ours, *theirs]))
    return Comparison(diverges_at, diverges_in, steps, states, unrecorded)


def _both_ways(
    pairs: Iterable[tuple[State, State]],
) -> tuple[list[list[Difference]], list[list[Difference]]]:
    forwards = []
    backwards = []
    for one, other in pairs:
        forwards.append(_differences(one, other))
        backwards.append(_differences(other, one))
    return forwards, backwards


def _first_difference(
    first: TraceDocument, second: TraceDocument, by_step: Iterable[list[Difference]]
) -> tuple[int | None, list[str]]:
    for number, differences in enumerate(by_step):
        if number > min(len(first.steps), len(second.steps)):
            return number, ["their length"]
        if differences:
            return number, [difference.part for difference in differences]
    if sort_key(_ending(first)) != sort_key(_ending(second)):
        return len(first.steps), ["their ending"]
    return None, []


def _steps_of(trace: TraceDocument) -> Iterator[State]:
    """Yield what each step from 0 on does, and what the properties say of the state after it."""
    yield {PROPERTIES: _properties_of(trace.initial)}
    for step in trace.steps:
        node, event, fault, _error, effects, _after = outcome_of(step)  # those two are of the state
        action = {"$": "Step", "node": node, "event": event, "fault": fault, "effects": effects}
        if trace.model.transition_system:
            action = {"$": "Step", "action": step.event.get("timer")}
        yield {"what the step does": action, PROPERTIES: _properties_of(step)}


def _properties_of(record: InitialRecord | StepRecord) -> Json:
    return {"$": "Properties", "violated": record.violates, "reached": record.examples}


def _ending(trace: TraceDocument) -> Json:
    name = trace.property.name if trace.property else None
    logs = to_builtins(trace.log_verdict or None)
    return [trace.verdict, name, trace.goal or None, trace.bound, to_builtins(trace.cycle), logs]


# --- states ------------------------------------------------------------------------------------


def whole_states(trace: TraceDocument, other: TraceDocument) -> list[State]:
    """Return all that ``trace`` records of each state, as far as ``other`` records it too."""
    omitted = _omitted(trace, other)
    nodes: State = {}
    for node in trace.initial.nodes:
        nodes |= _node(trace, node.node, node, node.shows)
    for node in other.initial.nodes:
        nodes.setdefault(f"the status of {node.node}", ABSENT)
    states = []
    records: list[InitialRecord | StepRecord] = [trace.initial, *trace.steps]
    for number, record in enumerate(records):
        if isinstance(record, StepRecord) and record.after:
            nodes |= _node(trace, record.node, record.after, record.shows)
        state = nodes | {
            FLIGHT: _channels(record.flight, omitted, (trace, other)),
            "the history variable": record.history,
            "whether GST has occurred": trace.gst is not None and trace.gst <= number,
            "the exception raised": record.error if isinstance(record, StepRecord) else None,
        }
        if number == trace.gst == other.gst:
            state[FLIGHT_AT_GST] = _channels(trace.flight_at_gst or [], omitted, (trace, other))
        states.append(state)
    return states


def _node(trace: TraceDocument, name: str, local: LocalRecord, observation: Json) -> State:
    if trace.model.transition_system:
        return {VARIABLES: local.state, f"the observation of {VARIABLES}": observation}
    return {
        f"the status of {name}": local.status.value,
        f"the state of {name}": local.state,
        f"the disk of {name}": local.disk,
        f"the observation of {name}": observation,
    }


def _channels(
    flight: list[InFlightRecord], omitted: set[Key], traces: tuple[TraceDocument, TraceDocument]
) -> dict[str, list[Json]]:
    """Return the messages on each channel; their order counts only on a FIFO network.

    If messages do not carry their senders, a trace has only guessed those, so they do not count.
    """
    networks = [trace.model.network for trace in traces]
    has_senders = all(network.senders for network in networks)
    channels: dict[str, list[Json]] = {}
    for entry in flight:
        if sort_key([entry.source, entry.to, entry.message]) not in omitted:
            name = f"{entry.source} → {entry.to}" if has_senders else f"to {entry.to}"
            channels.setdefault(name, []).extend([entry.message] * entry.copies)
    if has_senders and all(network.delivery is Delivery.FIFO for network in networks):
        return channels
    return {name: sorted(messages, key=sort_key) for name, messages in channels.items()}


def _differences(ours: State, theirs: State) -> list[Difference]:
    differences = []
    for part in ours:
        if part in theirs:  # of a node that one trace lacks, only the status is compared
            compared = _flight_changes if part in (FLIGHT, FLIGHT_AT_GST) else _changes
            if found := list(compared(ours[part], theirs[part])):
                differences.append(Difference(part, found))
    # A node's observation is computed from its state, so it would only repeat that difference.
    nodes = [found.part.removeprefix("the state of ") for found in differences]
    repeated = {f"the observation of {node}" for node in nodes}
    return [found for found in differences if found.part not in repeated]


def _changes(ours: Json, theirs: Json) -> Iterable[Change]:
    if sort_key(ours) == sort_key(theirs):
        return []
    whole = Change(path="", before=ours, after=theirs)
    try:
        found = changes(ours, theirs)
    except TypeError, ValueError:  # the file has a malformed map
        return [whole]
    # To ``changes``, a set or a tuple with True has the same members as one with 1.
    is_empty = any(change.get("added") == change.get("removed") == [] for change in found)
    return found if found and not is_empty else [whole]


def _flight_changes(ours: dict[str, list[Json]], theirs: dict[str, list[Json]]) -> Iterator[Change]:
    for channel in sorted(ours | theirs, key=sort_key):
        old = ours.get(channel, [])
        new = theirs.get(channel, [])
        added = _without(new, old)
        removed = _without(old, new)
        if added or removed:
            yield Change(path=channel, added=added, removed=removed)
        elif sort_key(old) != sort_key(new):
            yield Change(path=f"{channel}, in order", before=old, after=new)


def _without(messages: list[Json], others: list[Json]) -> list[Json]:
    """Remove one copy from ``messages`` for each of ``others``."""
    unmatched = Counter(map(sort_key, others))
    rest = []
    for message in messages:
        unmatched[key := sort_key(message)] -= 1
        if unmatched[key] < 0:
            rest.append(message)
    return rest


# --- what a trace leaves out -------------------------------------------------------------------


def omits_messages(trace: TraceDocument) -> bool:
    """Whether a trace has the messages of Byzantine nodes only if they are delivered."""
    has_all = any(prop.subject.reads_messages for prop in trace.properties)
    return bool(_byzantine_steps(trace)) and not has_all


def _byzantine_steps(trace: TraceDocument) -> list[StepRecord]:
    return [step for step in trace.steps if step.after and step.after.status is Status.BYZANTINE]


def _omitted(*traces: TraceDocument) -> set[Key]:
    """Return the messages that may be in flight in a trace which does not list them."""
    if not any(map(omits_messages, traces)):
        return set()
    return {
        sort_key([effect.get("source", step.node), effect.get("to"), effect.get("message")])
        for trace in traces
        for step in _byzantine_steps(trace)
        for effect in step.effects
    }


def _unrecorded(first: TraceDocument, second: TraceDocument, states: list[State]) -> Iterator[str]:
    if not (first.model.transition_system and second.model.transition_system):
        yield "the checker's counters, such as the faults, timeouts and requests that remain"
    if omits_messages(first) or omits_messages(second):
        yield "the messages in flight that Byzantine nodes have sent"
    if any(_has_repr(part) for state in states for part in state.values() if part is not ABSENT):
        yield "whatever the repr of a value leaves out"


def _has_repr(value: Json) -> bool:
    if isinstance(value, dict):
        return "$repr" in value or any(map(_has_repr, value.values()))
    return isinstance(value, list) and any(map(_has_repr, value))

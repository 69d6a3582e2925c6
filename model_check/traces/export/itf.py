"""Traces in the Informal Trace Format, which Apalache, Quint and their viewers read.

The format is defined in Apalache's ADR-015 (docs/src/adr/015adr-trace.md in its repository). The
variables of a state are ``action`` (the step that led to the state), ``nodes``, ``flight`` (the
in-flight messages) and ``history``. A transition system also has each of its own variables. As in
Quint, ``mbt::actionTaken`` and ``mbt::nondetPicks`` have the action and its arguments as data.

The JSON values of :mod:`paxiom.model_check.base.json_values` become ITF expressions:

- tuples, sets and maps become their ITF counterparts, and integers become bigints;
- a dataclass becomes a variant ``{"tag": its name, "value": {its fields}}``, as in Quint;
- null, floats, enums and bytes, which ITF lacks, become strings, as do dataclasses without fields.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import lru_cache
from keyword import iskeyword
from typing import Any, NamedTuple

import msgspec

from paxiom.impl.transition_system import TransitionSystem
from paxiom.model_check.base.json_values import Json, plain, short, to_json
from paxiom.model_check.model.environment import Delivery, Status
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.calls import options_of
from paxiom.model_check.traces.export.conclusion import conclusion_of
from paxiom.model_check.traces.format import (
    InFlightRecord,
    InitialRecord,
    LocalRecord,
    StepRecord,
    TraceDocument,
)
from paxiom.model_check.traces.recording import record
from paxiom.model_check.traces.step_text import headline

SPECIFICATION = "https://apalache-mc.org/docs/adr/015adr-trace.html"
OWN_VARIABLES = "action", "flight", "history", "nodes"
ACTION_TAKEN = "mbt::actionTaken"
PICKS = "mbt::nondetPicks"
# The action of each event, which is named after the method of Run that takes it.
ACTIONS = {
    "Deliver": "deliver",
    "Lose": "drop",
    "Fire": "fire",
    "ClientRequest": "request",
    "Fail": "crash",
    "Recover": "restart",
    "Reset": "reset",
    "Notice": "notice",
}
HEXADECIMAL = re.compile(r"-?0x[0-9a-f]{1,1000}")
MAX_CONVERTED = 1 << 14  # the states of runs that are remembered

Variables = dict[str, Json]  # as ITF expressions


class _Action(NamedTuple):
    """The step that leads to a state: as a sentence, and as a name with arguments in ITF."""

    text: str
    name: str
    picks: Variables


START = _Action("start", "init", {})


def to_itf(trace: TraceDocument) -> dict[str, Json]:
    """Return a trace in ITF."""
    conclusion = conclusion_of(trace)
    summary = conclusion.claim or "a trace"
    if conclusion.ending:
        summary += f", {plain(conclusion.ending)}"
    if trace.model.transition_system:
        states = _states_of_system(trace.initial, trace.steps)
    else:
        states = _states_of_nodes(trace.initial, trace.steps, trace.model.network.delivery)
    document = _document(f"{summary}: {plain(trace.model.name)}", states)
    if conclusion.cycle and not conclusion.cycle.raises:
        # The last state loops back to the state after the first step of the cycle.
        document["loop"] = min(conclusion.cycle.first, len(trace.steps))
    return document


class RunConverter:
    """Converts many runs of a model, without the work that only a trace document needs."""

    def __init__(self, model: Model) -> None:
        self._model = replace(model, properties=())
        self._variables = lru_cache(MAX_CONVERTED)(lambda state: _of_system(to_json(state)))
        self._action = lru_cache(MAX_CONVERTED)(lambda timer: _of_instance(to_json(timer)))

    def to_itf(self, trace: Trace) -> dict[str, Json]:
        """Return a run that violates nothing in ITF."""
        model = self._model
        if model.has_shared_variables:
            states = self._states(trace)
        else:
            states = _states_of_nodes(*record(model, trace), model.network.delivery)
        return _document(f"a random run: {plain(model.name)}", states)

    def _states(self, trace: Any) -> Iterator[tuple[_Action, Variables]]:
        yield START, self._variables(trace.initial.locals[0].state)
        for step in trace.steps:
            yield self._action(step.event.timer), self._variables(step.outcome.local.state)


def _document(description: str, sequence: Iterable[tuple[_Action, Variables]]) -> dict[str, Json]:
    states = [
        {
            "#meta": {"index": index},
            "action": action.text,
            **variables,
            ACTION_TAKEN: action.name,
            PICKS: action.picks,
        }
        for index, (action, variables) in enumerate(sequence)
    ]
    names = dict.fromkeys((name for state in states for name in state), expression(None))
    return {
        "#meta": {
            "format": "ITF",
            "format-description": SPECIFICATION,
            "description": f"{description}, written by paxiom",
        },
        "vars": [name for name in names if name != "#meta"],
        "states": [names | state for state in states],  # the classes of two states may differ
    }


def _picked(arguments: Mapping[str, Json]) -> Variables:
    return {name: _some(value) for name, value in _record(arguments).items()}


def _some(value: Json) -> Json:
    """Wrap a value in an option, as Quint does.

    itf-py 0.5 fails on a variant around an integer or a collection. A third key makes it read the
    option as a record instead. It also fails on the tag "None", so no unused name has a pick.
    """
    is_wrapped = isinstance(value, dict) and "tag" not in value
    return {"tag": "Some", "value": value} | ({"type": "Option"} if is_wrapped else {})


# --- nodes -------------------------------------------------------------------------------------


def _states_of_nodes(
    initial: InitialRecord, steps: list[StepRecord], delivery: Delivery
) -> Iterator[tuple[_Action, Variables]]:
    nodes = {plain(node.node): _local(node) for node in initial.nodes}

    def variables(flight: list[InFlightRecord], history: Json) -> Variables:
        messages = [_record(msgspec.to_builtins(entry)) for entry in flight]
        return {
            "flight": messages if delivery is Delivery.FIFO else {"#set": messages},
            "history": expression(history),
            "nodes": {"#map": list(map(list, nodes.items()))},
        }

    yield START, variables(initial.flight, initial.history)
    for step in steps:
        if step.after:
            nodes[plain(step.node)] = _local(step.after)
        yield _of_event(step), variables(step.flight, step.history)


def _of_event(step: StepRecord) -> _Action:
    kind = str(step.event.get("$"))
    arguments = {"node": step.node, **step.event, **options_of(step)}
    if arguments.pop("envelope", None):
        arguments |= {"source": step.source, "message": step.message}
    if label := arguments.pop("label", None):
        arguments = {"node": step.node, "fault": label}
    return _Action(headline(step).plain, ACTIONS.get(kind, plain(kind)), _picked(arguments))


# --- transition systems ------------------------------------------------------------------------


def _states_of_system(
    initial: InitialRecord, steps: list[StepRecord]
) -> Iterator[tuple[_Action, Variables]]:
    variables = _of_system(initial.nodes[0].state)
    yield START, variables
    for step in steps:
        if step.after:
            variables = _of_system(step.after.state)
        action = _of_instance(step.event.get("timer"))
        yield action._replace(text=headline(step).plain), variables


def _of_instance(instance: Json) -> _Action:
    arguments = instance if isinstance(instance, dict) else {}
    return _Action(short(instance), plain(str(arguments.get("$"))), _picked(arguments))


def _of_system(state: Json) -> Variables:
    """Return the fields of a state, which is also the state of a node, as in any other model."""
    whole = expression(state)
    is_record = isinstance(state, dict) and "$" in state and isinstance(whole, dict)
    fields = whole.get("value", {}) if is_record else {"state": whole}
    local = {"status": Status.UP.value, "state": whole, "disk": expression(None)}
    (node,) = TransitionSystem.nodes
    return {
        "flight": {"#set": []},
        "history": expression(None),
        "nodes": {"#map": [[node, local]]},
        **{f"state::{name}" if name in OWN_VARIABLES else name: fields[name] for name in fields},
    }


# --- values ------------------------------------------------------------------------------------


def _local(local: LocalRecord) -> dict[str, Json]:
    fields = {"status": local.status.value, "state": local.state, "disk": local.disk}
    return _record(fields)


def expression(value: Json) -> Json:
    """Convert a value in its JSON form to an ITF expression."""
    match value:
        case bool():
            return value
        case int():
            return {"#bigint": str(value)}
        case str():
            return plain(value)
        case list():
            return {"#tup": [expression(item) for item in value]}
        case {"$set": list(members)}:
            return {"#set": [expression(member) for member in members]}
        case {"$map": list(pairs)} if all(isinstance(p, list) and len(p) == 2 for p in pairs):  # noqa: PLR2004 - pairs
            return {"#map": [[expression(key), expression(item)] for key, item in pairs]}
        case {"$int": str(digits)} if HEXADECIMAL.fullmatch(digits):
            return {"#bigint": str(int(digits, 16))}
        case {"$": str(name), **fields}:
            record = _record(fields)
            return {"tag": plain(name), "value": record} if record else plain(name)
        case dict() if not any(field.startswith("$") for field in value):
            return _record(value)
        case _:  # ITF has no such type
            return short(value)


def _record(value: Mapping[Any, Json]) -> dict[str, Json]:
    """Return an ITF record."""
    record = {}
    for field, content in value.items():
        if not field.startswith("$"):
            name = _field_name(field)
            while name in record or (name != field and name in value):
                name += "_"
            record[name] = expression(content)
    return record


def _field_name(field: str) -> str:
    """Return a name that readers accept. itf-py makes it the field of a named tuple."""
    if field.isidentifier() and not (iskeyword(field) or field.startswith("_")):
        return field
    return "field_" + re.sub(r"[^0-9A-Za-z]+", "_", field).lstrip("_")

"""Traces in the Informal Trace Format, which Apalache, Quint and their viewers read.

The format is defined in Apalache's ADR-015 (docs/src/adr/015adr-trace.md in its repository). The
variables of a state are ``action`` (the step that led to the state), ``nodes``, ``flight`` (the
in-flight messages) and ``history``. A transition system also has each of its own variables. As in
Quint, ``mbt::actionTaken`` and ``mbt::nondetPicks`` have the action and its arguments as data.

itf_values.py converts the values.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import lru_cache, partial
from typing import Any, NamedTuple

import msgspec

from paxiom.impl.transition_system import TransitionSystem
from paxiom.model_check.base.json_values import Json, plain, short, to_json
from paxiom.model_check.model.environment import Delivery, Status
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.calls import options_of
from paxiom.model_check.traces.export.conclusion import conclusion_of
from paxiom.model_check.traces.export.itf_values import NONE, Encoder
from paxiom.model_check.traces.format import (
    InFlightRecord,
    InitialRecord,
    LocalRecord,
    StepRecord,
    TraceDocument,
    TypeRecord,
)
from paxiom.model_check.traces.recording import record
from paxiom.model_check.traces.step_text import headline
from paxiom.model_check.traces.unions import unions_in, unions_of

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
# A node has no state while it is down, and no disk before its first write.
LOCAL_TYPES = dict.fromkeys(("state", "disk"), TypeRecord(optional=True))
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
    encoder = Encoder(trace.unions or ())
    if trace.model.transition_system:
        states = _states_of_system(encoder, trace.initial, trace.steps)
    else:
        states = _states_of_nodes(encoder, trace.initial, trace.steps, trace.model.network.delivery)
    document = _document(f"{summary}: {plain(trace.model.name)}", states)
    if conclusion.cycle and not conclusion.cycle.raises:
        # The last state loops back to the state after the first step of the cycle.
        document["loop"] = min(conclusion.cycle.first, len(trace.steps))
    return document


class RunConverter:
    """Converts many runs of a model, without the work that only a trace document needs."""

    def __init__(self, model: Model) -> None:
        self._model = replace(model, properties=())
        self._variables = lru_cache(MAX_CONVERTED)(partial(_converted, _of_system))
        self._action = lru_cache(MAX_CONVERTED)(partial(_converted, _of_instance))

    def to_itf(self, trace: Trace) -> dict[str, Json]:
        """Return a run that violates nothing in ITF."""
        model = self._model
        if model.has_shared_variables:
            states = self._states(trace)
        else:
            encoder = Encoder(unions_of(trace))
            states = _states_of_nodes(encoder, *record(model, trace), model.network.delivery)
        return _document(f"a random run: {plain(model.name)}", states)

    def _states(self, trace: Any) -> Iterator[tuple[_Action, Variables]]:
        yield START, self._variables(trace.initial.locals[0].state)
        for step in trace.steps:
            yield self._action(step.event.timer), self._variables(step.outcome.local.state)


def _converted[Result](convert: Callable[[Encoder, Json], Result], value: object) -> Result:
    return convert(Encoder(unions_in([value])), to_json(value))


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
    names = dict.fromkeys((name for state in states for name in state), NONE)
    return {
        "#meta": {
            "format": "ITF",
            "format-description": SPECIFICATION,
            "description": f"{description}, written by paxiom",
        },
        "vars": [name for name in names if name != "#meta"],
        "states": [names | state for state in states],  # the classes of two states may differ
    }


def _picked(encoder: Encoder, arguments: Mapping[str, Json]) -> Variables:
    return {name: _some(value) for name, value in encoder.record(arguments, {}).items()}


def _some(value: Json) -> Json:
    """Wrap a pick in an option, as Quint does, with a third key if itf-py needs one."""
    is_wrapped = isinstance(value, dict) and "tag" not in value
    return {"tag": "Some", "value": value} | ({"type": "Option"} if is_wrapped else {})


# --- nodes -------------------------------------------------------------------------------------


def _states_of_nodes(
    encoder: Encoder, initial: InitialRecord, steps: list[StepRecord], delivery: Delivery
) -> Iterator[tuple[_Action, Variables]]:
    nodes = {plain(node.node): _local(encoder, node) for node in initial.nodes}

    def variables(flight: list[InFlightRecord], history: Json) -> Variables:
        messages = [encoder.record(msgspec.to_builtins(entry), {}) for entry in flight]
        return {
            "flight": messages if delivery is Delivery.FIFO else {"#set": messages},
            "history": encoder.expression(history),
            "nodes": {"#map": list(map(list, nodes.items()))},
        }

    yield START, variables(initial.flight, initial.history)
    for step in steps:
        if step.after:
            nodes[plain(step.node)] = _local(encoder, step.after)
        yield _of_event(encoder, step), variables(step.flight, step.history)


def _local(encoder: Encoder, local: LocalRecord) -> dict[str, Json]:
    fields = {"status": local.status.value, "state": local.state, "disk": local.disk}
    return encoder.record(fields, LOCAL_TYPES)


def _of_event(encoder: Encoder, step: StepRecord) -> _Action:
    kind = str(step.event.get("$"))
    arguments = {"node": step.node, **step.event, **options_of(step)}
    if arguments.pop("envelope", None):
        arguments |= {"source": step.source, "message": step.message}
    if label := arguments.pop("label", None):
        arguments = {"node": step.node, "fault": label}
    return _Action(
        headline(step).plain, ACTIONS.get(kind, plain(kind)), _picked(encoder, arguments)
    )


# --- transition systems ------------------------------------------------------------------------


def _states_of_system(
    encoder: Encoder, initial: InitialRecord, steps: list[StepRecord]
) -> Iterator[tuple[_Action, Variables]]:
    variables = _of_system(encoder, initial.nodes[0].state)
    yield START, variables
    for step in steps:
        if step.after:
            variables = _of_system(encoder, step.after.state)
        action = _of_instance(encoder, step.event.get("timer"))
        yield action._replace(text=headline(step).plain), variables


def _of_instance(encoder: Encoder, instance: Json) -> _Action:
    arguments = instance if isinstance(instance, dict) else {}
    return _Action(short(instance), plain(str(arguments.get("$"))), _picked(encoder, arguments))


def _of_system(encoder: Encoder, state: Json) -> Variables:
    """Return the fields of a state, which is also the state of a node, as in any other model."""
    whole = encoder.expression(state)
    is_record = isinstance(state, dict) and isinstance(state.get("$"), str)
    fields = whole["value"] if is_record else {"state": whole}
    local = {"status": Status.UP.value, "state": whole, "disk": NONE}
    (node,) = TransitionSystem.nodes
    return {
        "flight": {"#set": []},
        "history": NONE,
        "nodes": {"#map": [[node, local]]},
        **{f"state::{name}" if name in OWN_VARIABLES else name: fields[name] for name in fields},
    }

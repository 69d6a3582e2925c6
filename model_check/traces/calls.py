"""Recorded steps as the calls of :class:`~paxiom.Run` that take them.

A call has to identify one step, and should be easy to read. So a message is described only as far
as is needed to tell it from its *rivals*: the other messages in flight on its *route*, from the
same sender to the same receiver. With ``Network(senders=False)``, a rival may come from any sender.
Without rivals, the name of its class is enough.

A trace is untrusted input, so everything that it contains is written as a literal.
"""

import json
from collections.abc import Sequence
from keyword import iskeyword

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.json_values import Json, message_class, short
from paxiom.model_check.model.environment import BYZANTINE, CRASH, FAULTS, Status
from paxiom.model_check.traces.format import InFlightRecord, StepRecord

# Run takes these keywords as options of a step, so they cannot select a message by its fields.
OPTIONS = ("alternative", "crash_after", "sent_to", "fault", "duplicate")


def call_of(
    step: StepRecord, flight: Sequence[InFlightRecord] | None, *, is_anonymous: bool
) -> str:
    """Return the call, such as ``fire("n1", "election")``.

    ``flight`` has the messages in flight before the step, or is None if not all are known.
    """
    node = literal(step.node)
    options = options_of(step)
    match step.event:
        case {"$": "Deliver" | "Lose" as kind}:
            name = "deliver" if kind == "Deliver" else "drop"
            named = _message_arguments(step, flight, is_anonymous=is_anonymous)
            arguments = [literal(step.source), node, *named]
        case {"$": "Fire", "timer": timer}:
            name = "fire"
            arguments = [node, _pattern(timer)]
        case {"$": "ClientRequest", "command": command}:
            name = "request"
            arguments = [node, _pattern(command)]
        case {"$": "Reset" | "Notice" as kind, "peer": peer}:
            name = kind.lower()
            arguments = [node, literal(peer)]
        case {"$": "Fail", "label": label}:
            name = "corrupt" if label == BYZANTINE.label else "crash"
            arguments = [node]
            options = {} if label in (CRASH.label, BYZANTINE.label) else {"fault": label}
        case {"$": "Recover"}:
            name = "restart"
            arguments = [node]
        case _:
            raise UserError(
                f"a test cannot express step {step.number}, whose event is {short(step.event)}: "
                "record the trace again"
            )
    keywords = (f"{key}={literal(value)}" for key, value in options.items())
    return f"{name}({', '.join([*arguments, *keywords])})"


def literal(value: Json) -> str:
    """Return a JSON value as Python source, in ASCII."""
    match value:
        case str():
            return json.dumps(value) if value.isascii() else ascii(value)
        case list():
            return f"[{', '.join(map(literal, value))}]"
        case dict():
            return "{" + ", ".join(f"{literal(k)}: {literal(v)}" for k, v in value.items()) + "}"
        case _:
            return repr(value)


def options_of(step: StepRecord) -> dict[str, Json]:
    """Return the keywords that say how a step ends: see :class:`~paxiom.Choice`."""
    options: dict[str, Json] = {}
    if step.event.get("envelope", {}).get("$") == "OptionalEnvelope":
        options["duplicate"] = True
    if step.alternative:
        options["alternative"] = step.alternative.number
    is_byzantine = step.after is not None and step.after.status is Status.BYZANTINE
    if step.fault and not is_byzantine:
        options["crash_after"] = len(step.effects)
        if receivers := [effect.get("to") for effect in step.effects if effect.get("$") == "Send"]:
            options["sent_to"] = receivers
        label = next((fault for fault in FAULTS if fault.phrase == step.fault), CRASH).label
        if label != CRASH.label:
            options["fault"] = label
    return options


def _pattern(value: Json) -> str:
    """Return an argument that selects ``value``: a compound value is given as its text in a trace.

    ``Run`` also accepts the name of a kind of value, but it tries the text first.
    """
    return literal(short(value) if isinstance(value, list | dict) else value)


def _message_arguments(
    step: StepRecord, flight: Sequence[InFlightRecord] | None, *, is_anonymous: bool
) -> list[str]:
    """Return the arguments that tell the message of a step from the others on its route."""
    message = step.message
    if flight is None:
        return [_pattern(message)]
    on_route = [
        entry.message
        for entry in flight
        if entry.to == step.node and (is_anonymous or entry.source == step.source)
    ]
    rivals = [other for other in on_route if other != message]
    kind = message_class(message)
    if isinstance(kind, str):
        return _by_class(message, kind, rivals)
    return [_by_tag(message, rivals)]


def _by_tag(message: Json, rivals: Sequence[Json]) -> str:
    """Name a message such as ``("vote", 1)`` by its first item, if no rival begins with that."""
    tag = _head(message)
    is_tagged = isinstance(tag, str) and tag.isidentifier()
    is_unique = all(short(_head(rival)) != tag for rival in rivals)
    return literal(tag) if is_tagged and is_unique else _distinct(message, rivals)


def _head(message: Json) -> Json:
    return message[0] if isinstance(message, list) and message else message


def _by_class(message: Json, kind: str, rivals: Sequence[Json]) -> list[str]:
    """Name a message by its class, and by the fields that tell it from its rivals."""
    alike = [rival for rival in rivals if message_class(rival) == kind]
    fields = []
    for name, value in message.items():
        is_keyword = name.isascii() and name.isidentifier() and not iskeyword(name)
        others = [rival.get(name) for rival in alike if rival.get(name) != value]
        if others and is_keyword and name not in OPTIONS:
            fields.append(f"{name}={_distinct(value, others)}")
            alike = [rival for rival in alike if rival.get(name) == value]
    is_ambiguous = bool(alike) or kind in rivals  # a rival may be a string that names the class
    return [literal(message)] if is_ambiguous else [literal(kind), *fields]


def _distinct(value: Json, others: Sequence[Json]) -> str:
    is_clear = short(value) not in (*others, *map(short, others))
    return _pattern(value) if is_clear else literal(value)

"""One step of a trace as text: its headline, its changes of state, its effects and its outcome.

text.py arranges these lines, and shows an example.
"""

from collections.abc import Iterator
from itertools import groupby

from rich.text import Text

from paxiom.model_check.base.json_values import Change, Json, changes, plain, short
from paxiom.model_check.base.layout import count
from paxiom.model_check.model.environment import Status
from paxiom.model_check.semantics.declarations import Alternative
from paxiom.model_check.traces.format import EventRecord, StepRecord
from paxiom.model_check.traces.messages import END_OF_STREAM

# If a change replaces a value longer than this many characters, only its class name is shown.
ABBREVIATION_THRESHOLD = 40
# Beside lanes, a restarted node's state is shown in full up to this many characters. A longer state
# is shown by how it differs from the node's initial state.
MAX_RESTARTED = 200
NODE_STYLE = "bold cyan"
BAD = "bold red"
DIM = "dim"


def headline(step: StepRecord, sent: int | None = None) -> Text:
    """Describe a step on one line; ``sent`` is the step that sent its message."""
    line = event_text(step)
    if step.event.get("$") == "Fail" and step.fault is not None:
        line = Text.assemble((plain(step.node), NODE_STYLE), " ", (plain(step.fault), BAD))
    if step.untrusted:
        line.append(" (Byzantine)", BAD)
    if sent is not None:
        line.append(f" (step {sent})", DIM)
    if step.alternative:
        line.append(alternative_text(step.alternative), DIM)
    if step.error is not None:
        line.append(", and its handler raises", BAD)
    elif step.fault is not None and step.event.get("$") != "Fail":
        completed = len(step.effects)
        when = f"after {count(completed, 'effect')}" if completed else "before any effect"
        who = f"{plain(step.node)} " if step.event.get("$") == "Fire" else ""
        line.append(f", but {who}{plain(step.fault)} {when}", BAD)
    return line


def alternative_text(alternative: Alternative | None) -> str:
    """Say which alternative a step took, if its handler offered several."""
    return f" (alternative {alternative.number} of {alternative.of})" if alternative else ""


def event_text(step: EventRecord) -> Text:
    """Describe the event that a node handles."""
    node = (plain(step.node), NODE_STYLE)
    message = (short(step.message), "bold")
    match step.event:
        case {"$": "ClientRequest", "command": command}:
            return Text.assemble(node, " receives client request ", (short(command), "bold"))
        case {"$": "Deliver"} if step.message == END_OF_STREAM:
            return Text.assemble(node, f" has drained its old connection to {short(step.source)}")
        case {"$": "Deliver"}:
            sender = "itself" if step.source == step.node else short(step.source)
            verb = "discards" if step.discards else "receives"
            return Text.assemble(node, f" {verb} ", message, f" from {sender}")
        case {"$": "Lose"}:
            route = f" from {short(step.source)} to {plain(step.node)}"
            return Text.assemble("the network loses ", message, route)
        case {"$": "Fire", "timer": {"$": name} as instance} if step.action == name:
            return Text.assemble((short(instance), "bold"))  # an action of a transition system
        case {"$": "Fire", "timer": {"$": _} as record}:  # the name of its class says what happens
            return Text.assemble(node, ": ", (short(record), "bold"))
        case {"$": "Fire", "timer": timer}:
            return Text.assemble("timer ", (short(timer), "bold"), " fires at ", node)
        case {"$": "Reset", "peer": peer}:
            return Text.assemble(node, " ", (f"loses its connection to {short(peer)}", BAD))
        case {"$": "Notice", "peer": peer}:
            return Text.assemble(node, f" notices that its connection to {short(peer)} is broken")
        case {"$": "Recover"}:
            return Text.assemble(node, " restarts")
        case _:
            return Text.assemble(node, " ", plain(step.action))


def effect_lines(step: StepRecord, disks: dict[str, Json]) -> Iterator[Text]:
    """List the effects in order; a message to several nodes takes one line."""
    disk = disks.get(step.node)
    reported_changes = [(change["path"], change.get("after")) for change in step.changes]
    for _, group in groupby(step.effects, key=_group_key):
        effects = list(group)
        match effects[0]:
            case {"$": "Persist", "record": record}:
                written = effects[-1].get("record", record)
                yield _persist(disk, written, reported_changes)
                disk = written
            case {"$": "Send", "to": _, "message": message}:
                receivers = ", ".join(short(effect["to"]) for effect in effects)
                yield Text.assemble(("send ", DIM), (short(message), "bold"), f" to {receivers}")
            case _:
                yield from other_effect_lines(effects)


def other_effect_lines(effects: list[Json]) -> Iterator[Text]:
    """Render a group of identical effects that are neither sends nor disk writes."""
    match effects[0]:
        case {"$": "Decide", "value": value}:
            line = Text.assemble(("decide ", DIM), (short(value), "bold green"))
            yield from [line] * len(effects)
        case _:
            yield from (Text.assemble(("emit ", DIM), short(effect)) for effect in effects)


def _group_key(effect: Json) -> tuple[str, str]:
    """Return a key that is the same for equal effects, and for sends of one message."""
    match effect:
        case {"$": "Send", "message": message, "to": _}:
            return ("send", short(message))
        case {"$": str(name)}:
            return (name, short(effect))
        case _:
            return ("", short(effect))


def _persist(disk: Json, record: Json, reported_changes: list[tuple[str, Json]]) -> Text:
    """Describe how writing ``record`` changes the disk.

    ``reported_changes`` has the step's changes to the node's state, which were printed just before.
    If the disk changes in the same way, only the path of the field is shown again.
    """
    verb = ("persist ", DIM)
    if disk is None:
        return Text.assemble(verb, short(record))
    disk_changes = changes(disk, record)
    if not disk_changes:
        return Text.assemble(verb, "the same record again")
    if not all(change["path"] for change in disk_changes):  # there is no field to name
        return Text.assemble(verb, short(record), (f" in place of {_abbreviated(disk)}", DIM))
    parts = [
        plain(change["path"])
        if (change["path"], change.get("after")) in reported_changes
        else change_text(change).plain
        for change in disk_changes
    ]
    return Text.assemble(verb, ", ".join(parts))


def outcome_lines(step: StepRecord, start: Json = None) -> Iterator[Text]:
    """Describe the node after an exception, a fault or a restart; ``start`` is its first state."""
    if step.error is not None:
        yield Text(plain(step.error), BAD)
        if step.raised_at:
            yield Text(f"at {plain(step.raised_at)}")
    elif step.after is None:
        return
    elif step.after.status is Status.DOWN:
        disk = step.after.disk
        yield Text.assemble(("left on disk: ", DIM), "nothing" if disk is None else short(disk))
    elif step.after.status is Status.UP and step.event.get("$") == "Recover":
        state = short(step.after.state)
        if start is None or len(state) <= MAX_RESTARTED:
            yield Text.assemble(("now: ", DIM), state)
        else:
            differences = changes(start, step.after.state)
            yield Text("now as at its start" + (", except:" if differences else ""), DIM)
            yield from map(change_text, differences)


def change_text(change: Change) -> Text:
    """Describe a change of state on one line."""
    path = plain(change["path"]) or "state"
    match change:
        case {"added": list(added), "removed": list(removed)}:
            signs = [f"+ {short(member)}" for member in added]
            signs += [f"- {short(member)}" for member in removed]
            return Text.assemble((f"{path}: ", DIM), ", ".join(signs))
        case {"before": before, "after": after}:
            return Text.assemble((f"{path}: {_abbreviated(before)} -> ", DIM), short(after))
        case {"after": after}:
            return Text.assemble((f"{path}: ", DIM), f"added as {short(after)}")
        case {"before": before}:
            return Text.assemble((f"{path}: ", DIM), f"removed (was {_abbreviated(before)})")
        case _:
            return Text(path)


def _abbreviated(value: Json) -> str:
    text = short(value)
    match value:
        case {"$": str(name)} if len(text) > ABBREVIATION_THRESHOLD:
            return f"{plain(name)}(...)"
    return text

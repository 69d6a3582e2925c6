"""Traces as Mermaid sequence diagrams.

Mermaid's arrows are horizontal, so a message is drawn at the step that delivers or loses it and is
labelled with the step that sent it. If no step takes a message, it is drawn after the step that
sent it if it is lost, and otherwise last. Other events become notes.
"""

from collections.abc import Iterable, Iterator, Mapping

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.json_values import plain, short
from paxiom.model_check.base.layout import count
from paxiom.model_check.traces.causal_analysis import CausalAnalysis, analyse_trace
from paxiom.model_check.traces.export.conclusion import Conclusion, conclusion_of
from paxiom.model_check.traces.format import StepRecord, TraceDocument
from paxiom.model_check.traces.lanes import lane_of, lanes_of
from paxiom.model_check.traces.messages import Message, TransitEnd
from paxiom.model_check.traces.step_text import change_text
from paxiom.model_check.traces.text import gst_note

MAX_TEXT = 50_000  # mermaid's own limit, maxTextSize
MAX_LABEL = 120  # characters
UNESCAPED = frozenset(" ,.()=_/'+-")
ARROWS = {"delivered": "->>", "discarded": "--)", "lost": "--x", "in flight": "-)"}


def to_mermaid(document: TraceDocument) -> bytes:
    """Write a trace as a sequence diagram; omit irrelevant steps if the diagram is too long."""
    analysis = analyse_trace(document)
    for all_steps in (True, False):
        text = (
            "\n".join(["sequenceDiagram", *_lines(document, analysis, all_steps=all_steps)]) + "\n"
        )
        if len(text) <= MAX_TEXT:
            return text.encode()
    raise UserError(
        f"a trace of {count(len(analysis.causal_steps), 'step')} exceeds Mermaid's size limit "
        f"({MAX_TEXT:,} characters), even without irrelevant steps; use --format html"
    )


def _lines(document: TraceDocument, analysis: CausalAnalysis, *, all_steps: bool) -> Iterator[str]:
    names = {node: f"p{number}" for number, node in enumerate(_participants(document, analysis), 1)}
    for node, name in names.items():
        yield f"    participant {name} as {_text(node)}"
    arrivals = {end.step: (message, end) for message in analysis.messages for end in message.ends}
    untaken = [message for message in analysis.messages if all_steps and not message.ends]
    conclusion = conclusion_of(document)
    before_ending = conclusion.cycle.first - 1 if conclusion.cycle else len(document.steps)

    def after(number: int) -> Iterator[str]:
        for message in untaken:
            if message.fate == "lost" and message.first_sent == number:
                yield _arrow(message, "lost", names, f"lost: {short(message.body)}")
        if number == document.gst:
            yield _note(names.values(), gst_note(document))
        if conclusion.ending and number == before_ending:
            yield _note(names.values(), conclusion.ending)

    skipped = 0
    yield from after(0)
    for step, causal_step in zip(document.steps, analysis.causal_steps, strict=True):
        if all_steps or causal_step.relevant:
            yield from _skipped(names.values(), skipped)
            skipped = 0
            if document.model.transition_system:
                yield _action(step, names[lane_of(document, step)])
            else:
                yield from _step(step, names, arrivals.get(causal_step.number))
        else:
            skipped += 1
        yield from after(step.number)
    yield from _skipped(names.values(), skipped)
    yield from _ending(conclusion, untaken, names)


def _ending(
    conclusion: Conclusion, untaken: list[Message], names: Mapping[str, str]
) -> Iterator[str]:
    """Draw the messages that remain after the last step, and give the verdict."""
    for message in untaken:
        if message.fate != "lost":
            when = "still in flight" if message.fate == "in flight" else "in a later iteration"
            yield _arrow(message, "in flight", names, f"{when}: {short(message.body)}")
    if conclusion.claim and (prop := conclusion.property):
        description = f": {prop.description}" if prop.description else ""
        limit = max(MAX_LABEL, len(f"{conclusion.claim}: ..."))  # never cut off the verdict
        yield _note(names.values(), conclusion.claim + description, limit)


def _participants(document: TraceDocument, analysis: CausalAnalysis) -> tuple[str, ...]:
    endpoints = (node for message in analysis.messages for node in (message.source, message.to))
    return tuple(dict.fromkeys([*lanes_of(document), *endpoints]))


def _step(
    step: StepRecord, names: Mapping[str, str], arrival: tuple[Message, TransitEnd] | None
) -> Iterator[str]:
    node = names[step.node]
    if arrival is None:
        yield f"    Note over {node}: {_text(f'{step.number}. {_label(step)}')}"
    else:
        message, end = arrival
        yield _arrow(message, end.outcome, names, f"{step.number}. {_label(step)}")
    for outcome in _outcomes(step):
        yield f"    Note over {node}: {_text(outcome)}"


def _action(step: StepRecord, lane: str) -> str:
    """Draw a step of a transition system as one note, with a line for each change."""
    changes = (change_text(change).plain for change in step.changes)
    lines = f"{step.number}. {_label(step)}", *changes, *_outcomes(step)
    return f"    Note over {lane}: {'<br/>'.join(map(_text, lines))}"


def _label(step: StepRecord) -> str:
    match step.event:
        case {"$": "Deliver"} if step.discards:
            return f"discards {short(step.message)}"
        case {"$": "Deliver"}:
            return short(step.message)
        case {"$": "Lose"}:
            return f"lost: {short(step.message)}"
        case {"$": "ClientRequest", "command": command}:
            return f"request {short(command)}"
        case {"$": "Fire", "timer": {"$": name} as instance} if step.action == name:
            return short(instance)  # an action of a transition system
        case {"$": "Fire", "timer": timer}:
            return f"timer {short(timer)}"
        case {"$": "Reset", "peer": peer}:
            return f"loses its connection to {short(peer)}"
        case {"$": "Notice", "peer": peer}:
            return f"notices that its connection to {short(peer)} is broken"
        case {"$": "Recover"}:
            return "restarts"
        case {"$": "Fail"} if step.fault:
            return step.fault
        case _:
            return step.action


def _outcomes(step: StepRecord) -> Iterator[str]:
    """Describe effects other than sends and disk writes, then any fault or exception."""
    for effect in step.effects:
        match effect:
            case {"$": "Send" | "Persist"}:
                pass
            case {"$": "Decide", "value": value}:
                yield f"decides {short(value)}"
            case _:
                yield short(effect)
    if step.fault is not None and step.event.get("$") != "Fail":
        when = f"after {count(len(step.effects), 'effect')}" if step.effects else "at once"
        yield f"{step.fault} {when}"
    if step.error is not None:
        yield f"raises {step.error}"


def _skipped(names: Iterable[str], skipped: int) -> Iterator[str]:
    if skipped:
        yield _note(names, f"{count(skipped, 'step')} omitted as irrelevant")


def _note(names: Iterable[str], text: str, limit: int = MAX_LABEL) -> str:
    first, *others = names
    return f"    Note over {','.join([first, *others[-1:]])}: {_text(text, limit)}"


def _arrow(message: Message, fate: str, names: Mapping[str, str], text: str) -> str:
    source = names[message.source]
    to = names[message.to]
    when = f"in step {message.first_sent}" if message.first_sent else "at the start"
    label = _text(f"{text}, sent {when}")
    return f"    {source}{ARROWS[fate]}{to}: {label}"


def _text(text: str, limit: int = MAX_LABEL) -> str:
    """Escape text for Mermaid with numeric character entities, so that it contains no HTML."""
    truncated = plain(text if len(text) <= limit else text[: limit - len("...")] + "...")
    return "".join(
        character if character.isalnum() or character in UNESCAPED else f"#{ord(character)};"
        for character in truncated
    )

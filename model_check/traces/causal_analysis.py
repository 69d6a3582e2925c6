"""Causal analysis of a trace: the fate of each message, and the steps relevant to the violation.

A trace document records what each step did. From that, this module derives where each message was
sent, whether it arrived, and which steps caused which.

The relevant steps are the last step, the steps that produced the values read by the violated
property, and the causal past of all these steps. The relevant steps alone still violate the
property. For a temporal property, every step is relevant, because omitting one could make the
behaviour unfair. So is every step for a property of the whole network, which any step may change.
After GST, a timer waits for the deliveries and the timeouts of all nodes, so every step of a trace
with GST is relevant too.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise

from paxiom.model_check.base.json_values import Json
from paxiom.model_check.traces.causes import causal_past, causes_of
from paxiom.model_check.traces.files import TraceFileError
from paxiom.model_check.traces.format import NodeRecord, TraceDocument
from paxiom.model_check.traces.messages import Message, messages_of, offending_sends
from paxiom.model_check.traces.why import why
from paxiom.spec.property import Subject


@dataclass(frozen=True, slots=True)
class CausalStep:
    """A step, with its messages and its immediate causes, each identified by number."""

    number: int
    node: str
    received: int | None
    sent: tuple[int, ...]
    causes: tuple[int, ...]
    relevant: bool


@dataclass(frozen=True, slots=True)
class CausalAnalysis:
    """The causal analysis of a trace."""

    nodes: tuple[str, ...]
    messages: tuple[Message, ...]
    causal_steps: tuple[CausalStep, ...]
    why: tuple[str, ...]  # sentences that explain the violation
    ending: str | None  # how the behaviour continues after its last step


def analyse_trace(document: TraceDocument) -> CausalAnalysis:
    """Analyse a trace; raise TraceFileError if it delivers a message that was never sent."""
    try:
        return _analyse(document)
    except RecursionError:
        raise TraceFileError(
            "the values of this trace are nested too deeply to be compared"
        ) from None


def _analyse(document: TraceDocument) -> CausalAnalysis:
    messages, step_messages = messages_of(document)
    causes = causes_of(document, messages)
    prop = document.property
    is_local = prop and not prop.kind.is_temporal and prop.subject is not Subject.NETWORK
    if is_local and document.gst is None:
        sends = [number for number in offending_sends(document, messages) if number > 0]
        relevant = causal_past([*_directly_relevant_steps(document), *sends], causes)
    else:
        relevant = set(causes)
    return CausalAnalysis(
        nodes=tuple(node.node for node in document.initial.nodes),
        messages=messages,
        causal_steps=tuple(
            CausalStep(
                number=step.number,
                node=step.node,
                received=traffic.received,
                sent=traffic.sent,
                causes=tuple(sorted(causes[step.number])),
                relevant=step.number in relevant,
            )
            for step, traffic in zip(document.steps, step_messages, strict=True)
        ),
        why=tuple(why(document, messages, causes)),
        ending=ending(document),
    )


def ending(document: TraceDocument) -> str | None:
    """Describe how the behaviour continues after its last step, if that is known."""
    last = len(document.steps)
    cycle = document.cycle
    if document.bound:
        return f"step {last} leaves the bound {document.bound!r}"
    if cycle is None:
        return None
    if cycle.first > last:
        return f"stuttering after step {last}" if last else "stuttering in the initial state"
    conjunction = "and" if last == cycle.first + 1 else "to"
    subject = (
        f"steps {cycle.first} {conjunction} {last} repeat"
        if cycle.first < last
        else f"step {last} repeats"
    )
    return f"{subject} forever (lasso){', each time in higher rounds' if cycle.raises else ''}"


def _directly_relevant_steps(document: TraceDocument) -> Iterator[int]:
    """Yield the last step, and the steps that produced the values read by the property."""
    steps = document.steps
    if steps:
        yield steps[-1].number
    read = {evidence.of for evidence in document.evidence}
    if "history" in read:
        yield from history_changes(document)
    for node in document.initial.nodes:
        if node.node in read:
            yield from observation_changes(document, node)[-1:]


def history_changes(document: TraceDocument) -> list[int]:
    """Return the steps that changed the history variable."""
    histories = [(step.number, step.history) for step in document.steps]
    return _changed_in(document.initial.history, histories)


def observation_changes(document: TraceDocument, node: NodeRecord) -> list[int]:
    """Return the steps that changed what the properties observe of a node."""
    observations = [(step.number, step.shows) for step in document.steps if step.node == node.node]
    return _changed_in(node.shows, observations)


def _changed_in(start: Json, values: list[tuple[int, Json]]) -> list[int]:
    return [number for (_, old), (number, new) in pairwise([(0, start), *values]) if new != old]

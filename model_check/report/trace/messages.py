"""Match the sends in a trace to their deliveries and losses."""

import json
from collections import defaultdict, deque
from collections.abc import Iterator
from dataclasses import dataclass, field

from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.model.json_values import Json, to_json
from paxiom.model_check.report.trace.files import TraceFileError
from paxiom.model_check.report.trace.format import (
    EventRecord,
    ModelSummary,
    StepRecord,
    TraceDocument,
)
from paxiom.model_check.semantics.environment import EndOfStream

Route = tuple[str | None, str, str]  # source, receiver, message as text
END_OF_STREAM = to_json(EndOfStream())


@dataclass(frozen=True, slots=True)
class TransitEnd:
    """A step at which a message is "delivered", "discarded" or "lost", as ``outcome`` records."""

    step: int
    outcome: str


@dataclass(frozen=True, slots=True)
class Message:
    """A message; ``fate`` is "delivered", "discarded", "lost", "duplicated" or "in flight".

    A message sent before the first step counts as sent at step 0. On a duplicating network, a
    message may be delivered several times, and resending it does not create a new ``Message``.
    """

    number: int
    source: str
    to: str
    body: Json
    sent: tuple[int, ...]
    ends: tuple[TransitEnd, ...]
    fate: str


@dataclass(frozen=True, slots=True)
class StepMessages:
    """The messages that a step received and sent, by their numbers."""

    received: int | None
    sent: tuple[int, ...]


def messages_of(document: TraceDocument) -> tuple[tuple[Message, ...], list[StepMessages]]:
    """Find all messages of a trace, and which of them each step received and sent."""
    summary = document.model.network
    network = _Network(summary.delivery, summary.partitioned, document.gst)
    for each in document.initial.flight:
        for _ in range(each.copies):
            network.send(0, each.source, each.to, each.message)
    by_step, drains = [], summary.delivery is Delivery.FIFO and document.model.empty_at_gst
    for step in document.steps:
        if drains and document.gst == step.number - 1:
            network.in_flight.clear()  # see semantics.global_state.reconnected
        by_step.append(_apply_step(network, document.model, step))
    return tuple(each.message() for each in network.messages), by_step


def offending_sends(document: TraceDocument, messages: tuple[Message, ...]) -> list[int]:
    """Return the steps that sent a copy of the message that violates the property, if any."""
    record = document.property.message if document.property else None
    route = _route(record.source, record.to, record.message) if record else None
    copies = (
        each for each in messages if route and _route(each.source, each.to, each.body) == route
    )
    return sorted({step for each in copies for step in each.sent})


def discards(step: EventRecord) -> bool:
    """Whether a node discards a message instead of handling it."""
    return step.event.get("$") == "Deliver" and step.action.startswith("discard ")


@dataclass
class _Tracked:
    """A mutable ``Message``, updated as the steps of the trace are read."""

    number: int
    source: str
    to: str
    body: Json
    sent: list[int]
    is_dropped: bool
    ends: list[TransitEnd] = field(default_factory=list)

    def message(self) -> Message:
        ends = tuple(self.ends)
        fate = _fate(ends) if ends or not self.is_dropped else "lost"
        return Message(self.number, self.source, self.to, self.body, tuple(self.sent), ends, fate)


def _fate(ends: tuple[TransitEnd, ...]) -> str:
    arrivals = [end for end in ends if end.outcome == "delivered"]
    if len(arrivals) > 1:
        return "duplicated"
    return arrivals[0].outcome if arrivals else ends[-1].outcome if ends else "in flight"


class _Network:
    """Tracks the messages in flight along a trace; ``partitioned`` links drop them until GST."""

    def __init__(self, delivery: Delivery, partitioned: list[list[str]], gst: int | None) -> None:
        self.delivery, self.partitioned, self.gst = delivery, partitioned, gst
        self.messages: list[_Tracked] = []
        self.in_flight: defaultdict[Route, deque[_Tracked]] = defaultdict(deque)

    def send(self, step: int, source: str, to: str, body: Json) -> int:
        """Put a message in flight; on a duplicating network, it may be in flight already."""
        queue = self.in_flight[_route(source, to, body)]
        if queue and self.delivery is Delivery.DUPLICATING:
            queue[0].sent.append(step)
            return queue[0].number
        is_partitioned = [source, to] in self.partitioned or [to, source] in self.partitioned
        is_dropped = is_partitioned and (self.gst is None or step <= self.gst)
        tracked = _Tracked(len(self.messages) + 1, source, to, body, [step], is_dropped)
        self.messages.append(tracked)
        queue.append(tracked)
        return tracked.number

    def end(self, step: int, outcome: str, source: str | None, to: str, body: Json) -> int:
        """Deliver, discard or lose the oldest matching message."""
        queue = self.in_flight[_route(source, to, body)]
        if not queue:
            raise TraceFileError(f"step {step} of this trace takes a message that is not in flight")
        tracked = queue[0]
        tracked.ends.append(TransitEnd(step, outcome))
        if outcome == "lost" or self.delivery is not Delivery.DUPLICATING:
            queue.popleft()
        return tracked.number


def _route(source: str | None, to: str, body: Json) -> Route:
    return source, to, json.dumps(body, sort_keys=True)


def _apply_step(network: _Network, model: ModelSummary, step: StepRecord) -> StepMessages:
    received = None
    if (kind := step.event.get("$")) in ("Deliver", "Lose"):
        outcome = "lost" if kind == "Lose" else "discarded" if discards(step) else "delivered"
        number = network.end(step.number, outcome, step.source, step.node, step.message)
        received = number if kind == "Deliver" else None
        route = _route(step.source, step.node, step.message)
        # After a loss, a duplicate may still be in flight. If so, keep tracking the message.
        if outcome == "lost" and not network.in_flight[route]:
            remaining = (_route(each.source, each.to, each.message) for each in step.flight)
            if route in remaining:
                network.in_flight[route].append(network.messages[number - 1])
    sent = dict.fromkeys(network.send(step.number, *each) for each in _sends(model, step))
    return StepMessages(received, tuple(sent))


def closed_peer(step: EventRecord) -> str | None:
    """Return the peer, if the step's node learns that their connection has broken."""
    match step.event:
        case {"$": "Reset" | "Notice", "peer": str(peer)}:
            return peer
        case _:
            return None


def _sends(model: ModelSummary, step: StepRecord) -> Iterator[tuple[str, str, Json]]:
    """Yield the messages of a step, and an EndOfStream for each connection that it closes."""
    if (peer := closed_peer(step)) and step.after:
        yield step.node, peer, END_OF_STREAM
    for effect in step.effects:
        match effect:
            case {"$": "Send", "to": str(to), "message": message}:
                yield step.node, to, message
            case {"$": "Forward", "source": str(source), "to": str(to), "message": message}:
                yield source, to, message
            case _:
                pass
    if step.fault and model.network.resets is not None:
        cut = [{step.node}, *map(set, model.network.partitioned)]
        peers = (to for to in model.nodes if {step.node, to} not in cut)
        yield from ((step.node, to, END_OF_STREAM) for to in peers)

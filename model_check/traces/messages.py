"""Match the sends in a trace to their deliveries and losses.

A trace records the messages in flight after each step, and at GST. A message that is missing there,
although no step has taken it, is lost. So nothing here needs to know why the network drops one.
"""

import json
from collections import Counter, defaultdict, deque
from collections.abc import Iterator
from dataclasses import dataclass, field

from paxiom.model_check.base.json_values import Json, to_json
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.semantics.declarations import EndOfStream
from paxiom.model_check.traces.files import TraceFileError
from paxiom.model_check.traces.format import (
    CycleRecord,
    EventRecord,
    InFlightRecord,
    ModelSummary,
    StepRecord,
    TraceDocument,
)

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
    A message has no ``ends`` if the network drops it without a step, or if it meets its fate in a
    later iteration of a lasso's cycle.
    """

    number: int
    source: str
    to: str
    body: Json
    sent: tuple[int, ...]
    ends: tuple[TransitEnd, ...]
    fate: str

    @property
    def first_sent(self) -> int:
        """The step that first sent the message."""
        return self.sent[0]


@dataclass(frozen=True, slots=True)
class StepMessages:
    """The messages that a step received and sent, by their numbers."""

    received: int | None
    sent: tuple[int, ...]


def messages_of(document: TraceDocument) -> tuple[tuple[Message, ...], list[StepMessages]]:
    """Find all messages of a trace, and which of them each step received and sent."""
    model = document.model
    cycle = document.cycle
    network = _Network(model.network.delivery)
    for entry in document.initial.flight:
        for _ in range(entry.copies):
            network.send(0, entry.source, entry.to, entry.message)
    by_step = []
    at_cycle_start = []
    for taken in range(len(document.steps) + 1):
        if taken == document.gst and model.network_after_gst and document.flight_at_gst is not None:
            network.stabilize(model.network_after_gst.delivery, document.flight_at_gst)
        if cycle and taken == cycle.first - 1:
            at_cycle_start = network.waiting()
        if taken < len(document.steps):
            by_step.append(_apply_step(network, model, document.steps[taken]))
    if cycle:
        _close_cycle(document, at_cycle_start, network.waiting())
    return tuple(tracked.message(cycle) for tracked in network.messages), by_step


def offending_sends(document: TraceDocument, messages: tuple[Message, ...]) -> list[int]:
    """Return the steps that sent a copy of the message that violates the property, if any."""
    record = document.property.message if document.property else None
    if record is None:
        return []
    route = _route(record.source, record.to, record.message)
    copies = [
        message for message in messages if _route(message.source, message.to, message.body) == route
    ]
    return sorted({step for message in copies for step in message.sent})


@dataclass
class _Tracked:
    """A mutable ``Message``, updated as the steps of the trace are read."""

    number: int
    source: str
    to: str
    body: Json
    sent: list[int]
    is_dropped: bool = False
    ends: list[TransitEnd] = field(default_factory=list)
    counterpart: _Tracked | None = None  # what it becomes in the next iteration of a cycle

    def message(self, cycle: CycleRecord | None) -> Message:
        sent = tuple(self.sent)
        ends = tuple(self.ends)
        fate = self._fate(cycle)
        return Message(self.number, self.source, self.to, self.body, sent, ends, fate)

    def _fate(self, cycle: CycleRecord | None) -> str:
        """Follow the message through the iterations of ``cycle``, until it ends or recurs."""
        current = self
        outcomes = [end.outcome for end in self.ends]
        seen: set[int] = set()
        while cycle and not outcomes and current.counterpart and current.number not in seen:
            seen.add(current.number)
            current = current.counterpart
            outcomes = [end.outcome for end in current.ends if end.step >= cycle.first]
        if "delivered" in outcomes:
            return "duplicated" if outcomes.count("delivered") > 1 else "delivered"
        if outcomes:
            return outcomes[-1]
        return "lost" if current.is_dropped else "in flight"


class _Network:
    """Tracks the messages in flight along a trace."""

    def __init__(self, delivery: Delivery) -> None:
        self.delivery = delivery
        self.messages: list[_Tracked] = []
        self.in_flight: defaultdict[Route, deque[_Tracked]] = defaultdict(deque)

    def send(self, step: int, source: str, to: str, body: Json) -> int:
        """Put a message in flight; on a duplicating network, it may be in flight already."""
        queue = self.in_flight[_route(source, to, body)]
        if queue and self.delivery is Delivery.DUPLICATING:
            queue[0].sent.append(step)
            return queue[0].number
        tracked = _Tracked(len(self.messages) + 1, source, to, body, [step])
        self.messages.append(tracked)
        queue.append(tracked)
        return tracked.number

    def take(self, step: StepRecord, outcome: str) -> int:
        """Deliver, discard or lose the oldest message that matches a step; return its number."""
        route = _route(step.source, step.node, step.message)
        queue = self.in_flight[route]
        if not queue:
            raise TraceFileError(
                f"step {step.number} of this trace takes a message that is not in flight"
            )
        tracked = queue[0]
        tracked.ends.append(TransitEnd(step.number, outcome))
        if outcome == "lost" or self.delivery is not Delivery.DUPLICATING:
            queue.popleft()
        # After a loss, a duplicate may still be in flight. If so, keep tracking the message.
        if outcome == "lost" and not queue:
            remaining = (_route(entry.source, entry.to, entry.message) for entry in step.flight)
            if route in remaining:
                queue.append(tracked)
        return tracked.number

    def stabilize(self, delivery: Delivery, flight: list[InFlightRecord]) -> None:
        """Switch to the network after GST, which begins with the messages in ``flight``."""
        self.delivery = delivery
        self.keep_only(flight)

    def keep_only(self, flight: list[InFlightRecord]) -> None:
        """Drop the messages that ``flight`` lacks; of equal messages, the newest."""
        copies = Counter[Route]()
        for entry in flight:
            copies[_route(entry.source, entry.to, entry.message)] += entry.copies
        for route, queue in list(self.in_flight.items()):
            while len(queue) > copies[route]:
                queue.pop().is_dropped = True
            if not queue:
                del self.in_flight[route]

    def waiting(self) -> list[_Tracked]:
        """Return the messages in flight, oldest first."""
        messages = (tracked for queue in self.in_flight.values() for tracked in queue)
        return sorted(messages, key=lambda tracked: tracked.number)


def _close_cycle(document: TraceDocument, start: list[_Tracked], end: list[_Tracked]) -> None:
    """Match each message in flight at the end of a lasso's cycle to one at its start."""
    assert document.cycle
    earlier = {_text(later): first for later, first in document.cycle.renumbered}
    has_senders = document.model.network.senders
    counterparts = defaultdict[Route, deque[_Tracked]](deque)
    for message in start:
        source = message.source if has_senders else None
        counterparts[_route(source, message.to, message.body)].append(message)
    for message in end:
        source = message.source if has_senders else None
        body = earlier.get(_text(message.body), message.body)
        if queue := counterparts[_route(source, message.to, body)]:
            message.counterpart = queue.popleft()


def _text(body: Json) -> str:
    return json.dumps(body, sort_keys=True)


def _route(source: str | None, to: str, body: Json) -> Route:
    return source, to, _text(body)


def _apply_step(network: _Network, model: ModelSummary, step: StepRecord) -> StepMessages:
    received = None
    kind = step.event.get("$")
    if kind == "Deliver":
        received = network.take(step, "discarded" if step.discards else "delivered")
    elif kind == "Lose":
        network.take(step, "lost")
    sent = dict.fromkeys(network.send(step.number, *send) for send in _sends(model, step))
    if step.after:  # otherwise no state follows the step
        network.keep_only(step.flight)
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
        broken_links = [set(pair) for pair in model.network.partitioned]
        for node in model.nodes:
            if node != step.node and {step.node, node} not in broken_links:
                yield step.node, node, END_OF_STREAM

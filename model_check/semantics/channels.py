"""The messages in flight, on each kind of network.

A *flight* is a frozenset of pairs, so that a global state can be hashed. Only this module knows
what the pairs mean. Suppose that n1 has sent "ping" to n2 twice::

    delivery       flight
    ONCE           {(Envelope(n1, n2, "ping"), 2)}
    DUPLICATING    {(Envelope(n1, n2, "ping"), 1)}
    FIFO           {((n1, n2), ("ping", "ping"))}

Each delivery has a subclass of :class:`Channels`, and :func:`channels_of` chooses that of a model.
The engine has its own code for the three cases, which is tested against this one.
"""

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.declarations import (
    Deferred,
    Deliver,
    Envelope,
    Event,
    Lose,
    Outcome,
)
from paxiom.model_check.semantics.interning import in_order, memoized
from paxiom.model_check.semantics.outcomes import remaining_duplicate
from paxiom.model_check.semantics.rounds import without_rounds
from paxiom.model_check.semantics.states import Flight


class Channels(ABC):
    """The operations on a flight, for one kind of delivery."""

    @abstractmethod
    def add(self, flight: Flight, envelopes: Iterable[Envelope]) -> Flight:
        """Return the flight after ``envelopes`` were sent."""

    @abstractmethod
    def remove(self, flight: Flight, envelope: Envelope) -> Flight:
        """Return the flight without one copy of a message that can arrive next."""

    def after_delivery(self, flight: Flight, envelope: Envelope) -> Flight:
        """Return the flight after a message has arrived."""
        return self.remove(flight, envelope)

    @abstractmethod
    def next_to(self, flight: Flight, node: NodeId) -> list[Envelope]:
        """List the messages that can arrive next at ``node``, in no particular order."""

    @abstractmethod
    def is_next(self, flight: Flight, envelope: Envelope) -> bool:
        """Whether a message can arrive next."""

    @abstractmethod
    def envelopes(self, flight: Flight) -> list[Envelope]:
        """List each copy of each message. The messages of one queue keep their order."""

    def copies(self, flight: Flight, envelope: Envelope) -> int:
        """Count the copies of a message that are in flight."""
        return self.envelopes(flight).count(envelope)

    @abstractmethod
    def backlogs(self, flight: Flight) -> Iterable[tuple[NodeId, int]]:
        """Yield the receiver and the size of each queue, or of each set of copies of a message."""

    @abstractmethod
    def narrowed(self, flight: Flight, is_wanted: Callable[[Envelope], bool]) -> Flight:
        """Leave out the unwanted messages, unless they may block a wanted one."""


class Once(Channels):
    """Each message arrives at most once, in any order. A pair is an envelope with its copies."""

    def add(self, flight: Flight, envelopes: Iterable[Envelope]) -> Flight:
        """Add a copy of each message."""
        copies = dict(flight)
        for envelope in envelopes:
            copies[envelope] = copies.get(envelope, 0) + 1
        return frozenset(copies.items())

    def remove(self, flight: Flight, envelope: Envelope) -> Flight:
        """Remove one copy."""
        if (envelope, 1) in flight:  # the usual case, in which no other message is hashed again
            return flight - {(envelope, 1)}
        return frozenset((Counter(dict(flight)) - Counter([envelope])).items())

    def next_to(self, flight: Flight, node: NodeId) -> list[Envelope]:
        """List all messages to ``node``."""
        return [envelope for envelope, _ in flight if envelope.to == node]

    def is_next(self, flight: Flight, envelope: Envelope) -> bool:
        """Whether the message is in flight."""
        return (envelope, 1) in flight or envelope in dict(flight)

    def envelopes(self, flight: Flight) -> list[Envelope]:
        """List each copy of each message."""
        return [envelope for envelope, copies in flight for _ in range(copies)]

    def copies(self, flight: Flight, envelope: Envelope) -> int:
        """Look the number up, which is faster than counting."""
        copies: int = dict(flight).get(envelope, 0)
        return copies

    def backlogs(self, flight: Flight) -> Iterable[tuple[NodeId, int]]:
        """Yield the receiver and the copies of each message."""
        return ((envelope.to, copies) for envelope, copies in flight)

    def narrowed(self, flight: Flight, is_wanted: Callable[[Envelope], bool]) -> Flight:
        """Return only the wanted messages."""
        return frozenset((envelope, copies) for envelope, copies in flight if is_wanted(envelope))


class Duplicating(Once):
    """Each message arrives any number of times, in any order, so one copy of it is enough."""

    def add(self, flight: Flight, envelopes: Iterable[Envelope]) -> Flight:
        """Add the messages that are new."""
        return flight | {(envelope, 1) for envelope in envelopes}

    def after_delivery(self, flight: Flight, envelope: Envelope) -> Flight:
        """Keep the message in flight, so that it can arrive again."""
        return flight

    def is_next(self, flight: Flight, envelope: Envelope) -> bool:
        """Whether the message is in flight."""
        return (envelope, 1) in flight


class Fifo(Channels):
    """The messages of a link arrive in order. A pair is a link with its non-empty queue."""

    def add(self, flight: Flight, envelopes: Iterable[Envelope]) -> Flight:
        """Append each message to its queue."""
        queues = dict(flight)
        for envelope in envelopes:
            link = envelope.source, envelope.to
            queues[link] = (*queues.get(link, ()), envelope.message)
        return frozenset(queues.items())

    def remove(self, flight: Flight, envelope: Envelope) -> Flight:
        """Remove the head of the message's queue."""
        queues = dict(flight)
        queues[envelope.source, envelope.to] = queues[envelope.source, envelope.to][1:]
        return frozenset((link, queue) for link, queue in queues.items() if queue)

    def next_to(self, flight: Flight, node: NodeId) -> list[Envelope]:
        """List the head of each queue to ``node``."""
        return [Envelope(source, to, queue[0]) for (source, to), queue in flight if to == node]

    def is_next(self, flight: Flight, envelope: Envelope) -> bool:
        """Whether the message is the head of its queue."""
        queue = dict(flight).get((envelope.source, envelope.to), ())
        return bool(queue[:1] == (envelope.message,))

    def envelopes(self, flight: Flight) -> list[Envelope]:
        """List the messages of each queue in their order."""
        return [
            Envelope(source, to, message) for (source, to), queue in flight for message in queue
        ]

    def backlogs(self, flight: Flight) -> Iterable[tuple[NodeId, int]]:
        """Yield the receiver and the length of each queue."""
        return ((to, len(queue)) for (_, to), queue in flight)

    def narrowed(self, flight: Flight, is_wanted: Callable[[Envelope], bool]) -> Flight:
        """Return all messages, since any of them may block a wanted one."""
        return flight


_CHANNELS = {Delivery.ONCE: Once(), Delivery.DUPLICATING: Duplicating(), Delivery.FIFO: Fifo()}


def channels_of(model: Model) -> Channels:
    """Return the operations on the flights of a model."""
    return _CHANNELS[model.network.delivery]


@memoized
def network_events(model: Model, flight: Flight, node: NodeId) -> Iterator[Event]:
    """Yield the network events at ``node``: deliver or lose each message that can arrive next."""
    waiting = channels_of(model).next_to(flight, node)
    due = (envelope for envelope in waiting if not isinstance(envelope.message, Deferred))
    for envelope in in_order(model, due):
        yield Deliver(envelope)
        if model.network.lossy:
            yield Lose(envelope)


def envelopes_of(model: Model, flight: Flight) -> list[Envelope]:
    """List each copy of each message in flight. FIFO queues keep their order."""
    return channels_of(model).envelopes(flight)


def add_messages(model: Model, flight: Flight, envelopes: tuple[Any, ...]) -> Flight:
    """Return the messages in flight after ``envelopes`` were sent."""
    if model.replaces_older_rounds:
        older = [envelope for envelope, _ in flight]
        newest = {round_free_key(envelope): envelope for envelope in (*older, *envelopes)}
        return frozenset((envelope, 1) for envelope in newest.values())
    return channels_of(model).add(flight, envelopes) if envelopes else flight


def round_free_key(envelope: Envelope) -> tuple[NodeId, NodeId, Hashable]:
    """Return a key that is equal for messages that differ only in their rounds."""
    return envelope.source, envelope.to, without_rounds(envelope.message)


def consume(model: Model, flight: Flight, event: Event, outcome: Outcome) -> Flight:
    """Return the messages in flight after ``event``, which may deliver or lose one of them."""
    if isinstance(event, Lose):
        return channels_of(model).remove(flight, event.envelope)
    if not isinstance(event, Deliver):
        return flight
    channels = channels_of(model)
    if duplicate := remaining_duplicate(model, event, outcome):
        return add_messages(model, channels.remove(flight, event.envelope), (duplicate,))
    return channels.after_delivery(flight, event.envelope)


def exceeds_capacity(model: Model, flight: Flight) -> bool:
    """Whether the number of messages in flight to some node exceeds the network's capacity."""
    capacity = model.network.capacity
    if capacity is None:
        return False
    sizes = Counter[NodeId]()
    for receiver, size in channels_of(model).backlogs(flight):
        sizes[receiver] += size
    return max(sizes.values(), default=0) > capacity


def max_multiplicity(model: Model, flight: Flight) -> int:
    """Return the highest multiplicity of a message in flight; for FIFO, the longest queue."""
    return max((size for _, size in channels_of(model).backlogs(flight)), default=0)

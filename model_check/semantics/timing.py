"""Which events may occur next, and when a message may arrive.

An *asynchronous* model allows any enabled event at any time. That is the usual case, and also the
phase before GST. The phase after GST is *synchronous*: deliveries come before timers and requests,
and the messages in flight all arrive before any reply to them. So each new message is wrapped in
``Deferred``, which keeps it from arriving. Once no other message can be delivered, all deferred
messages are *released* together. partial_synchrony.py has the rules for the timers.

:func:`timing_of` chooses the timing of a model.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial

from paxiom.impl.names import NodeId
from paxiom.model_check.model.environment import Delivery, Status, Undeliverable
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.channels import (
    add_messages,
    channels_of,
    envelopes_of,
    network_events,
)
from paxiom.model_check.semantics.declarations import (
    Deferred,
    Deliver,
    Envelope,
    Event,
    LocalState,
    Lose,
    Outcome,
)
from paxiom.model_check.semantics.interning import canonical, memoized
from paxiom.model_check.semantics.outcomes import cached_outcomes, handles
from paxiom.model_check.semantics.partial_synchrony import idle_events, record_timer_starts
from paxiom.model_check.semantics.queries import (
    is_heartbeat,
    local_events,
    may_be_dropped,
    violated_bound,
)
from paxiom.model_check.semantics.states import Flight, GlobalState

IsChosen = Callable[[Event], bool]


class Timing(ABC):
    """The parts of a step that depend on its timing. ``position`` is that of the acting node."""

    @abstractmethod
    def events(
        self, model: Model, state: GlobalState, position: int, only: IsChosen | None
    ) -> Iterator[Event]:
        """Yield the enabled events at a node. Those that ``only`` rejects may be left out."""

    @abstractmethod
    def sent(
        self, model: Model, state: GlobalState, position: int, outcome: Outcome
    ) -> tuple[Envelope, ...]:
        """Return the messages of a step as they enter the network."""

    @abstractmethod
    def settled(
        self, model: Model, before: GlobalState, position: int, event: Event, after: GlobalState
    ) -> GlobalState:
        """Return the state ``after`` a step, once all that follows without a step has happened."""


class Asynchronous(Timing):
    """Any enabled event may occur next, and a message may arrive as soon as it is sent."""

    def events(
        self, model: Model, state: GlobalState, position: int, only: IsChosen | None
    ) -> Iterator[Event]:
        """Yield the node's own events, and then those of the network."""
        node = model.nodes[position]
        flight = state.flight
        # This only saves time. A Byzantine node sends every message that it can sign, and
        # network_events() would sort them all before ``only`` rejected most of them.
        if only and model.faults.byzantine:
            flight = channels_of(model).narrowed(flight, partial(_is_chosen, model, node, only))
        yield from local_events(model, state.locals[position])
        yield from network_events(model, flight, node)

    def sent(
        self, model: Model, state: GlobalState, position: int, outcome: Outcome
    ) -> tuple[Envelope, ...]:
        """Return the messages unchanged."""
        return outcome.sent

    def settled(
        self, model: Model, before: GlobalState, position: int, event: Event, after: GlobalState
    ) -> GlobalState:
        """With unbounded rounds, drop the ignored messages, which would otherwise accumulate."""
        return without_discarded(model, after) if model.rounds else after


class Synchronous(Timing):
    """Timers and requests wait until no message can be delivered."""

    def events(
        self, model: Model, state: GlobalState, position: int, only: IsChosen | None
    ) -> Iterator[Event]:
        """Yield the network's events at a node if any node has some, and else the node's own."""
        node = model.nodes[position]
        if _can_deliver(model, state):
            yield from network_events(model, state.flight, node)
        elif not (state.locals[position].status is Status.UP and _is_restart_due(model, state)):
            nodes = dict(zip(model.nodes, state.locals, strict=True))
            yield from idle_events(model, nodes, node, state.budgets)

    def sent(
        self, model: Model, state: GlobalState, position: int, outcome: Outcome
    ) -> tuple[Envelope, ...]:
        """Defer the messages that can still matter."""
        if not outcome.sent:
            return ()
        return _deferred(model, tuple(_sent_after_gst(model, state, position, outcome)))

    def settled(
        self, model: Model, before: GlobalState, position: int, event: Event, after: GlobalState
    ) -> GlobalState:
        """Start election timers, drop stale messages, and perhaps release the deferred ones."""
        local = after.locals[position]
        # Only pruned_successor() gets here with a state that exceeds a bound. timers() may raise in
        # such a state, for example by indexing a table of terms, so no timer starts there.
        if model.election_timers and not violated_bound(model, local):
            nodes = dict(zip(model.nodes, before.locals, strict=True))
            node = model.nodes[position]
            budgets = record_timer_starts(model, nodes, node, event, local, after.budgets)
            after = GlobalState(after.locals, after.flight, after.history, budgets)
        if model.drops_only_stale:
            after = without_discarded(model, after)
        return _release_deferred(model, after)


_ASYNCHRONOUS = Asynchronous()
_SYNCHRONOUS = Synchronous()


def timing_of(model: Model) -> Timing:
    """Return the timing of a model, or of one of its phases."""
    return _ASYNCHRONOUS if model.synchrony is None else _SYNCHRONOUS


def events_at(model: Model, state: GlobalState, position: int) -> Iterator[Event]:
    """Yield the enabled events at a node."""
    return timing_of(model).events(model, state, position, None)


def _is_chosen(model: Model, node: NodeId, only: IsChosen, envelope: Envelope) -> bool:
    if envelope.to != node:
        return False
    return only(Deliver(envelope)) or (model.network.lossy and only(Lose(envelope)))


def _is_restart_due(model: Model, state: GlobalState) -> bool:
    """Whether a FIFO queue to a crashed node is longer than ``model.backlog``.

    The timers and requests of running nodes then wait until that node has restarted. Otherwise
    retransmissions could lengthen the queue forever.
    """
    if (
        model.network.delivery is not Delivery.FIFO
        or model.backlog is None
        or not model.fair_restarts
    ):
        return False
    return any(
        length > model.backlog and state.locals[model.nodes.index(to)].status is Status.DOWN
        for to, length in channels_of(model).backlogs(state.flight)
    )


@memoized
def _deferred(model: Model, envelopes: tuple[Envelope, ...]) -> Iterator[Envelope]:
    for envelope in envelopes:
        yield canonical(model, replace(envelope, message=Deferred(envelope.message)))


def _sent_after_gst(
    model: Model, state: GlobalState, position: int, outcome: Outcome
) -> Iterator[Envelope]:
    """Yield the messages of ``outcome`` that enter the network after GST.

    Messages to crash-stopped nodes are dropped. So is the retransmission of an undeliverable
    message that already has ``model.backlog`` copies in flight, because a timer that resends to a
    node that is down would otherwise give infinitely many states. Any message of a step that leaves
    its node unchanged counts as a retransmission. A FIFO network drops none: there, the backlog
    makes the receiver restart.
    """
    is_retransmission = outcome.local == state.locals[position]
    for envelope in outcome.sent:
        receiver = state.locals[model.nodes.index(envelope.to)]
        if receiver.status is Status.STOPPED:
            continue
        if not (is_retransmission and has_full_backlog(model, receiver, state.flight, envelope)):
            yield envelope


def has_full_backlog(
    model: Model, receiver: LocalState, flight: Flight, envelope: Envelope
) -> bool:
    """Whether the waiting copies of a message fill the backlog, so that it is not retransmitted."""
    is_kept = (
        model.undeliverable is Undeliverable.KEPT and model.network.delivery is not Delivery.FIFO
    )
    return bool(
        is_kept
        and model.backlog
        and channels_of(model).copies(flight, envelope) >= model.backlog
        and not cached_outcomes(model, envelope.to, receiver, Deliver(envelope))
    )


def _release_deferred(model: Model, state: GlobalState) -> GlobalState:
    """After GST, release the deferred messages once no other message can be delivered.

    If none of the released messages can be delivered either, their receivers are down or not ready.
    An unordered network then usually applies ``model.undeliverable`` to them.
    """
    if not state.flight or _can_deliver(model, state):
        return state
    arriving = released_messages(model, state)
    released = replace(state, flight=canonical(model, add_messages(model, frozenset(), arriving)))
    keeps_all = model.network.delivery is Delivery.FIFO or model.drops_only_stale
    if keeps_all or _can_deliver(model, released):
        return released
    return replace(released, flight=_still_waiting(model, released))


def _still_waiting(model: Model, state: GlobalState) -> Flight:
    """Return the messages that stay in an unordered network when none can be delivered."""
    if model.undeliverable is Undeliverable.DISCARDED:
        return frozenset()
    waiting = [
        envelope
        for envelope in envelopes_of(model, state.flight)
        if state.locals[model.nodes.index(envelope.to)].status is not Status.STOPPED
    ]
    is_merged = model.undeliverable is Undeliverable.MERGED
    return channels_of(model).add(frozenset(), set(waiting) if is_merged else waiting)


def released_messages(model: Model, state: GlobalState) -> tuple[Envelope, ...]:
    """Return the messages in flight as their receivers will get them, deferred or not."""
    return tuple(map(_released, envelopes_of(model, state.flight)))


def _released(envelope: Envelope) -> Envelope:
    message = envelope.message
    return replace(envelope, message=message.message) if isinstance(message, Deferred) else envelope


def _can_deliver(model: Model, state: GlobalState) -> bool:
    """Whether some message in flight can be delivered, discarded or lost."""
    for position, event in _all_network_events(model, state.flight):
        if cached_outcomes(model, model.nodes[position], state.locals[position], event):
            return True
    return False


@memoized
def _all_network_events(model: Model, flight: Flight) -> Iterator[tuple[int, Event]]:
    """Yield the network events of all nodes, each with the position of its node."""
    for position, node in enumerate(model.nodes):
        for event in network_events(model, flight, node):
            yield position, event


def without_discarded(model: Model, state: GlobalState) -> GlobalState:
    """Return the state without the messages that :func:`is_discarded` drops."""
    nodes = dict(zip(model.nodes, state.locals, strict=True))
    envelopes = envelopes_of(model, state.flight)
    kept = (
        envelope
        for envelope in envelopes
        if not is_discarded(model, nodes[envelope.to], _released(envelope))
    )
    return replace(state, flight=add_messages(model, frozenset(), tuple(kept)))


def is_discarded(model: Model, local: LocalState, envelope: Envelope) -> bool:
    """Whether a message is dropped because its receiver ignores it (unbounded rounds only)."""
    if local.status is not Status.UP or not may_be_dropped(model, local, envelope.message):
        return False
    return not (handles(model, local, envelope) or is_heartbeat(model, local, envelope))

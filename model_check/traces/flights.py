"""The messages in flight at each step, as a trace document records them.

A *flight* is the messages in flight in one state. A document differs from the states of its trace
in two ways. Messages are *anonymous* under ``Network(senders=False)``, and the document then
reconstructs their senders. It also leaves out the messages of Byzantine nodes that never arrive.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send
from paxiom.model_check.base.json_values import sort_key, to_json
from paxiom.model_check.model.environment import Delivery, Status
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.channels import (
    add_messages,
    channels_of,
    consume,
    envelopes_of,
    network_events,
)
from paxiom.model_check.semantics.declarations import Deliver, Envelope, Forward, Lose, Outcome
from paxiom.model_check.semantics.global_state import boots_of
from paxiom.model_check.semantics.states import Flight, GlobalState, Transition
from paxiom.model_check.semantics.timing import released_messages
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.format import InFlightRecord


def flight_records(model: Model, flight: Flight) -> list[InFlightRecord]:
    """Return the messages in flight, in an order that is the same under any hash seed."""
    envelopes = envelopes_of(model, flight)
    if model.network.delivery is Delivery.FIFO:
        return [  # the sort is stable, so the messages of each queue keep their order
            InFlightRecord(
                source=str(sent.source), to=str(sent.to), message=to_json(sent.message), copies=1
            )
            for sent in sorted(
                envelopes, key=lambda sent: sort_key(to_json((sent.source, sent.to)))
            )
        ]
    distinct = {
        (envelope.source, envelope.to, envelope.message, copies)
        for envelope, copies in Counter(envelopes).items()
    }
    records = [
        InFlightRecord(source=str(source), to=str(to), message=to_json(message), copies=copies)
        for source, to, message, copies in distinct
    ]
    return sorted(
        records, key=lambda entry: sort_key([entry.source, entry.to, entry.message, entry.copies])
    )


def initial_flight(model: Model, trace: Trace, boots: tuple[Outcome, ...] | None) -> Flight:
    """Return the messages in flight at the start of a trace.

    If the network does not track senders, they are known only in an initial state, after ``boots``.
    """
    if model.network.senders or not boots:
        return trace.initial.flight
    flight: Flight = frozenset()
    for node, boot in zip(model.nodes, boots, strict=True):
        flight = add_messages(model, flight, _with_sender(node, boot.sent))
    return flight


def last_flight(model: Model, trace: Trace) -> Flight:
    """Return the messages in flight at the end of a trace."""
    first = initial_flight(model, trace, boots_of(model, trace.initial))
    later = [flight for _, flight in routes(model, trace, first)]
    return later[-1] if later else first


def routes(model: Model, trace: Trace, flight: Flight) -> Iterator[tuple[NodeId | None, Flight]]:
    """Yield (sender, messages in flight) for each step, given those in flight before the first.

    If the network does not track senders, they are reconstructed for display. If several nodes have
    sent equal messages, the one from the first of those nodes is taken to arrive first.
    """
    is_anonymous = not model.network.senders
    for step in trace.steps:
        event = step.event
        source = None
        if isinstance(event, Deliver | Lose):
            if is_anonymous:
                event = _event_with_sender(model, flight, step.node, event)
            source = event.envelope.source
        if step.target and is_anonymous:
            sent = _with_sender(step.node, step.outcome.sent)
            flight = add_messages(model, consume(model, flight, event, step.outcome), sent)
        elif step.target:
            flight = step.target.flight
        if step.target and model.synchrony:
            flight = with_senders(model, step.target, flight)
        yield source, flight


def _event_with_sender(
    model: Model, flight: Flight, node: NodeId, event: Deliver | Lose
) -> Deliver | Lose:
    """Return the first event in ``flight`` that equals an anonymous one, apart from its sender."""
    return next(
        candidate
        for candidate in network_events(model, flight, node)
        if isinstance(candidate, type(event))
        and type(candidate.envelope) is type(event.envelope)
        and candidate.envelope.message == event.envelope.message
    )


def with_senders(model: Model, state: GlobalState, known: Flight) -> Flight:
    """Return the messages in flight after GST; anonymous ones get their senders from ``known``."""
    messages = released_messages(model, state)
    if model.network.senders:
        return add_messages(model, frozenset(), messages)
    unmatched = Counter(messages)
    matched = []
    for envelope in sorted(envelopes_of(model, known), key=lambda envelope: str(envelope.source)):
        anonymous = replace(envelope, source=None)
        if unmatched[anonymous]:
            unmatched[anonymous] -= 1
            matched.append(envelope)
    return add_messages(model, frozenset(), (*matched, *unmatched.elements()))


def _with_sender(node: NodeId, envelopes: Iterable[Envelope]) -> tuple[Envelope, ...]:
    return tuple(replace(envelope, source=node) for envelope in envelopes)


def without_undelivered(model: Model, trace: Trace) -> Trace:
    """Omit the messages that Byzantine nodes send but that are never delivered.

    Such a node broadcasts every message that it can sign, and a trace usually needs few of them.
    """
    outcomes = [step.outcome for step in trace.steps]
    byzantine = [outcome for outcome in outcomes if outcome.local.status is Status.BYZANTINE]
    if not byzantine:
        return trace
    honest = set(envelopes_of(model, trace.initial.flight))
    honest.update(*(outcome.sent for outcome in outcomes if outcome not in byzantine))
    delivered = {step.event.envelope for step in trace.steps if isinstance(step.event, Deliver)}
    undelivered = (
        {envelope for outcome in byzantine for envelope in outcome.sent} - honest - delivered
    )
    steps = []
    for step, outcome in zip(trace.steps, outcomes, strict=True):
        state = step.target
        done = outcome.executed_effects
        if state:
            flight = channels_of(model).narrowed(state.flight, lambda sent: sent not in undelivered)
            state = replace(state, flight=flight)
        if outcome in byzantine:
            done = tuple(_sends_of(delivered - honest, step))
        steps.append(replace(step, outcome=outcome._replace(executed_effects=done), target=state))
    return replace(trace, steps=tuple(steps))


def _sends_of(envelopes: Iterable[Envelope], step: Transition) -> Iterator[Send | Forward]:
    """Yield the effects of a step that send or forward one of ``envelopes``."""
    wanted = {(envelope.source, envelope.to, envelope.message) for envelope in envelopes}
    for effect in step.outcome.executed_effects:
        if isinstance(effect, Send | Forward):
            source = effect.source if isinstance(effect, Forward) else step.node
            if (source, effect.to, effect.message) in wanted:
                yield effect

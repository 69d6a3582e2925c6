"""Partial synchrony: the network is asynchronous until the global stabilization time (GST).

Messages in flight at GST arrive first, unless the model has ``empty_at_gst``. After GST there are
no faults, all messages have the same delay, and no other event occurs until the messages in flight
have arrived. This is the round model of Dwork, Lynch and Stockmeyer, "Consensus in the Presence of
Partial Synchrony" (JACM 35(2), 1988).

All election timeouts have the same length, so no election timer fires twice before every other
enabled election timer has fired. A node's election timer is also suppressed while the node receives
heartbeats: that is, while another node is certain to send it a message for which
:meth:`~paxiom.Protocol.is_heartbeat` is true, as in the runtime. Only a fair timer and a client
without a limit on its requests are certain. With ``backoff``, timeouts grow with the round, so the
timers of nodes in earlier rounds fire first.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Fairness
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.semantics.adapter import Viewed, with_views
from paxiom.model_check.semantics.budgets import Budgets, TimedOut
from paxiom.model_check.semantics.declarations import (
    ClientRequest,
    ClockTimer,
    Deliver,
    Envelope,
    Event,
    Fire,
    LocalState,
    Outcome,
)
from paxiom.model_check.semantics.outcomes import (
    cached_outcomes,
    is_adapted,
    local_events,
    memoized,
    timer_fairness,
)
from paxiom.model_check.semantics.purity.calls import evaluate

Nodes = Mapping[NodeId, LocalState]


def idle_events(model: Model, nodes: Nodes, node: NodeId, budgets: Budgets) -> Iterator[Event]:
    """Yield the events that are enabled at ``node`` in a state with no deliverable message."""
    events = local_events(model, nodes[node])
    timeouts = [event for event in events if is_election_timeout(model, event)]
    yield from (event for event in events if event not in timeouts)
    if timeouts and not _receives_heartbeats(model, nodes, node):
        nodes_with_timers = [each for each in nodes if _can_time_out(model, each, nodes[each])]
        if not any(_is_due_before(model, nodes, each, node, budgets) for each in nodes_with_timers):
            yield from timeouts


def _is_due_before(
    model: Model, nodes: Nodes, other: NodeId, node: NodeId, budgets: Budgets
) -> bool:
    """Whether the election timers of ``other`` fire before those of ``node``."""
    if model.rounds and model.rounds.backoff:
        current = model.rounds.current
        return (current(nodes[other].state) or 0) < (current(nodes[node].state) or 0)
    if (TimedOut(node), 1) not in budgets.left or (TimedOut(other), 1) in budgets.left:
        return False
    return not _receives_heartbeats(model, nodes, other)


def record_election_timeout(model: Model, budgets: Budgets, node: NodeId) -> Budgets:
    """Record an election timeout at ``node``, so that nodes time out in turn.

    With backoff nothing is recorded, because the nodes' rounds determine the order.
    """
    if model.rounds and model.rounds.backoff:
        return budgets
    turn, left = (TimedOut(node), 1), budgets.left
    if turn in left:
        left = frozenset(each for each in left if not isinstance(each[0], TimedOut))
    return replace(budgets, left=left | {turn})


def is_election_timeout(model: Model, event: Event) -> bool:
    """Whether ``event`` fires one of the model's election timers."""
    if not (model.election_timers and isinstance(event, Fire)):
        return False
    return event.timer is not ClockTimer.TICK and kind_name(event.timer) in model.election_timers


def _can_time_out(model: Model, node: NodeId, local: LocalState) -> bool:
    timeouts = (event for event in local_events(model, local) if is_election_timeout(model, event))
    return any(cached_outcomes(model, node, local, event) for event in timeouts)


def _receives_heartbeats(model: Model, nodes: Nodes, node: NodeId) -> bool:
    """Whether another node is certain to send ``node`` a heartbeat."""

    def sends_heartbeat(sender: NodeId, step: Outcome) -> bool:
        arriving = (envelope for envelope in step.sent if envelope.to == node)
        return any(all(_resets_timeout(model, sender, nodes[node], each)) for each in arriving)

    return any(
        all(sends_heartbeat(sender, step) for step in alternatives)
        for sender, local in nodes.items()
        if sender != node
        for alternatives in _periodic_events(model, sender, local)
    )


@memoized
def _resets_timeout(
    model: Model, sender: NodeId, local: LocalState, envelope: Envelope
) -> Iterator[bool]:
    """Yield whether a message is a heartbeat, for each state in which it may leave its receiver."""
    assert model.synchrony
    rule, node = model.heartbeat_rule(envelope.to), envelope.to
    if rule is None:
        if model.synchrony.heartbeats is None and model.role_of[sender] == model.role_of[node]:
            raise ModelError(
                f"model {model.name!r}: after GST, a timer of {sender} sends "
                f"{kind_name(envelope.message)} to {node}. If that may reset its election timer, "
                "give after_gst() heartbeats=lambda state, source, message: ...; otherwise give it "
                "heartbeats=()"
            )
        yield False
        return
    outcomes = cached_outcomes(model, node, local, Deliver(envelope))
    states = [each.local.state for each in outcomes if not (each.fault or each.error)]
    views = partial(with_views, model) if is_adapted(model, local) else None
    for state in states or [local.state]:
        receiver = Viewed(local.role, state) if views else state
        arguments = receiver, envelope.source, envelope.message
        yield evaluate(lambda: "the rule for heartbeats", rule, *arguments, views=views)


@memoized
def _periodic_events(
    model: Model, node: NodeId, local: LocalState
) -> Iterator[tuple[Outcome, ...]]:
    """Yield the alternatives of each event that may cause heartbeats."""
    for event in local_events(model, local):
        steps = tuple(each for each in cached_outcomes(model, node, local, event) if not each.fault)
        if steps and _is_periodic(model, node, event):
            yield steps


def _is_periodic(model: Model, node: NodeId, event: Event) -> bool:
    """Whether an event is a fair timer other than an election timer, or a retrying client's."""
    if isinstance(event, ClientRequest):
        assert model.synchrony
        is_limited = model.requests_at[node].per_node or node in model.synchrony.limited
        return not is_limited and any(map(model.heartbeat_rule, model.nodes))
    if not isinstance(event, Fire) or is_election_timeout(model, event):
        return False
    return timer_fairness(model, node, event.timer) is not Fairness.NONE

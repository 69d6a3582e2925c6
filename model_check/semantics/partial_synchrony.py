"""Partial synchrony: the network is asynchronous until the global stabilization time (GST).

Messages in flight at GST arrive first, unless the model has ``empty_at_gst``. After GST there are
no faults, all messages have the same delay, and no other event occurs until the messages in flight
have arrived. This is the round model of Dwork, Lynch and Stockmeyer, "Consensus in the Presence of
Partial Synchrony" (JACM 35(2), 1988).

All election timeouts have the same length, so no election timer fires twice before every other
enabled election timer has fired. A node's election timer is also suppressed while the node receives
heartbeats: that is, while another node is certain to send it a message that the model names as a
heartbeat, and that this node would handle. Only a fair timer and a client without a limit on its
requests are certain. With ``backoff``, timeouts grow with the round, so the timers of nodes in
earlier rounds fire first.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Fairness
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.semantics.budgets import Budgets, TimedOut
from paxiom.model_check.semantics.environment import (
    ClientRequest,
    ClockTimer,
    Envelope,
    Event,
    Fire,
    LocalState,
    Outcome,
    cached_outcomes,
    handles,
    is_adapted,
    local_events,
    memoized,
    timer_fairness,
)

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
    """Whether another node is certain to send ``node`` a heartbeat that it handles."""
    assert model.synchrony
    heartbeats = model.synchrony.heartbeats

    def is_heartbeat(sender: NodeId, envelope: Envelope) -> bool:
        if sender == node or envelope.to != node:
            return False
        # In existing code, resetting a timer may leave the stored state as it is.
        if not (is_adapted(model, nodes[node]) or handles(model, nodes[node], envelope)):
            return False
        name = kind_name(envelope.message)
        if heartbeats is None and model.role_of[sender] == model.role_of[node]:
            raise ModelError(
                f"model {model.name!r}: after GST, a timer of {sender} sends {name} to {node}. If "
                f"that resets its election timer, pass heartbeats=({name!r},) to after_gst(); "
                "otherwise pass heartbeats=()"
            )
        return name in (heartbeats or ())

    return any(
        all(any(is_heartbeat(sender, each) for each in step.sent) for step in alternatives)
        for sender, local in nodes.items()
        for alternatives in periodic_events(model, sender, local)
    )


@memoized
def periodic_events(model: Model, node: NodeId, local: LocalState) -> Iterator[tuple[Outcome, ...]]:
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
        return bool(model.synchrony.heartbeats and not is_limited)
    if not isinstance(event, Fire) or is_election_timeout(model, event):
        return False
    return timer_fairness(model, node, event.timer) is not Fairness.NONE

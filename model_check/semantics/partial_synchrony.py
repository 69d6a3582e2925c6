"""Partial synchrony: at first the network does what it likes, and from some time on it is calm.

Messages in flight at that moment, GST, arrive first, unless the model has ``empty_at_gst``.
From then on there are no faults. All messages take equally long, as in the rounds of Dwork, Lynch
and Stockmeyer, "Consensus in the Presence of Partial Synchrony" (JACM 35(2), 1988), and nothing
else happens before they have arrived.

Timers that are *patient*, such as election timeouts, are equally long too: none fires again before
all others that can. And they wait as long as another node's timer, such as a leader's heartbeat,
would send their node a message that the node would handle. A leader whom a node ignores does not
keep it waiting. Where timeouts are ``growing`` from round to round, one in a later round waits for
all in earlier rounds.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.budgets import Budgets, Turn
from paxiom.model_check.semantics.environment import (
    Deliver,
    Envelope,
    Event,
    Fire,
    LocalState,
    known_outcomes,
    local_events,
    memoized,
)

Nodes = Mapping[NodeId, LocalState]


def idle_events(model: Model, nodes: Nodes, node: NodeId, budgets: Budgets) -> Iterator[Event]:
    """Yield what may happen at ``node`` while nothing arrives."""
    events = local_events(model, nodes[node])
    patient = [event for event in events if is_election_timeout(model, event)]
    yield from (event for event in events if event not in patient)
    if patient and not _is_kept_waiting(model, nodes, node):
        others = [each for each in nodes if _has_patient_timer(model, nodes[each])]
        if not any(_is_due_before(model, nodes, each, node, budgets) for each in others):
            yield from patient


def _is_due_before(
    model: Model, nodes: Nodes, other: NodeId, node: NodeId, budgets: Budgets
) -> bool:
    """Whether the patient timers of ``other`` fire before those of ``node``."""
    if model.rounds and model.rounds.backoff:
        last = model.rounds.current
        return (last(nodes[other].state) or 0) < (last(nodes[node].state) or 0)
    if (Turn(node), 1) not in budgets.left or (Turn(other), 1) in budgets.left:
        return False
    return not _is_kept_waiting(model, nodes, other)


def after_turn(model: Model, budgets: Budgets, node: NodeId) -> Budgets:
    """Return the budgets after a patient timer of ``node``: if all are equally long, take turns."""
    if model.rounds and model.rounds.backoff:
        return budgets
    mine, left = (Turn(node), 1), budgets.left
    if mine in left:
        left = frozenset(each for each in left if not isinstance(each[0], Turn))
    return replace(budgets, left=left | {mine})


def is_election_timeout(model: Model, event: Event) -> bool:
    """Whether an event is a timer that waits for others."""
    return isinstance(event, Fire) and event.timer in model.election_timers


def _has_patient_timer(model: Model, local: LocalState) -> bool:
    return any(is_election_timeout(model, event) for event in local_events(model, local))


def _is_kept_waiting(model: Model, nodes: Nodes, node: NodeId) -> bool:
    """Whether a timer of another node would send ``node`` a message that it would handle."""
    return any(
        envelope.to == node and known_outcomes(model, node, nodes[node], Deliver(envelope))
        for other, local in nodes.items()
        if other != node
        for envelope in _heartbeats(model, other, local)
    )


@memoized
def _heartbeats(model: Model, node: NodeId, local: LocalState) -> Iterator[Envelope]:
    """Yield the messages that ``node`` would send now without a patient timer."""
    for event in local_events(model, local):
        if not is_election_timeout(model, event):
            for outcome in known_outcomes(model, node, local, event):
                yield from outcome.sent

"""The steps of a network whose connections can break, as those of TCP do.

If a connection breaks, each direction loses a suffix of its messages, and the two ends learn of the
break at different times. A separate queue for each connection would make equal states look
different, so all connections between two nodes share one FIFO queue in each direction.

A node that learns of a break *closes* its end: it sends an EndOfStream, and *drains* its incoming
queue, which means that it discards everything up to the EndOfStream of its peer.
docs/models/nodes.md defines resets, and explains why this encoding is exact.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.semantics.budgets import Breakage, BudgetOp, Close, UnnoticedGuard
from paxiom.model_check.semantics.declarations import (
    NOTICE,
    RESET,
    Deliver,
    EndOfStream,
    Envelope,
    Event,
    LocalState,
    Notice,
    Outcome,
    Recover,
    Reset,
)


def bypasses_handler(local: LocalState, envelope: Envelope) -> bool:
    """Whether a message is an EndOfStream, or belongs to a connection that the node has closed."""
    return isinstance(envelope.message, EndOfStream) or (
        bool(local.draining) and envelope.source in dict(local.draining)
    )


def connection_outcomes(
    model: Model, node: NodeId, local: LocalState, event: Event, node_outcomes: Iterable[Outcome]
) -> Iterator[Outcome]:
    """Yield the outcomes of ``event`` on a network of connections.

    ``node_outcomes`` are the outcomes without connections. They must be computed lazily, since no
    handler may see a message of a connection that its node has closed.
    """
    if isinstance(event, Deliver) and bypasses_handler(local, event.envelope):
        yield from _drain(local, event.envelope)
        return
    peers = model.peers[node]
    closed = frozenset[NodeId]()
    budget_ops: list[BudgetOp] = []
    if isinstance(event, Reset | Notice):
        if event.peer not in peers:
            return
        closed = frozenset({event.peer})
        # The first end to close pays for the break, and the second only notices it. The local state
        # does not tell whether the peer has closed, so a guard on the budgets decides that.
        is_first = isinstance(event, Reset)
        if is_first:
            budget_ops.append(Breakage())
        budget_ops += UnnoticedGuard(node, closed, expected=not is_first), Close(node, closed)
        # The end is closed even if the node is down, or its handler ignores the event.
        unhandled = Outcome(RESET if is_first else NOTICE, local)
        node_outcomes = list(node_outcomes) or [unhandled]
    elif isinstance(event, Recover):  # a new incarnation inherits no broken connection
        budget_ops.append(UnnoticedGuard(node, peers, expected=False))
    for outcome in node_outcomes:
        guarded = outcome._replace(budget_ops=(*budget_ops, *outcome.budget_ops))
        yield _with_closed_ends(model, node, local, guarded, closed)


def _drain(local: LocalState, envelope: Envelope) -> Iterator[Outcome]:
    """Discard a message of a connection that the node has closed.

    An EndOfStream blocks its queue until the node has closed its own end too.
    """
    draining = Counter(dict(local.draining))
    if local.status is Status.UP and draining[envelope.source]:
        if isinstance(envelope.message, EndOfStream):
            draining -= Counter([envelope.source])
        after = replace(local, draining=frozenset(draining.items()))
        yield Outcome(f"discard {kind_name(envelope.message)}", after, is_discard=True)


def _with_closed_ends(
    model: Model, node: NodeId, before: LocalState, outcome: Outcome, closed: frozenset[NodeId]
) -> Outcome:
    """Add an EndOfStream to an outcome for each connection that it closes.

    Those to the peers in ``closed`` precede the step's messages, which use the next connection. A
    fault closes the connections to all peers, after whatever the step has sent.
    """

    def ends(to: frozenset[NodeId]) -> tuple[Envelope, ...]:
        return tuple(Envelope(node, peer, EndOfStream()) for peer in model.nodes if peer in to)

    closed_by_fault = model.peers[node] if outcome.fault else frozenset()
    draining = Counter(dict(before.draining))
    draining.update([*closed, *closed_by_fault])
    closing = [Close(node, closed_by_fault)] if closed_by_fault else []
    return outcome._replace(
        local=replace(outcome.local, draining=frozenset(draining.items())),
        sent=(*ends(closed), *outcome.sent, *ends(closed_by_fault)),
        budget_ops=(*outcome.budget_ops, *closing),
    )

"""The steps of Byzantine nodes.

A Byzantine node does not follow the protocol, and may send anything that it can sign, to any node
and at any time. A step for each such choice would give far too many states. So the node sends all
those messages at once, before any honest node takes a step. Each of them may arrive at any time or
never, which covers every choice of what to send to whom. From then on, the node only replays what
it receives, and builds certificates from that.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import partial

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send, Step
from paxiom.model_check.model.environment import BYZANTINE, Status
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.semantics.budgets import BecameByzantine, SenderGuard
from paxiom.model_check.semantics.declarations import (
    Deliver,
    Envelope,
    Event,
    Forward,
    LocalState,
    OptionalEnvelope,
    Outcome,
)
from paxiom.model_check.semantics.execution import all_boots, execute, has_interrupting_faults
from paxiom.model_check.semantics.interning import in_order
from paxiom.model_check.semantics.purity.calls import (
    Invocation,
    call_pure,
    call_user_code,
    validate_step,
)


def split_by_sender(model: Model, event: Event, outcome: Outcome) -> list[Outcome]:
    """Give the delivery of an initial message two outcomes: for an honest or a Byzantine sender.

    An initial message is one that a node sends when it first starts. It is in flight before the
    Byzantine nodes are chosen, and a Byzantine sender may withhold it. So its delivery is fair only
    if the sender turns out to be honest. A guard enables the outcome that applies.
    """
    if isinstance(event, Deliver) and model.faults.byzantine and model.tracks_optional:
        source = event.envelope.source
        if any(event.envelope in boot.sent for boot in all_boots(model, source)):
            guards = (SenderGuard(source, byzantine) for byzantine in (False, True))
            return [outcome._replace(budget_ops=(*outcome.budget_ops, guard)) for guard in guards]
    return [outcome]


def become_byzantine(model: Model, node: NodeId) -> Outcome:
    """Broadcast every message that ``node`` can sign; the network may deliver any subset."""

    def to_others(messages: Iterable[Hashable]) -> Step[None]:
        sends = (Send(to, message) for message in messages for to in model.protocol.others(node))
        return Step(None, tuple(sends))

    outcome = _run_byzantine(
        model,
        node,
        lambda: f"byzantine_messages({node})",
        Invocation(model.adversary(node).byzantine_messages, (node,), to_others),
    )
    budget_ops = (BYZANTINE, BecameByzantine(node)) if model.tracks_optional else (BYZANTINE,)
    return outcome._replace(action=BYZANTINE.label, budget_ops=budget_ops, fault=BYZANTINE)


def receive_as_byzantine(
    model: Model, node: NodeId, collected: Hashable, envelope: Envelope
) -> Iterator[Outcome]:
    """Let a Byzantine node receive a message.

    The node replays the message, even to its signer, and sends any certificates that the message
    completes.
    """
    source = envelope.source
    message = envelope.message
    # Every other node has its own copy of a broadcast, so only the signer needs the replay.
    was_broadcast = isinstance(message, model.broadcast_types) and _broadcasts_reach_all(model)
    receivers = (to for to in model.protocol.others(node) if to == source or not was_broadcast)
    replays = tuple(Forward(source, to, message) for to in receivers)

    def with_replays(step: Step[Hashable] | None) -> Step[Hashable]:
        step = step or Step(collected)
        return Step(step.state, (*step.effects, *replays))

    def describe_call() -> str:
        return f"byzantine_receive({collected!r}, {node}, {source}, {message!r})"

    call = Invocation(
        model.adversary(node).byzantine_receive, (collected, node, source, message), with_replays
    )
    outcome = _run_byzantine(model, node, describe_call, call)
    if outcome.sent or outcome.local.state != collected:
        yield outcome._replace(action=f"collect {kind_name(message)}")


def _broadcasts_reach_all(model: Model) -> bool:
    """Whether no partition, and no fault during a step, can keep a broadcast from some nodes."""
    return not model.network.partitioned and not has_interrupting_faults(model)


def _run_byzantine(
    model: Model, node: NodeId, describe_call: Callable[[], str], call: Invocation
) -> Outcome:
    """Execute a step of a Byzantine node; raise ModelError if it fails."""
    pure = partial(
        call_pure,
        model,
        convert=call.convert,
        unordered=lambda step: (step.state, set(step.effects)),
    )
    step = validate_step(
        model,
        model.role_of[node],
        describe_call,
        call_user_code(describe_call, pure, describe_call, call.function, *call.arguments),
    )
    sends = (effect for effect in step.effects if isinstance(effect, Send | Forward))
    effects = tuple(in_order(model, sends))
    _, sent, _ = execute(model, node, LocalState(Status.BYZANTINE, None), effects)
    if model.tracks_optional:
        sent = tuple(map(as_optional, sent))
    local = LocalState(Status.BYZANTINE, step.state, role=model.role_of[node])
    return Outcome("", local, sent, executed_effects=effects)


def as_optional(envelope: Envelope) -> OptionalEnvelope:
    """Mark a message as one that fairness need not deliver."""
    return OptionalEnvelope(envelope.source, envelope.to, envelope.message)

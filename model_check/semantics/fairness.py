"""Fairness: which enabled steps must eventually be taken.

Deliveries are weakly fair: a continuously enabled delivery eventually occurs. Timers are strongly
fair: a timer that is enabled infinitely often eventually fires. No fairness is assumed for faults
or message losses. Client requests are fair only after GST, and only if clients retry without limit.
A duplicate need not arrive, and a Byzantine node may withhold any message that it signs or replays.

Timers need strong fairness because, after GST, a timer can fire only while the network is idle. It
is therefore not continuously enabled, and weak fairness would let it starve. Deliveries must not be
strongly fair: a message that is resent forever would then eventually arrive before a timeout. That
would hide livelocks such as dueling proposers.
"""

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Fairness
from paxiom.model_check.model.model import Model, Status
from paxiom.model_check.semantics.budgets import SenderGuard
from paxiom.model_check.semantics.environment import (
    ClientRequest,
    ClockTimer,
    Deliver,
    Event,
    Fire,
    OptionalEnvelope,
    Outcome,
    Recover,
)


def fairness(model: Model, event: Event, outcome: Outcome) -> Fairness | None:
    """Return the fairness of an event with this outcome, or None if it need never occur."""
    if outcome.fault or (
        outcome.local.status is Status.BYZANTINE and event != Fire(ClockTimer.TICK)
    ):
        return None
    match event:
        case Deliver(envelope):
            withheld = SenderGuard(envelope.source, byzantine=True) in outcome.budget_ops
            return None if withheld or isinstance(envelope, OptionalEnvelope) else Fairness.WEAK
        case Fire():
            return Fairness.STRONG
        case Recover() if model.fair_restarts:
            return Fairness.WEAK
        case ClientRequest() if model.synchrony is not None and not any(
            isinstance(op, NodeId) for op in outcome.budget_ops
        ):
            return Fairness.WEAK
    return None


def is_progress(model: Model, event: Event, outcome: Outcome) -> bool:
    """Whether this step rules out a deadlock: fairness applies to it, or it is a client request."""
    return bool(fairness(model, event, outcome)) or (
        isinstance(event, ClientRequest) and not outcome.fault
    )

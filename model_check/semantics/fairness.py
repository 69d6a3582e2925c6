"""What must happen sooner or later, if it can.

A run is *fair* if it takes every step that remains possible for ever (weak fairness), and every
timer that is possible again and again (strong fairness). Messages thus arrive, if late, and timers
fire. Faults and losses may happen, and never must; so may requests, unless clients repeat them
without a limit, once the network is calm. A duplicate need not arrive, and a Byzantine node may
withhold whatever it signs or replays.

A timer that waits for a quiet network is not possible all the time, so weak fairness would let it
starve. With strong fairness for messages, each would arrive in time now and then, and two rivals
for the lead could not disturb each other for ever.
"""

from enum import Enum

from paxiom.model_check.model.model import Model, Status
from paxiom.model_check.semantics.budgets import Sender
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


class Fairness(Enum):
    """How often a step must be possible to be taken."""

    WEAK = "weak"  # from some time on always
    STRONG = "strong"  # again and again


def fairness(model: Model, event: Event, outcome: Outcome) -> Fairness | None:
    """Return how fair runs treat an event with this outcome; None if it need never happen."""
    if outcome.fault or (
        outcome.local.status is Status.BYZANTINE and event != Fire(ClockTimer.TICK)
    ):
        return None
    match event:
        case Deliver(envelope):
            withheld = Sender(envelope.source, byzantine=True) in outcome.costs
            return None if withheld or isinstance(envelope, OptionalEnvelope) else Fairness.WEAK
        case Fire():
            return Fairness.STRONG
        case Recover() if model.fair_restarts:
            return Fairness.WEAK
        case ClientRequest() if (
            model.synchrony is not None and model.requests and not model.requests.per_node
        ):
            return Fairness.WEAK
    return None


def is_progress(model: Model, event: Event, outcome: Outcome) -> bool:
    """Whether a state with this step is not a deadlock: the step is fair, or a client's request."""
    return bool(fairness(model, event, outcome)) or (
        isinstance(event, ClientRequest) and not outcome.fault
    )

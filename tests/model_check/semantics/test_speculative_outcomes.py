"""The shortcut for ignored messages changes no outcome, and drops no check."""

from dataclasses import dataclass

import pytest

from paxiom import Delivery, Network, NodeId, Protocol, Step, node_ids
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.semantics.declarations import Deliver, Envelope, LocalState
from paxiom.model_check.semantics.outcomes import outcomes, speculative_outcomes
from support.models.from_functions import N1, N2, model_of


@dataclass(unsafe_hash=True)
class Box:
    """A mutable state."""

    count: int = 0


@dataclass(frozen=True)
class Obedient(Protocol[Box, str]):
    """Does what each message says."""

    nodes: tuple[NodeId, ...] = node_ids(2)

    def start(self, node: NodeId) -> Step[Box]:
        return Step(Box())

    def receive(self, state: Box, source: NodeId, message: str) -> Step[Box] | None:
        if message == "mutate":
            state.count += 1
        return Step(Box(1)) if message == "step" else None


@pytest.mark.parametrize("message", ["step", "ignore"])
@pytest.mark.parametrize("status", [Status.UP, Status.DOWN])
@pytest.mark.parametrize("delivery", Delivery)
def test_the_outcomes_are_the_same(message: str, status: Status, delivery: Delivery) -> None:
    model = model_of(Obedient(), network=Network(delivery=delivery))
    local = LocalState(status, Box())
    envelope = Envelope(N2, N1, message)
    expected = [*outcomes(model, N1, local, Deliver(envelope))]

    assert speculative_outcomes(model, local, envelope) == expected


def test_a_handler_that_mutates_its_state_does_not_ignore_the_message() -> None:
    local = LocalState(Status.UP, Box())

    with pytest.raises(ModelError, match="modified its arguments"):
        speculative_outcomes(model_of(Obedient()), local, Envelope(N2, N1, "mutate"))

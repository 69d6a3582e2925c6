"""The shortcuts for ignored and for predicted steps change no outcome, and drop no check."""

from dataclasses import dataclass
from typing import Any

import numpy as np
import pytest

from paxiom import Delivery, Network, NodeId, Protocol, Send, Step, node_ids
from paxiom.model_check.explore.engine.kernel.encoding import SPECULATIVE_MISS, make_key
from paxiom.model_check.explore.engine.tables.steps import Tables
from paxiom.model_check.model.environment import Status
from paxiom.model_check.semantics.declarations import Deliver, Envelope, LocalState
from paxiom.model_check.semantics.outcomes import outcomes, responds_with, speculative_outcomes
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


@pytest.mark.parametrize("messages", [["mutate"], ["ignore", "mutate"], ["mutate", "ignore"]])
def test_a_handler_that_mutates_its_state_does_not_ignore_the_message(messages: list[str]) -> None:
    tables = Tables(model_of(Obedient()), None, reduced=True)
    local = tables.objects.local(0, LocalState(Status.UP, Box()))
    numbers = [tables.objects.envelope(Envelope(N2, N1, message)) for message in messages]
    keys = np.array([make_key(local, number) for number in numbers], np.uint64)

    tables.handlers.resolve_misses(keys | SPECULATIVE_MISS)

    assert tables.handlers.dead_messages.is_live(local, numbers[messages.index("mutate")])


class Collecting(Protocol[Any, str]):
    """Adds each message to its state, which is a set or a tuple, and echoes it."""

    nodes = N1, N2

    def start(self, node: NodeId) -> Step[Any]:
        return Step(())

    def receive(self, state: Any, source: NodeId, message: str) -> Step[Any]:
        return Step(type(state)((*state, message)), (Send(source, message),))


@pytest.mark.parametrize("kind", [frozenset, tuple])
@pytest.mark.parametrize(
    ("state", "receiver", "is_right"), [("ab", N2, True), ("a", N2, False), ("ab", N1, False)]
)
def test_a_predicted_step_needs_the_whole_state_and_the_same_effects(
    kind: type, state: str, receiver: NodeId, *, is_right: bool
) -> None:
    local = LocalState(Status.UP, kind("a"))
    predicted = Step(kind(state), (Send(receiver, "b"),))
    model = model_of(Collecting())

    assert responds_with(model, local, Envelope(N2, N1, "b"), predicted) is is_right

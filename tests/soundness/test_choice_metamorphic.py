"""A choice has the same reachable states as its encoding with one timer for each alternative."""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace
from typing import Any

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from paxiom import Model, NodeId, Protocol, Step, Subject, always
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from support.models.random.protocols import TableProtocol, random_models
from support.oracles.compare_explorers import exhausted


@dataclass(frozen=True)
class Undecided:
    """A node that has handled an event, and has yet to choose one of the steps."""

    steps: frozenset[Step[Any]]


@dataclass(frozen=True)
class WithTimers(Protocol[Any, Any]):
    """Runs ``inner`` without choice. An undecided node postpones every other event."""

    inner: TableProtocol
    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Any]:
        return Step(Undecided(frozenset(self.inner.start(node))))

    def receive(self, state: Any, source: NodeId, message: Any) -> Step[Any] | None:
        if isinstance(state, Undecided):
            return None
        return deferred(self.inner.receive(state, source, message))

    def request(self, state: Any, command: Hashable) -> Step[Any] | None:
        return (
            None if isinstance(state, Undecided) else deferred(self.inner.request(state, command))
        )

    def timers(self, state: Any) -> Iterable[Hashable]:
        return state.steps if isinstance(state, Undecided) else self.inner.timers(state)

    def fire(self, state: Any, timer: Hashable) -> Step[Any] | None:
        return timer if isinstance(timer, Step) else deferred(self.inner.fire(state, timer))


def deferred(steps: Any) -> Step[Any] | None:
    return steps if isinstance(steps, Step | None) else Step(Undecided(frozenset(steps)))


def outcome(model: Model) -> tuple[object, set[object]]:
    """Return the verdict and, unless a handler raises, the states in which no node is undecided."""
    seen = set[object]()

    @always(Subject.NODES)
    def spy(nodes: tuple[Any, ...]) -> bool:
        """Any invariant that excludes one of these states is violated."""
        if not any(isinstance(each, Undecided) for each in nodes):
            seen.add(tuple(nodes))
        return True

    result = search(replace(model, properties=(spy,)), Options(max_states=3_000, workers=1))
    assume(exhausted(result))
    return result.verdict, seen if result else set()


@pytest.mark.thorough
@given(random_models(small=False), st.data())
def test_a_choice_is_equivalent_to_its_encoding_with_timers(
    model: Model, data: st.DataObject
) -> None:
    protocol = model.protocol
    assume(isinstance(protocol, TableProtocol) and len(model.nodes) < 3)
    assert isinstance(protocol, TableProtocol)
    protocol = replace(protocol, steps=data.draw(st.integers(1, 2)))
    # A FIFO network would discard the messages that an undecided node postpones.
    unordered = type(model.network)(lossy=model.network.lossy, senders=model.network.senders)
    direct = Model(protocol=protocol, properties=(), network=unordered, requests=model.requests)

    assert outcome(direct) == outcome(replace(direct, protocol=WithTimers(protocol, model.nodes)))

"""Networks that do not track the senders of messages."""

from dataclasses import dataclass, replace

import pytest

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Protocol, Send, Step
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.model.environment import Delivery, Network
from paxiom.model_check.model.model import Model
from paxiom.model_check.run import Violated
from paxiom.model_check.traces.causal_analysis import analyse_trace
from paxiom.model_check.traces.recording import trace_document
from paxiom.model_check.traces.step_text import headline
from paxiom.spec.property import Subject, always
from support.helpers.bounded_replay import replay
from support.helpers.explorers import Explore, both_explorers
from support.helpers.random_behaviours import machine_of, run_machine

N1, N2, N3 = NODES = node_ids(3)


@dataclass(frozen=True)
class Greeting(Protocol[tuple[object, ...], str]):
    """Two nodes greet the third, one of them at boot; it keeps the sources of what it received."""

    nodes: tuple[NodeId, ...] = NODES

    def start(self, node: NodeId) -> Step[tuple[object, ...]]:
        return Step((node,), (Send(N3, "hello"),) if node == N1 else ())

    def timers(self, state: tuple[object, ...]) -> tuple[str, ...]:
        return ("greet",) if state == (N2,) else ()

    def fire(self, state: tuple[object, ...], timer: object) -> Step[tuple[object, ...]]:
        return Step((), (Send(N3, "hello"),))

    def receive(
        self, state: tuple[object, ...], source: NodeId | None, message: str
    ) -> Step[tuple[object, ...]]:
        return Step((*state, source))


@always(Subject.NODE)
def unmoved(state: tuple[object, ...]) -> bool:
    """No node receives two messages."""
    return len(state) < 3


def greeting(**network: object) -> Model:
    return Model(
        name="greeting",
        protocol=Greeting(),
        properties=(unmoved,),
        network=Network(**network),
        observe=lambda state: state,
    )


@both_explorers
def test_without_senders_equal_messages_are_one(explore: Explore) -> None:
    """Node n2 has greeted or not, and n3 has received up to two messages: 2 + 3 states."""
    model = replace(greeting(senders=False), properties=())

    result = explore(model)

    assert result.states == 5
    assert explore(replace(model, network=Network())).states == 7


@both_explorers
def test_receivers_get_none_but_traces_show_the_sender(explore: Explore) -> None:
    model = greeting(senders=False)

    violation = explore(model).violation

    assert violation is not None
    assert violation.trace.steps[-1].outcome.local.state == (N3, None, None)
    document = trace_document(model, violation)
    assert {each.source for each in analyse_trace(document).messages} == {N1, N2}
    assert {headline(step).plain for step in document.steps} == {
        "timer greet fires at n2",
        "n3 receives hello from n1",
        "n3 receives hello from n2",
    }
    assert replay(model, document) is not None


@pytest.mark.parametrize("delivery", [Delivery.ONCE, Delivery.DUPLICATING])
def test_random_testing_supports_networks_without_senders(delivery: Delivery) -> None:
    with pytest.raises(Violated) as found:
        run_machine(machine_of(greeting(delivery=delivery, lossy=True, senders=False)))

    assert found.value.report.trace
    assert analyse_trace(found.value.report.trace).messages


def test_fifo_requires_senders() -> None:
    with pytest.raises(ModelError, match="cannot be FIFO: FIFO order is per sender"):
        Network(delivery=Delivery.FIFO, senders=False)

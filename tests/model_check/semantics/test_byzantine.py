"""Byzantine nodes: sending every signable message at once covers all Byzantine behaviour."""

from collections.abc import Hashable, Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any

import pytest
from hypothesis import assume, given

from paxiom.impl.byzantine.protocol import ByzantineProtocol
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Decide, Send, Step, broadcast
from paxiom.impl.quorum import Threshold
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.environment import Delivery, Faults, Network, Status
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.model.monitors import ConsensusMonitor
from paxiom.model_check.semantics.declarations import Envelope
from paxiom.model_check.semantics.global_state import initial_states, steps_at, successors
from paxiom.model_check.semantics.states import GlobalState
from paxiom.model_check.traces.recording import trace_document
from paxiom.spec.properties.consensus import agreement, some_decision
from paxiom.spec.property import Subject, always
from support.helpers.random_behaviours import machine_of, run_machine, sample
from support.models.random.protocols import TableProtocol, random_models

ANY_TIME = Network(delivery=Delivery.DUPLICATING)
MOST_STATES = 300
Seen = tuple[
    NodeId, tuple[Hashable, ...], Hashable
]  # the Byzantine node, the states of the others, history


# --- a Byzantine node that sends one message at a time -------------------------------------------


def sent_one_by_one(model: Model, byzantine_node: NodeId) -> set[Seen]:
    """Return the correct nodes' reachable states, given one Byzantine message per step.

    The message arrives immediately: a delayed message could equally be sent later.
    """
    honest = replace(model, faults=Faults())
    waiting = [*initial_states(honest)]
    seen = set(waiting)
    while waiting:
        here = waiting.pop()
        lies = (
            frozenset((each, 1) for each in _byzantine_messages(honest, here, byzantine_node))
            - here.flight
        )
        offered = replace(here, flight=here.flight | lies)
        for place, node in enumerate(model.nodes):
            for step in steps_at(honest, offered, place) if node != byzantine_node else ():
                if step.target:
                    after = replace(step.target, flight=step.target.flight - lies)
                    if after not in seen:
                        seen.add(after)
                        waiting.append(after)
        assume(len(seen) < MOST_STATES)
    return {_seen(state, byzantine_node, model.nodes.index(byzantine_node)) for state in seen}


def _byzantine_messages(
    model: Model, here: GlobalState, byzantine_node: NodeId
) -> Iterator[Envelope]:
    """Yield every message that the Byzantine node can sign or replay."""
    heard = [
        each
        for each, _ in here.flight
        if each.to == byzantine_node and each.source != byzantine_node
    ]
    for to in model.protocol.others(byzantine_node):
        yield from (
            Envelope(byzantine_node, to, message)
            for message in model.adversary(byzantine_node).byzantine_messages(byzantine_node)
        )
        yield from (replace(each, to=to) for each in heard)


def _seen(state: GlobalState, byzantine_node: NodeId, place: int) -> Seen:
    others = (*state.locals[:place], *state.locals[place + 1 :])
    return byzantine_node, others, state.history


def sent_at_once(model: Model) -> set[Seen]:
    """Return the correct nodes' reachable states according to the explorers."""
    waiting = [*initial_states(model)]
    seen = set(waiting)
    while waiting:
        for step in successors(model, waiting.pop()):
            if step.target and step.target not in seen:
                seen.add(step.target)
                waiting.append(step.target)
        assume(len(seen) < MOST_STATES)
    return {
        _seen(state, model.nodes[place], place)
        for state in seen
        for place, local in enumerate(state.locals)
        if local.status is Status.BYZANTINE
    }


@pytest.mark.thorough
@given(random_models(small=False))
def test_sending_everything_at_once_covers_every_choice(model: Model) -> None:
    """Correct nodes reach the same states as when Byzantine messages are sent one at a time."""
    assert isinstance(model.protocol, TableProtocol)
    model = replace(
        model,
        protocol=replace(model.protocol.quietly_started(), steps=2),
        network=ANY_TIME,
        faults=Faults(byzantine=1),
        requests=None,
    )

    found = sent_at_once(model)

    assert found == set().union(
        *(sent_one_by_one(model, byzantine_node) for byzantine_node in model.nodes)
    )


# --- a broadcast -------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Say:
    """From the first node: its value."""

    value: str


@dataclass(frozen=True, slots=True)
class Echo:
    """To all: the value that the first node sent."""

    value: str


@dataclass(frozen=True, slots=True)
class Listener:
    """A node."""

    id: NodeId
    said: str | None = None
    echoes: frozenset[NodeId] = frozenset()


@dataclass(frozen=True, slots=True, kw_only=True)
class Broadcast(ByzantineProtocol[Listener, Say | Echo]):
    """Nodes decide what a quorum has heard from the first one."""

    nodes: tuple[NodeId, ...]
    quorum: int

    @property
    def tolerates(self) -> int:
        """Fewer than a third of the nodes."""
        return (len(self.nodes) - 1) // 3

    def start(self, node: NodeId) -> Step[Listener]:
        """The first node says a."""
        return Step(Listener(node), broadcast(self.nodes, Say("a")) if node == "n1" else ())

    def byzantine_messages(self, node: NodeId, /) -> Iterable[Say | Echo]:
        """Either value; only the first node says one."""
        kinds = (Say, Echo) if node == "n1" else (Echo,)
        return [kind(value) for kind in kinds for value in "ab"]

    def receive(
        self, state: Listener, source: NodeId, message: Say | Echo
    ) -> Step[Listener] | None:
        """Echo the first value heard, and count those who heard the same."""
        match message:
            case Say(value) if state.said is None and source == "n1":
                after = replace(state, said=value, echoes=state.echoes | {state.id})
                return Step(after, broadcast(self.others(state.id), Echo(value)))
            case Echo(value) if value == state.said and source not in state.echoes:
                after = replace(state, echoes=state.echoes | {source})
                enough = Threshold(self.nodes, self.quorum).is_quorum(after.echoes)
                return Step(after, (Decide(value),) if enough else ())
        return None


def broadcasting(
    nodes: int, quorum: int, protocol: type[Broadcast] = Broadcast, **parts: Any
) -> Model:
    """Return a model of the broadcast."""
    given = {"network": ANY_TIME, "faults": Faults(byzantine=1), **parts}
    return Model(
        name="broadcast",
        protocol=protocol(nodes=node_ids(nodes), quorum=quorum),
        properties=(agreement, some_decision),
        monitor=ConsensusMonitor(),
        **given,
    )


def verdict(result: Result) -> tuple[str, int]:
    """Return what is violated, after how many steps."""
    violation = result.violation
    return (violation.name, len(violation.trace)) if violation else (result.verdict.value, 0)


@pytest.mark.parametrize(
    ("nodes", "quorum", "expected"),
    [(4, 3, ("HOLDS", 0)), (4, 2, ("agreement", 5)), (3, 2, ("agreement", 5))],
)
def test_four_nodes_tolerate_one_byzantine_node_and_three_do_not(
    nodes: int, quorum: int, expected: tuple[str, int]
) -> None:
    """Each of two values is received by one node and confirmed by the Byzantine node."""
    assert verdict(explore(broadcasting(nodes, quorum))) == expected


def test_more_byzantine_nodes_than_tolerated_are_reported() -> None:
    """The warning accompanies the violation, so that nobody mistakes it for a bug."""
    result = explore(broadcasting(4, 3, faults=Faults(byzantine=2)))

    assert verdict(result)[0] == "agreement"
    assert result.warnings == ("2 of 4 nodes may be Byzantine, but the protocol tolerates 1",)


def test_a_trace_has_only_byzantine_messages_that_are_delivered() -> None:
    """Each is marked at its delivery."""
    model = broadcasting(4, 2)
    violation = explore(model).violation
    assert violation
    first, *others = trace_document(model, violation).steps

    assert first.fault == "is Byzantine from the start"
    assert len(first.effects) == 3  # one of the four said a, which it had said before
    assert [each.untrusted for each in others] == [True] * 4


class Whispering(Broadcast):
    """The first node sends only to the second."""

    def start(self, node: NodeId) -> Step[Listener]:
        """The first node says a."""
        return Step(Listener(node), (Send(self.nodes[1], Say("a")),) if node == "n1" else ())


@always(Subject.NODES)
def third_hears_nothing(nodes: tuple[Listener | None, ...]) -> bool:
    """The last node does not hear the first, if that is honest."""
    first, _, last = nodes
    return first is None or last is None or last.said is None


def test_a_byzantine_node_replays_what_others_have_signed() -> None:
    """It cannot sign this itself."""
    model = broadcasting(3, 3, Whispering, observe=lambda state: state)
    model = replace(model, properties=(third_hears_nothing,))

    assert verdict(explore(model)) == ("third hears nothing", 3)
    assert verdict(explore(replace(model, faults=Faults()))) == ("HOLDS", 0)


class Credulous(Broadcast):
    """Raises on a value that it does not expect."""

    def receive(
        self, state: Listener, source: NodeId, message: Say | Echo
    ) -> Step[Listener] | None:
        """Only a is ever said."""
        if message.value != "a":
            raise ValueError(message.value)
        return super().receive(state, source, message)


@pytest.mark.thorough
def test_an_exception_on_a_byzantine_message_is_a_violation() -> None:
    """It is reported with a trace; without Byzantine nodes the model holds."""
    assert verdict(explore(broadcasting(4, 3, Credulous))) == (RAISED, 2)
    assert verdict(explore(broadcasting(4, 3, Credulous, faults=Faults()))) == ("HOLDS", 0)


@pytest.mark.thorough
def test_random_testing_has_byzantine_nodes() -> None:
    """It finds violations that need a Byzantine node, and passes if there is none."""
    with pytest.raises(AssertionError, match="is Byzantine from the start"):
        run_machine(machine_of(broadcasting(3, 2)))
    assert sample(broadcasting(4, 3), runs=50).actions["Byzantine fault"]


class Silent(Broadcast):
    """Does not declare which messages a Byzantine node can sign."""

    byzantine_messages = ByzantineProtocol.byzantine_messages


class Hasty(Broadcast):
    """Decides when it starts."""

    def start(self, node: NodeId) -> Step[Listener]:
        """Decide a."""
        return Step(Listener(node), (Decide("a"),))


@pytest.mark.parametrize(
    ("protocol", "parts", "complaint"),
    [
        (Silent, {}, "does not define byzantine_messages"),
        (Hasty, {}, "before it is known whether n1 is Byzantine"),
        (Broadcast, {"network": Network()}, "need Network\\(delivery=Delivery.DUPLICATING"),
        (Broadcast, {"network": replace(ANY_TIME, capacity=3)}, "remove Network\\(capacity"),
        (Broadcast, {"network": replace(ANY_TIME, senders=False)}, "senders=True"),
    ],
)
def test_models_that_would_miss_byzantine_behaviour_are_rejected(
    protocol: type[Broadcast], parts: dict[str, Any], complaint: str
) -> None:
    """The error includes a remedy."""
    with pytest.raises(ModelError, match=complaint):
        explore(broadcasting(4, 3, protocol, **parts))

"""A broadcast that bears a liar: paxiom check examples/reliable_broadcast.py:model --nodes 4."""
# ruff: noqa: D102 - the methods are those of Protocol, explained there

from dataclasses import dataclass, replace

from paxiom import (
    ByzantineProtocol,
    ConsensusMonitor,
    Decide,
    Delivery,
    Faults,
    Model,
    Network,
    NodeId,
    Step,
    broadcast,
    node_ids,
)
from paxiom.spec.properties.consensus import agreement, some_decision

SENDER = NodeId("n1")
Message = tuple[str, str]  # what it is, and a value


@dataclass(frozen=True)
class Listener:
    """What a node has heard: a value from the sender, and who says that it heard the same."""

    id: NodeId
    heard: str | None = None
    echoes: frozenset[NodeId] = frozenset()


@dataclass(frozen=True)
class Broadcast(ByzantineProtocol[Listener, Message]):
    """The sender says a value; nodes decide it when all but one have heard it."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Listener]:
        saying = broadcast(self.nodes, ("say", "a")) if node == SENDER else ()
        return Step(Listener(node), saying)

    def receive(self, state: Listener, source: NodeId, message: Message) -> Step[Listener] | None:
        match message:
            case "say", value if source == SENDER and state.heard is None:
                after = replace(state, heard=value, echoes=frozenset({state.id}))
                return Step(after, broadcast(self.others(state.id), ("echo", value)))
            case "echo", value if value == state.heard and source not in state.echoes:
                after = replace(state, echoes=state.echoes | {source})
                enough = len(after.echoes) >= len(self.nodes) - 1
                return Step(after, (Decide(value),) if enough else ())
        return None

    def byzantine_messages(self, node: NodeId) -> list[Message]:
        kinds = ("say", "echo") if node == SENDER else ("echo",)
        return [(kind, value) for kind in kinds for value in ("a", "b")]


def model(*, nodes: int = 4, byzantine: int = 1) -> Model:
    """Return the broadcast among ``nodes``, of which up to ``byzantine`` lie."""
    return Model(
        name="broadcast",
        protocol=Broadcast(node_ids(nodes)),
        properties=(agreement, some_decision),
        monitor=ConsensusMonitor(),
        network=Network(delivery=Delivery.DUPLICATING),
        faults=Faults(byzantine=byzantine),
    )

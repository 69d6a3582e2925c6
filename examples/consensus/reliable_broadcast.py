"""Byzantine broadcast: paxiom check examples/consensus/reliable_broadcast.py:model --nodes 4."""
# ruff: noqa: D102 - handlers are documented in Protocol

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
from paxiom.spec.properties.consensus import agreement, integrity, some_decision

SENDER = NodeId("n1")
Message = tuple[str, str]  # message type and value


@dataclass(frozen=True)
class Echoes:
    """The value that a node received from the sender, and the nodes that echoed it."""

    id: NodeId
    heard: str | None = None
    echoes: frozenset[NodeId] = frozenset()


@dataclass(frozen=True)
class Broadcast(ByzantineProtocol[Echoes, Message]):
    """The sender broadcasts a value; a node decides it once all nodes but one have echoed it."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Echoes]:
        initial = broadcast(self.nodes, ("say", "a")) if node == SENDER else ()
        return Step(Echoes(node), initial)

    def receive(self, state: Echoes, source: NodeId, message: Message) -> Step[Echoes] | None:
        match message:
            case "say", value if source == SENDER and state.heard is None:
                after = replace(state, heard=value, echoes=frozenset({state.id}))
                return Step(after, broadcast(self.others(state.id), ("echo", value)))
            case "echo", value if value == state.heard and source not in state.echoes:
                after = replace(state, echoes=state.echoes | {source})
                enough = len(after.echoes) == len(self.nodes) - 1
                return Step(after, (Decide(value),) if enough else ())
        return None

    def byzantine_messages(self, node: NodeId) -> list[Message]:
        return [(kind, value) for kind in ("say", "echo") for value in ("a", "b")]


def model(*, nodes: int = 4, byzantine: int = 1) -> Model:
    """Return the broadcast among ``nodes`` nodes, of which up to ``byzantine`` are Byzantine."""
    return Model(
        name="broadcast",
        protocol=Broadcast(node_ids(nodes)),
        properties=(agreement, integrity, some_decision),
        monitor=ConsensusMonitor(),
        network=Network(delivery=Delivery.DUPLICATING),
        faults=Faults(byzantine=byzantine),
    )

"""A leaderless gossip protocol that is symmetric in nodes and values.

Each node gets a value from its client and sends it to every other node, in any order. It decides
once it has received its own value from all the others.
"""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace

from paxiom.impl.names import NodeId, Value, node_ids, values
from paxiom.impl.protocol import Decide, Persist, Protocol, Send, Step
from paxiom.model_check.model.environment import Faults, Network, Requests
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.monitors import ConsensusMonitor
from paxiom.spec.properties.consensus import agreement, some_decision, validity

RELIABLE = Network()
NO_FAULTS = Faults()


@dataclass(frozen=True, slots=True)
class GossipState:
    """A node's value, the peers it has sent it to, and the values received from each."""

    id: NodeId
    value: Value | None = None
    sent: frozenset[NodeId] = frozenset()
    heard: frozenset[tuple[NodeId, Value]] = frozenset()


@dataclass(frozen=True, slots=True)
class Announce:
    """A message with the sender's value."""

    value: Value


@dataclass(frozen=True, slots=True)
class SendTo:
    """The timer that sends the value to ``peer``."""

    peer: NodeId


@dataclass(frozen=True, slots=True)
class Gossip(Protocol[GossipState, Announce]):
    """Nodes that send each other their values."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[GossipState]:
        """Start without a value."""
        return Step(GossipState(node))

    def recover(self, node: NodeId, record: Hashable) -> Step[GossipState]:
        """Remember the requested value."""
        return Step(GossipState(node, record if isinstance(record, Value) else None))

    def request(self, state: GossipState, command: Hashable) -> Step[GossipState] | None:
        """Adopt the first value requested."""
        if state.value is not None or not isinstance(command, Value):
            return None
        return Step(replace(state, value=command), (Persist(command),))

    def timers(self, state: GossipState) -> Iterable[SendTo]:
        """Enable a timer for each peer that has not been sent the value."""
        if state.value is None:
            return frozenset()
        return frozenset(map(SendTo, set(self.nodes) - state.sent - {state.id}))

    def fire(self, state: GossipState, timer: Hashable) -> Step[GossipState]:
        """Send the value to one peer."""
        assert isinstance(timer, SendTo)
        assert state.value is not None
        sent = replace(state, sent=state.sent | {timer.peer})
        return Step(sent, (Persist(state.value), Send(timer.peer, Announce(state.value))))

    def receive(
        self, state: GossipState, source: NodeId, message: Announce
    ) -> Step[GossipState] | None:
        """Record the sender's value; decide once all peers have sent this node's value."""
        if state.value is None:
            return None
        heard = state.heard | {(source, message.value)}
        unanimous = {(node, state.value) for node in set(self.nodes) - {state.id}} <= heard
        return Step(replace(state, heard=heard), (Decide(state.value),) if unanimous else ())


def gossip(
    nodes: int = 2,
    *,
    protocol: type[Gossip] = Gossip,
    network: Network = RELIABLE,
    faults: Faults = NO_FAULTS,
) -> Model:
    """Each node gets a request for one of two values; nodes and values are interchangeable."""
    names = node_ids(nodes)
    return Model(
        name="gossip",
        protocol=protocol(names),
        properties=(agreement, validity, some_decision),
        network=network,
        faults=faults,
        requests=Requests(nodes=names, commands=values(2)),
        monitor=ConsensusMonitor(),
        symmetry=(names, values(2)),
    )

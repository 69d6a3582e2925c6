"""A leaderless gossip protocol that is symmetric in nodes and values.

Each node gets a value from its client and sends it to every other node, in any order. It decides
once it has received its own value from all the others.
"""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace

from paxiom.impl.names import NodeId, Value, node_ids, values
from paxiom.impl.protocol import Decide, Persist, Protocol, Send, Step
from paxiom.model_check.model.model import Faults, Model, Network, Requests
from paxiom.model_check.model.monitors import ConsensusMonitor
from paxiom.spec.properties.consensus import agreement, some_decision, validity

RELIABLE = Network()
NO_FAULTS = Faults()


@dataclass(frozen=True, slots=True)
class Gossip:
    """A node's value, the peers it has sent it to, and the values received from each."""

    id: NodeId
    value: Value | None = None
    told: frozenset[NodeId] = frozenset()
    heard: frozenset[tuple[NodeId, Value]] = frozenset()


@dataclass(frozen=True, slots=True)
class Rumour:
    """A message with the sender's value."""

    value: Value


@dataclass(frozen=True, slots=True)
class Tell:
    """The timer that sends the value to ``peer``."""

    peer: NodeId


@dataclass(frozen=True, slots=True)
class Rumours(Protocol[Gossip, Rumour]):
    """Nodes that send each other their values."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Gossip]:
        """Start without a value."""
        return Step(Gossip(node))

    def recover(self, node: NodeId, record: Hashable) -> Step[Gossip]:
        """Remember the requested value."""
        return Step(Gossip(node, record if isinstance(record, Value) else None))

    def request(self, state: Gossip, command: Hashable) -> Step[Gossip] | None:
        """Adopt the first value requested."""
        if state.value is not None or not isinstance(command, Value):
            return None
        return Step(replace(state, value=command), (Persist(command),))

    def timers(self, state: Gossip) -> Iterable[Tell]:
        """Enable a timer for each peer that has not been sent the value."""
        if state.value is None:
            return frozenset()
        return frozenset(map(Tell, set(self.nodes) - state.told - {state.id}))

    def fire(self, state: Gossip, timer: Hashable) -> Step[Gossip]:
        """Send the value to one peer."""
        assert isinstance(timer, Tell)
        assert state.value is not None
        told = replace(state, told=state.told | {timer.peer})
        return Step(told, (Persist(state.value), Send(timer.peer, Rumour(state.value))))

    def receive(self, state: Gossip, source: NodeId, message: Rumour) -> Step[Gossip] | None:
        """Record the sender's value; decide once all peers have sent this node's value."""
        if state.value is None:
            return None
        heard = state.heard | {(source, message.value)}
        unanimous = {(node, state.value) for node in set(self.nodes) - {state.id}} <= heard
        return Step(replace(state, heard=heard), (Decide(state.value),) if unanimous else ())


def rumours(
    nodes: int = 2,
    *,
    protocol: type[Rumours] = Rumours,
    network: Network = RELIABLE,
    faults: Faults = NO_FAULTS,
) -> Model:
    """Each node gets a request for one of two values; nodes and values are interchangeable."""
    names = node_ids(nodes)
    return Model(
        name="rumours",
        protocol=protocol(names),
        properties=(agreement, validity, some_decision),
        network=network,
        faults=faults,
        requests=Requests(nodes=names, commands=values(2)),
        monitor=ConsensusMonitor(),
        symmetry=(names, values(2)),
    )

"""Models that declare a symmetry and break it, each in one place."""

from collections.abc import Callable, Hashable
from dataclasses import replace
from functools import partial

from paxiom.impl.names import NodeId, Value, node_ids, values
from paxiom.impl.protocol import Send, Step, broadcast
from paxiom.model_check.model.environment import Bound
from paxiom.model_check.model.events import Emitted, MonitorEvent
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.monitors import ConsensusMonitor
from paxiom.spec.properties.consensus import ConsensusHistory
from paxiom.spec.property import Property, Subject, always, reachable, step
from support.models.gossip import Announce, Gossip, GossipState, SendTo, gossip

N1 = node_ids(1)[0]
A, B = values(2)


class SendsToSmallestNode(Gossip):
    """Sends only to the node with the smallest name."""

    def request(self, state: GossipState, command: Hashable) -> Step[GossipState] | None:
        """Send the value to the smallest node."""
        assert isinstance(command, Value)
        return Step(replace(state, value=command), (Send(min(self.nodes), Announce(command)),))


class Broadcasting(Gossip):
    """Sends to all nodes in one step, in the order of their names."""

    def request(self, state: GossipState, command: Hashable) -> Step[GossipState] | None:
        """Broadcast the value."""
        assert isinstance(command, Value)
        sent = replace(state, value=command, sent=frozenset(self.nodes))
        return Step(sent, broadcast(self.nodes, Announce(command)))


class HandlesOnlyA(Gossip):
    """Handles only messages with the value a."""

    def receive(
        self, state: GossipState, source: NodeId, message: Announce
    ) -> Step[GossipState] | None:
        """Ignore any value but a."""
        return Gossip.receive(self, state, source, message) if message.value == A else None


class OnlyFirstNodeSends(Gossip):
    """Only the first node sends."""

    def timers(self, state: GossipState) -> frozenset[SendTo]:
        """Enable timers at the first node only."""
        sent = state.sent if state.id == self.nodes[0] else frozenset(self.nodes)
        return frozenset(Gossip.timers(self, replace(state, sent=sent)))


class FirstNodeHasValue(Gossip):
    """The first node starts with a value."""

    def start(self, node: NodeId) -> Step[GossipState]:
        """Give the first node the value a."""
        return Step(GossipState(node, A if node == self.nodes[0] else None))


class LastNodeIgnoresRequests(Gossip):
    """The last node ignores requests."""

    def request(self, state: GossipState, command: Hashable) -> Step[GossipState] | None:
        """Ignore the request at the last node."""
        return None if state.id == self.nodes[-1] else Gossip.request(self, state, command)


class AlwaysAdoptsA(Gossip):
    """Adopts the value a, whatever was requested."""

    def request(self, state: GossipState, command: Hashable) -> Step[GossipState] | None:
        """Replace the requested value with a."""
        return Gossip.request(self, state, A) if isinstance(command, Value) else None


class FirstNodeRaises(Gossip):
    """The first node's timer raises; the other timers do nothing."""

    def fire(self, state: GossipState, timer: Hashable) -> Step[GossipState]:
        """Raise at the first node."""
        if state.id == self.nodes[0]:
            raise KeyError(timer)
        return Step(state)


class FirstNodeMonitor(ConsensusMonitor):
    """Records only decisions of the first node."""

    def record(self, history: Hashable, event: MonitorEvent) -> ConsensusHistory:
        """Ignore the effects of other nodes."""
        assert isinstance(history, ConsensusHistory)
        if isinstance(event, Emitted) and event.node != N1:
            return history
        return ConsensusMonitor.record(self, history, event)


class SendMonitor(ConsensusMonitor):
    """Watches sends, but records nothing."""

    def watches(self, event: MonitorEvent) -> bool:
        """Watch every send."""
        return isinstance(event, Emitted) and isinstance(event.effect, Send)

    def record(self, history: Hashable, event: MonitorEvent) -> ConsensusHistory:
        """Leave the history unchanged."""
        assert isinstance(history, ConsensusHistory)
        return history


def only_first(state: GossipState) -> Value | None:
    """Observe the value of the first node only."""
    return state.value if state.id == N1 else None


@always(Subject.HISTORY)
def first_node_decides_nothing(history: ConsensusHistory) -> bool:
    """The first node never decides."""
    return all(decision.node != N1 for decision in history.decisions)


@always(Subject.NODES)
def first_node_knows_nothing(nodes: tuple[GossipState, ...]) -> bool:
    """The first node has no value."""
    return nodes[0].value is None


@always(Subject.ALL)
def first_node_has_no_value(has_value: tuple[bool, ...], _history: ConsensusHistory) -> bool:
    """The first node has no value. Only its position tells it from the others."""
    return not has_value[0]


def checked_by_position(nodes: int) -> Model:
    """Return a gossip model whose observations have no labels."""
    properties = (first_node_has_no_value,)
    return replace(gossip(nodes), properties=properties, observe=lambda state: bool(state.value))


@reachable(Subject.ALL)
def first_value_proposed(nodes: tuple[GossipState, ...], history: ConsensusHistory) -> bool:
    """A node has a value, and a was proposed."""
    return any(node.value for node in nodes) and A in history.proposed


@always(Subject.PAIR)
def no_two_nodes_know_a(one: GossipState, other: GossipState) -> bool:
    """No two nodes know a."""
    return A not in {one.value} & {other.value}


@always(Subject.NODE_AND_HISTORY)
def no_node_knows_b(state: GossipState, history: ConsensusHistory) -> bool:
    """No node knows b, once that is proposed."""
    return B not in history.proposed or state.value != B


@step(Subject.NODE)
def first_node_is_quick(before: GossipState, after: GossipState) -> bool:
    """The first node learns everything at once."""
    return before.id != N1 or len(after.heard) <= len(before.heard)


@step(Subject.HISTORY)
def a_is_proposed_first(before: ConsensusHistory, after: ConsensusHistory) -> bool:
    """Nobody proposes b before a."""
    return B not in after.proposed - before.proposed or A in before.proposed


def checked(*properties: Property) -> Callable[[int], Model]:
    """Return a gossip model function with these properties, over full node states."""
    return lambda nodes: replace(gossip(nodes), properties=properties, observe=lambda state: state)


ASYMMETRIC_MODELS: list[tuple[Callable[[int], Model], str]] = [
    (
        partial(gossip, protocol=SendsToSmallestNode),
        "SendsToSmallestNode.request of ClientRequest(command=a) at n",
    ),
    (partial(gossip, protocol=HandlesOnlyA), "HandlesOnlyA.receive of Deliver(envelope=Envelope("),
    (partial(gossip, protocol=OnlyFirstNodeSends), "timers(GossipState(id=n"),
    (
        partial(gossip, protocol=LastNodeIgnoresRequests),
        "LastNodeIgnoresRequests.request of ClientRequest(command=",
    ),
    (partial(gossip, protocol=AlwaysAdoptsA), "AlwaysAdoptsA.request of ClientRequest(command="),
    (partial(gossip, protocol=FirstNodeRaises), "FirstNodeRaises.fire of Fire(timer=SendTo(peer=n"),
    (partial(gossip, protocol=FirstNodeHasValue), "the local states of the initial state"),
    (lambda nodes: replace(gossip(nodes), observe=only_first), "observe(GossipState(id=n"),
    (
        lambda nodes: replace(gossip(nodes), bounds=(Bound("no b", lambda s: s.value != B),)),
        "which bound is exceeded by GossipState(id=n",
    ),
    (
        lambda nodes: replace(gossip(nodes), monitor=FirstNodeMonitor()),
        "FirstNodeMonitor.record(ConsensusHistory(",
    ),
    (
        checked(first_node_decides_nothing),
        "the property 'first node decides nothing' of ConsensusHistory(",
    ),
    (checked(first_node_knows_nothing), "the property 'first node knows nothing' of (GossipState("),
    (checked_by_position, "the property 'first node has no value' of ("),
    (checked(first_value_proposed), "the property 'first value proposed' of (GossipState("),
    (checked(no_two_nodes_know_a), "the property 'no two nodes know a' of GossipState("),
    (checked(no_node_knows_b), "the property 'no node knows b' of GossipState("),
    (checked(first_node_is_quick), "the property 'first node is quick' of GossipState("),
    (checked(a_is_proposed_first), "the property 'a is proposed first' of ConsensusHistory("),
]

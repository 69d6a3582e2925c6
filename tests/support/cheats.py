"""Models that declare a symmetry and break it, each in one place."""

from collections.abc import Callable, Hashable
from dataclasses import replace
from functools import partial

from paxiom.impl.names import NodeId, Value, node_ids, values
from paxiom.impl.protocol import Send, Step, broadcast
from paxiom.model_check.model.model import Bound, Emitted, Model, MonitorEvent
from paxiom.model_check.model.monitors import ConsensusMonitor
from paxiom.spec.properties.consensus import ConsensusHistory
from paxiom.spec.property import Property, Subject, always, reachable, step
from support.rumours import Gossip, Rumour, Rumours, Tell, rumours

N1 = node_ids(1)[0]
A, B = values(2)


class Favouring(Rumours):
    """Sends only to the node with the smallest name."""

    def request(self, state: Gossip, command: Hashable) -> Step[Gossip] | None:
        """Send the value to the smallest node."""
        assert isinstance(command, Value)
        return Step(replace(state, value=command), (Send(min(self.nodes), Rumour(command)),))


class Broadcasting(Rumours):
    """Sends to all nodes in one step, in the order of their names."""

    def request(self, state: Gossip, command: Hashable) -> Step[Gossip] | None:
        """Send the value to the smallest node."""
        assert isinstance(command, Value)
        told = replace(state, value=command, told=frozenset(self.nodes))
        return Step(told, broadcast(self.nodes, Rumour(command)))


class Prejudiced(Rumours):
    """Handles only messages with the value a."""

    def receive(self, state: Gossip, source: NodeId, message: Rumour) -> Step[Gossip] | None:
        """Send the value to the smallest node."""
        return Rumours.receive(self, state, source, message) if message.value == A else None


class Impatient(Rumours):
    """Only the first node sends."""

    def timers(self, state: Gossip) -> frozenset[Tell]:
        """Send the value to the smallest node."""
        told = state.told if state.id == self.nodes[0] else frozenset(self.nodes)
        return frozenset(Rumours.timers(self, replace(state, told=told)))


class Leading(Rumours):
    """The first node starts with a value."""

    def start(self, node: NodeId) -> Step[Gossip]:
        """Send the value to the smallest node."""
        return Step(Gossip(node, A if node == self.nodes[0] else None))


class Stubborn(Rumours):
    """The last node ignores requests."""

    def request(self, state: Gossip, command: Hashable) -> Step[Gossip] | None:
        """Send the value to the smallest node."""
        return None if state.id == self.nodes[-1] else Rumours.request(self, state, command)


class Deaf(Rumours):
    """Adopts the value a, whatever was requested."""

    def request(self, state: Gossip, command: Hashable) -> Step[Gossip] | None:
        """Send the value to the smallest node."""
        return Rumours.request(self, state, A) if isinstance(command, Value) else None


class Failing(Rumours):
    """The first node's timer raises; the other timers do nothing."""

    def fire(self, state: Gossip, timer: Hashable) -> Step[Gossip]:
        """Send the value to the smallest node."""
        if state.id == self.nodes[0]:
            raise KeyError(timer)
        return Step(state)


class FirstCome(ConsensusMonitor):
    """Records only decisions of the first node."""

    def record(self, history: Hashable, event: MonitorEvent) -> ConsensusHistory:
        """Send the value to the smallest node."""
        assert isinstance(history, ConsensusHistory)
        if isinstance(event, Emitted) and event.node != N1:
            return history
        return ConsensusMonitor.record(self, history, event)


class Watchful(ConsensusMonitor):
    """Watches sends, but records nothing."""

    def watches(self, event: MonitorEvent) -> bool:
        """Send the value to the smallest node."""
        return isinstance(event, Emitted) and isinstance(event.effect, Send)

    def record(self, history: Hashable, event: MonitorEvent) -> ConsensusHistory:
        """Send the value to the smallest node."""
        assert isinstance(history, ConsensusHistory)
        return history


def only_first(state: Gossip) -> Value | None:
    """Observe the value of the first node only."""
    return state.value if state.id == N1 else None


@always(Subject.HISTORY)
def first_node_decides_nothing(history: ConsensusHistory) -> bool:
    """The first node never decides."""
    return all(decision.node != N1 for decision in history.decisions)


@always(Subject.NODES)
def first_node_knows_nothing(nodes: tuple[Gossip, ...]) -> bool:
    """The first node has no value."""
    return nodes[0].value is None


@reachable(Subject.ALL)
def first_value_proposed(nodes: tuple[Gossip, ...], history: ConsensusHistory) -> bool:
    """A node has a value, and a was proposed."""
    return any(node.value for node in nodes) and A in history.proposed


@always(Subject.PAIR)
def no_two_nodes_know_a(one: Gossip, other: Gossip) -> bool:
    """No two nodes know a."""
    return A not in {one.value} & {other.value}


@always(Subject.NODE_AND_HISTORY)
def no_node_knows_b(state: Gossip, history: ConsensusHistory) -> bool:
    """No node knows b, once that is proposed."""
    return B not in history.proposed or state.value != B


@step(Subject.NODE)
def first_node_is_quick(before: Gossip, after: Gossip) -> bool:
    """The first node learns everything at once."""
    return before.id != N1 or len(after.heard) <= len(before.heard)


@step(Subject.HISTORY)
def a_is_proposed_first(before: ConsensusHistory, after: ConsensusHistory) -> bool:
    """Nobody proposes b before a."""
    return B not in after.proposed - before.proposed or A in before.proposed


def checked(*properties: Property) -> Callable[[int], Model]:
    """Return a gossip model function with these properties, over full node states."""
    return lambda nodes: replace(rumours(nodes), properties=properties, observe=lambda state: state)


CHEATS: list[tuple[Callable[[int], Model], str]] = [
    (partial(rumours, protocol=Favouring), "Favouring.request of ClientRequest(command=a) at n"),
    (partial(rumours, protocol=Prejudiced), "Prejudiced.receive of Deliver(envelope=Envelope("),
    (partial(rumours, protocol=Impatient), "timers(Gossip(id=n"),
    (partial(rumours, protocol=Stubborn), "Stubborn.request of ClientRequest(command="),
    (partial(rumours, protocol=Deaf), "Deaf.request of ClientRequest(command="),
    (partial(rumours, protocol=Failing), "Failing.fire of Fire(timer=Tell(peer=n"),
    (partial(rumours, protocol=Leading), "the locals of the initial state"),
    (lambda nodes: replace(rumours(nodes), observe=only_first), "observe(Gossip(id=n"),
    (
        lambda nodes: replace(rumours(nodes), bounds=(Bound("no b", lambda s: s.value != B),)),
        "the bound on Gossip(id=n",
    ),
    (
        lambda nodes: replace(rumours(nodes), monitor=FirstCome()),
        "FirstCome.record(ConsensusHistory(",
    ),
    (
        checked(first_node_decides_nothing),
        "the property 'first node decides nothing' of ConsensusHistory(",
    ),
    (checked(first_node_knows_nothing), "the property 'first node knows nothing' of (Gossip("),
    (checked(first_value_proposed), "the property 'first value proposed' of (Gossip("),
    (checked(no_two_nodes_know_a), "the property 'no two nodes know a' of Gossip("),
    (checked(no_node_knows_b), "the property 'no node knows b' of Gossip("),
    (checked(first_node_is_quick), "the property 'first node is quick' of Gossip("),
    (checked(a_is_proposed_first), "the property 'a is proposed first' of ConsensusHistory("),
]

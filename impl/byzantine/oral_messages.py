"""The Byzantine generals with oral messages, as an asynchronous protocol.

Source: Lamport, Shostak, Pease, "The Byzantine Generals Problem", TOPLAS 1982 (cited as LSP), the
algorithm OM(1). Loyal lieutenants must obey the same order (IC1), which must be the commander's
order if he is loyal (IC2).

Departures. There are no rounds: a general waits for every message. A silent traitor is equivalent
to one that orders retreat, so silence need not be modelled.

Oral messages have no signatures and no views, so there is no certificate to forge. A traitor can
only try to be counted twice: he reports both orders, even if he is the commander.
"""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace
from enum import Enum

from paxiom.impl.byzantine.protocol import ByzantineProtocol
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Decide, Step, broadcast
from paxiom.impl.quorum import max_byzantine


class Order(Enum):
    """What the generals must agree on."""

    ATTACK = "attack"
    RETREAT = "retreat"


@dataclass(frozen=True, slots=True)
class Command:
    """Commander to lieutenants: the order."""

    order: Order


@dataclass(frozen=True, slots=True)
class Report:
    """Lieutenant to all: the order that he received."""

    order: Order


@dataclass(frozen=True, slots=True)
class General:
    """A general: the order that he received, and the orders that the others report."""

    id: NodeId
    order: Order | None = None
    reported: frozenset[tuple[NodeId, Order]] = frozenset()
    obeys: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class OralMessages(ByzantineProtocol[General, Command | Report]):
    """OM(1) among ``nodes``, the first of which is the commander.

    At least four nodes are needed to tolerate a traitor.
    """

    broadcast_types = (Command, Report)

    nodes: tuple[NodeId, ...]

    @property
    def tolerates(self) -> int:
        """Tolerate one traitor if there are at least four generals (LSP 2)."""
        return min(1, max_byzantine(len(self.nodes)))

    # Rules.

    def counts_report(self, general: General, source: NodeId) -> bool:
        """Count one report of each other lieutenant (LSP 3)."""
        return source not in {self.nodes[0], *(node for node, _ in general.reported)}

    def has_heard_all(self, general: General) -> bool:
        """Wait for the report of every other lieutenant (LSP 3)."""
        return len(general.reported) == len(self.nodes) - 2

    def order_of(self, general: General) -> Order:
        """Obey the majority of the received order and the reports; in a tie, retreat (LSP 3)."""
        orders = [general.order, *(order for _, order in general.reported)]
        return Order.ATTACK if 2 * orders.count(Order.ATTACK) > len(orders) else Order.RETREAT

    # Events.

    def start(self, node: NodeId) -> Step[General]:
        """Wait for an order."""
        return Step(General(node))

    def timers(self, state: General) -> Iterable[Order]:
        """The commander chooses an order."""
        return Order if state.id == self.nodes[0] and not state.obeys else ()

    def fire(self, state: General, timer: Hashable) -> Step[General]:
        """Commander: broadcast the order, and obey it."""
        assert isinstance(timer, Order)
        command = broadcast(self.others(state.id), Command(timer))
        return Step(replace(state, order=timer, obeys=True), (*command, Decide(timer)))

    def receive(
        self, state: General, source: NodeId, message: Command | Report
    ) -> Step[General] | None:
        """Lieutenant: keep the first message of each general, and decide once all have arrived."""
        # A traitor may replay a general's own report to him.
        if state.obeys or state.id in (self.nodes[0], source):
            return None
        match message:
            case Command(order) if state.order is None and source == self.nodes[0]:
                after = replace(state, order=order)
                effects = broadcast(self.others(state.id), Report(order))
            case Report(order) if self.counts_report(state, source):
                after = replace(state, reported=state.reported | {(source, order)})
                effects = ()
            case _:
                return None
        if after.order is None or not self.has_heard_all(after):
            return Step(after, effects)
        return Step(replace(after, obeys=True), (*effects, Decide(self.order_of(after))))

    def byzantine_messages(self, node: NodeId) -> Iterable[Command | Report]:
        """A traitor may command or report either order."""
        return [kind(order) for kind in (Command, Report) for order in Order]

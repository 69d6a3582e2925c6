"""The Byzantine generals: a commander sends an order, and some of the generals are traitors.

Section numbers refer to Lamport, Shostak, Pease, "The Byzantine Generals Problem", TOPLAS 1982.
Loyal lieutenants must obey the same order (IC1), which must be the commander's order if he is loyal
(IC2). Rounds are synchronous, and a missing order counts as retreat.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from enum import Enum

from paxiom.impl.names import NodeId

Generals = tuple[NodeId, ...]


class Order(Enum):
    """What the generals must agree on."""

    ATTACK = "attack"
    RETREAT = "retreat"


# --- oral messages -----------------------------------------------------------------------------

# Given a chain of generals, a receiver and an order, returns the order that the last general of the
# chain actually sends to that receiver.
Relay = Callable[[Generals, NodeId, Order], Order]


def oral(
    rounds: int, chain: Generals, lieutenants: Generals, order: Order, relay: Relay
) -> dict[NodeId, Order]:
    """Run OM(``rounds``), and return the order that each lieutenant obeys (§3).

    The last general in ``chain`` acts as the commander.
    """
    received = {each: relay(chain, each, order) for each in lieutenants}
    if rounds == 0:
        return received
    reports = {each: [received[each]] for each in lieutenants}
    for other in lieutenants:
        rest = tuple(each for each in lieutenants if each != other)
        for each, relayed in oral(
            rounds - 1, (*chain, other), rest, received[other], relay
        ).items():
            reports[each].append(relayed)
    return {each: majority(orders) for each, orders in reports.items()}


def majority(orders: Iterable[Order]) -> Order:
    """Return the majority order, or retreat if there is none (§3)."""
    orders = list(orders)
    return Order.ATTACK if 2 * orders.count(Order.ATTACK) > len(orders) else Order.RETREAT


# --- signed messages ---------------------------------------------------------------------------

SignedOrder = tuple[Order, Generals]  # an order and its signers, the commander first
Deliveries = list[tuple[NodeId, SignedOrder]]
# The orders that each loyal lieutenant has received with valid signatures.
KnownOrders = Mapping[NodeId, Collection[Order]]


def signed(
    rounds: int,
    generals: Generals,
    order: Order,
    traitors: Collection[NodeId],
    forge: Callable[[int, Deliveries, KnownOrders], Deliveries],
) -> dict[NodeId, Order]:
    """Run SM(``rounds``), and return the order that each loyal lieutenant obeys (§4).

    In each round, ``forge`` receives the number of signatures that a message must have, the loyal
    generals' messages and the orders that they know. It returns the traitors' messages.
    """
    commander, *lieutenants = generals
    known_orders = {each: set[Order]() for each in lieutenants if each not in traitors}
    deliveries: Deliveries = [
        (each, (order, (commander,))) for each in lieutenants if commander not in traitors
    ]
    for signatures in range(1, rounds + 2):
        relayed: Deliveries = []
        for to, signed_order in [*deliveries, *forge(signatures, deliveries, known_orders)]:
            if to in known_orders and signed_order[0] not in known_orders[to]:
                known_orders[to].add(signed_order[0])
                relayed += sign(rounds, to, signed_order, lieutenants)
        deliveries = relayed
    return {each: choice(orders) for each, orders in known_orders.items()}


def sign(
    rounds: int, signer: NodeId, signed_order: SignedOrder, lieutenants: Iterable[NodeId]
) -> Deliveries:
    """Sign and relay an order, unless it has more than ``rounds`` signatures (§4, step 2B)."""
    order, signatures = signed_order
    if len(signatures) > rounds:
        return []
    signers = (*signatures, signer)
    return [(each, (order, signers)) for each in lieutenants if each not in signers]


def choice(orders: Collection[Order]) -> Order:
    """Return the only order; retreat if there is none, or more than one (§4)."""
    return next(iter(orders)) if len(orders) == 1 else Order.RETREAT

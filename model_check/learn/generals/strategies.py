"""Exhaustive search of the traitors' strategies in the Byzantine generals problem.

With oral messages there are too many strategies to enumerate: at least 2^30 for two traitors among
seven generals. But each lieutenant relays the order in an independent recursive instance of the
oral messages algorithm (OM), so the possible outcomes of each instance are computed separately and
then combined.
"""

from collections.abc import Iterator
from itertools import product
from typing import Any

from msgspec import Struct

from paxiom.impl.byzantine.generals import (
    Deliveries,
    Generals,
    KnownOrders,
    Order,
    SignedOrder,
    oral,
    signed,
)
from paxiom.impl.names import NodeId, node_ids

MAX_GENERALS = 10  # searching ten generals with three traitors takes half a minute
Relay = tuple[Generals, NodeId, Order]  # relay chain, recipient, order
Outcome = tuple[Order, ...]  # the order that each loyal lieutenant obeys
MessageTree = tuple[Any, ...]  # a tree of Relay, flattened only for a counterexample


class TraitorMessage(Struct, frozen=True):
    """A traitor's message: an order and its claimed relay chain, most recent sender first."""

    by: str
    to: str
    order: Order
    sources: list[str]


class TraitorStrategy(Struct, frozen=True):
    """A strategy of the traitors that violates an interactive consistency condition."""

    traitors: list[str]
    order: Order | None  # the commander's order; None if the commander is a traitor
    messages: list[TraitorMessage]
    obeyed: dict[str, Order]  # the order that each loyal lieutenant obeys

    @property
    def violation(self) -> str:
        """The violated condition."""
        if self.order:
            return "a loyal lieutenant does not obey the loyal commander (IC2)"
        return "loyal lieutenants obey different orders (IC1)"


def winning_strategy(
    count: int, traitors: int, rounds: int, *, signed_messages: bool
) -> TraitorStrategy | None:
    """Return a winning strategy for ``traitors`` traitors among ``count`` generals, or None.

    Lieutenants are symmetric, so there are only two cases: a loyal commander and a traitorous one.
    """
    generals = node_ids(count)
    commander, lieutenants = generals[0], generals[1:]
    for traitorous_commander in (False, True):
        others = traitors - traitorous_commander
        if not 0 <= others <= len(lieutenants):
            continue
        faulty = (commander,) * traitorous_commander + lieutenants[len(lieutenants) - others :]
        loyal = tuple(each for each in lieutenants if each not in faulty)
        if not loyal:
            continue
        for order in [Order.RETREAT] if traitorous_commander else Order:
            outcomes_of = _signed_outcomes if signed_messages else _oral_outcomes
            for outcome, messages in outcomes_of(rounds, generals, order, faulty):
                if set(outcome) - {outcome[0] if traitorous_commander else order}:
                    return TraitorStrategy(
                        traitors=[str(each) for each in faulty],
                        order=None if traitorous_commander else order,
                        messages=[_traitor_message(*each) for each in messages],
                        obeyed={str(general): o for general, o in zip(loyal, outcome, strict=True)},
                    )
    return None


def _traitor_message(chain: Generals, to: NodeId, order: Order) -> TraitorMessage:
    by, *sources = map(str, reversed(chain))
    return TraitorMessage(by, str(to), order, sources)


def _oral_outcomes(
    rounds: int, generals: Generals, order: Order, traitors: Generals
) -> Iterator[tuple[Outcome, tuple[Relay, ...]]]:
    """Yield each possible outcome of OM, with the traitors' messages that produce it."""
    outcomes = _instance_outcomes(rounds, generals[:1], generals[1:], order, traitors)
    for outcome, messages in outcomes.items():
        yield outcome, tuple(_deviations(rounds, generals, order, messages))


def _deviations(
    rounds: int, generals: Generals, order: Order, messages: MessageTree
) -> Iterator[Relay]:
    """Yield the traitors' messages that deviate from the protocol or come from the commander."""
    script = {(chain, to): order for chain, to, order in _flatten(messages)}
    deviations: list[Relay] = []

    def relay(chain: Generals, to: NodeId, order: Order) -> Order:
        sent = script.get((chain, to), order)
        if sent is not order or ((chain, to) in script and len(chain) == 1):
            deviations.append((chain, to, sent))
        return sent

    oral(rounds, generals[:1], generals[1:], order, relay)
    yield from deviations


def _instance_outcomes(
    rounds: int, chain: Generals, lieutenants: Generals, order: Order, traitors: Generals
) -> dict[Outcome, MessageTree]:
    """Return the possible outcomes of the OM instance that ``chain[-1]`` commands."""
    loyal = [each for each in lieutenants if each not in traitors]
    is_traitor = chain[-1] in traitors
    choices = product(Order, repeat=len(loyal)) if is_traitor else [(order,) * len(loyal)]
    cache: dict[tuple[NodeId, Order], dict[Outcome, MessageTree]] = {}
    outcomes: dict[Outcome, MessageTree] = {}
    for orders in choices:
        messages: MessageTree = tuple(
            (chain, *each) for each in zip(loyal, orders, strict=True) if is_traitor
        )
        if rounds == 0:
            outcomes.setdefault(orders, messages)
            continue
        # For each loyal lieutenant, the number of votes to attack.
        attack_votes = {tuple(int(each is Order.ATTACK) for each in orders): messages}
        for other in lieutenants:
            received = orders[loyal.index(other)] if other in loyal else Order.RETREAT
            if (other, received) not in cache:
                rest = tuple(each for each in lieutenants if each != other)
                cache[other, received] = _instance_outcomes(
                    rounds - 1, (*chain, other), rest, received, traitors
                )
            attack_votes = _add_votes(attack_votes, cache[other, received], loyal, other)
        for counts, subtree in attack_votes.items():
            majorities = tuple(
                Order.ATTACK if 2 * each > len(lieutenants) else Order.RETREAT for each in counts
            )
            outcomes.setdefault(majorities, subtree)
    return outcomes


def _add_votes(
    attack_votes: dict[tuple[int, ...], MessageTree],
    relayed: dict[Outcome, MessageTree],
    loyal: list[NodeId],
    relayer: NodeId,
) -> dict[tuple[int, ...], MessageTree]:
    """Combine each tuple of vote counts with each outcome of ``relayer``'s OM instance."""
    totals: dict[tuple[int, ...], MessageTree] = {}
    for counts, messages in attack_votes.items():
        for outcome, relayed_messages in relayed.items():
            orders = iter(outcome)
            total = tuple(
                count + (each != relayer and next(orders) is Order.ATTACK)
                for count, each in zip(counts, loyal, strict=True)
            )
            totals.setdefault(total, (messages, relayed_messages))
    return totals


def _flatten(messages: MessageTree) -> Iterator[Relay]:
    for each in messages:
        if each and isinstance(each[-1], Order):
            yield each
        else:
            yield from _flatten(each)


def _signed_outcomes(
    rounds: int, generals: Generals, order: Order, traitors: Generals
) -> Iterator[tuple[Outcome, tuple[Relay, ...]]]:
    """Yield the outcome of the signed messages algorithm (SM) for every traitor strategy."""
    script: list[bool] = []
    while True:
        adversary = _Adversary(generals, traitors, script)
        obeyed = signed(rounds, generals, order, traitors, adversary.send)
        yield tuple(obeyed.values()), tuple(adversary.messages)
        while script and script[-1]:
            script.pop()
        if not script:
            return
        script[-1] = True


class _Adversary:
    """Colluding traitors, who share their messages and keys and follow a script of choices."""

    def __init__(self, generals: Generals, traitors: Generals, script: list[bool]) -> None:
        self.traitors, self.script, self.position = traitors, script, 0
        self.messages: list[Relay] = []
        self.signed_orders: set[SignedOrder] = set()
        if generals[0] in traitors:
            self.signed_orders = {(each, generals[:1]) for each in Order}

    def send(self, signatures: int, deliveries: Deliveries, held: KnownOrders) -> Deliveries:
        """Return the signed orders that the traitors send in this round.

        Each carries ``signatures`` signatures, and goes to a lieutenant who does not yet hold that
        order. The script decides which of the possible messages are sent.
        """
        self.signed_orders.update(each for to, each in deliveries if to in self.traitors)
        self.signed_orders |= {
            (order, (*names, by))
            for order, names in self.signed_orders
            for by in self.traitors
            if len(names) == signatures - 1 and by not in names
        }
        sendable = {
            order: names
            for order, names in sorted(self.signed_orders, key=str)
            if len(names) == signatures and names[-1] in self.traitors
        }
        candidates = [
            (to, each) for to in held for each in sendable.items() if each[0] not in held[to]
        ]
        sent = [each for each in candidates if self._next_choice()]
        self.messages += [(names, to, order) for to, (order, names) in sent]
        return sent

    def _next_choice(self) -> bool:
        """Return the script's next choice, extending the script with False if needed."""
        if self.position == len(self.script):
            self.script.append(False)
        self.position += 1
        return self.script[self.position - 1]


# --- three generals ----------------------------------------------------------------------------


def indistinguishable() -> tuple[list[Relay], list[Relay]]:
    """Return the messages of two executions that are indistinguishable to n2.

    In the first, n3 misreports n1's order. In the second, n1 equivocates and n3 relays faithfully.
    See Lamport, Shostak and Pease (1982), section 2.
    """
    n1, n2, n3 = node_ids(3)
    faulty_hops = ((n1, n3), n2), ((n1,), n3)

    def run(faulty_hop: tuple[Generals, NodeId]) -> list[Relay]:
        messages = []

        def relay(chain: Generals, to: NodeId, order: Order) -> Order:
            messages.append((chain, to, Order.RETREAT if (chain, to) == faulty_hop else order))
            return messages[-1][2]

        oral(1, (n1,), (n2, n3), Order.ATTACK, relay)
        return messages

    return run(faulty_hops[0]), run(faulty_hops[1])

"""Exhaustive search of the traitors' strategies in the Byzantine generals problem.

With oral messages there are too many strategies to enumerate: 2^30 for two traitors among seven
generals. But each lieutenant relays the order in an independent recursive instance of OM, so the
possible outcomes of each instance are computed separately and then combined.
"""

from collections.abc import Iterator
from itertools import product
from typing import Any

from msgspec import Struct

from paxiom.impl.byzantine.generals import Generals, Held, Letter, Order, Post, oral, signed
from paxiom.impl.names import NodeId, node_ids

MAX_GENERALS = 10  # with three traitors, this takes half a minute
Relay = tuple[Generals, NodeId, Order]  # relay chain, recipient, order
Outcome = tuple[Order, ...]  # the order that each loyal lieutenant obeys
Lies = tuple[Any, ...]  # a tree of Relay, flattened only for a counterexample


class Lie(Struct, frozen=True):
    """A traitor's message: an order and its claimed relay chain, latest first."""

    by: str
    to: str
    order: Order
    sources: list[str]


class Betrayal(Struct, frozen=True):
    """A strategy of the traitors that violates an interactive consistency condition."""

    traitors: list[str]
    order: Order | None  # of a loyal commander
    lies: list[Lie]
    obeyed: dict[str, Order]  # by loyal lieutenants

    @property
    def breaks(self) -> str:
        """The violated condition."""
        if self.order:
            return "a loyal lieutenant does not obey the loyal commander (IC2)"
        return "loyal lieutenants obey different orders (IC1)"


def betrayal(count: int, traitors: int, rounds: int, *, letters: bool) -> Betrayal | None:
    """Return a way for ``traitors`` among ``count`` generals to succeed, if there is any.

    Lieutenants are symmetric, so there are only two cases: a loyal commander and a traitorous one.
    """
    generals = node_ids(count)
    commander, lieutenants = generals[0], generals[1:]
    for treacherous in (False, True):
        others = traitors - treacherous
        if not 0 <= others <= len(lieutenants):
            continue
        bad = (commander,) * treacherous + lieutenants[len(lieutenants) - others :]
        loyal = tuple(each for each in lieutenants if each not in bad)
        if not loyal:
            continue
        for order in [Order.RETREAT] if treacherous else Order:
            find = _signed_outcomes if letters else _oral_outcomes
            for together, said in find(rounds, generals, order, bad):
                if set(together) - {together[0] if treacherous else order}:
                    return Betrayal(
                        traitors=[str(each) for each in bad],
                        order=None if treacherous else order,
                        lies=[_lie(*each) for each in said],
                        obeyed={str(who): o for who, o in zip(loyal, together, strict=True)},
                    )
    return None


def _lie(chain: Generals, to: NodeId, order: Order) -> Lie:
    by, *sources = map(str, reversed(chain))
    return Lie(by, str(to), order, sources)


def _oral_outcomes(
    rounds: int, generals: Generals, order: Order, traitors: Generals
) -> Iterator[tuple[Outcome, tuple[Relay, ...]]]:
    """Yield each possible outcome of OM, with the traitors' messages that produce it."""
    found = _commanded(rounds, generals[:1], generals[1:], order, traitors)
    for together, said in found.items():
        yield together, tuple(_untrue(rounds, generals, order, said))


def _untrue(rounds: int, generals: Generals, order: Order, said: Lies) -> Iterator[Relay]:
    """Keep only the messages that deviate from the protocol, and the commander's orders."""
    script = {(chain, to): order for chain, to, order in _flat(said)}
    lies: list[Relay] = []

    def tell(chain: Generals, to: NodeId, order: Order) -> Order:
        says = script.get((chain, to), order)
        if says is not order or ((chain, to) in script and len(chain) == 1):
            lies.append((chain, to, says))
        return says

    oral(rounds, generals[:1], generals[1:], order, tell)
    yield from lies


def _commanded(
    rounds: int, chain: Generals, lieutenants: Generals, order: Order, traitors: Generals
) -> dict[Outcome, Lies]:
    """Return the possible outcomes of the OM instance that ``chain[-1]`` commands."""
    loyal = [each for each in lieutenants if each not in traitors]
    lying = chain[-1] in traitors
    choices = product(Order, repeat=len(loyal)) if lying else [(order,) * len(loyal)]
    known: dict[tuple[NodeId, Order], dict[Outcome, Lies]] = {}
    found: dict[Outcome, Lies] = {}
    for told in choices:
        lies: Lies = tuple((chain, *each) for each in zip(loyal, told, strict=True) if lying)
        if rounds == 0:
            found.setdefault(told, lies)
            continue
        attacks = {tuple(int(each is Order.ATTACK) for each in told): lies}  # votes per lieutenant
        for other in lieutenants:
            heard = told[loyal.index(other)] if other in loyal else Order.RETREAT
            if (other, heard) not in known:
                rest = tuple(each for each in lieutenants if each != other)
                known[other, heard] = _commanded(rounds - 1, (*chain, other), rest, heard, traitors)
            attacks = _added(attacks, known[other, heard], loyal, other)
        for counts, said in attacks.items():
            most = tuple(
                Order.ATTACK if 2 * each > len(lieutenants) else Order.RETREAT for each in counts
            )
            found.setdefault(most, said)
    return found


def _added(
    attacks: dict[tuple[int, ...], Lies],
    relayed: dict[Outcome, Lies],
    loyal: list[NodeId],
    by: NodeId,
) -> dict[tuple[int, ...], Lies]:
    """Add what one lieutenant relays to the others, in every combination."""
    found: dict[tuple[int, ...], Lies] = {}
    for counts, lies in attacks.items():
        for together, more in relayed.items():
            heard = iter(together)
            total = tuple(
                count + (each != by and next(heard) is Order.ATTACK)
                for count, each in zip(counts, loyal, strict=True)
            )
            found.setdefault(total, (lies, more))
    return found


def _flat(lies: Lies) -> Iterator[Relay]:
    for each in lies:
        if each and isinstance(each[-1], Order):
            yield each
        else:
            yield from _flat(each)


def _signed_outcomes(
    rounds: int, generals: Generals, order: Order, traitors: Generals
) -> Iterator[tuple[Outcome, tuple[Relay, ...]]]:
    """Yield the outcome of SM for every choice of signed messages that the traitors send."""
    script: list[bool] = []
    while True:
        forger = _Forger(generals, traitors, script)
        obeyed = signed(rounds, generals, order, traitors, forger.forge)
        yield tuple(obeyed.values()), tuple(forger.said)
        while script and script[-1]:
            script.pop()
        if not script:
            return
        script[-1] = True


class _Forger:
    """Colluding traitors, who share their messages and keys and follow a script of choices."""

    def __init__(self, generals: Generals, traitors: Generals, script: list[bool]) -> None:
        self.traitors, self.script, self.place = traitors, script, 0
        self.said: list[Relay] = []
        self.letters: set[Letter] = set()
        if generals[0] in traitors:
            self.letters = {(each, generals[:1]) for each in Order}

    def forge(self, signatures: int, post: Post, held: Held) -> Post:
        """Send orders with ``signatures`` signatures to lieutenants who lack them."""
        self.letters.update(letter for to, letter in post if to in self.traitors)
        self.letters |= {
            (order, (*names, by))
            for order, names in self.letters
            for by in self.traitors
            if len(names) == signatures - 1 and by not in names
        }
        ready = {
            order: names
            for order, names in sorted(self.letters, key=str)
            if len(names) == signatures and names[-1] in self.traitors
        }
        new = [(to, each) for to in held for each in ready.items() if each[0] not in held[to]]
        sent = [each for each in new if self._decide()]
        self.said += [(names, to, order) for to, (order, names) in sent]
        return sent

    def _decide(self) -> bool:
        """Return the script's next choice, extending the script with False if needed."""
        if self.place == len(self.script):
            self.script.append(False)
        self.place += 1
        return self.script[self.place - 1]


# --- three generals ----------------------------------------------------------------------------


def indistinguishable() -> tuple[list[Relay], list[Relay]]:
    """Return the messages of two executions that are indistinguishable to n2 (LSP §2).

    In the first, n3 misreports n1's order. In the second, n1 equivocates and n3 relays faithfully.
    """
    n1, n2, n3 = node_ids(3)
    lies = ((n1, n3), n2), ((n1,), n3)

    def run(lie: tuple[Generals, NodeId]) -> list[Relay]:
        said = []

        def tell(chain: Generals, to: NodeId, order: Order) -> Order:
            said.append((chain, to, Order.RETREAT if (chain, to) == lie else order))
            return said[-1][2]

        oral(1, (n1,), (n2, n3), Order.ATTACK, tell)
        return said

    return run(lies[0]), run(lies[1])

"""What traitors can achieve among the Byzantine generals: every strategy of theirs is tried.

With oral messages there are too many to try one by one: 2^30 if two of seven are traitors. But each
lieutenant relays his order in an exchange of its own, and these exchanges are independent. So their
possible results are computed separately, and then combined.
"""

from collections.abc import Iterator
from itertools import product
from typing import Any

from msgspec import Struct

from paxiom.impl.byzantine.generals import Generals, Held, Letter, Order, Post, oral, signed
from paxiom.impl.names import NodeId, node_ids

MAX_GENERALS = 10  # generals: with three traitors that takes half a minute
Said = tuple[Generals, NodeId, Order]  # through whom, to whom, what
Together = tuple[Order, ...]  # what each loyal lieutenant ends up with
Lies = tuple[Any, ...]  # a Said, or lies in lies: most are never looked at


class Lie(Struct, frozen=True):
    """What a traitor says: an order, and from whom he claims to have it, the last one first."""

    by: str
    to: str
    order: Order
    sources: list[str]


class Betrayal(Struct, frozen=True):
    """Traitors who get loyal lieutenants to break a condition."""

    traitors: list[str]
    order: Order | None  # of a loyal commander
    lies: list[Lie]
    obeyed: dict[str, Order]  # by loyal lieutenants

    @property
    def breaks(self) -> str:
        """Say which condition is broken."""
        if self.order:
            return "a loyal lieutenant does not obey the loyal commander (IC2)"
        return "loyal lieutenants obey different orders (IC1)"


def betrayal(count: int, traitors: int, rounds: int, *, letters: bool) -> Betrayal | None:
    """Return a way for ``traitors`` among ``count`` generals to succeed, if there is any.

    Lieutenants are alike, so it is enough to ask whether the commander is a traitor.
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
) -> Iterator[tuple[Together, tuple[Said, ...]]]:
    """Yield all that the loyal lieutenants can end up with, and what traitors say to that end."""
    found = _commanded(rounds, generals[:1], generals[1:], order, traitors)
    for together, said in found.items():
        yield together, tuple(_untrue(rounds, generals, order, said))


def _untrue(rounds: int, generals: Generals, order: Order, said: Lies) -> Iterator[Said]:
    """Leave out what traitors say as a loyal general would; a commander's orders all stay."""
    script = {(chain, to): order for chain, to, order in _flat(said)}
    lies: list[Said] = []

    def tell(chain: Generals, to: NodeId, order: Order) -> Order:
        says = script.get((chain, to), order)
        if says is not order or ((chain, to) in script and len(chain) == 1):
            lies.append((chain, to, says))
        return says

    oral(rounds, generals[:1], generals[1:], order, tell)
    yield from lies


def _commanded(
    rounds: int, chain: Generals, lieutenants: Generals, order: Order, traitors: Generals
) -> dict[Together, Lies]:
    """Return all that loyal lieutenants can end up with when the last of ``chain`` commands."""
    loyal = [each for each in lieutenants if each not in traitors]
    lying = chain[-1] in traitors
    choices = product(Order, repeat=len(loyal)) if lying else [(order,) * len(loyal)]
    known: dict[tuple[NodeId, Order], dict[Together, Lies]] = {}
    found: dict[Together, Lies] = {}
    for told in choices:
        lies: Lies = tuple((chain, *each) for each in zip(loyal, told, strict=True) if lying)
        if rounds == 0:
            found.setdefault(told, lies)
            continue
        attacks = {tuple(int(each is Order.ATTACK) for each in told): lies}  # that each heard of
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
    relayed: dict[Together, Lies],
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


def _flat(lies: Lies) -> Iterator[Said]:
    for each in lies:
        if each and isinstance(each[-1], Order):
            yield each
        else:
            yield from _flat(each)


def _signed_outcomes(
    rounds: int, generals: Generals, order: Order, traitors: Generals
) -> Iterator[tuple[Together, tuple[Said, ...]]]:
    """Yield what each choice of letters leads to: each may be sent or not, to each lieutenant."""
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
    """The traitors, who know each other's letters and keys, and act by a script."""

    def __init__(self, generals: Generals, traitors: Generals, script: list[bool]) -> None:
        self.traitors, self.script, self.place = traitors, script, 0
        self.said: list[Said] = []
        self.letters: set[Letter] = set()
        if generals[0] in traitors:
            self.letters = {(each, generals[:1]) for each in Order}

    def forge(self, signatures: int, post: Post, held: Held) -> Post:
        """Send letters with so many signatures to lieutenants who do not know the order yet."""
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
        """Return what the script says; it goes on with no."""
        if self.place == len(self.script):
            self.script.append(False)
        self.place += 1
        return self.script[self.place - 1]


# --- three generals ----------------------------------------------------------------------------


def indistinguishable() -> tuple[list[Said], list[Said]]:
    """Return all that three generals say in two runs that n2 cannot tell apart (LSP §2).

    First n3 lies about the order of n1; then n1 lies to n3, who passes it on.
    """
    n1, n2, n3 = node_ids(3)
    lies = ((n1, n3), n2), ((n1,), n3)

    def run(lie: tuple[Generals, NodeId]) -> list[Said]:
        said = []

        def tell(chain: Generals, to: NodeId, order: Order) -> Order:
            said.append((chain, to, Order.RETREAT if (chain, to) == lie else order))
            return said[-1][2]

        oral(1, (n1,), (n2, n3), Order.ATTACK, tell)
        return said

    return run(lies[0]), run(lies[1])

"""The Byzantine generals against every strategy of the traitors, with oral or signed messages.

    python examples/consensus/generals.py --generals 7 --traitors 2
    python examples/consensus/generals.py --generals 3 --signed

Source: Lamport, Shostak and Pease, "The Byzantine Generals Problem", TOPLAS 1982. Loyal lieutenants
must obey the same order (IC1), which must be that of the commander, n1, if he is loyal (IC2).
Rounds are synchronous, and a missing order counts as retreat. `paxiom check generals` checks OM(1)
as an asynchronous protocol.
"""

import argparse
import sys
from collections.abc import Iterator
from functools import cache
from itertools import compress, product

from paxiom import NodeId, node_ids

ATTACK = "attack"
RETREAT = "retreat"
ORDERS = ATTACK, RETREAT
Generals = tuple[NodeId, ...]
Signed = tuple[Generals, str]  # who passed an order on, the commander first; and the order
Strategy = tuple[tuple[NodeId, Signed], ...]  # what the traitors tell each loyal general
Outcomes = dict[frozenset[NodeId], Strategy]  # the loyal lieutenants who attack, and why


@cache
def oral(
    m: int, chain: Generals, lieutenants: Generals, order: str, traitors: Generals
) -> Outcomes:
    """Return the possible outcomes of OM(m), commanded by the last general of ``chain`` (§3).

    Two traitors among seven generals have over 2^30 strategies. But each lieutenant relays the
    order in an independent instance of OM(m - 1), so it suffices to combine their outcomes.
    """
    loyal = [general for general in lieutenants if general not in traitors]
    is_traitor = chain[-1] in traitors
    outcomes: Outcomes = {}
    for orders in product(ORDERS if is_traitor else [order], repeat=len(loyal)):
        told = dict(zip(loyal, orders, strict=True))
        sent = tuple((to, (chain, told[to])) for to in loyal if is_traitor)
        tallies = {tuple(int(told[to] == ATTACK) for to in loyal): sent}  # votes to attack
        relayers = lieutenants if m else ()
        for relayer in relayers:
            rest = tuple(general for general in lieutenants if general != relayer)
            relayed = oral(m - 1, (*chain, relayer), rest, told.get(relayer, RETREAT), traitors)
            tallies = {
                tuple(n + (to in heard) for n, to in zip(tally, loyal, strict=True)): one + more
                for tally, one in tallies.items()
                for heard, more in relayed.items()
            }
        votes = len(lieutenants) if m else 1
        for tally, strategy in tallies.items():
            attackers = compress(loyal, (2 * n > votes for n in tally))
            outcomes.setdefault(frozenset(attackers), strategy)
    return outcomes


def signed(
    m: int, chain: Generals, lieutenants: Generals, order: str, traitors: Generals
) -> Outcomes:
    """Return the possible outcomes of SM(m) (§4). The traitors share their keys."""
    loyal = [general for general in lieutenants if general not in traitors]

    def play(
        rounds: int, relayed: list[Signed], forgeable: list[Signed], held: set[tuple[NodeId, str]]
    ) -> Iterator[tuple[frozenset[NodeId], Strategy]]:
        """Try every choice of the traitors. What a loyal general relays reaches everybody."""
        if not rounds:  # attack only if that is the only order
            attacking = (n for n in loyal if (n, ATTACK) in held and (n, RETREAT) not in held)
            yield frozenset(attacking), ()
            return
        # One forgery for each order is enough.
        useful = {forgery[1]: forgery for forgery in forgeable}.values()
        possible = [
            (to, forgery) for to in loyal for forgery in useful if (to, forgery[1]) not in held
        ]
        countersigned = [
            ((*signers, by), said)
            for signers, said in forgeable + relayed
            for by in traitors
            if by not in signers
        ]
        for choices in product((False, True), repeat=len(possible)):
            sent = tuple(compress(possible, choices))
            news = {  # a lieutenant signs and relays each order that is new to him
                (to, said): ((*signers, to), said)
                for to, (signers, said) in (*product(loyal, relayed), *sent)
                if (to, said) not in held
            }
            later = play(rounds - 1, list(news.values()), countersigned, held | set(news))
            for attackers, more in later:
                yield attackers, sent + more

    relayed = [(chain, order)]
    forgeable = []
    if chain[-1] in traitors:
        relayed = []
        forgeable = [(chain, said) for said in ORDERS]
    outcomes: Outcomes = {}
    for attackers, strategy in play(m + 1, relayed, forgeable, set()):
        outcomes.setdefault(attackers, strategy)
    return outcomes


def counterexample(count: int, faulty: int, m: int, *, signatures: bool) -> list[str]:
    """Describe how ``faulty`` traitors defeat ``count`` generals; empty if they cannot.

    Lieutenants are symmetric, so there are only two cases: the commander is loyal or a traitor.
    """
    generals = node_ids(count)
    algorithm = signed if signatures else oral
    last = generals[count - faulty :]
    cases = [(last, order) for order in ORDERS if faulty < count]
    cases += [((generals[0], *last[1:]), RETREAT)] if faulty else []
    for traitors, order in cases:
        loyal = [general for general in generals if general not in traitors]
        for attackers, strategy in algorithm(
            m, generals[:1], generals[1:], order, traitors
        ).items():
            obeyed = {general: ATTACK if general in attackers else RETREAT for general in loyal}
            if generals[0] in loyal:
                obeyed[generals[0]] = order
            if len(set(obeyed.values())) > 1:
                return [
                    f"traitors: {', '.join(traitors)}",
                    *(sentence(to, *message) for to, message in strategy),
                    *(f"{general} decides to {decision}" for general, decision in obeyed.items()),
                ]
    return []


def sentence(to: NodeId, chain: Generals, order: str) -> str:
    """Describe a message."""
    sources = "".join(f" that {general} said" for general in reversed(chain[:-1]))
    return f"{chain[-1]} tells {to}{sources or ' to'} {order}"


def main() -> int:
    """Print the verdict, and the strategy of the traitors if they succeed."""
    parser = argparse.ArgumentParser(description="Can traitors make loyal generals disagree?")
    parser.add_argument("--generals", type=int, default=3, choices=range(2, 11))
    parser.add_argument("--traitors", type=int, default=1, choices=range(11))
    parser.add_argument("--rounds", type=int, choices=range(11), help="m; default: the traitors")
    parser.add_argument("--signed", action="store_true", help="SM(m) instead of OM(m)")
    args = parser.parse_args()
    if args.traitors > args.generals:
        parser.error(f"--traitors {args.traitors}: there are only {args.generals} generals")
    m = args.traitors if args.rounds is None else args.rounds
    lines = counterexample(args.generals, args.traitors, m, signatures=args.signed)
    traitors = f"{args.traitors} traitor{'' if args.traitors == 1 else 's'}"
    title = f"{args.generals} generals, {traitors}, {'SM' if args.signed else 'OM'}({m})"
    if lines:
        print(f"VIOLATED  {title}: loyal generals disagree", *lines, sep="\n  ")
    else:
        print(f"HOLDS  {title}: whatever the traitors do")
    return 1 if lines else 0


if __name__ == "__main__":
    sys.exit(main())

"""examples/consensus/generals.py: what traitors can do among the Byzantine generals."""

from collections.abc import Callable
from itertools import product

import pytest

from generals import ATTACK, ORDERS, RETREAT, Generals, counterexample, oral, signed
from paxiom import NodeId, node_ids
from support.helpers.command import refused, script

# Given a chain of generals, a receiver and an order, returns what the last general really sends.
Relay = Callable[[Generals, NodeId, str], str]


def om(
    m: int, chain: Generals, lieutenants: Generals, order: str, relay: Relay
) -> dict[NodeId, str]:
    """Run OM(m) as the paper states it (§3), and return the order that each lieutenant obeys."""
    received = {each: relay(chain, each, order) for each in lieutenants}
    reports = {each: [received[each]] for each in lieutenants}
    for other in lieutenants if m else ():
        rest = tuple(each for each in lieutenants if each != other)
        for each, relayed in om(m - 1, (*chain, other), rest, received[other], relay).items():
            reports[each].append(relayed)
    return {
        each: ATTACK if 2 * orders.count(ATTACK) > len(orders) else RETREAT
        for each, orders in reports.items()
    }


def messages_of(m: int, names: Generals) -> list[tuple[Generals, NodeId]]:
    """Return the chain and the receiver of each message among loyal generals, who all obey."""
    sent = []

    def listen(chain: Generals, to: NodeId, order: str) -> str:
        sent.append((chain, to))
        return order

    assert om(m, names[:1], names[1:], ATTACK, listen) == dict.fromkeys(names[1:], ATTACK)
    return sent


@pytest.mark.parametrize(("count", "m", "messages"), [(4, 1, 9), (7, 2, 156), (10, 3, 3_609)])
def test_the_oracle_sends_as_many_messages_as_the_paper(count: int, m: int, messages: int) -> None:
    """(n-1) + (n-1)(n-2) + ... + (n-1)...(n-m-1)."""
    sent = messages_of(m, node_ids(count))

    assert len(sent) == len(set(sent)) == messages


@pytest.mark.parametrize(
    ("count", "m", "traitors"),
    [
        (3, 1, [1]),
        (3, 1, [3]),
        (4, 0, [1]),
        (4, 1, [1]),
        (4, 1, [4]),
        (4, 2, [1, 4]),
        (5, 1, [4, 5]),
    ],
)
@pytest.mark.parametrize("order", ORDERS)
def test_composed_outcomes_match_enumeration(
    count: int, m: int, traitors: list[int], order: str
) -> None:
    """A strategy is any order in any message from a traitor to a loyal general."""
    names = node_ids(count)
    bad = tuple(names[number - 1] for number in traitors)
    places = [
        (chain, to) for chain, to in messages_of(m, names) if chain[-1] in bad and to not in bad
    ]

    def attackers(says: dict[tuple[Generals, NodeId], str]) -> frozenset[NodeId]:
        obeyed = om(m, names[:1], names[1:], order, lambda by, to, said: says.get((by, to), said))
        return frozenset(each for each in obeyed if obeyed[each] == ATTACK and each not in bad)

    outcomes = oral(m, names[:1], names[1:], order, bad)

    assert outcomes.keys() == {
        attackers(dict(zip(places, orders, strict=True)))
        for orders in product(ORDERS, repeat=len(places))
    }
    for outcome, strategy in outcomes.items():
        assert attackers({(chain, to): said for to, (chain, said) in strategy}) == outcome


def test_signed_orders_are_obeyed() -> None:
    names = node_ids(5)

    assert signed(2, names[:1], names[1:], ATTACK, ()) == {frozenset(names[1:]): ()}
    assert signed(2, names[:1], names[1:], RETREAT, ()) == {frozenset(): ()}


def test_a_silent_commander_counts_as_ordering_retreat() -> None:
    n1, n2, n3 = node_ids(3)

    assert signed(1, (n1,), (n2, n3), ATTACK, (n1,))[frozenset()] == ()


@pytest.mark.parametrize(
    ("count", "traitors", "m", "signatures", "succeed"),
    [
        (3, 1, 1, False, True),
        (4, 1, 1, False, False),
        (4, 1, 0, False, True),
        (5, 2, 2, False, True),
        (6, 2, 2, False, True),
        (7, 2, 2, False, False),
        (7, 2, 1, False, True),
        (3, 1, 1, True, False),
        (4, 2, 2, True, False),
        (4, 2, 1, True, True),
        (5, 3, 3, True, False),
        (5, 3, 2, True, True),
    ],
)
def test_traitors_succeed_only_where_the_paper_says(
    count: int, traitors: int, m: int, *, signatures: bool, succeed: bool
) -> None:
    """More than three times as many generals for oral messages, and as many rounds as traitors."""
    found = counterexample(count, traitors, m, signatures=signatures)

    assert bool(found) == succeed
    if found:
        assert len(found[0].split(", ")) == traitors
        assert " tells " in found[1]
        assert {line.split()[-1] for line in found if " decides " in line} == set(ORDERS)


@pytest.mark.thorough
def test_the_script_shows_the_strategy() -> None:
    ran = script("examples/consensus/generals.py")

    assert ran.code == 1
    assert "n3 tells n2 that n1 said retreat" in ran.out
    assert script("examples/consensus/generals.py --generals 4").code == 0
    assert script("examples/consensus/generals.py --signed").code == 0


@pytest.mark.thorough
@pytest.mark.parametrize("options", ["--traitors 4", "--generals 11", "--rounds -1"])
def test_impossible_numbers_are_rejected(options: str) -> None:
    error = refused(script(f"examples/consensus/generals.py {options}")).split("error:")[1]

    assert options.split(maxsplit=1)[0] in error

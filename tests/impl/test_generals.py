"""The algorithms for the Byzantine generals, among loyal ones."""

import pytest

from paxiom.impl.byzantine.generals import Generals, Order, oral, signed
from paxiom.impl.names import NodeId, node_ids


@pytest.mark.parametrize(("count", "rounds", "messages"), [(4, 1, 9), (7, 2, 156), (10, 3, 3_609)])
def test_the_number_of_oral_messages_matches_the_paper(
    count: int, rounds: int, messages: int
) -> None:
    """(n-1) + (n-1)(n-2) + ... + (n-1)...(n-m-1), and all obey."""
    generals, sent = node_ids(count), list[Generals]()

    def tell(chain: Generals, to: NodeId, order: Order) -> Order:
        sent.append((*chain, to))
        return order

    obeyed = oral(rounds, generals[:1], generals[1:], Order.ATTACK, tell)

    assert len(sent) == len(set(sent)) == messages
    assert obeyed == dict.fromkeys(generals[1:], Order.ATTACK)


@pytest.mark.parametrize("order", Order)
def test_signed_orders_are_obeyed(order: Order) -> None:
    generals = node_ids(5)

    assert signed(2, generals, order, (), lambda *_: []) == dict.fromkeys(generals[1:], order)


def test_a_silent_commander_counts_as_ordering_retreat() -> None:
    n1, n2, n3 = node_ids(3)

    obeyed = signed(1, (n1, n2, n3), Order.ATTACK, (n1,), lambda *_: [])

    assert obeyed == {n2: Order.RETREAT, n3: Order.RETREAT}

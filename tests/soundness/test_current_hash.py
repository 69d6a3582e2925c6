"""The hash that reveals a modified argument accepts every value that ``hash`` does."""

from dataclasses import dataclass
from functools import reduce

from paxiom.model_check.semantics.values import current_hash


@dataclass(unsafe_hash=True)
class Cell:
    """Mutable, and hashed by value."""

    count: int = 0


@dataclass(eq=False)
class Link:
    """Hashed by identity, so it may be on a cycle."""

    target: object = None


def test_a_change_is_noticed_deeper_than_the_recursion_limit() -> None:
    cell = Cell()
    value = reduce(lambda inner, _: (inner,), range(1_200), tuple[object]((cell,)))
    before = current_hash(value)

    assert current_hash(value) == before
    cell.count += 1
    assert current_hash(value) != before


def test_a_change_is_noticed_beside_a_cycle() -> None:
    cell, link = Cell(), Link()
    link.target = value = (link, cell)
    before = current_hash(value)

    assert current_hash(value) == before
    cell.count += 1
    assert current_hash(value) != before

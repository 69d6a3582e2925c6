"""The hash that reveals a modified argument accepts every value that ``hash`` does."""

from dataclasses import dataclass, field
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


@dataclass(frozen=True)
class Rows:
    """Hashes its lists itself."""

    rows: tuple[list[int], ...]

    def __hash__(self) -> int:
        return hash(tuple(map(tuple, self.rows)))


@dataclass(frozen=True)
class Annotated:
    """Has a field that is not hashed."""

    notes: tuple[object, ...] = field(hash=False)


def test_a_class_with_its_own_hash_decides_what_a_change_is() -> None:
    value = (Rows(([1],)),)
    before = current_hash(value)
    value[0].rows[0].append(2)

    assert current_hash(value) != before


def test_a_field_that_is_not_hashed_is_left_out() -> None:
    assert current_hash(Annotated(([1], Cell(1)))) == current_hash(Annotated(([2], Cell(2))))

"""The hash that reveals a modified argument accepts every value that ``hash`` does."""

from dataclasses import dataclass, field
from functools import reduce

import pytest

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
    assert current_hash((Annotated(([1], Cell(1))),)) == current_hash((Annotated(([2], Cell(2))),))


@dataclass(frozen=True)
class Table:
    """Frozen, which ``object.__setattr__`` ignores."""

    cells: tuple[Cell, ...]


@pytest.mark.parametrize("new_count", [0, 1], ids=["equal", "different"])
@pytest.mark.parametrize("depth", [0, 2])
def test_a_change_is_noticed_in_a_tuple_that_has_replaced_another(
    new_count: int, depth: int
) -> None:
    table = Table((Cell(0),))
    values = reduce(lambda inner, _: (inner,), range(depth), tuple[object]((table,)))
    first = current_hash(values)
    object.__setattr__(table, "cells", (Cell(new_count),))
    second = current_hash(values)
    table.cells[0].count += 1

    assert (first == second) == (new_count == 0)
    assert current_hash(values) != second


@dataclass(unsafe_hash=True)
class Fields:
    """Mutable, with fields of any type."""

    first: object
    second: object
    third: object


ONE, TWO = Cell(1), Cell(2)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ((ONE, None, 0), (None, ONE, 0)),
        ((ONE, TWO, ONE), (ONE, TWO, TWO)),
        ((ONE, ONE, TWO), (ONE, TWO, TWO)),
        (((), 0, 0), (0, (), 0)),
        (((1,), (), 0), ((), (1,), 0)),
    ],
)
def test_a_part_that_moves_to_another_field_is_noticed(
    old: tuple[object, ...], new: tuple[object, ...]
) -> None:
    fields = Fields(*old)
    before = current_hash((fields,))
    fields.first, fields.second, fields.third = new

    assert current_hash((fields,)) != before


def test_a_change_that_is_undone_is_no_change() -> None:
    cell = Cell()
    values = (Table((cell,)),)
    before = current_hash(values)
    cell.count += 1
    assert current_hash(values) != before
    cell.count -= 1

    assert current_hash(values) == before

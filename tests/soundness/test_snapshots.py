"""A snapshot reveals a modified argument, and accepts every value that ``hash`` does."""

from dataclasses import dataclass, field
from functools import reduce
from typing import Any

import pytest

from paxiom.impl.maps import Map
from paxiom.model_check.semantics.purity.snapshots import Snapshots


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
    before = Snapshots([value])

    assert not before.are_modified()
    cell.count += 1
    assert before.are_modified()


def test_a_change_is_noticed_beside_a_cycle() -> None:
    cell, link = Cell(), Link()
    link.target = value = (link, cell)
    before = Snapshots([value])

    assert not before.are_modified()
    cell.count += 1
    assert before.are_modified()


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
    before = Snapshots([value])
    value[0].rows[0].append(2)

    assert before.are_modified()


def test_a_field_that_is_not_hashed_is_left_out() -> None:
    numbers, cell = [1], Cell(1)
    before = Snapshots([Annotated((numbers, cell))])
    numbers.append(2)
    cell.count += 1

    assert not before.are_modified()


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
    first = Snapshots([values])
    object.__setattr__(table, "cells", (Cell(new_count),))
    assert first.are_modified() == (new_count != 0)

    second = Snapshots([values])
    table.cells[0].count += 1
    assert second.are_modified()


@pytest.mark.parametrize(
    "wrap", [lambda part: part, lambda part: (part,), lambda part: Map({1: part})]
)
def test_a_change_is_noticed_once_in_a_frozen_value(wrap: Any) -> None:
    table = Table(())
    value = wrap(table)
    first = Snapshots([value])
    object.__setattr__(table, "cells", (1,))

    assert first.are_modified()
    assert not Snapshots([value]).are_modified()


@pytest.mark.parametrize(
    "wrap", [lambda part: part, lambda part: Table((part,)), lambda part: Map({1: part})]
)
def test_a_change_between_two_calls_is_blamed_on_neither(wrap: Any) -> None:
    cell = Cell()
    value = wrap(cell)
    assert not Snapshots([value]).are_modified()
    cell.count += 1

    second = Snapshots([value])
    assert not second.are_modified()
    cell.count += 1
    assert second.are_modified()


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
    before = Snapshots([(fields,)])
    fields.first, fields.second, fields.third = new

    assert before.are_modified()


def test_a_change_that_is_undone_is_no_change() -> None:
    cell = Cell()
    values = (Table((cell,)),)
    before = Snapshots([values])
    cell.count += 1
    assert before.are_modified()
    cell.count -= 1

    assert not before.are_modified()

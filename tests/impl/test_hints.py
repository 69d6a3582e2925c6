"""A hint with aliases means the same as the hint that is written out."""

from collections.abc import Callable, Mapping
from typing import Annotated, ClassVar, Literal

import pytest

from paxiom.impl.hints import unaliased

type Count = Annotated[int, "inner"]
type Read = Literal["read"]
type Maybe[T] = T | None
type Flipped[A, B] = Mapping[B, Maybe[A]]
type Tree[T] = T | tuple[Tree[T], ...]


@pytest.mark.parametrize(
    ("hint", "written_out"),
    [
        (Count, int),
        (Maybe[Maybe[Count]], int | None),
        (Flipped[Count, str], Mapping[str, int | None]),
        (Literal[Read, "write"], Literal["read", "write"]),
        (ClassVar[tuple[Count, ...]], ClassVar[tuple[int, ...]]),
        (Callable[[str], Count], Callable[[str], int]),
        (tuple[()], tuple[()]),
        (Tree[Count], int | tuple[Tree[int], ...]),
    ],
)
def test_each_alias_is_replaced_by_its_value(hint, written_out):
    assert unaliased(hint) == written_out


def test_the_metadata_of_an_alias_comes_before_that_around_it():
    hint = unaliased(Annotated[Count, "outer"], include_extras=True)

    assert hint == Annotated[int, "inner", "outer"]

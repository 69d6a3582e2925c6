"""Classes and generators that break the laws of Python's own, for random programs and for traps.

Some of them note their operands in ``ASKED``. The evaluator may ask for no more than plain calls do.
"""

import math
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum
from functools import cached_property
from typing import Any, NamedTuple

from support.helpers.lanes import asked

NAN = math.nan


@dataclass(frozen=True)
class Serial:
    """Its order wraps around, so it is not transitive."""

    number: int

    def __lt__(self, other: Serial) -> bool:
        asked("<", self.number, other.number)
        return (other.number - self.number) % 3 == 1


@dataclass(frozen=True, order=True)
class Ranked:
    """Its order and its equality are generated, but reach those of its field."""

    rank: Any


@dataclass(frozen=True)
class Near:
    """Its equality is not transitive."""

    number: int

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Near) and abs(self.number - other.number) <= 1

    def __hash__(self) -> int:
        return 0


@dataclass(frozen=True)
class AtMost:
    """Its equality is not symmetric, returns no bool, and raises for other classes."""

    number: int

    def __eq__(self, other: object) -> Any:
        return max(other.number - self.number + 1, 0)

    def __hash__(self) -> int:
        return 0


@dataclass(frozen=True)
class Unique:
    """It equals no copy of itself."""

    number: int

    def __eq__(self, other: object) -> bool:
        return self is other

    def __hash__(self) -> int:
        return self.number


@dataclass(frozen=True, eq=False)
class Ticket:
    """It has its own hash, but compares by identity."""

    number: int

    def __hash__(self) -> int:
        return self.number


@dataclass(frozen=True)
class Quota:
    """Its operators read an attribute that is not a field."""

    seats: int
    size = 0

    def __post_init__(self) -> None:
        object.__setattr__(self, "size", self.seats + 5)

    def _with(self, other: object) -> int:
        return self.size + isinstance(other, tuple)

    __add__ = __sub__ = __or__ = __and__ = __le__ = __ge__ = _with
    __radd__ = __rsub__ = __ror__ = __rand__ = _with


QUOTA = Quota(2)


@dataclass(frozen=True)
class Tagged:
    """Code outside of its constructor has stored an attribute in one instance."""

    number: int
    tag = 0


TAGGED = Tagged(1)
object.__setattr__(TAGGED, "tag", 7)


@dataclass(frozen=True, init=False)
class Doubled:
    """It has its own constructor and its own ``__replace__``."""

    number: int

    def __init__(self, number: int) -> None:
        object.__setattr__(self, "number", 2 * number)

    def __replace__(self, /, number: int) -> Doubled:
        return Doubled(number + 1)


@dataclass(frozen=True)
class Lenient:
    """It has each attribute that begins with x, and a length."""

    number: int

    def __getattr__(self, name: str) -> int:
        if not name.startswith("x"):
            raise AttributeError(name)
        return self.number + len(name)

    def __len__(self) -> int:
        return self.number % 2


@dataclass(frozen=True, slots=True)
class Uncached:
    """It has no ``__dict__``, so its cached property raises."""

    number: int

    @cached_property
    def twice(self) -> int:
        return 2 * self.number


class Mirror(NamedTuple):
    """It has a reflected operator, which Python prefers to that of a tuple or a list."""

    low: int
    high: int

    def __radd__(self, other: Any) -> Any:
        return type(other)([self.high, *other])


class Contrary(NamedTuple):
    """Its ``!=`` is not the opposite of its ``==``."""

    number: int

    def __ne__(self, other: object) -> bool:
        return self.number > 0


class Downward(int):
    """An integer with the opposite order."""

    def __lt__(self, other: int) -> bool:
        asked("down", int(self), int(other))
        return int(self) > int(other)


class Caseless(str):
    """A string with its own equality and its own ``+``, which ``format`` returns as it is."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, str) and self.lower() == other.lower()

    def __hash__(self) -> int:
        return hash(self.lower())

    def __format__(self, layout: str) -> str:
        return self

    def __radd__(self, other: str) -> str:
        return "added"


class Backwards(tuple[int, ...]):
    """A tuple that iterates from its end."""

    __slots__ = ()

    def __iter__(self) -> Iterator[int]:
        return iter(self[::-1])


class Shifted(frozenset[int]):
    """A set whose ``__iter__`` and ``&`` the methods of another set ignore."""

    def __iter__(self) -> Iterator[int]:
        return iter(range(7, 7 + len(self)))

    def __rand__(self, other: Any) -> Any:
        return frozenset({7})


class Hand(Enum):
    """Each member beats the one before it."""

    ROCK = 0
    PAPER = 1
    SCISSORS = 2

    def __lt__(self, other: Hand) -> bool:
        asked("hand", self.value, other.value)
        return (other.value - self.value) % 3 == 1


@dataclass(frozen=True)
class Bag:
    """It iterates over its field."""

    items: tuple[int, ...]

    def __iter__(self) -> Iterator[int]:
        yield from self.items


@dataclass(frozen=True)
class Unmeasured(Bag):
    """Its length is an error, which a ``for`` loop does not notice, but ``list`` does."""

    def __len__(self) -> int:
        return -1  # noqa: PLE0303


# --- endless iterators, all of which count upwards ------------------------------------------------


def upwards(start: int) -> Iterator[int]:
    number = start
    while True:
        asked("upwards", start, number)
        yield number
        number += 1


def handed_on(start: int) -> Iterator[int]:
    return upwards(start)


def hidden(start: int) -> Iterator[int]:
    """Do what :func:`upwards` does, in a way that is not followed."""
    with suppress(KeyError):
        yield from upwards(start)


def probe() -> None:
    asked("probe")


def noting(name: str) -> Callable[[int], int]:
    return lambda number: asked(name, number) or number


MAPPED = noting("mapped")


@dataclass(frozen=True)
class Upwards:
    """It has endless iterators."""

    start: int

    def __iter__(self) -> Iterator[int]:
        return upwards(self.start)

    def method(self) -> Iterator[int]:
        return upwards(self.start)

    @property
    def attribute(self) -> Iterator[int]:
        return upwards(self.start)


@dataclass(frozen=True)
class Indexed:
    """Python iterates over it by its indices."""

    start: int

    def __getitem__(self, index: int) -> int:
        asked("indexed", self.start, index)
        return self.start + index

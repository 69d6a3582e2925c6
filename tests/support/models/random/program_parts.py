"""The states of random programs, and the global names that these programs use."""

import copy
import operator
import random
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from enum import Enum
from functools import cache, cached_property, partial, reduce, wraps
from itertools import (
    accumulate,
    chain,
    combinations,
    groupby,
    islice,
    pairwise,
    permutations,
    product,
    takewhile,
)
from typing import Any, NamedTuple

from frozendict import frozendict

from paxiom.model_check.explore.transition_systems.codes import MAPPINGS
from support.models.random import own_methods

NAMES = "a", "b", "c"
ONES = 1, True, 1.0
PRICES = frozendict({"a": 2, "b": 0})
PRIMES = frozenset({2, 3})
STEPS = [2, 0, 1]
NewMapping = MAPPINGS[-1]  # the built-in frozendict, if there is one


class Mode(Enum):
    """A value that is compared by identity."""

    IDLE = 0
    BUSY = 1
    DONE = 2


class Pair(NamedTuple):
    """An ordinary named tuple."""

    low: int
    high: int = 2

    def width(self, extra: int = 0) -> int:
        return abs(self.high - self.low) + extra


class Range(NamedTuple):
    """A named tuple that overrides operators."""

    low: int
    high: int

    def __contains__(self, number: Any) -> bool:
        return bool(self.low <= number <= self.high)

    def __bool__(self) -> bool:
        return self.low <= self.high

    def __matmul__(self, other: Range) -> int:
        return self.low * other.low + self.high * other.high


@dataclass(frozen=True)
class Node:
    """An ordinary record."""

    level: int
    mode: Mode = Mode.IDLE
    peer: int | None = None
    log: tuple[int, ...] = field(default_factory=tuple)

    @property
    def last(self) -> int:
        return self.log[-1] if self.log else -1

    @cached_property
    def total(self) -> int:
        return sum(self.log)

    def raised(self, by: int = 1, *, mode: Mode = Mode.BUSY) -> Node:
        return replace(self, level=(self.level + by) % 3, mode=mode)


@dataclass(frozen=True)
class Leader(Node):
    """It never equals a node with the same fields."""

    def raised(self, by: int = 1, *, mode: Mode = Mode.DONE) -> Node:
        return super().raised(by + 1, mode=mode)


@dataclass(frozen=True, slots=True, kw_only=True, order=True)
class Checked:
    """Its constructor validates."""

    number: int
    unit: str = "x"

    def __post_init__(self) -> None:
        if self.number > 3:
            raise ValueError(self.number)


@dataclass(frozen=True)
class Link:
    """Its constructor normalizes."""

    ends: tuple[int, ...]

    def __post_init__(self) -> None:
        object.__setattr__(self, "ends", tuple(sorted(self.ends)))


@dataclass(frozen=True)
class Parity:
    """It has its own equality."""

    number: int

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Parity) and (self.number - other.number) % 2 == 0

    def __hash__(self) -> int:
        return self.number % 2


@dataclass(frozen=True)
class Amount:
    """It has its own truth."""

    number: int

    def __bool__(self) -> bool:
        return self.number > 1


@dataclass(frozen=True)
class Box:
    """It may hold a mutable value."""

    content: Any


@dataclass(unsafe_hash=True)
class Meter:
    """It changes, but its hash does not."""

    total: int = field(default=0, compare=False)

    def add(self, amount: int) -> int:
        self.total += amount
        return self.total


@dataclass(frozen=True)
class State:
    """``one`` is ``ONES[count]``, so that equal states are the same."""

    count: int
    one: float
    name: str
    flag: bool
    owner: int | None
    pair: Pair
    node: Node
    log: tuple[int, ...]
    members: frozenset[int]
    table: frozendict[str, int]
    nodes: frozendict[str, Node]
    mail: frozenset[Pair]
    sparse: frozenset[int]
    extra: Hashable = None

    def load(self, name: str) -> int:
        return self.table.get(name, 0) + len(self.members)


def random_states(number: int, seed: int = 0) -> list[State]:
    """Return distinct states."""
    rng = random.Random(seed)  # noqa: S311
    digit = partial(rng.randrange, 3)

    def log() -> tuple[int, ...]:
        return tuple(digit() for _ in range(rng.randrange(4)))

    def node() -> Node:
        kind = rng.choice([Node, Node, Node, Leader])
        return kind(digit(), Mode(digit()), rng.choice([None, 0, 1]), log()[:1])

    def state() -> State:
        count = digit()
        return State(
            *(count, ONES[count], rng.choice(NAMES), digit() == 0, rng.choice([None, 0, 2])),
            *(Pair(digit(), digit()), node(), log(), frozenset(log())),
            frozendict({name: digit() for name in NAMES if digit()}),
            frozendict({name: node() for name in NAMES[:2]}),
            frozenset(Pair(low, 1) for low in log()),
            frozenset(rng.sample(range(30), digit())),
            rng.choice([None, ("t", *log()[:1]), frozenset(log()[:1]), frozendict(a=digit())]),
        )

    states: dict[State, None] = {}
    while len(states) < number:
        states[state()] = None
    return list(states)


def same(value: Any) -> Any:
    return value


def unfollowed(value: Any) -> Any:
    with suppress(KeyError):
        return value


def doubled(function: Callable[..., int]) -> Callable[..., int]:
    @wraps(function)
    def wrapper(*arguments: Any, **keywords: Any) -> int:
        return 2 * function(*arguments, **keywords)

    return wrapper


@doubled
def twice_the_length(items: tuple[int, ...]) -> int:
    return len(items)


@cache
def remembered(items: tuple[int, ...]) -> int:
    return sum(items)


def item_or(items: Any, key: Any, default: int) -> Any:
    try:
        return items[key]
    except LookupError:
        return default


def weighted(first: int, /, second: int = 1, *more: int, scale: int = 1, **named: int) -> int:
    return (first - second + len(more)) * (scale % 3) + sum(named.values())


def depth(items: tuple[int, ...]) -> int:
    return items[0] - depth(items[1:]) if items else 0


def noted(items: list[int], number: int) -> int:
    items.append(number)
    return number


def until(items: Iterable[int], stop: int) -> Iterator[int]:
    for item in items:
        if item == stop:
            return
        yield item
    yield from (stop, 1)


def prefixes(items: Iterable[int]) -> Iterator[list[int]]:
    prefix = []
    for item in items:
        prefix.append(item)
        yield prefix


def totals() -> Any:
    total = 0
    while True:
        total += yield total


# The module's own names, and those imports that only the programs use.
SCOPE = vars(own_methods) | globals()
SCOPE |= {
    part.__name__: part
    for part in (
        *(copy, operator, Counter, defaultdict, deque, Mapping, reduce, accumulate, chain),
        *(combinations, groupby, islice, pairwise, permutations, product, takewhile),
    )
}

"""The repetitions of a call try the orders that they promise, on random arguments."""

from dataclasses import dataclass, field
from itertools import combinations
from random import Random
from typing import NamedTuple

import pytest
from frozendict import frozendict

from paxiom.model_check.semantics.purity import iteration_order
from paxiom.model_check.semantics.purity.iteration_order import EVERY_COLLECTION, orders, rotated
from paxiom.spec.property import Observations

PAIR = frozenset({1, 2})


@dataclass(frozen=True)
class Record:
    """A record with two parts."""

    left: object
    right: object


class Pair(NamedTuple):
    """A tuple with two parts."""

    left: object
    right: object


def random_values(random):
    """Return values that share their parts, as the states of a search do."""
    values = [1, "a", None, frozenset(), frozenset("xyz"), frozendict(a=1, b=2)]
    for _ in range(8):
        parts = random.choices(values, k=random.randint(1, 3))
        choices = [
            tuple(parts),
            frozenset(parts),
            frozendict(enumerate(parts)),
            frozendict.fromkeys(parts),
            Record(parts[0], parts[-1]),
            Pair(parts[0], parts[-1]),
        ]
        values.append(random.choice(choices))
    return values


def listed(value, path=()):
    """Yield the path of each set or mapping with several members, and its members in order."""
    if isinstance(value, Record):
        value = value.left, value.right
    if isinstance(value, tuple):
        for position, part in enumerate(value):
            yield from listed(part, (*path, position))
    elif isinstance(value, (frozenset, frozendict)):
        if len(value) > 1:
            yield path, list(value)
        for member in value:
            yield from listed(member, (*path, "member", member))
            if isinstance(value, frozendict):
                yield from listed(value[member], (*path, "value", member))


@pytest.mark.parametrize("capacity", [2, 1_000])
@pytest.mark.parametrize("seed", range(20))
def test_each_member_comes_first_and_any_two_collections_are_rotated_apart(
    seed, capacity, monkeypatch
):
    monkeypatch.setattr(iteration_order, "MAX_ROTATABLE", capacity)
    random = Random(seed)  # noqa: S311 - a seeded sample
    values = random_values(random)
    for _ in range(10):
        first, *nodes, last = random.choices(values, k=4)
        arguments = first, Observations(nodes), last
        original = dict(listed(arguments))
        tried = [original]
        for offset, selection in orders():
            twins = rotated(arguments, offset, selection)
            assert twins == arguments
            assert type(twins[1]) is Observations
            tried.append(dict(listed(twins)))  # this iterates over the sets, as a handler would

        for path, members in original.items():
            assert {order[path][0] for order in tried} == set(members)
        moved = {path: [order[path] != original[path] for order in tried] for path in original}
        assert all(one != other for one, other in combinations(moved.values(), 2))


@dataclass(frozen=True)
class WithMemo:
    """A record with a mutable part that ``==`` ignores."""

    members: frozenset
    memo: dict = field(compare=False)


@pytest.mark.parametrize("change", [dict.clear, dict.popitem, lambda memo: memo.update(more=PAIR)])
def test_a_memo_may_change_between_two_rotations(change):
    value = WithMemo(frozenset("xyz"), {"low": 0, "high": PAIR})
    (first,) = rotated((value,), 1, EVERY_COLLECTION)

    change(value.memo)
    (second,) = rotated((value,), 2, EVERY_COLLECTION)

    assert first == second == value
    assert len({next(iter(twin.members)) for twin in (value, first, second)}) == 3

"""A Map behaves like a dict, and iterates in an order that depends on its content alone."""

import pickle
from dataclasses import dataclass
from enum import Enum
from math import nan
from typing import Any

import pytest
from frozendict import frozendict
from hypothesis import given
from hypothesis import strategies as st

from paxiom.impl import maps
from paxiom.impl.maps import Map

edits = st.lists(st.tuples(st.integers(0, 40), st.none() | st.integers()), min_size=30, max_size=90)


def edited(start: Map[int, int], steps: list[tuple[int, int | None]]) -> Map[int, int]:
    """Apply the steps, where None removes a key, and compare each result with a dict."""
    for key, value in steps:
        expected = {k: v for k, v in {**start, key: value}.items() if v is not None}
        start = start.discard(key) if value is None else start.insert(key, value)
        assert list(start.items()) == sorted(expected.items())
        assert (len(start), start.get(key)) == (len(expected), value)
    return start


@given(st.integers(0, 40), edits, edits)
def test_edits_match_a_dict_and_leave_older_maps_alone(size: int, some: Any, more: Any) -> None:
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(maps, "FANOUT", 3)
        old = edited(Map({key: key for key in range(size)}), some)
        before = dict(old)
        new = edited(old, more)
        assert not edited(new, [(key, None) for key in new])
    assert dict(old) == before
    removed, added = old.unshared(new)
    assert {k: v for k, v in before.items() if k not in removed} | added == dict(new)


def test_two_edits_of_a_large_map_share_all_but_two_leaves() -> None:
    old = Map({key: key for key in range(5_000)})
    removed, added = old.unshared(old.insert(7, -1).remove(4_000))
    assert (added[7], 4_000 in removed, 4_000 in added) == (-1, True, False)
    assert len(removed) <= 2 * maps.FANOUT


class Colour(Enum):
    """Its members have no order, and their hashes differ between processes."""

    BLUE = 2
    RED = 1


@dataclass(frozen=True)
class Seat:
    """A key without an order."""

    row: str | None


ORDERED = [
    *(None, -1, 0.5, True, 2**70, "", "a", b"", (), (None,), (1, "a"), frozenset("ab")),
    *(frozendict(a=1), Colour.BLUE, Colour.RED, Seat(None), Seat("a")),
]


@given(st.permutations(ORDERED))
def test_keys_of_all_types_have_one_order(keys: list[Any]) -> None:
    inserted = Map[Any, None]()
    for key in keys:
        inserted = inserted.insert(key, None)
    built = Map(dict.fromkeys(keys))
    assert list(inserted) == list(built) == ORDERED
    assert (inserted, hash(inserted)) == (built, hash(built))


def test_none_is_a_value_and_equal_keys_are_one() -> None:
    assert Map({"a": None}) != Map({"b": None})
    assert Map[Any, str]({1: "int"}).insert(1.0, "float") == {1: "float"}
    assert pickle.loads(pickle.dumps(Map({1: 2}))) == {1: 2}  # noqa: S301 - our own
    with pytest.raises(KeyError):
        Map({"a": 1}).remove("b")


@pytest.mark.parametrize("key", [nan, (1, nan), [1], object()], ids=["nan", "in", "list", "object"])
def test_a_key_without_a_place_in_the_order_is_rejected(key: Any) -> None:
    with pytest.raises(TypeError, match="cannot be a key"):
        Map[Any, int]().insert(key, 1)

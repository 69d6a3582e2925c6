"""An immutable map for large service states, whose iteration order depends only on its content.

It is a B+ tree with path copying (Driscoll, Sarnak, Sleator and Tarjan, "Making Data Structures
Persistent", JCSS 38(1), 1989). The hash tries of rpds, immutables and pyrsistent are unsuitable:
their iteration order differs between processes, which would make replicas diverge.
"""

import builtins
from bisect import bisect_left, bisect_right
from collections.abc import Hashable, ItemsView, Iterable, Iterator, Mapping
from dataclasses import fields, is_dataclass
from enum import Enum
from itertools import chain
from math import isnan
from operator import itemgetter
from typing import Any

from frozendict import frozendict

FANOUT = 32
# Python has a frozendict from 3.15 on, which is no dict. Before that, this is the package's class.
BuiltinFrozendict: Any = getattr(builtins, "frozendict", frozendict)

# A leaf has sort keys and (key, value) pairs. An internal node has lower bounds and the
# corresponding children; the first bound is never consulted. A node is not modified once a map
# refers to it.
Node = tuple[list[Any], list[Any]]


class Map[K: Hashable, V](Mapping[K, V]):
    """An immutable mapping that iterates in key order; lookups and updates take O(log n).

    Keys of different types may be mixed: None comes first, then numbers, strings, bytes, tuples,
    frozensets, mappings, enums and dataclasses. ``items`` is a mapping, or (key, value) pairs.

    Raises:
        TypeError: A key is NaN, or of none of these types.
    """

    __slots__ = ("_height", "_last_edit", "_root", "_size")

    def __init__(self, items: Mapping[K, V] | Iterable[tuple[K, V]] = ()) -> None:
        unique = dict(items.items() if isinstance(items, Mapping) else items)
        rows = sorted(zip(map(sort_key, unique), unique.items(), strict=True), key=itemgetter(0))
        root: Node = list(map(itemgetter(0), rows)), list(map(itemgetter(1), rows))
        height = 0
        while len(root[0]) > FANOUT:
            root = _branch(_split(root, FANOUT))
            height = height + 1
        self._root = root
        self._height = height
        self._size = len(rows)
        # A shortcut for ``unshared``: the previous root, and the removed and added items.
        self._last_edit: tuple[Node, dict[K, V], dict[K, V]] | None = None

    def __len__(self) -> int:
        return self._size

    def __iter__(self) -> Iterator[K]:
        return map(itemgetter(0), _pairs(self._root, self._height))

    def __getitem__(self, key: K) -> V:
        rank = sort_key(key)
        order, items = self._root
        for _ in range(self._height):
            order, items = items[bisect_right(order, rank, 1) - 1]
        at = bisect_left(order, rank)
        if at == len(order) or order[at] != rank:
            raise KeyError(key)
        value: V = items[at][1]
        return value

    def __hash__(self) -> int:
        return hash(frozenset(self.items()))

    def __repr__(self) -> str:
        return f"Map({dict(self.items())})"

    def __reduce__(self) -> tuple[Any, ...]:
        return Map, (tuple(self.items()),)

    def items(self) -> ItemsView[K, V]:
        """Return the (key, value) pairs, in key order."""
        return _Items(self)

    def insert(self, key: K, value: V) -> Map[K, V]:
        """Return a map in which ``key`` has ``value``."""
        return self._edited(key, [(key, value)])

    def discard(self, key: K) -> Map[K, V]:
        """Return a map without ``key``."""
        return self._edited(key, [])

    def remove(self, key: K) -> Map[K, V]:
        """Return a map without ``key``; raise KeyError if it is absent."""
        if key not in self:
            raise KeyError(key)
        return self.discard(key)

    def unshared(self, newer: Map[K, V]) -> tuple[dict[K, V], dict[K, V]]:
        """Return the items of this map and of ``newer``, omitting the subtrees that they share.

        The cost is proportional to the number of edits between the two maps.
        """
        if newer._last_edit and newer._last_edit[0] is self._root:
            return newer._last_edit[1:]
        levels: list[list[Any]] = [[self._root], [newer._root]]
        heights = self._height, newer._height
        for height in range(max(heights), -1, -1):
            shared = set(map(id, levels[0])) & set(map(id, levels[1]))
            for side, nodes in enumerate(levels):
                if heights[side] >= height:
                    levels[side] = [
                        child for node in nodes if id(node) not in shared for child in node[1]
                    ]
        return dict(levels[0]), dict(levels[1])

    def _edited(self, key: K, added: list[tuple[K, V]]) -> Map[K, V]:
        root, removed = _replaced(self._root, self._height, sort_key(key), added)
        height = self._height
        if len(root[0]) > FANOUT:
            root = _branch(_split(root, FANOUT // 2 + 1))
            height = height + 1
        while height and len(root[1]) == 1:
            root = root[1][0]
            height = height - 1
        new: Map[K, V] = object.__new__(Map)
        new._root = root
        new._height = height
        new._size = self._size + len(added) - len(removed)
        new._last_edit = self._root, dict(removed), dict(added)
        return new


class _Items[K: Hashable, V](ItemsView[K, V]):
    """A view of the items that iterates over the leaves, instead of looking up each key."""

    __slots__ = ()
    _mapping: Map[K, V]

    def __iter__(self) -> Iterator[tuple[K, V]]:
        return _pairs(self._mapping._root, self._mapping._height)


def _pairs(root: Node, height: int) -> Iterator[Any]:
    items: Iterator[Any] = iter(root[1])
    for _ in range(height):
        items = chain.from_iterable(map(itemgetter(1), items))
    return items


def _replaced(node: Node, height: int, rank: Any, added: list[Any]) -> tuple[Node, list[Any]]:
    """Copy ``node``, replacing the pair at ``rank`` by ``added``; also return the old pair."""
    order = node[0].copy()
    items = node[1].copy()
    if not height:
        start = bisect_left(order, rank)
        end = start + (start < len(order) and order[start] == rank)
        removed = items[start:end]
        order[start:end] = [rank] * len(added)
        items[start:end] = added
        return (order, items), removed
    at = bisect_right(order, rank, 1) - 1
    child, removed = _replaced(items[at], height - 1, rank, added)
    if not child[0]:
        del order[at], items[at]
    elif len(child[0]) > FANOUT:
        left, right = _split(child, FANOUT // 2 + 1)
        items[at : at + 1] = left, right
        order.insert(at + 1, right[0][0])
    else:
        items[at] = child
    return (order, items), removed


def _split(node: Node, size: int) -> list[Node]:
    order, items = node
    return [(order[at : at + size], items[at : at + size]) for at in range(0, len(order), size)]


def _branch(children: list[Node]) -> Node:
    return [child[0][0] for child in children], children


def sort_key(key: Any) -> tuple[Any, ...]:
    """Return the position of ``key`` in a total order of values that is consistent with ``==``."""
    if isinstance(key, str):
        return 2, key
    match key:
        case None:
            return (0,)
        case int() | float() if isinstance(key, int) or not isnan(key):
            return 1, key
        case bytes():
            return 3, key
        case tuple():
            return 4, *map(sort_key, key)
        case frozenset():
            return 5, *sorted(map(sort_key, key))
        case Mapping():
            return 6, *sorted(map(sort_key, key.items()))
        case Enum():
            return 7, type(key).__name__, key.name or ""
        case _ if is_dataclass(key):
            compared = (getattr(key, field.name) for field in fields(key) if field.compare)
            return 8, type(key).__name__, *map(sort_key, compared)
        case _:
            raise TypeError(
                f"{key!r} cannot be a key of a Map: use None, a number other than NaN, a string, "
                "bytes, a tuple, a frozenset, a mapping, an enum or a dataclass"
            )

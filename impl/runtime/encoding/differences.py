"""Deltas between values, so that a small change to a large record is a small write.

``patch(old, difference(old, new)) == new`` for all storable values.
"""

from dataclasses import dataclass, fields, is_dataclass, replace
from itertools import count
from typing import Any

from paxiom.impl.requests import Request
from paxiom.impl.service import Table

# These types are never stored as deltas, because a service may distinguish values that compare
# equal, such as 1 and True.
OPAQUE = Request | Table


@dataclass(frozen=True, slots=True)
class Fields:
    """The delta of a dataclass: the deltas of its changed fields, by name."""

    changed: tuple[tuple[str, Any], ...]


@dataclass(frozen=True, slots=True)
class Tail:
    """The delta of a resized tuple: keep the first ``kept`` items, and append ``items``."""

    kept: int
    items: tuple[Any, ...]


@dataclass(frozen=True, slots=True)
class Items:
    """The delta of a tuple of unchanged length: the deltas of its changed items, by index."""

    changed: tuple[tuple[int, Any], ...]


@dataclass(frozen=True, slots=True)
class Exchange:
    """The delta of a set: the items that were ``removed`` and those that were ``added``."""

    removed: frozenset[Any]
    added: frozenset[Any]


# For any other value, the delta is the new value itself.
Difference = Fields | Tail | Items | Exchange


def difference(old: Any, new: Any) -> Any:
    """Return the delta from ``old`` to ``new``."""
    if type(old) is not type(new) or isinstance(new, OPAQUE):
        return new
    if isinstance(new, tuple) and len(old) == len(new):
        items = enumerate(zip(old, new, strict=True))
        return Items(tuple((at, difference(a, b)) for at, (a, b) in items if a is not b))
    if isinstance(new, tuple):
        kept = common_prefix_length(old, new)
        return Tail(kept, new[kept:])
    if isinstance(new, frozenset):
        return Exchange(old - new, new - old)
    if is_dataclass(new):
        pairs = (
            (field.name, getattr(old, field.name), getattr(new, field.name))
            for field in fields(new)
        )
        return Fields(tuple((name, difference(a, b)) for name, a, b in pairs if a is not b))
    return new


def common_prefix_length(old: tuple[Any, ...], new: tuple[Any, ...]) -> int:
    """Return the length of the common prefix of two tuples."""
    if new[: len(old)] == old:
        return len(old)
    return next(at for at in count() if new[at : at + 1] != old[at : at + 1])


def patch(old: Any, change: Any) -> Any:
    """Apply the delta ``change`` to ``old``."""
    match change:
        case Fields(changed):
            return replace(
                old, **{name: patch(getattr(old, name), delta) for name, delta in changed}
            )
        case Tail(kept, items):
            return old[:kept] + items
        case Items(changed):
            new = list(old)
            for at, delta in changed:
                new[at] = patch(old[at], delta)
            return tuple(new)
        case Exchange(removed, added):
            return old - removed | added
        case _:
            return change

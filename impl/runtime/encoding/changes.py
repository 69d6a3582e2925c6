"""The changed parts of a value, found by object identity so that unchanged parts are skipped."""

from collections.abc import Mapping
from dataclasses import fields, is_dataclass
from functools import cache
from itertools import compress, count
from operator import is_not
from typing import Any, Final

from paxiom.impl.maps import Map

ABSENT: Final = object()

Children = Mapping[Any, Any]


@cache
def field_names(cls: type) -> tuple[str, ...]:
    """Return the field names of a dataclass, or () for any other class."""
    return tuple(field.name for field in fields(cls)) if is_dataclass(cls) else ()


def children(value: Any) -> Children:
    """Return the parts of ``value`` by index, field name or key; a set's members map to None."""
    match value:
        case tuple():
            return dict(enumerate(value))
        case frozenset():
            return dict.fromkeys(value)
        case Mapping():
            return value
        case _:
            cls: type = type(value)
            return {name: getattr(value, name) for name in field_names(cls)}


def changes(old: Any, new: Any) -> tuple[Children, Children]:
    """Return the children of ``old`` and of ``new`` at the positions where the two differ."""
    if old is ABSENT:
        return {}, children(new)
    if type(old) is not type(new):
        return children(old), children(new)
    if isinstance(new, tuple):
        differing = list(compress(count(), map(is_not, old, new)))
        return (
            {at: old[at] for at in (*differing, *range(len(new), len(old)))},
            {at: new[at] for at in (*differing, *range(len(old), len(new)))},
        )
    before, after = old.unshared(new) if type(new) is Map else (children(old), children(new))
    return _unshared(before, after), _unshared(after, before)


def _unshared(parts: Children, other_parts: Children) -> Children:
    keys = set(map(id, other_parts))  # by identity: equal keys, like 1 and True, may differ in type
    return {k: v for k, v in parts.items() if id(k) not in keys or other_parts[k] is not v}

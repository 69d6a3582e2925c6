"""An *entry* is what a model logs, as JSON. It matches a line that has at least its keys.

A dict or a record leaves room for further keys, such as times, at any depth. A map in the state
of a model does not, or a node without votes would explain a line that lists any votes.
"""

import json
from collections.abc import Iterator, Mapping
from collections.abc import Set as AbstractSet
from enum import Enum
from typing import Any

from paxiom.model_check.base.json_values import Json, sort_key
from paxiom.model_check.semantics.shapes import Shape, names_of, parts_of, shape

KeyPath = tuple[str, ...]


class _Exact(dict[str, Json]):
    """A mapping that matches only one with the same keys."""

    def __repr__(self) -> str:
        return f"exactly {super().__repr__()}"


class _Unordered(list[Json]):
    """A set, which matches a list of its members in any order."""

    def __repr__(self) -> str:
        return f"unordered {super().__repr__()}"


class Entry:
    """An entry. A search has one object for each, so that it can compare and hash them by identity.

    Attributes:
        value: The result of :func:`as_entry`.
    """

    __slots__ = ("_plain", "value")

    def __init__(self, value: dict[str, Json]) -> None:
        self.value = value
        plain = {key: part for key, part in value.items() if not isinstance(part, dict | list)}
        self._plain = plain.items()

    def matches(self, content: dict[str, Json]) -> bool:
        """Whether the content of a line has all that the entry says."""
        return self._plain <= content.items() and matches(self.value, content)  # the first is fast


def as_entry(value: object) -> Json:
    """Convert a value as a JSON library would; raise TypeError if none could."""
    kind: type = type(value)
    match value:
        case Enum():
            return as_entry(value.value)
        case None | int() | float() | str():
            return value
        case Mapping():
            members = {_key(as_entry(key)): as_entry(part) for key, part in value.items()}
            return members if type(value) is dict and members else _Exact(members)
        case AbstractSet():
            return _Unordered(sorted(map(as_entry, value), key=_order))
        case tuple() | list():
            return list(map(as_entry, value))
        case _ if shape(kind) is Shape.RECORD:
            return dict(zip(names_of(kind), map(as_entry, parts_of(value)), strict=True))
        case _:
            raise TypeError(f"JSON cannot hold a {kind.__name__}: convert it as your system does")


def _key(key: Json) -> str:
    return str.__str__(key) if isinstance(key, str) else json.dumps(key)


def _order(member: Json) -> tuple[Any, ...]:
    return sort_key(json.dumps(member, sort_keys=True))


def matches(entry: Json, content: Json) -> bool:
    """Whether the content of a line has all that an entry says."""
    if isinstance(entry, dict):
        if not isinstance(content, dict) or (type(entry) is _Exact and len(content) > len(entry)):
            return False
        return all(key in content and matches(value, content[key]) for key, value in entry.items())
    if not isinstance(entry, list):
        return bool(entry == content) and isinstance(entry, bool) == isinstance(content, bool)
    if not isinstance(content, list) or len(entry) != len(content):
        return False
    if type(entry) is _Unordered:
        return all(any(matches(member, item) for item in content) for member in entry)
    return all(map(matches, entry, content))


def keys_of(entry: Json, content: Json, path: str = "") -> Iterator[tuple[str, bool]]:
    """Yield each key of a line, such as ``fields.term``, and whether a matching entry has it."""
    for key, value in content.items():
        if type(entry.get(key)) is dict:
            yield from keys_of(entry[key], value, f"{path}{key}.")
        else:
            yield path + key, key in entry


def leaves(value: dict[str, Json], path: KeyPath = ()) -> Iterator[tuple[KeyPath, Json]]:
    """Yield each value that is no list or object, with the keys that lead to it."""
    for key, part in value.items():
        if isinstance(part, dict):
            yield from leaves(part, (*path, key))
        elif not isinstance(part, list):
            yield (*path, key), part

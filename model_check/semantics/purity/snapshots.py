"""Notices when a call modifies its arguments.

``hash`` cannot tell, because a tuple remembers its first hash. So a value is taken apart once, at
its tuples and maps, and at the dataclasses that hash their fields. A call has modified the value if
it has assigned something unequal to one of those fields, or if another part has a new hash::

    before = Snapshots([state, message])
    receive(state, message)
    before.are_modified()
"""

from collections.abc import Iterable
from dataclasses import Field, fields, is_dataclass
from enum import Enum
from functools import cache
from itertools import filterfalse
from operator import is_
from typing import Any

from frozendict import frozendict

from paxiom.impl.maps import BuiltinFrozendict, Map
from paxiom.model_check.semantics.shapes import ATOMS
from paxiom.model_check.semantics.values import MAX_CACHED, is_generated
from paxiom.spec.property import Observations

# These never give another hash for the same object. A frozenset and a frozendict remember theirs.
_STABLE_HASHES = {
    kind.__hash__ for kind in (*ATOMS, Enum, object, frozenset, frozendict, BuiltinFrozendict)
}


class _Snapshot:
    """The parts that a value had at some time.

    Attributes:
        is_frozen: Whether only ``object.__setattr__`` or the like could change the value.
    """

    __slots__ = ("_contents", "_digest", "_names", "_opaque", "_owners", "is_frozen", "value")

    def __init__(self, value: object) -> None:
        """Take a value apart. This is not recursive, since it may be deep or cyclic."""
        self.value = value
        self._owners: list[Any] = []  # for each field, the dataclass that has it
        self._names: list[str] = []
        others: list[object] = []  # the parts that have their own way to hash themselves
        outline: list[object] = []  # the leaves, and the shape of each other part
        opened: dict[int, int] = {}  # numbers the dataclasses, by id()
        parts: list[Any] = [value]
        for part in parts:  # the list grows during the loop
            kind: Any = type(part)
            if kind.__hash__ in _STABLE_HASHES:
                outline.append(part)
            elif kind.__hash__ is tuple.__hash__ or kind is Map:
                outline += kind, len(part)
                parts += part.items() if kind is Map else part
            elif names := _hashed_fields(kind):
                is_new = id(part) not in opened
                outline += kind, opened.setdefault(id(part), len(opened))
                if is_new:
                    self._owners += [part] * len(names)
                    self._names += names
                    parts += [getattr(part, name) for name in names]
            elif kind.__hash__ is not None:
                outline.append(part)
                others.append(part)
        self._contents = list(map(getattr, self._owners, self._names))
        self._opaque = others, list(map(hash, others))
        self._digest = hash(tuple(outline))
        self.is_frozen = not others and all(map(_is_frozen, map(type, self._owners)))

    def is_current(self) -> bool:
        """Whether the value still consists of the very same parts."""
        others, hashes = self._opaque
        if others and list(map(hash, others)) != hashes:
            return False
        return all(map(is_, map(getattr, self._owners, self._names), self._contents))

    def differs_from_present(self) -> bool:
        """Take a new snapshot, and compare. To replace a part by an equal one is no change."""
        return _taken(self.value)._digest != self._digest  # noqa: SLF001


_latest: dict[int, _Snapshot] = {}  # keyed by id(); each snapshot keeps its value alive


def _taken(value: object) -> _Snapshot:
    if len(_latest) >= MAX_CACHED:
        _latest.clear()
    snapshot = _Snapshot(value)
    _latest[id(value)] = snapshot
    return snapshot


class Snapshots:
    """The arguments of one call, or of several, as they were before."""

    __slots__ = ("_before",)

    def __init__(self, values: Iterable[object] = ()) -> None:
        self._before: dict[int, _Snapshot] = {}
        self.add(values)

    def add(self, values: Iterable[object]) -> None:
        """Include further values, as they are now."""
        before = self._before
        for value in values:
            if isinstance(value, Observations):  # it seldom recurs, so only its members are cached
                self.add(value)
            elif type(value).__hash__ not in _STABLE_HASHES and id(value) not in before:
                snapshot = _latest.get(id(value))
                if snapshot is None or not (snapshot.is_frozen or snapshot.is_current()):
                    snapshot = _taken(value)
                before[id(value)] = snapshot

    def are_modified(self) -> bool:
        """Whether a value has changed. All are looked at, so that no later call gets the blame."""
        changed = filterfalse(_Snapshot.is_current, self._before.values())
        return sum(map(_Snapshot.differs_from_present, changed)) > 0


@cache
def _hashed_fields(kind: type) -> list[str]:
    """Return the fields that the generated hash of a dataclass reads; for other classes, none."""
    if is_dataclass(kind) and is_generated(kind.__hash__):
        return [field.name for field in fields(kind) if _is_hashed(field)]
    return []


def _is_hashed(field: Field[Any]) -> bool:
    return field.compare if field.hash is None else field.hash


@cache
def _is_frozen(kind: Any) -> bool:
    return bool(kind.__dataclass_params__.frozen)

"""Calls real Python on plain objects, once for each distinct tuple of arguments.

A plain object serves many lanes, and a result serves all later calls. That is right only if nobody
changes either. So each object is *admitted* before it enters a value, which gives it a
*fingerprint* of its whole content:

- Immutable objects with the same fingerprint are replaced by the first of them. A fingerprint has
  the class of each part, so 1, True and 1.0 stay apart.
- A mutable object, such as a list, must have the same fingerprint after each call as before it.
- An object with hidden state, such as a random generator, is refused, unless it is a *constant*:
  one that existed before the call, and which a pure model therefore does not change.
- An object with its own equality may tell itself from a copy. A call that builds one is therefore
  repeated each time that the model makes it.

An iterator is the one stateful result that is accepted. If it merely *rearranges* built-in
containers, as ``zip(names, range(3))`` does, it is drained at once. Any other may run the user's
code, and never end, so it is not asked for a single item.
"""

import itertools
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import suppress
from enum import Enum
from functools import cache, cached_property
from inspect import ismemberdescriptor
from itertools import chain, islice
from math import isnan
from operator import attrgetter, itemgetter
from types import (
    BuiltinFunctionType,
    MethodDescriptorType,
    MethodType,
    MethodWrapperType,
    ModuleType,
    NoneType,
)
from typing import Any, NamedTuple

from paxiom.impl.names import NodeId, Value
from paxiom.impl.protocol import Protocol
from paxiom.model_check.explore.transition_systems.codes import MAPPINGS, record_fields
from paxiom.model_check.explore.transition_systems.columns.laws import (
    ATTRIBUTES,
    ITERATION,
    OWN_EQUALITY,
    equals_itself,
    is_built_in,
    member_of,
    traits_of,
)
from paxiom.model_check.explore.transition_systems.columns.values import NO_SLOT, VIEWS, NotFollowed
from paxiom.model_check.semantics.purity.calls import poll

MAX_ITEMS = 10_000  # a longer iterator may be endless
MAX_REMEMBERED = 200_000  # objects and results
CALL_WORK = 8  # the work of a real call; one unit is about that of looking up a result

ATOMS = {NoneType, bool, int, str, bytes, NodeId, Value}
STATELESS = type, Enum, ModuleType, MethodDescriptorType, attrgetter, itemgetter
MUTABLE_MAPPINGS = dict, Counter, OrderedDict, defaultdict
MUTABLE = {list, set, deque, *MUTABLE_MAPPINGS, *VIEWS.values()}
# These return iterators that look at no item, and call nothing but the iteration of an argument.
REARRANGERS = (
    *(iter, reversed, zip, enumerate, chain, islice, itertools.pairwise, itertools.batched),
    *(itertools.product, itertools.permutations, itertools.combinations, itertools.repeat),
    *(itertools.combinations_with_replacement, itertools.zip_longest),
)


class TooCostly(NotFollowed):
    """The lanes have so few values in common that plain calls are faster."""


class Drained(NamedTuple):
    """The result of a call that returns an iterator: its items, or None if it may not be asked."""

    items: tuple[Any, ...] | None


class Python:
    """The admitted objects, and the results of the calls so far.

    Attributes:
        work_left: What the current evaluation may still spend.
    """

    def __init__(self, constants: Iterable[object]) -> None:
        """Each of the ``constants`` stands for its copies, since code may compare it by ``is``."""
        self.work_left = 0
        self._constants = list(constants)
        self._is_shareable = True  # whether the result of the current call may serve later ones
        self._forget()

    def _forget(self) -> None:
        self._immutable: dict[int, Any] = {}  # by id(), which each entry keeps valid
        self._mutable: dict[int, Any] = {}
        self._first: dict[Hashable, Any] = {}  # by content
        self._results: dict[Hashable, Any] = {}
        self._traits: dict[int, int] = {}  # by id()
        self._slots: dict[int, int] = {}  # likewise
        self._equal_slots: dict[Hashable, int] = {}
        for constant in (None, False, True, *self._constants):
            with suppress(RecursionError):  # a function that reads it will get plain calls
                self.admit(constant, is_constant=True)

    def limit_memory(self) -> None:
        """Forget everything if it has become much. No value may be in use."""
        if len(self._immutable) + len(self._mutable) + len(self._results) > MAX_REMEMBERED:
            self._forget()

    def spend(self, work: int) -> None:
        """Count work, and give up if there is too much."""
        self.work_left -= work
        if self.work_left < 0:
            raise TooCostly(
                "it computes with large values, or with too many different ones. Pass only the "
                "parts that a library needs, and keep a large table in a frozendict or a tuple"
            )

    def admit(self, value: Any, *, is_constant: bool = False) -> Any:
        """Return the object that stands for ``value``."""
        if id(value) in self._immutable or id(value) in self._mutable:
            return value
        fingerprint = self._fingerprint(value, is_constant=is_constant)
        if type(fingerprint) is int:
            return self._immutable[fingerprint]
        return self._mutable.setdefault(id(value), value)

    def traits(self, value: Any) -> int:
        """Return the traits of a real object: see :mod:`.laws`."""
        traits = self._traits.get(id(value))
        if traits is None:
            traits = traits_of(value, self.traits)
            if id(value) in self._immutable or id(value) in self._mutable:
                self._traits[id(value)] = traits
        return traits

    def slot(self, key: Any) -> int:
        """Return a number that an admitted key shares with all equal keys, or NO_SLOT."""
        if id(key) not in self._slots:
            if self.traits(key) & OWN_EQUALITY:
                return NO_SLOT
            self._slots[id(key)] = self._equal_slots.setdefault(key, len(self._equal_slots))
        return self._slots[id(key)]

    def call(self, operands: tuple[Any, ...], names: tuple[str, ...] = ()) -> Any:
        """Call the first operand with the others. ``names`` are the keywords of the last ones."""
        key = names, *map(id, operands)
        if key in self._results:
            return self._results[key]
        poll()
        self.spend(CALL_WORK)
        self._is_shareable = True
        result = self._call_unchanged(operands, names)
        if self._is_shareable:
            self._results[key] = result
        return result

    def _call_unchanged(self, operands: tuple[Any, ...], names: tuple[str, ...]) -> Any:
        watched = [operand for operand in operands if id(operand) not in self._immutable]
        if sum(type(operand) is VIEWS["values"] for operand in watched) > 1:
            raise NotFollowed("it compares two results of values(), which are never equal")
        before = list(map(self._fingerprint, watched))
        self.spend(sum(map(_size, before)))
        results, self._results = self._results, {}  # unless all ends well, some may be changed
        result = self._call(operands, names)
        if before != list(map(self._fingerprint, watched)):
            raise NotFollowed(
                "it changes an object that a call has returned, or by a call that is not followed. "
                "Change only a list, a set or a dict that it has built"
            )
        self._results = results
        return result

    def _call(self, operands: tuple[Any, ...], names: tuple[str, ...]) -> Any:
        function, *arguments = operands
        split = len(arguments) - len(names)
        result = function(*arguments[:split], **dict(zip(names, arguments[split:], strict=True)))
        if isinstance(result, Iterator):
            return self._drained(result) if _rearranges(function, arguments) else Drained(None)
        is_stored = function is getattr and _is_stored(result, *arguments)
        return self.admit(result, is_constant=is_stored)

    def _drained(self, iterator: Iterator[Any]) -> Drained:
        items = list(islice(iterator, MAX_ITEMS))
        if len(items) == MAX_ITEMS:
            raise NotFollowed("an iterator is very long. Write a generator")
        self.spend(len(items))
        return Drained(tuple(map(self.admit, items)))

    def _fingerprint(self, value: Any, *, is_constant: bool = False) -> Hashable:
        """Return the id() of the object that stands for an immutable value, or else a tuple."""
        if id(value) in self._immutable:
            return id(value)
        kind: Any = type(value)
        content: Hashable
        if kind in ATOMS:
            content = kind, value
        elif kind is float and not isnan(value):
            content = kind, repr(value)
        elif (parts_of := _parts_of(kind)) and _equals_its_copies(value):
            parts = [self._fingerprint(part, is_constant=is_constant) for part in parts_of(value)]
            content = kind, *parts
            if kind in MUTABLE or tuple in map(type, parts):
                return content
        elif (is_constant and id(value) not in self._mutable) or isinstance(value, STATELESS):
            content = id(value)
        elif not parts_of and _has_value(kind):
            return self._fingerprint_by_hash(value)
        else:
            raise NotFollowed(
                f"it builds a {kind.__name__}, which may have hidden state. Build frozen "
                "dataclasses, tuples, lists, sets and dicts"
            )
        first = self._first.setdefault(content, value)
        self._immutable[id(first)] = first
        return id(first)

    def _fingerprint_by_hash(self, value: Any) -> Hashable:
        """Return a tuple for an object that a call has built, and whose parts are not known."""
        kind: Any = type(value)
        if id(value) not in self._mutable and self.traits(value) & OWN_EQUALITY:
            self._is_shareable = False
        self._mutable[id(value)] = value
        attributes = self._fingerprint(object.__getstate__(value))  # its hash may omit some
        return kind, id(value), hash(value), attributes


def _size(fingerprint: Hashable) -> int:
    return sum(map(_size, fingerprint), len(fingerprint)) if type(fingerprint) is tuple else 0


def _has_value(kind: Any) -> bool:
    """Whether a class hashes and compares its instances by their content. NaN does not."""
    has_hash = kind.__hash__ not in (None, object.__hash__)
    return has_hash and kind.__eq__ is not object.__eq__ and kind is not float


def _rearranges(function: Any, arguments: list[Any]) -> bool:
    """Whether the iterator that a call returns runs no code of the user's."""
    if function is iter and len(arguments) > 1:  # it calls the first until it gets the second
        return False
    kinds: list[type] = list(map(type, arguments))
    is_known = any(function is known for known in REARRANGERS)
    return is_known and all(is_built_in(kind, ITERATION) for kind in kinds)


def _is_stored(result: Any, owner: Any, name: str, *default: Any) -> bool:
    """Whether an attribute is as old as its owner. What a record caches is new."""
    kind: Any = type(owner)
    if isinstance(member_of(kind, name), cached_property) and not issubclass(kind, Protocol):
        return False
    return result is getattr(owner, name, *default)


def _equals_its_copies(value: Any) -> bool:
    """Whether a copy may stand for a value. ``Box(nan)`` equals itself, but no copy of itself."""
    kind: Any = type(value)
    names = () if issubclass(kind, tuple) else record_fields(kind) or ()
    return all(equals_itself(getattr(value, name)) for name in names)


@cache
def _parts_of(kind: Any) -> Callable[[Any], Iterable[Any]] | None:
    """Return how to list all that an object consists of, if that is known for its class."""
    if kind in (*MAPPINGS, *MUTABLE_MAPPINGS):
        return lambda mapping: chain(mapping, mapping.values())
    if kind in (tuple, frozenset, *MUTABLE):
        return iter
    if (names := record_fields(kind)) is not None:
        return _parts_of_record(kind, names) if is_built_in(kind, ATTRIBUTES) else None
    getters: dict[Any, Callable[[Any], Iterable[Any]]] = {
        range: attrgetter("start", "stop", "step"),
        slice: attrgetter("start", "stop", "step"),
        super: attrgetter("__thisclass__", "__self__"),
        MethodType: lambda method: (id(method.__func__), method.__self__),
        BuiltinFunctionType: attrgetter("__qualname__", "__self__"),
        MethodWrapperType: attrgetter("__qualname__", "__self__"),
    }
    return getters.get(kind)


def _parts_of_record(kind: Any, fields: tuple[str, ...]) -> Callable[[Any], Iterable[Any]]:
    """Return how to list the fields of a record, and all else that it stores, except its caches."""
    members = {name: member for base in kind.__mro__[::-1] for name, member in vars(base).items()}
    slots = [name for name in members.keys() - fields if ismemberdescriptor(members[name])]
    known = {*fields, *(name for name in members if isinstance(members[name], cached_property))}

    def parts(record: Any) -> Iterable[Any]:
        stored = vars(record) if kind.__dictoffset__ else {}
        further = [(name, part) for name, part in stored.items() if name not in known]
        further += [(name, getattr(record, name)) for name in slots if hasattr(record, name)]
        return chain([getattr(record, name) for name in fields], *further)

    return parts

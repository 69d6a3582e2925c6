"""Calls real Python on plain objects, once for each distinct tuple of arguments.

A plain object serves many lanes, and a result serves all later calls. That is right only if nobody
changes either. So each object is *admitted* before it enters a value, which gives it a
*fingerprint* of its whole content:

- Immutable objects with the same fingerprint are replaced by the first of them. A fingerprint has
  the class of each part, so 1, True and 1.0 stay apart.
- A mutable object, such as a list, must have the same fingerprint after each call as before it.
- An object with hidden state, such as a random generator, is refused, unless it is a *constant*:
  one that existed before the call, and which a pure model therefore does not change.

An iterator is the one stateful result that is accepted. It is drained at once.
"""

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import suppress
from enum import Enum
from functools import cache
from inspect import GEN_CLOSED, getgeneratorstate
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
from paxiom.model_check.explore.transition_systems.codes import MAPPINGS, record_fields
from paxiom.model_check.explore.transition_systems.columns.values import NotFollowed
from paxiom.model_check.semantics.purity.calls import poll

MAX_ITEMS = 10_000  # a longer iterator may be endless
MAX_REMEMBERED = 200_000  # objects and results
CALL_WORK = 8  # the work of a real call; one unit is about that of looking up a result

ATOMS = {NoneType, bool, int, str, bytes, NodeId, Value}
STATELESS = type, Enum, ModuleType, MethodDescriptorType, attrgetter, itemgetter
VIEWS = {name: type(getattr({}, name)()) for name in ("keys", "values", "items")}
MUTABLE_MAPPINGS = dict, Counter, OrderedDict, defaultdict
MUTABLE = {list, set, deque, *MUTABLE_MAPPINGS, *VIEWS.values()}


class TooCostly(NotFollowed):
    """The lanes have so few values in common that plain calls are faster."""


class Drained(NamedTuple):
    """The items of an iterator. As an argument, it stands for a generator of these items."""

    items: tuple[Any, ...]


class Python:
    """The admitted objects, and the results of the calls so far.

    Attributes:
        work_left: What the current evaluation may still spend.
    """

    def __init__(self, constants: Iterable[object]) -> None:
        """Each of the ``constants`` stands for its copies, since code may compare it by ``is``."""
        self.work_left = 0
        self._constants = list(constants)
        self._forget()

    def _forget(self) -> None:
        self._immutable: dict[int, Any] = {}  # by id(), which each entry keeps valid
        self._mutable: dict[int, Any] = {}
        self._first: dict[Hashable, Any] = {}  # by content
        self._results: dict[Hashable, Any] = {}
        self._slots: dict[int, int] = {}  # by id()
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

    def slot(self, key: Any) -> int:
        """Return a number that an admitted key shares with all equal keys."""
        if id(key) not in self._slots:
            self._slots[id(key)] = self._equal_slots.setdefault(key, len(self._equal_slots))
        return self._slots[id(key)]

    def call(self, operands: tuple[Any, ...], names: tuple[str, ...] = ()) -> Any:
        """Call the first operand with the others. ``names`` are the keywords of the last ones."""
        key = names, *map(id, operands)
        if key not in self._results:
            poll()
            self.spend(CALL_WORK)
            self._results[key] = self._call_unchanged(operands, names)
        return self._results[key]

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
        lent = [_generator(operand) for operand in operands if type(operand) is Drained]
        function, *arguments = (lent[0] if type(part) is Drained else part for part in operands)
        split = len(arguments) - len(names)
        result = function(*arguments[:split], **dict(zip(names, arguments[split:], strict=True)))
        if lent and (len(lent) > 1 or getgeneratorstate(lent[0]) != GEN_CLOSED):
            raise NotFollowed(
                "it passes a generator to a call that does not use it up. Pass a list"
            )
        if isinstance(result, Iterator):
            return self._drained(result)
        is_stored = function is getattr and result is getattr(*arguments)
        return self.admit(result, is_constant=is_stored)

    def _drained(self, iterator: Iterator[Any]) -> Drained:
        # A generator may change a list after it has yielded it.
        items = [(item, self._fingerprint(item)) for item in islice(iterator, MAX_ITEMS)]
        if len(items) == MAX_ITEMS or any(self._fingerprint(item) != old for item, old in items):
            raise NotFollowed("an iterator is very long, or changes its items. Write a generator")
        self.spend(len(items))
        return Drained(tuple(self.admit(item) for item, _ in items))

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
        elif parts_of := _parts_of(kind):
            parts = [self._fingerprint(part, is_constant=is_constant) for part in parts_of(value)]
            content = kind, *parts
            if kind in MUTABLE or tuple in map(type, parts):
                return content
        elif is_constant or isinstance(value, STATELESS):
            content = id(value)
        elif kind.__hash__ not in (None, object.__hash__) and kind is not float:
            attributes = self._fingerprint(object.__getstate__(value))  # its hash may omit some
            return kind, id(value), hash(value), attributes
        else:
            raise NotFollowed(
                f"it builds a {kind.__name__}, which may have hidden state. Build frozen "
                "dataclasses, tuples, lists, sets and dicts"
            )
        first = self._first.setdefault(content, value)
        self._immutable[id(first)] = first
        return id(first)


def _size(fingerprint: Hashable) -> int:
    return sum(map(_size, fingerprint), len(fingerprint)) if type(fingerprint) is tuple else 0


def _generator(drained: Drained) -> Any:
    return (item for item in drained.items)


@cache
def _parts_of(kind: Any) -> Callable[[Any], Iterable[Any]] | None:
    """Return how to list all that an object consists of, if that is known for its class."""
    if kind in (*MAPPINGS, *MUTABLE_MAPPINGS):
        return lambda mapping: chain(mapping, mapping.values())
    if kind in (tuple, frozenset, Drained, *MUTABLE):
        return iter
    if (names := record_fields(kind)) is not None:
        if hasattr(kind, "__post_init__") and kind.__dictoffset__:  # it may store more than these
            return lambda record: chain(*vars(record).items(), map(record.__getattribute__, names))
        return lambda record: [getattr(record, name) for name in names]
    getters: dict[Any, Callable[[Any], Iterable[Any]]] = {
        range: attrgetter("start", "stop", "step"),
        slice: attrgetter("start", "stop", "step"),
        super: attrgetter("__thisclass__", "__self__"),
        MethodType: lambda method: (id(method.__func__), method.__self__),
        BuiltinFunctionType: attrgetter("__qualname__", "__self__"),
        MethodWrapperType: attrgetter("__qualname__", "__self__"),
    }
    return getters.get(kind)

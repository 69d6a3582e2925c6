"""The hooks by which a copy of the user's code iterates over its sets in an order of our choice.

instrumentation.py compiles the copy. There are two orders: a check *rotates* each set to find out
whether its order matters (iteration_order.py), and a node of a cluster sorts it, so that all
replicas agree (serving/canonical_order.py).

Built-in code has no hooks. Where the copy calls ``tuple(names)``, a *stand-in* for ``tuple``
therefore puts the argument in order first.
"""

import itertools
import json
from abc import ABC, abstractmethod
from array import array
from collections import Counter, OrderedDict, UserDict, UserList, defaultdict, deque
from collections.abc import Callable, ItemsView, Iterable, Mapping, MappingView, Sized
from copy import copy
from enum import Enum
from functools import cache, partial, reduce
from graphlib import TopologicalSorter
from string import Template
from types import (
    BuiltinFunctionType,
    FunctionType,
    GenericAlias,
    MethodDescriptorType,
    MethodType,
    MethodWrapperType,
    SimpleNamespace,
    WrapperDescriptorType,
)
from typing import Any

from frozendict import frozendict

from paxiom.impl.maps import BuiltinFrozendict, Map
from paxiom.model_check.semantics.purity.instrumentation import Shape
from paxiom.model_check.semantics.purity.user_code import module_of
from paxiom.model_check.semantics.values import field_names

SETS = set, frozenset
SET_ITERATORS = set.__iter__, frozenset.__iter__
SCALARS = frozenset({str, int, float, bool, bytes, type(None)})
MEMOIZED = type(cache(len))

MAPPINGS = dict, frozendict, BuiltinFrozendict, Map, defaultdict, Counter, OrderedDict
# Callables that iterate over an argument, and whose result may reveal the order.
ITERATING_MODULES = {"itertools", "heapq", "statistics"}
ITERATING_CLASSES = {*MAPPINGS, tuple, list, deque, bytes, bytearray, array, UserDict, UserList}
ITERATING_CLASSES |= {zip, map, filter, enumerate}
# The names of those that are built in, or are methods of a library's container.
ITERATING_FUNCTIONS = {"iter", "reduce", "sum", "prod", "sumprod", "dist", "from_iterable"}
ITERATING_FUNCTIONS |= {"join", "extend", "extendleft", "update", "subtract", "writelines"}
ITERATING_FUNCTIONS |= {"fromkeys", "_make", "sort"}  # the key of sort() may be such a callable
SORTING_FUNCTIONS = {"min", "max", "sorted"}  # they break ties by iteration order
PRINTING_FUNCTIONS = {"repr", "ascii", "format", "format_map", "print"}
ORDERED_FUNCTIONS = ITERATING_FUNCTIONS | SORTING_FUNCTIONS
CONTAINER_MODULES = {"collections", "frozendict"}
# These call their first argument, and iterate over the others.
MAPPERS = {map, filter, itertools.starmap}
MAPPERS |= {itertools.filterfalse, itertools.takewhile, itertools.dropwhile}


def is_set(value: Any) -> bool:
    """Whether a value iterates in the order of its hashes, even if its class is a subclass."""
    return isinstance(value, SETS) and type(value).__iter__ in SET_ITERATORS


class SetOrder(ABC):
    """An order of the members of each set, and the hooks that impose it."""

    @abstractmethod
    def members(self, members: Any) -> Iterable[Any]:
        """Return the members of a set in this order. There are at least two."""

    @abstractmethod
    def stand_in(self, function: Any) -> Any:
        """Return the stand-in for any callable that is neither built in, a method nor a partial.

        For a library's callable, that is :meth:`library_stand_in`.
        """

    def hooks(self) -> dict[str, Callable[..., Any]]:
        """Return the hooks, by the names under which a copy calls them."""
        names = "iterable", "unpacking", "unpacking_each", "extending", "printable", "callee"
        return {f"__{name}__": getattr(self, name) for name in names}

    # Hooks.

    def iterable(self, value: Any) -> Any:
        """Return the members of a set in order, and any other value as it is."""
        return self.members(value) if is_set(value) and len(value) > 1 else value

    def unpacking(self, value: Any, shape: Shape) -> Any:
        """Order a value that is assigned to a target such as ``a, (b, c)``, and its parts."""
        parts = value if type(value) is tuple else self.iterable(value)
        if not any(shape) or not isinstance(value, Iterable):
            return parts
        is_finite = ... in shape or isinstance(value, Sized)
        parts = list(parts if is_finite else itertools.islice(parts, len(shape) + 1))
        star = shape.index(...) if ... in shape else len(shape)
        for position, inner in enumerate(shape):
            if position != star and inner and len(parts) >= len(shape) - (star < len(shape)):
                at = position if position < star else position - len(shape)
                parts[at] = self.unpacking(parts[at], inner)
        return parts

    def unpacking_each(self, values: Any, shape: Shape) -> Any:
        """Order the iterable of a loop such as ``for a, b in pairs``, and each of its items."""
        is_flat = not any(shape)
        if is_flat and isinstance(values, (ItemsView, zip, enumerate)):  # these yield only tuples
            return values
        return (
            value if is_flat and type(value) is tuple else self.unpacking(value, shape)
            for value in self.iterable(values)
        )

    def extending(self, value: Any, target: Any) -> Any:
        """Order the right side of ``target += value`` or ``|=``, if the target iterates over it."""
        return self.iterable(value) if isinstance(target, (list, deque, dict)) else value

    def printable(self, value: Any) -> Any:
        """Return a value that prints like ``value``, but shows each set within it in order."""
        return value if type(value) in SCALARS else self._printable(value, ())

    def callee(self, function: Any) -> Any:
        """Return a stand-in for ``function`` that iterates over all sets in this order."""
        kind = type(function)
        if kind is BuiltinFunctionType:
            return self.builtin_stand_in(function)
        if kind is MethodType:
            inner = self.callee(function.__func__)
            return function if inner is function.__func__ else MethodType(inner, function.__self__)
        if kind is GenericAlias:  # such as tuple[str, ...]
            return self.callee(function.__origin__)
        if kind is partial:
            return partial(self.callee(function.func), *function.args, **function.keywords)
        if kind is MethodDescriptorType or kind is WrapperDescriptorType:  # such as set.pop
            return partial(self._call_unbound, function)
        if kind is MethodWrapperType:
            if function.__name__ == "__iter__" and function.__objclass__ in SETS:
                return partial(self.iterate, iter, frozenset(function.__self__))
            is_constructor = function.__name__ == "__init__"
            is_iterating = is_constructor and function.__objclass__ in ITERATING_CLASSES
            return partial(self.iterate, function) if is_iterating else function
        return self.stand_in(function)

    # Stand-ins.

    def builtin_stand_in(self, function: Any) -> Any:
        """Return the stand-in for a built-in function or method."""
        name = function.__name__
        if name in ORDERED_FUNCTIONS:  # but the order in which a set is updated does not matter
            is_update = name == "update" and isinstance(function.__self__, set)
            return function if is_update else partial(self.iterate, function)
        if name in PRINTING_FUNCTIONS:
            return partial(self._print, function)
        if name == "pop" and isinstance(function.__self__, set):
            return partial(self.pop, function.__self__)
        if name == "__new__" and function.__self__ in ITERATING_CLASSES:
            return partial(self.iterate, function)
        return function

    def library_stand_in(self, function: Any) -> Any:
        """Return the stand-in for a class or a library's Python function, or None for none."""
        if function in (str, Template.substitute, Template.safe_substitute):
            return partial(self._print, function)
        if function is TopologicalSorter:
            return self._topological_sorter
        if function is json.dumps:  # it knows sets only through an argument such as default=list
            return lambda value, **options: function(value, **self._ordering(options, "default"))
        package = module_of(function).partition(".")[0]
        if isinstance(function, type):
            is_iterating = _constructing_class(function) in ITERATING_CLASSES
        else:
            is_iterating = package in CONTAINER_MODULES and function.__name__ in ORDERED_FUNCTIONS
        is_iterating |= package in ITERATING_MODULES and function is not itertools.repeat
        return partial(self.iterate, function) if is_iterating else None

    def iterate(self, function: Any, /, *arguments: Any, **keywords: Any) -> Any:
        """Call a library's function, and order each set over which it will iterate."""
        if keywords:
            keywords = self._ordering(keywords, "key")
        name = function.__name__
        if len(arguments) == 1 and name != "from_iterable":  # the usual case
            return function(self.iterable(arguments[0]), **keywords)
        if not arguments or (name in SORTING_FUNCTIONS and len(arguments) > 1):
            return function(*arguments, **keywords)
        first, *rest = arguments
        if function is reduce:  # do not reorder the initial value, which may be a set
            return reduce(self.callee(first), *map(self.iterable, rest[:1]), *rest[1:], **keywords)
        if name == "from_iterable":
            return function(map(self.iterable, self.iterable(first)), *rest, **keywords)
        if name == "fromkeys":  # a function, unlike a built-in method, is given its class too
            count = 2 if isinstance(function, FunctionType) else 1
            return function(*map(self.iterable, arguments[:count]), *arguments[count:], **keywords)
        first = self.callee(first) if function in MAPPERS else self.iterable(first)
        return function(first, *map(self.iterable, rest), **keywords)

    def pop(self, members: set[Any]) -> Any:
        """Stand in for ``set.pop``."""
        if not members:
            return members.pop()  # raises KeyError
        first = next(iter(self.iterable(members)))
        members.remove(first)
        return first

    def _ordering(self, keywords: dict[str, Any], name: str) -> dict[str, Any]:
        """Replace the function that a keyword gives by its stand-in."""
        return keywords | {name: self.callee(keywords[name])} if name in keywords else keywords

    def _call_unbound(self, method: Any, owner: object, /, *arguments: Any, **keywords: Any) -> Any:
        return self.callee(method.__get__(owner, type(owner)))(*arguments, **keywords)

    def _topological_sorter(self, graph: Any = None) -> TopologicalSorter[Any]:
        return TopologicalSorter({node: self.iterable(graph[node]) for node in graph or ()})

    # Texts.

    def _print(self, function: Any, /, *arguments: Any, **keywords: Any) -> Any:
        if len(arguments) == 1 and not keywords:
            return function(self.printable(arguments[0]))
        keywords = {name: self.printable(value) for name, value in keywords.items()}
        return function(*map(self.printable, arguments), **keywords)

    def _printable(self, value: Any, outer: tuple[int, ...]) -> Any:
        """``outer`` has the id() of each value around this one, since a list may contain itself."""
        if type(value) in SCALARS or id(value) in outer:
            return value
        is_ordered = is_set(value) and len(value) > 1
        before = list(self.members(value)) if is_ordered else _shown_parts(value)
        after = [self._printable(part, (*outer, id(value))) for part in before]
        if not is_ordered and all(new is old for old, new in zip(before, after, strict=True)):
            return value
        return _with_shown_parts(value, after)


def _constructing_class(cls: type) -> type:
    """Return the class whose constructor a class uses, such as tuple for a plain subclass of it."""
    return next(base for base in cls.__mro__ if {"__new__", "__init__"} & vars(base).keys())


class _PrintableSet(frozenset[Any]):
    """A set whose text has its members in a given order."""

    __slots__ = ("order", "template")
    order: list[Any]
    template: str

    def __iter__(self) -> Any:
        return iter(self.order)

    def __repr__(self) -> str:
        return self.template % ", ".join(map(repr, self.order))


def _shown_parts(value: Any) -> list[Any]:
    """Return the values that the standard text of a value includes."""
    kind: type = type(value)
    if isinstance(value, Enum):
        return [value._value_]
    if isinstance(value, BaseException):
        return list(value.args)
    if names := field_names(kind):
        return [getattr(value, name, None) for name in names]
    if kind is SimpleNamespace:
        return list(vars(value).values())
    if kind in MAPPINGS:
        return list(value.items())
    is_view = isinstance(value, MappingView) and kind.__module__ == "builtins"
    is_sequence = kind in (tuple, list, deque) or (
        isinstance(value, tuple) and hasattr(kind, "_make")
    )
    return list(value) if is_view or is_sequence or is_set(value) else []


def _with_shown_parts(value: Any, parts: list[Any]) -> Any:
    """Return a value like ``value``, with other results of :func:`_shown_parts`."""
    kind: Any = type(value)
    if isinstance(value, Enum):
        return _Text(value, repr(value).replace(repr(value._value_), repr(parts[0])))
    if is_set(value):
        if kind.__repr__ not in (set.__repr__, frozenset.__repr__):
            return value
        members = _PrintableSet(value)
        members.order = parts
        members.template = "{%s}" if kind is set else f"{kind.__name__}({{%s}})"
        return members
    if isinstance(value, BaseException):
        error = kind.__new__(kind, *parts)
        error.args = tuple(parts)
        vars(error).update(vars(value))
        return error
    if field_names(kind) or kind is SimpleNamespace:
        record = copy(value)
        for name, part in zip(field_names(kind) or vars(value), parts, strict=True):
            object.__setattr__(record, name, part)
        return record
    if isinstance(value, MappingView):
        return _Text(None, f"{kind.__name__}({parts})")
    if isinstance(value, Mapping):
        factory = [value.default_factory] if isinstance(value, defaultdict) else []
        return kind(*factory, dict(parts))
    if kind is deque:
        return deque(parts, value.maxlen)
    return kind._make(parts) if hasattr(kind, "_make") else kind(parts)


class _Text:
    """Has a given ``repr``, and otherwise the text of ``original``, unless that is None."""

    def __init__(self, original: object, text: str) -> None:
        self.original = original
        self.text = text

    def __repr__(self) -> str:
        return self.text

    def __str__(self) -> str:
        return self.text if self.original is None else str(self.original)

    def __format__(self, specification: str) -> str:
        return format(str(self), specification)

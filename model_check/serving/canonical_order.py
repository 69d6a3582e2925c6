"""Make a service iterate over each set in sorted order, so that all replicas agree.

Python orders a set by the hashes of its members and by its history, and both differ between
processes. So this method would sell another seat when a node replays its log::

    def apply(self, free, buyer):
        seat = next(iter(free))
        return free - {seat}, seat

:func:`install` gives it the hooks of set_order.py, and it then sells the least seat. A check only
calls a copy with hooks. A node makes that copy the code of the function itself, because much of a
service is not called by the service: the codec calls ``__post_init__``, ``sorted`` calls
``__lt__``, and a library's decorator calls what it wraps. The rest of the process sees sorted sets
in those functions too. That is an order which Python could have chosen.
"""

import ast
import linecache
import sys
import threading
from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import partial
from itertools import pairwise, starmap
from operator import attrgetter, eq, ne
from types import CodeType, FunctionType
from typing import Any
from weakref import ref

from paxiom.impl.maps import sort_key
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.imports import is_installed
from paxiom.model_check.semantics.purity.dependencies import describe, variables_of
from paxiom.model_check.semantics.purity.instrumentation import (
    TEMPORARY,
    HookInserter,
    code_with_hooks,
)
from paxiom.model_check.semantics.purity.set_order import (
    ORDERED_FUNCTIONS,
    PRINTING_FUNCTIONS,
    SORTING_FUNCTIONS,
    SetOrder,
    is_set,
)
from paxiom.model_check.semantics.purity.user_code import (
    definition,
    definitions_of,
    is_user_defined,
    module_of,
    nested_code,
)
from paxiom.model_check.semantics.values import is_generated

# Python orders values as sort_key does, if all their classes are in one of these sets.
NUMBERS: set[type] = {int, bool, float}
NATIVELY_ORDERED: tuple[set[type], ...] = NUMBERS, {str}, {bytes}
PLAIN_FUNCTIONS = {"len", "isinstance", "range", "int", "abs", "set", "frozenset", "next", "super"}
PLAIN_METHODS = {name for kind in (str, list, dict, set) for name in dir(kind) if name[0] != "_"}
PLAIN_METHODS -= {"pop", *ORDERED_FUNCTIONS, *PRINTING_FUNCTIONS}
MAX_OBJECT_DEPTH = 3  # how far the attributes of objects are followed, since they may form a cycle
REMEMBERED_SIZE = 32  # the order of a smaller frozenset is not worth a cache entry


class _Thread(threading.local):
    """If a set cannot be ordered, an operation must fail. The application's own call must not."""

    is_in_operation = False


thread = _Thread()

# --- the order ----------------------------------------------------------------------------------


def in_order(members: Iterable[Any]) -> list[Any]:
    """Sort distinct values as the keys of a Map, or raise TypeError if they have no order."""
    values = list(members)
    keys = _native_keys(values)
    if keys is values:
        return sorted(values)
    if keys is None:
        keys = _general_keys(values)
    positions = sorted(range(len(values)), key=keys.__getitem__)
    if any(starmap(eq, pairwise(map(keys.__getitem__, positions)))):
        raise TypeError(
            "the members of a set differ only in their identity, so replicas cannot agree on its "
            "order: use a list, or a dict"
        )
    return list(map(values.__getitem__, positions))


def _is_natively_ordered(values: Any) -> bool:
    """Whether ``<`` is a total order of the values, which agrees with ``sort_key``."""
    kinds = set(map(type, values))
    if kinds == {tuple} and len(set(map(len, values))) == 1:
        return all(map(_is_natively_ordered, zip(*values, strict=True)))
    has_nan = float in kinds and any(map(ne, values, values))
    return any(kinds <= group for group in NATIVELY_ORDERED) and not has_nan


def _native_keys(values: list[Any]) -> list[Any] | None:
    """Return keys that give the order of ``sort_key`` several times as fast, if there are any."""
    if _is_natively_ordered(values):
        return values
    kind: Any = type(values[0])
    is_record = kind.__bases__ == (object,) and is_generated(kind.__eq__) and is_dataclass(kind)
    names = [field.name for field in fields(kind) if field.compare] if is_record else []
    if not names or len(set(map(type, values))) > 1:
        return None
    columns = [list(map(attrgetter(name), values)) for name in names]
    return list(zip(*columns, strict=True)) if all(map(_is_natively_ordered, columns)) else None


def _general_keys(values: list[Any]) -> list[Any]:
    """Return a sort key for each value. The choice of the keys depends only on the values."""
    try:
        return list(map(sort_key, values))
    except TypeError, RecursionError:
        return [_general_key(value, MAX_OBJECT_DEPTH) for value in values]


def _general_key(value: Any, depth: int) -> tuple[Any, ...]:
    """Order what no Map has as a key, but a temporary set may hold, such as dates and objects."""
    kind: Any = type(value)
    if isinstance(value, (str, bytes, int, float, Enum)):
        return kind.__name__, ascii(value.name if isinstance(value, Enum) else value)
    if isinstance(value, (type, FunctionType)):
        return kind.__name__, value.__qualname__
    if not depth:
        return kind.__name__, ""
    key = partial(_general_key, depth=depth if kind in (tuple, frozenset) else depth - 1)
    if isinstance(value, (tuple, list)):
        parts = list(map(key, value))
    elif is_set(value) or isinstance(value, Mapping):
        parts = sorted(map(key, value.items() if isinstance(value, Mapping) else value))
    elif is_dataclass(kind) or kind.__repr__ is object.__repr__:
        parts = [key(part) for _, part in sorted(variables_of(value).items())]
    else:
        return kind.__name__, repr(value)
    return kind.__name__, "", *parts


class _Canonical(SetOrder):
    """The sorted order. The user's functions need no stand-ins, since they have the hooks."""

    def __init__(self) -> None:
        # All of these are keyed by id(). An entry keeps its key alive, or ends with it.
        self.sorted: dict[int, tuple[ref[Any], list[Any]]] = {}  # for frozensets
        self.to_pop: dict[int, tuple[ref[Any], list[Any]]] = {}  # for sets, in reverse order
        self.settled: dict[int, CodeType] = {}  # the user's code that has hooks, or needs none
        self.libraries: dict[int, CodeType] = {}  # other code that needs no stand-in
        self.stand_ins: dict[int, tuple[type, Any]] = {}  # for classes
        self.sources: dict[str, str] = {}  # the user's files, as they were at the last admission

    def __reduce__(self) -> str:
        return "CANONICAL"

    def members(self, members: Any) -> list[Any]:
        if known := self.sorted.get(id(members)):
            return known[1]
        try:
            ordered = in_order(members)
        except TypeError:
            if thread.is_in_operation:
                raise
            return list(members)
        if isinstance(members, frozenset) and len(members) >= REMEMBERED_SIZE:
            _remember(self.sorted, members, ordered)
        return ordered

    def stand_in(self, function: Any) -> Any:
        if type(function) is FunctionType:
            key = id(function.__code__)
            if key in self.settled or key in self.libraries:
                return function
            return self.library_stand_in(function) or self._settle(function)
        if not isinstance(function, type):
            return function
        if known := self.stand_ins.get(id(function)):
            return known[1]
        stand_in = self.library_stand_in(function) or function
        if "<locals>" not in function.__qualname__:  # each operation might define another
            self.stand_ins[id(function)] = function, stand_in
        return stand_in

    def _settle(self, function: FunctionType) -> FunctionType:
        """Add hooks to a function that the scan has missed, such as ``globals()[name]``."""
        if thread.is_in_operation:
            if module_of(function) in self.sources or is_user_defined(function):
                self.add_hooks(function)
            else:
                self.libraries[id(function.__code__)] = function.__code__
        return function

    def iterate(self, function: Any, /, *arguments: Any, **keywords: Any) -> Any:
        if len(arguments) == 1 and is_set(members := arguments[0]):  # can the sort be avoided?
            if function is sum and set(map(type, members)) <= {int, bool} and not keywords:
                return sum(members)
            is_sorting = function.__name__ in SORTING_FUNCTIONS and keywords.get("key") is None
            if is_sorting and _is_natively_ordered(members):
                return function(members, **keywords)
            is_unsorted = len(members) >= REMEMBERED_SIZE and id(members) not in self.sorted
            if function is iter and is_unsorted and (keys := _native_keys(values := list(members))):
                return self._from_least(frozenset(members), values[keys.index(min(keys))])
        return super().iterate(function, *arguments, **keywords)

    def _from_least(self, members: frozenset[Any], least: Any) -> Iterator[Any]:
        """Sort only if the caller wants more than ``next(iter(members))``."""
        yield least
        yield from self.members(members)[1:]

    def pop(self, members: set[Any]) -> Any:
        """Pop the least member, but a later addition only after the earlier members.

        A loop that empties a set thus does not search the whole set for each member.
        """
        if not members:
            return members.pop()  # raises KeyError
        _, pending = self.to_pop.get(id(members)) or _remember(self.to_pop, members, [])
        while pending and pending[-1] not in members:
            pending.pop()
        if not pending:
            pending += reversed(self.members(members))
        members.remove(pending[-1])
        return pending.pop()

    def add_hooks(self, function: FunctionType) -> None:
        """Replace the code of a function by its copy, or raise RefusedError."""
        code = function.__code__
        if id(code) in self.settled:
            return
        if not _needs_no_source(function):
            function.__globals__.update(self.hooks())
            code = function.__code__ = _copy_of(function, self.sources.get(module_of(function), ""))
        self.settled.update((id(nested), nested) for nested in nested_code(code))


CANONICAL = _Canonical()


def _remember(table: dict[int, Any], members: Any, order: list[Any]) -> tuple[Any, list[Any]]:
    """Add an entry that lasts as long as a set."""
    key = id(members)
    table[key] = entry = ref(members, lambda _: table.pop(key, None)), order
    return entry


# --- installing the hooks -----------------------------------------------------------------------


class _FewerHooks(HookInserter):
    """Leaves out the hook of a common call that needs no stand-in, such as ``table.get(key)``.

    If such a name is the user's, the scan finds that function, which then has hooks of its own.
    """

    def hooked(self, node: ast.AST) -> ast.AST:
        match node:
            case ast.Call(ast.Name(name)) if name in PLAIN_FUNCTIONS:
                return node
            case ast.Call(ast.Attribute(_, name)) if name in PLAIN_METHODS:
                return node
            case _:
                return super().hooked(node)


def read_sources(packages: Container[str]) -> None:
    """Read the files that are in ``packages`` or not installed, so that no later edit counts."""
    CANONICAL.libraries.clear()
    for name, module in list(sys.modules.items()):
        file = getattr(module, "__dict__", {}).get("__file__")
        if name.partition(".")[0] == "paxiom":
            continue
        if isinstance(file, str) and (name.partition(".")[0] in packages or not is_installed(file)):
            linecache.checkcache(file)
            CANONICAL.sources[name] = "".join(linecache.getlines(file, vars(module)))


def install(functions: Iterable[FunctionType], *, is_required: bool) -> None:
    """Give the hooks to some of the user's functions.

    Raises:
        RefusedError: The hooks are required, and a function has no source.
    """
    for function in functions:
        with suppress(*(() if is_required else (RefusedError,))):
            CANONICAL.add_hooks(function)


def has_hooks(function: Callable[..., Any]) -> bool:
    """Whether :func:`install` has dealt with a function."""
    return id(getattr(function, "__code__", None)) in CANONICAL.settled


def _needs_no_source(function: FunctionType) -> bool:
    """Whether Python or a library has written a function, such as a wrapper or ``__eq__``."""
    code = function.__code__
    return code.co_name == "__annotate__" or (
        code.co_filename.startswith("<")
        and (
            is_generated(function)
            or code.co_filename.startswith("<attrs")
            or module_of(function).startswith("namedtuple_")
            or hasattr(function, "__wrapped__")
        )
    )


def _copy_of(function: FunctionType, source: str) -> CodeType:
    code = function.__code__
    is_from_module = source and code.co_filename == function.__globals__.get("__file__")
    node = definition(code, definitions_of(source)) if is_from_module else definition(code)
    if node:
        with suppress(SyntaxError):  # an edit has added a nonlocal
            copy = code_with_hooks(code, node, _FewerHooks(), (), code.co_filename)
            new_names = _names(copy) - _names(code) - {*CANONICAL.hooks(), TEMPORARY}
            if copy.co_freevars == code.co_freevars and not new_names:
                return copy
    raise RefusedError(
        f"the source of {describe(function)} cannot be read, or has changed since it was imported. "
        "A node needs it to put the sets of that function in order: define it in a .py file, or "
        "restart the process"
    )


def _names(code: CodeType) -> set[str]:
    return {*code.co_names, *code.co_varnames, *code.co_cellvars}

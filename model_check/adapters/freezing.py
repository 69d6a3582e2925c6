"""Freeze mutable object graphs into values that the checker can compare, rename and print.

Thawing a frozen value builds a new graph that behaves like the original. A second reference to a
mutable object is frozen as the path to the first, so aliases and cycles survive. An object that
cannot be rebuilt is rejected with its path.
"""

import datetime as dt
import io
import logging
import re
import socket
import threading
from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, make_dataclass
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from functools import cache, partial
from keyword import iskeyword
from pathlib import PurePath
from pkgutil import resolve_name
from types import (
    AsyncGeneratorType,
    BuiltinFunctionType,
    CoroutineType,
    FunctionType,
    MemberDescriptorType,
    MethodDescriptorType,
    MethodType,
    ModuleType,
    NoneType,
    SimpleNamespace,
)
from typing import Any, ClassVar, NamedTuple, NoReturn, cast
from uuid import UUID

from frozendict import frozendict

from paxiom.impl.names import NodeId, Value
from paxiom.model_check.adapters.clock import Instant, RelativeTime
from paxiom.model_check.adapters.reordering import ReorderedDict, ReorderedFrozenSet, ReorderedSet
from paxiom.model_check.semantics.adapter import AdapterError
from paxiom.model_check.semantics.purity.calls import describe_error
from paxiom.model_check.semantics.purity.iteration_order import MEMOIZED
from paxiom.model_check.semantics.values import HashedOnce, difference, field_names

Path = tuple[Hashable, ...]  # the name of the root, then attribute names and (key,) for each index

MAX_INTERNED = 1 << 18
IMMUTABLE_TYPE = 1 << 8  # the flag of classes that are implemented in C
MEMBER = "<member>"  # in a path, stands for a member of a set or a key of a dict
ATOMS = frozenset({NoneType, bool, int, float, str, bytes, NodeId, Value})
SCALARS = (int, float, complex, str, bytes, range, re.Pattern, Decimal, Fraction, UUID, PurePath)
DATES = (dt.date, dt.time, dt.timedelta)
CODE = (type, ModuleType, MethodDescriptorType, MEMOIZED, logging.Logger)
LOCK, RLOCK = type(threading.Lock()), type(threading.RLock())
REMEDIES: dict[Any, str] = {
    socket.socket: "replace the transport by one that calls Node.send",
    threading.Thread: "disable the thread, and do its work in fire()",
    io.IOBase: "replace the storage by one that calls Node.persist, or use a logger",
    Iterator | CoroutineType | AsyncGeneratorType: "keep its progress in attributes instead",
    object: "replace it by a Python object or, if it never changes, list it in constants=",
}


# --- frozen values -------------------------------------------------------------------------------


class List(tuple[Any, ...]):
    """A frozen list."""

    __slots__ = ()
    _make: Any = classmethod(tuple.__new__)  # lets symmetry reduction rebuild it


class Set(frozenset[Any]):
    """A frozen set."""

    __slots__ = ()
    _make: Any = classmethod(frozenset.__new__)


class Dict(dict[Any, Any]):
    """A frozen dict, whose order is significant."""

    __slots__ = ()

    def __hash__(self) -> int:  # type: ignore[override]
        return hash((*self.items(),))

    def __eq__(self, other: object) -> bool:
        return type(other) is Dict and [*self.items()] == [*other.items()]

    def __ne__(self, other: object) -> bool:
        return not self == other


@dataclass(frozen=True, slots=True)
class Alias:
    """A reference to the object that is also at ``path``."""

    path: Path

    def __str__(self) -> str:
        root, *steps = self.path
        return str(root) + "".join(
            f"[{each[0]!r}]" if isinstance(each, tuple) else f".{_unmangled(str(each))}"
            for each in steps
        )


@dataclass(frozen=True, slots=True)
class Constant:
    """A reference to a function, a class, or another object that does not belong to the node."""

    name: str

    def __str__(self) -> str:
        return self.name


@dataclass(frozen=True, slots=True)
class Method:
    """A frozen bound method. A built-in method is identified by its name."""

    owner: Any
    function: Constant | str


class Record(HashedOnce):
    """A frozen instance. Each class and sequence of attributes has its own dataclass."""

    __slots__ = ()
    __layout__: ClassVar[tuple[Any, tuple[str, ...]]]  # the arguments of record_class()
    __hash__ = HashedOnce.__hash__

    def __eq__(self, other: object) -> bool:
        """Compare strictly: an attribute may well be 0 in one state and False in another."""
        return self is other or (
            type(self) is type(other)
            and hash(self) == hash(other)
            and _parts(self) == _parts(other)
            and not difference(self, other)
        )

    def __reduce__(self) -> tuple[Any, ...]:
        return _record, (*self.__layout__, _parts(self))


def _parts(record: Any) -> list[Any]:
    return [getattr(record, name) for name in record.__match_args__]


def _record(kind: type | str, attributes: tuple[str, ...], parts: Iterable[Any]) -> Any:
    return record_class(kind, attributes)(*parts)


def _unmangled(attribute: str) -> str:
    """Return a private name as its class spells it, without the leading underscores."""
    return re.sub(r"^(_[^_]\w*?)?__+(?=.)", "", attribute)


@cache
def record_class(kind: type | str, attributes: tuple[str, ...]) -> Any:
    """Return the dataclass for instances of ``kind``, or for dicts whose "type" is ``kind``."""
    names = list[str]()
    for attribute in attributes:
        name = re.sub(
            r"\W|^(?=\d)|^$", "_", _unmangled(attribute.removeprefix("$")), flags=re.ASCII
        )
        while name in names or iskeyword(name) or hasattr(Record, name):
            name += "_"
        names.append(name)
    if isinstance(kind, str):
        del names[attributes.index("type")]
    return make_dataclass(
        kind if isinstance(kind, str) else kind.__name__,
        names,
        bases=(Record,),
        namespace={"__layout__": (kind, attributes)},
        frozen=True,
        slots=True,
        eq=False,
    )


# --- the contents of built-in classes ------------------------------------------------------------


class Builtin(NamedTuple):
    """How to read the contents of a built-in class, and how to put them into a new instance."""

    read: Callable[[Any], dict[str, Any]]
    fill: Callable[..., object]


def _fill_ordered(target: Any, items: Iterable[tuple[Any, Any]]) -> None:
    for key, value in items:
        OrderedDict.__setitem__(target, key, value)


def _fill_partial(target: Any, func: Any, args: Any, keywords: Any) -> None:
    target.__setstate__((func, args, keywords, None))


BUILTINS: dict[Any, Builtin] = {
    object: Builtin(lambda _: {}, lambda _: None),
    SimpleNamespace: Builtin(lambda _: {}, lambda _: None),
    list: Builtin(lambda it: {"$items": list.copy(it)}, list.extend),
    set: Builtin(lambda it: {"$items": set(it)}, set.update),
    dict: Builtin(lambda it: {"$items": dict(dict.items(it))}, dict.update),
    bytearray: Builtin(lambda it: {"$items": bytes(it)}, bytearray.extend),
    deque: Builtin(lambda it: {"$items": [*it], "$maxlen": it.maxlen}, deque.__init__),
    OrderedDict: Builtin(lambda it: {"$items": [*OrderedDict.items(it)]}, _fill_ordered),
    defaultdict: Builtin(
        lambda it: {"$default_factory": it.default_factory, "$items": dict(dict.items(it))},
        defaultdict.__init__,
    ),
    partial: Builtin(
        lambda it: {"$func": it.func, "$args": it.args, "$keywords": it.keywords}, _fill_partial
    ),
    BaseException: Builtin(
        lambda it: {"$args": it.args}, lambda it, args: BaseException.__init__(it, *args)
    ),
    LOCK: Builtin(lambda it: {"$locked": it.locked()}, lambda it, locked: locked and it.acquire()),
    RLOCK: Builtin(
        lambda it: {"$count": int(repr(it).partition("count=")[2].split()[0])},
        lambda it, count: [it.acquire() for _ in range(count)],
    ),
}


class Layout(NamedTuple):
    """Where the instances of a class keep their state."""

    base: Any  # the nearest base class that is implemented in C
    builtin: Builtin | None  # None if the contents of ``base`` cannot be read
    slots: tuple[str, ...]
    is_frozen: bool  # whether it is a frozen dataclass


def _layout(kind: type) -> Layout:
    """Return the layout of a class."""
    own = list[type]()
    for each in kind.__mro__:
        if each.__flags__ & IMMUTABLE_TYPE or type(vars(each).get("__new__")) is type(len):
            break
        own.append(each)
    base = kind.__mro__[len(own)]
    own += [each for each in kind.__mro__[len(own) :] if "__slots__" in vars(each)]
    slots = (n for each in own for n, x in vars(each).items() if type(x) is MemberDescriptorType)
    builtin = BUILTINS.get(BaseException if issubclass(base, BaseException) else base)
    parameters = getattr(kind, "__dataclass_params__", None)
    is_frozen = bool(parameters and parameters.frozen and parameters.eq and base is object)
    return Layout(
        base, None if issubclass(kind, threading.Thread) else builtin, (*slots,), is_frozen
    )


layout: Callable[[type], Layout] = cache(_layout)


def attributes_of(value: object) -> dict[str, Any]:
    """Return the attributes in the ``__dict__`` and the slots of an instance."""
    kind: type = type(value)
    found = dict(vars(value)) if kind.__dictoffset__ else {}
    for name in layout(kind).slots:
        with suppress(AttributeError):  # the slot is empty
            found[name] = object.__getattribute__(value, name)
    return found


def captured_by(function: FunctionType) -> list[Any]:
    """Return the values in a function's closure, and its default arguments."""
    values = [*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()]
    for cell in function.__closure__ or ():
        with suppress(ValueError):  # the cell is empty
            values.append(cell.cell_contents)
    return values


def _instance(kind: Any, attributes: dict[str, Any], made: Any = None) -> Any:
    """Set the attributes of ``made`` or of a new instance, without running code of its class."""
    made = object.__new__(kind) if made is None else made
    for name in layout(kind).slots:
        if name in attributes:
            object.__setattr__(made, name, attributes.pop(name))
    if attributes:
        vars(made).update(attributes)
    return made


def _reject(path: Path, what: str, remedy: str) -> NoReturn:
    raise AdapterError(f"{Alias(path)} is {what}, which cannot be stored in a state: {remedy}")


def _failure(verb: str, root: str, error: Exception) -> AdapterError:
    """Return the error for an unexpected exception, which must not count as the node's own."""
    return AdapterError(
        f"cannot {verb} {root} ({describe_error(error)}): replace deeply nested or unusual objects "
        "by plain ones, or list them in constants="
    )


# --- freezing and thawing ------------------------------------------------------------------------


class Freezer:
    """Freezes and thaws the nodes of one protocol, and their messages and records.

    Attributes:
        classes: The classes of the instances that were frozen. The caller may empty it.
        has_clamped: Whether a time was older than the horizon. The caller may reset it.
    """

    def __init__(
        self,
        values: Iterable[type],
        variables: dict[int, tuple[Any, str]],
        *,
        dict_order: bool,
        horizon: float,
    ) -> None:
        """``variables`` names, by id(), the objects that class and module variables refer to."""
        self.classes: set[type] = set()
        self.has_clamped = False
        self._values, self._variables, self._horizon = tuple(values), variables, horizon
        self._dict: Any = Dict if dict_order else frozendict
        self._constants: dict[Hashable, Constant] = {}
        self._objects: dict[str, Any] = {}  # by the name of their constant
        self._interned: dict[Hashable, tuple[Any, Any]] = {}

    def constant(self, value: object, name: str = "", key: Hashable = None) -> Constant:
        """Freeze ``value`` by reference from now on. Objects with the same ``key`` are equal."""
        if (key := id(value) if key is None else key) not in self._constants:
            name = name or getattr(value, "__qualname__", "") or type(value).__name__
            while name in self._objects:
                name += "'"
            self._constants[key], self._objects[name] = Constant(name), value
        return self._constants[key]

    def constants(self) -> dict[int, Any]:
        """Return the objects that messages refer to rather than copy, as a memo for deepcopy."""
        return {
            id(each): each
            for each in self._objects.values()
            if id(each) in self._constants or type(each) is object
        }

    def freeze(self, value: object, root: str = "self") -> Any:
        """Freeze a node, or a "message" or "record". A message with a "type" is named after it."""
        try:
            return self._freeze_root(value, root)
        except AdapterError:
            raise
        except Exception as error:
            raise _failure("store", root, error) from error

    def _freeze_root(self, value: object, root: str) -> Any:
        path, seen = (root,), dict[int, tuple[Path, object]]()
        if (
            root == "message"
            and type(value) in (dict, ReorderedDict)
            and type((items := dict(dict.items(cast("Any", value)))).get("type")) is str
            and all(type(key) is str for key in items)
        ):
            seen[id(value)] = path, value
            items = items if self._dict is Dict else dict(sorted(items.items()))
            record = record_class(items["type"], tuple(items))
            del items["type"]
            return self._intern(record, self._attributes(items, path, seen), lambda x: record(*x))
        return self._freeze(value, path, seen)

    def _intern(self, kind: object, parts: list[Any], make: Callable[[Any], Any]) -> Any:
        """Share equal values, which then are hashed once and compared in constant time."""
        key = (kind, *[x if type(x) in ATOMS else id(x) for x in parts], *map(type, parts))
        if (found := self._interned.get(key)) is None:
            if len(self._interned) >= MAX_INTERNED:
                self._interned.clear()
            found = self._interned[key] = make(parts), parts  # the parts keep their ids valid
        return found[0]

    def _attributes(self, attributes: dict[str, Any], path: Path, seen: Any) -> list[Any]:
        return [
            x if type(x) in ATOMS else self._freeze(x, (*path, name), seen)
            for name, x in attributes.items()
        ]

    def _freeze(self, value: Any, path: Path, seen: dict[int, tuple[Path, object]]) -> Any:
        kind = getattr(type(value), "__stands_for__", type(value))
        if kind in ATOMS:
            return value
        if constant := self._constants.get(id(value)):
            return constant
        if kind is tuple or kind is frozenset:
            return self._collection(kind, value, path, seen)
        if id(value) in self._variables and (path[0] == "self" or kind is object):
            return self.constant(*self._variables[id(value)], key=("variable", id(value)))
        if kind not in (list, set, dict):
            if (frozen := self._immutable(value, path, seen)) is not None:
                return frozen
            if isinstance(value, self._values):
                return self._instance(value, path, seen)
        if id(value) in seen:
            return self._intern(Alias, [*seen[id(value)][0]], lambda steps: Alias((*steps,)))
        if MEMBER in path:
            remedy = "if its instances never change, list the class in values="
            _reject(path, f"a mutable {kind.__qualname__} in a set or a key", remedy)
        seen[id(value)] = path, value
        if kind in (list, set, dict):
            return self._collection(kind, value, path, seen)
        return self._instance(value, path, seen)

    def _collection(self, kind: Any, value: Any, path: Path, seen: Any) -> Any:
        freeze = self._freeze
        if issubclass(kind, dict | frozendict):
            parts = list[Any]()
            for key, x in dict.items(value) if kind is dict else value.items():
                frozen = key if type(key) in ATOMS else freeze(key, (*path, MEMBER), seen)
                parts += frozen, x if type(x) in ATOMS else freeze(x, (*path, (frozen,)), seen)
            make = self._dict
            return self._intern(dict, parts, lambda x: make(zip(x[::2], x[1::2], strict=True)))
        if kind is set or kind is frozenset:
            parts = [freeze(x, (*path, MEMBER), seen) for x in kind.__iter__(value)]
            return self._intern(kind, sorted(parts, key=hash), Set if kind is set else kind)
        parts = [
            x if type(x) in ATOMS else freeze(x, (*path, (index,)), seen)
            for index, x in enumerate(value)
        ]
        return self._intern(kind, parts, List if kind is list else getattr(kind, "_make", tuple))

    def _immutable(self, value: Any, path: Path, seen: Any) -> Any:
        """Freeze a value whose identity does not matter; return None for any other."""
        kind: Any = type(value)
        if isinstance(value, Instant):
            if path[0] != "self":
                _reject(path, "a time on this node's clock", "send or persist a duration instead")
            time = RelativeTime.of(value, self._horizon)
            self.has_clamped |= time != RelativeTime.of(value, float("inf"))
            return self._intern(RelativeTime, [time.seconds, time.is_deadline], lambda _: time)
        if isinstance(value, Enum) or (
            isinstance(value, SCALARS + DATES) and not getattr(value, "__dict__", None)
        ):
            return value
        if callable(value) or isinstance(value, CODE):
            return self._code(value, path, seen)
        if isinstance(value, tuple) and hasattr(kind, "_make") and not attributes_of(value):
            return self._collection(kind, value, path, seen)
        if kind is frozendict:
            parts = [self._collection(kind, value, path, seen)]
            return self._intern(kind, parts, partial(_record, kind, ("$items",)))
        if layout(kind).is_frozen and (own := attributes_of(value)).keys() == {*field_names(kind)}:
            self.classes.add(kind)
            own = {name: own[name] for name in field_names(kind)}
            parts = self._attributes(own, path, seen)
            return self._intern(
                kind, parts, lambda x: _instance(kind, dict(zip(own, x, strict=True)))
            )
        return None

    def _code(self, value: Any, path: Path, seen: Any) -> Constant | Method | None:
        """Freeze a function, a class or a method; return None for a callable instance."""
        owner = getattr(value, "__self__", None) if type(value) in (MethodType, type(len)) else None
        if owner is not None and not isinstance(owner, ModuleType):
            if isinstance(value, BuiltinFunctionType):
                function: Any = value.__name__
            elif id(value.__func__) not in self._constants and any(
                value.__func__ is each
                for kind in type(owner).__mro__
                for each in vars(kind).values()
            ):
                function = self.constant(value.__func__)
            else:
                function = self._freeze(value.__func__, path, seen)
            parts = [self._freeze(owner, (*path, "__self__"), seen), function]
            method: Method = self._intern(Method, parts, lambda x: Method(*x))
            return method
        if isinstance(value, FunctionType):
            with suppress(ImportError, AttributeError, ValueError):
                if resolve_name(f"{value.__module__}:{value.__qualname__}") is value:
                    return self.constant(value)
            # A nested function is created again in each run, so identify it by its contents.
            parts = [*captured_by(value), *vars(value).values()]
            for each in parts:
                if not (
                    each is None
                    or each is value
                    or id(each) in self._constants
                    or id(each) in self._variables
                    or isinstance(each, (FunctionType, *CODE))
                ):
                    remedy = "use a bound method or functools.partial"
                    _reject(path, f"a closure over a {type(each).__qualname__}", remedy)
            captured = [self._freeze(each, path, seen) for each in parts if each is not value]
            name = f"{value.__qualname__}:{value.__code__.co_firstlineno}"
            return self.constant(value, name, key=(id(value.__code__), *captured))
        if isinstance(value, (BuiltinFunctionType, *CODE)):
            return self.constant(value, value.name if isinstance(value, logging.Logger) else "")
        return None

    def _instance(self, value: Any, path: Path, seen: Any) -> Any:
        kind: type = type(value)
        if (builtin := layout(kind).builtin) is None:
            remedy = next(text for kinds, text in REMEDIES.items() if isinstance(value, kinds))
            _reject(path, f"a {kind.__qualname__}", remedy)
        self.classes.add(kind)
        own = builtin.read(value) | attributes_of(value)
        record = record_class(kind, tuple(own))
        return self._intern(record, self._attributes(own, path, seen), lambda x: record(*x))

    def thaw(self, value: Any, root: str = "self", *, reorder: bool = False) -> Any:
        """Build new objects. With ``reorder``, sets iterate as the current rotation dictates."""
        if type(value) in ATOMS:
            return value
        try:
            return Thawing(self._objects, reorder=reorder).thaw(value, (root,))
        except Exception as error:
            raise _failure("restore", root, error) from error


class Thawing:
    """Builds one object graph."""

    def __init__(self, constants: dict[str, Any], *, reorder: bool) -> None:
        self._constants, self._reorder = constants, reorder
        self._made: dict[Path, Any] = {}  # an object is entered before its parts, for cycles

    def thaw(self, value: Any, path: Path) -> Any:
        """Return the object for a frozen value."""
        match value:
            case Record():
                return self._record(value, path)
            case tuple() | frozenset() | Dict() | frozendict():
                return self._collection(value, path)
            case Constant(name):
                return self._constants[name]
            case Alias(target):
                return self._made[target]
            case RelativeTime():
                return value.instant()
            case Method(owner, function):
                owner = self.thaw(owner, (*path, "__self__"))
                if isinstance(function, str):
                    return getattr(owner, function)
                return MethodType(self.thaw(function, path), owner)
            case _ if layout(type(value)).is_frozen:
                return _instance(type(value), self._attributes(attributes_of(value).items(), path))
            case _:
                return value

    def _attributes(self, frozen: Iterable[tuple[str, Any]], path: Path) -> dict[str, Any]:
        return {name: x if type(x) in ATOMS else self.thaw(x, (*path, name)) for name, x in frozen}

    def _collection(self, value: Any, path: Path) -> Any:
        kind, thaw = type(value), self.thaw
        if isinstance(value, tuple):
            made: Any = self._made.setdefault(path, []) if kind is List else []
            made += [
                x if type(x) in ATOMS else thaw(x, (*path, (index,)))
                for index, x in enumerate(value)
            ]
            return made if kind is List else getattr(kind, "_make", tuple)(made)
        if isinstance(value, frozenset):
            members = [x if type(x) in ATOMS else thaw(x, (*path, MEMBER)) for x in value]
            kinds = (ReorderedFrozenSet, ReorderedSet) if self._reorder else (frozenset, set)
            made = self._made[path] = kinds[kind is Set](members)
            return made
        made = self._made[path] = ReorderedDict() if self._reorder and kind is not Dict else {}
        for key, x in value.items():
            thawed = key if type(key) in ATOMS else thaw(key, (*path, MEMBER))
            made[thawed] = x if type(x) in ATOMS else thaw(x, (*path, (key,)))
        return made

    def _record(self, record: Record, path: Path) -> Any:
        (kind, names), parts = record.__layout__, _parts(record)
        if kind is frozendict:
            return frozendict(self.thaw(parts[0], path))
        if isinstance(kind, str):
            parts.insert(names.index("type"), kind)
            message = self._made[path] = {}
            message.update(self._attributes(zip(names, parts, strict=True), path))
            return message
        base, builtin, _, _ = layout(kind)
        placeholder = [int] if base is partial else []  # partial() insists on a function
        made = threading.Lock() if kind is LOCK else base.__new__(kind, *placeholder)
        self._made[path] = made
        own = self._attributes(zip(names, parts, strict=True), path)
        if base is not object and builtin:
            builtin.fill(made, *[own.pop(name) for name in names if name.startswith("$")])
        return _instance(kind, own, made)

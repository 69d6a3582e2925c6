"""Where an object keeps its state: in attributes, and in the built-in class that it extends."""

import asyncio
import concurrent.futures
import gc
import io
import itertools
import threading
import warnings
import weakref
from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from contextvars import Context, ContextVar, Token
from functools import cache, partial
from operator import itemgetter
from types import BuiltinFunctionType, CellType, FunctionType, MemberDescriptorType, SimpleNamespace
from typing import Any, NamedTuple

from paxiom.model_check.adapters.states import frames

Reader = Callable[[Any], dict[str, Any] | None]  # None if it cannot read this object

IMMUTABLE_TYPE = 1 << 8  # the flag of classes that are implemented in C
PICKLE_PROTOCOL = 4
# The result of __reduce_ex__ begins with a constructor, its arguments and the object's state. Then
# come iterators over its items as a list and as a dict.
RECIPE_VALUES = slice(0, 3)
RECIPE_ITERATORS = slice(3, 5)
LOCK = type(threading.Lock())
RLOCK = type(threading.RLock())
FILE_WRITERS = {"write", "truncate"}  # a node's open files have stand-ins for these methods
# The built-in classes whose only state is what they refer to.
WRAPPERS = """FutureIter TaskStepMethWrapper coroutine_wrapper async_generator_asend mappingproxy
    async_generator_athrow method-wrapper dict_keys dict_values dict_items""".split()  # noqa: SIM905


class Machinery:
    """A part of the event loop or of a simulated thread. Traces do not show its contents."""

    def parts(self) -> dict[str, Any]:
        """Return its state. Its attributes are not read."""
        raise NotImplementedError

    def places(self) -> list[str]:
        """Say where the code that it runs is waiting."""
        return []


def captured_by(function: FunctionType) -> list[Any]:
    """Return the cells of a function's closure, and its default arguments."""
    defaults = *(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()
    return [*(function.__closure__ or ()), *defaults]


def reduced(value: Any) -> dict[str, Any] | None:
    """Read an object as pickle would, such as an iterator or a protobuf message."""
    try:
        with warnings.catch_warnings(action="ignore"):
            recipe = value.__reduce_ex__(PICKLE_PROTOCOL)
    except TypeError:
        return None
    except RuntimeError:  # an iterator whose collection has changed will raise this itself
        return {} if isinstance(value, Iterator) else None
    if isinstance(recipe, str):
        return {"$name": recipe}
    items = [None if iterator is None else list(iterator) for iterator in recipe[RECIPE_ITERATORS]]
    return {"$reduced": (*recipe[RECIPE_VALUES], *items)}


def _rlock(lock: object) -> dict[str, Any]:
    _, _, rest = repr(lock).partition("count=")  # no attribute has the count
    return {"$count": int(rest.split()[0])}


def _referents(wrapper: object) -> dict[str, Any]:
    return {"$referents": tuple(gc.get_referents(wrapper))}


def _cell(cell: CellType) -> dict[str, Any]:
    try:
        return {"$contents": (cell.cell_contents,)}
    except ValueError:  # it is empty
        return {"$contents": ()}


def _context(context: Context) -> dict[str, Any]:
    items = ((variable.name, value) for variable, value in context.items())
    return {"$items": tuple(sorted(items, key=itemgetter(0)))}


def _future(future: Any) -> dict[str, Any]:
    names = "_state", "_result", "_exception", "_log_traceback", "_callbacks"
    parts = {name: getattr(future, name) for name in names}
    if isinstance(future, asyncio.Task) and not future.done():
        parts |= {name: getattr(future, name) for name in ("_coro", "_fut_waiter", "_must_cancel")}
        parts |= {"$cancelling": future.cancelling()}
    return parts


def has_finalizer(kind: type) -> bool:
    """Whether a class has a ``__del__`` that is written in Python."""
    return isinstance(getattr(kind, "__del__", None), FunctionType)


def raw_file(file: Any) -> Any:
    """Return the unbuffered file within an open file."""
    binary = getattr(file, "buffer", file)
    return getattr(binary, "raw", binary)


def _file(file: Any) -> dict[str, Any]:
    raw = raw_file(file)
    return {} if file.closed else {"$name": raw.name, "$mode": raw.mode, "$offset": raw.tell()}


READERS: dict[Any, Reader] = {
    object: lambda _: {},
    SimpleNamespace: lambda _: {},
    list: lambda it: {"$items": list.copy(it)},
    set: lambda it: {"$items": set(it)},
    dict: lambda it: {"$items": dict(dict.items(it))},
    bytearray: lambda it: {"$items": bytes(it)},
    deque: lambda it: {"$items": list(it), "$maxlen": it.maxlen},
    OrderedDict: lambda it: {"$items": list(OrderedDict.items(it))},
    defaultdict: lambda it: {"$factory": it.default_factory, "$items": dict(dict.items(it))},
    partial: lambda it: {"$func": it.func, "$args": it.args, "$keywords": it.keywords},
    BaseException: lambda it: {"$args": it.args},
    LOCK: lambda it: {"$locked": it.locked()},
    RLOCK: _rlock,
    itertools.count: lambda it: {"$next": repr(it)},
    weakref.ref: lambda it: {"$referent": it()},
    CellType: _cell,
    FunctionType: lambda it: {"$code": it.__code__, "$captured": tuple(captured_by(it))},
    Context: _context,
    ContextVar: lambda it: {"$name": it.name},
    Token: lambda it: {} if it.old_value is Token.MISSING else {"$old_value": it.old_value},
    asyncio.Future: _future,
    asyncio.Task: _future,
    **dict.fromkeys(frames.ROUTINES, frames.routine_parts),
    **dict.fromkeys((io.FileIO, io.BufferedReader, io.BufferedWriter, io.BufferedRandom), _file),
    io.TextIOWrapper: _file,
}
MACHINERY: tuple[Any, ...] = (
    Machinery,
    *(asyncio.Future, asyncio.Handle, *frames.ROUTINES),
    *(threading.Condition, threading._PyRLock),  # type: ignore[attr-defined]  # noqa: SLF001
    *(concurrent.futures.Future, concurrent.futures.ThreadPoolExecutor),
)
# The attributes that are part of the state, but that traces do not show.
HIDDEN: dict[type, set[str]] = {
    asyncio.mixins._LoopBoundMixin: {"_waiters", "_getters", "_putters", "_finished"},  # noqa: SLF001
    threading.Thread: {"_target", "_args", "_kwargs", "_ident"},
}
# The attributes that cannot affect a node. A lock or queue of asyncio notes its loop at first use.
OMITTED: dict[type, set[str]] = {
    asyncio.mixins._LoopBoundMixin: {"_loop"},  # noqa: SLF001
    asyncio.Handle: {"_loop", "_source_traceback", "_repr", "_scheduled", "_when"},
    io.FileIO: FILE_WRITERS,
    threading.Condition: {"acquire", "release", "_release_save", "_acquire_restore", "_is_owned"},
    threading.Thread: vars(threading.Thread()).keys() - HIDDEN[threading.Thread],
}


class Layout(NamedTuple):
    """Where the instances of a class keep their state."""

    base: Any  # the nearest base class that is implemented in C
    read: Reader | None  # None if ``base`` is unknown
    slots: tuple[str, ...]
    omitted: set[str]
    hidden: set[str]
    is_frozen: bool  # whether it is a frozen dataclass
    is_machinery: bool


def _is_built_in(kind: type) -> bool:
    """Whether a class is implemented in C."""
    return (
        bool(kind.__flags__ & IMMUTABLE_TYPE)
        or type(vars(kind).get("__new__")) is BuiltinFunctionType
    )


def _slots(kind: type) -> list[str]:
    """Return the slots that a class adds to those of its bases."""
    return [name for name, member in vars(kind).items() if type(member) is MemberDescriptorType]


def _reader(kind: type, base: type) -> Reader | None:
    if issubclass(kind, Machinery):
        return kind.parts
    if base.__name__ in WRAPPERS:
        return _referents
    return READERS.get(BaseException if issubclass(base, BaseException) else base)


def _inherited(table: dict[type, set[str]], kind: type) -> set[str]:
    """Return the attributes that a table lists for a class or any of its bases."""
    return {name for ancestor in kind.__mro__ for name in table.get(ancestor, ())}


def _layout(kind: type) -> Layout:
    ancestors = kind.__mro__
    base_index = next(index for index, candidate in enumerate(ancestors) if _is_built_in(candidate))
    base = ancestors[base_index]
    slots: list[str] = []
    for index, ancestor in enumerate(ancestors):
        if index < base_index or "__slots__" in vars(ancestor):
            slots += _slots(ancestor)
    parameters = getattr(kind, "__dataclass_params__", None)
    return Layout(
        base=base,
        read=_reader(kind, base),
        slots=tuple(slots),
        omitted=_inherited(OMITTED, kind),
        hidden=_inherited(HIDDEN, kind),
        is_frozen=bool(parameters and parameters.frozen and parameters.eq and base is object),
        is_machinery=issubclass(kind, MACHINERY),
    )


layout: Callable[[type], Layout] = cache(_layout)


def attributes_of(value: object) -> dict[str, Any]:
    """Return the attributes in the ``__dict__`` and the slots of an instance."""
    kind: type = type(value)
    if isinstance(value, Machinery):
        return {}
    attributes = dict(getattr(value, "__dict__", ())) if kind.__dictoffset__ else {}
    for name in layout(kind).slots:
        with suppress(AttributeError):  # the slot is empty
            attributes[name] = object.__getattribute__(value, name)
    return attributes

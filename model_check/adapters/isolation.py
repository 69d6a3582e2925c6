"""Detect that a node uses anything outside itself: shared variables, clocks, randomness or I/O.

A static scan would reject most libraries, for code that a harness never reaches. So each event runs
under a profile function, which sees every function that is called. The first time that a function
runs, the variables that it names are recorded, and from then on no event may change them.
"""

import dis
import itertools
import logging
import socket
import sys
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from enum import Enum
from functools import partial
from pathlib import Path
from types import CellType, CodeType, FrameType, FunctionType, MethodType, ModuleType
from typing import Any

from frozendict import frozendict

from paxiom.model_check.adapters.freezing import ATOMS, SCALARS, attributes_of, captured_by, layout
from paxiom.model_check.semantics.adapter import AdapterError
from paxiom.model_check.semantics.dependencies import CLOCK, CONTAINERS, RANDOM, impurity_of
from paxiom.model_check.semantics.user_code import is_standard, module_of

IMPURITIES = {
    CLOCK: "reads the real clock: give it paxiom.FakeClock in place of the module time",
    RANDOM: "draws a random number: replace that by a constant, or by Node.choose",
}
THREAD = "starts a thread: disable it, and do its work in fire()"
SOCKET = "uses a socket: replace the transport by one that calls Node.send"
FILE = "opens a file: replace the storage by one that calls Node.persist"
EVENT_LOOP = (
    "uses an asyncio event loop, which no event would run: replace it by a fake that runs its "
    "tasks before the handler returns, and its timers in fire()"
)
EVENT_LOOP_METHODS = {"new_event_loop", "create_task", "_call_soon", "call_later", "call_at"}
# The names of the built-in functions that _impurity() can object to.
SUSPECTS = frozenset(
    """time time_ns monotonic monotonic_ns perf_counter perf_counter_ns process_time clock_gettime
    localtime gmtime now utcnow today random getrandbits urandom getrandom start_new_thread
    start_joinable_thread open bind connect connect_ex send sendall sendto recv""".split()  # noqa: SIM905
)
EXEMPT = {"logging", "warnings", "traceback", "importlib", "_frozen_importlib"}
MISSING = object()


class Snapshot:
    """A shallow copy of a collection, or of the variables of a module, class, object or cell."""

    def __init__(self, name: str, owner: Any, *, is_namespace: bool) -> None:
        self.name, self.owner, self.is_namespace = name, owner, is_namespace
        self.read: Callable[[], Any]
        if isinstance(owner, CellType):
            self.read = lambda: {"": owner.cell_contents}
        elif isinstance(owner, itertools.count):
            self.read = owner.__repr__
        elif isinstance(owner, dict | type):
            self.read = (owner if isinstance(owner, dict) else vars(owner)).copy
        else:
            self.read = partial(attributes_of, owner) if is_namespace else owner.copy
        self.saved = self.read()

    def undo(self) -> list[str]:
        """Undo the changes since the snapshot, and return the names of the changed variables."""
        now, saved, owner = self.read(), self.saved, self.owner
        if not self.is_namespace:
            if isinstance(owner, CONTAINERS):
                owner.clear()
                (owner.update if isinstance(owner, dict | set) else owner.extend)(saved)
            return [self.name]
        changed = [
            name
            for name in saved | now
            if now.get(name, MISSING) is not saved.get(name, MISSING)
            if not (name.endswith("__") or isinstance(now.get(name), ModuleType))  # Python's own
        ]
        for name in changed:
            if isinstance(owner, dict):
                owner.update({name: saved[name]}) if name in saved else owner.pop(name)
            elif name in saved:
                setattr(owner, name or "cell_contents", saved[name])
            else:
                delattr(owner, name)
        return [f"{self.name}.{name}".rstrip(".") for name in changed]


class Isolation:
    """Watches the events of one protocol.

    Attributes:
        variables: Each object that is shared between nodes, with its name, by id().
        builds_sets: Whether a function that ran in the last event builds sets.
    """

    def __init__(self, ignored: Iterable[object]) -> None:
        self.variables: dict[int, tuple[Any, str]] = {}
        self.builds_sets = False
        self._visited = {id(each): each for each in ignored}
        self._snapshots: list[Snapshot] = []
        self._codes: dict[int, tuple[CodeType, bool]] = {}  # by id(): whether each builds sets
        self._problem: str | None = None
        # The first empty frozendict is saved in a module variable. Node.send and Node.persist
        # could create it during an event, and the node would get the blame.
        frozendict()

    def watch(self, value: Any, name: str) -> None:
        """Record the shared object ``value``, and whatever is reachable from it."""
        if type(value) in ATOMS or isinstance(value, SCALARS) or id(value) in self._visited:
            return
        self._visited[id(value)] = value
        parts: Iterable[tuple[str, Any]] = ()
        if isinstance(value, type):
            if not is_standard(module_of(value)) and not issubclass(value, Enum):
                self._snapshots.append(Snapshot(value.__name__, value, is_namespace=True))
                own = (each for each in vars(value).items() if not each[0].endswith("__"))
                parts = [(f"{value.__name__}.{key}", each) for key, each in own]
                parts += [(name, each) for each in (*value.__bases__, value.__init__)]  # type: ignore[misc]
        elif isinstance(value, FunctionType):
            parts = self._watch_function(value)
        elif isinstance(value, MethodType | staticmethod | classmethod):
            parts = [(name, value.__func__), (name, getattr(value, "__self__", None))]
        elif isinstance(value, partial):
            parts = [*value.keywords.items(), *((name, x) for x in (value.func, *value.args))]
        elif isinstance(value, tuple | frozenset):
            parts = ((f"{name}[...]", each) for each in value)
        elif not isinstance(value, ModuleType | Enum | logging.Logger | logging.Handler):
            parts = self._watch_instance(value, name)
        for label, part in parts:
            self.watch(part, label)

    def _watch_function(self, function: FunctionType) -> Iterator[tuple[str, Any]]:
        if is_standard(module_of(function)):
            return
        name = function.__qualname__
        self._snapshots += [Snapshot(name, vars(function), is_namespace=True)]
        yield from ((f"{name}.{key}", each) for key, each in vars(function).items())
        for key, cell in zip(
            function.__code__.co_freevars, function.__closure__ or (), strict=True
        ):
            if key != "__class__" and cell != CellType():
                self._snapshots.append(Snapshot(key, cell, is_namespace=True))
                yield key, cell.cell_contents
        yield from ((f"a default argument of {name}", each) for each in captured_by(function))

    def _watch_instance(self, value: Any, name: str) -> Iterator[tuple[str, Any]]:
        if not layout(type(value)).is_frozen:
            self.variables[id(value)] = value, name
        if isinstance(value, (*CONTAINERS, itertools.count)):
            self._snapshots.append(Snapshot(name, value, is_namespace=False))
        if isinstance(value, dict | list | set | deque):
            members = value.values() if isinstance(value, dict) else value
            yield from ((f"{name}[...]", each) for each in members)
        elif layout(type(value)).builtin and not module_of(value).startswith(("paxiom.", "typing")):
            self._snapshots.append(Snapshot(name, value, is_namespace=True))
            yield from ((f"{name}.{key}", each) for key, each in attributes_of(value).items())
            yield name, type(value)

    def _watch_code(self, code: CodeType, namespace: dict[str, Any]) -> bool:
        """Record the global variables that a function names; return whether it builds sets."""
        if is_standard(str(namespace.get("__name__"))):
            return False
        names, has_sets = (code.co_qualname.partition(".")[0], *code.co_names), False
        for each in (namespaces := [namespace]):
            module = str(each.get("__name__"))
            if id(each) not in self._visited:
                self._visited[id(each)] = each
                self._snapshots.append(Snapshot(module, each, is_namespace=True))
            for name in filter(each.__contains__, names):
                value = each[name]
                has_sets |= isinstance(value, set | frozenset)
                if not isinstance(value, ModuleType):
                    self.watch(value, f"{module}.{name}")
                elif not is_standard(value.__name__) and all(
                    vars(value) is not known for known in namespaces
                ):
                    namespaces.append(vars(value))
        return (
            has_sets
            or not {"set", "frozenset", "keys"}.isdisjoint(names)
            or any(type(each) is frozenset for each in code.co_consts)
            or dis.opmap["BUILD_SET"] in code.co_code[::2]
        )

    def _profile(self, frame: FrameType, event: str, function: Any) -> None:
        if event == "call":
            code = frame.f_code
            if (known := self._codes.get(id(code))) is None:
                if _is_exempt(frame):
                    return
                if _uses_event_loop(frame):
                    self._problem = self._problem or f"{_caller(frame)} {EVENT_LOOP}"
                    raise AdapterError(self._problem)
                try:
                    known = self._codes[id(code)] = code, self._watch_code(code, frame.f_globals)
                except Exception as error:  # it must not count as the node's own
                    self._problem = (
                        f"cannot watch the variables of {_caller(frame)} ({error!r}): list the "
                        "object at fault in caches="
                    )
                    raise AdapterError(self._problem) from error
            self.builds_sets |= known[1]
        elif event == "c_call" and function.__name__ in SUSPECTS:
            problem = _impurity(function)
            if problem and not _is_exempt(frame):
                self._problem = self._problem or f"{_caller(frame)} {problem}"
                if problem is not FILE:  # a file may end up in an attribute, whose path says more
                    raise AdapterError(self._problem)

    def profiled(self, function: Callable[..., Any], *arguments: object) -> Any:
        """Call a function under the profile function, unless a profiler is already running."""
        if sys.getprofile():
            return function(*arguments)
        sys.setprofile(self._profile)
        try:
            return function(*arguments)
        finally:
            sys.setprofile(None)

    @contextmanager
    def guarding(self, describe_event: Callable[[], str]) -> Iterator[None]:
        """Raise AdapterError if the block changes a shared variable, or a profiled call is impure.

        The variable is restored, or the next search would take its new value for a constant.
        """
        for each in self._snapshots:  # other code may have changed them since the last event
            each.saved = each.read()
        self.builds_sets, self._problem = False, None
        try:
            yield
        finally:
            changed = [name for each in self._snapshots if _differs(each) for name in each.undo()]
            if changed:
                raise AdapterError(
                    f"{describe_event()} changes {changed[0]}, which all nodes and states share: "
                    "keep it in an attribute of the node or, if it is a cache or a log that "
                    "cannot affect a node, list the object in caches="
                )
        if self._problem:
            raise AdapterError(f"{describe_event()}: {self._problem}")


def _differs(snapshot: Snapshot) -> bool:
    try:
        return bool(snapshot.read() != snapshot.saved)
    except ValueError:  # a NumPy array was replaced
        return True


def _impurity(function: Any) -> str | None:
    if isinstance(function.__self__, socket.socket):
        return SOCKET
    if function.__name__.startswith("start_"):
        return THREAD
    if function.__name__ == "open":
        return FILE if isinstance(function.__self__, ModuleType) else None
    return IMPURITIES.get(impurity_of(function) or ("", ""))


def _uses_event_loop(frame: FrameType) -> bool:
    module = str(frame.f_globals.get("__name__"))
    return frame.f_code.co_name in EVENT_LOOP_METHODS and module.startswith("asyncio.")


def _callers(frame: FrameType | None) -> Iterator[FrameType]:
    """Yield the frames of a profiled call, innermost first."""
    while frame and frame.f_code is not Isolation.profiled.__code__:
        yield frame
        frame = frame.f_back


def _is_exempt(frame: FrameType) -> bool:
    """Whether a call is part of logging or importing, which may read clocks and files."""
    modules = (str(each.f_globals.get("__name__")) for each in _callers(frame))
    return any(each.partition(".")[0] in EXEMPT for each in modules)


def _caller(frame: FrameType) -> str:
    """Describe the innermost caller outside the standard library."""
    own = (each for each in _callers(frame) if not is_standard(str(each.f_globals.get("__name__"))))
    frame = next(own, frame)
    code = frame.f_code
    return f"{code.co_qualname} ({Path(code.co_filename).name}, line {frame.f_lineno})"

"""What is built, read and called while a spec becomes a system, so that no part is ignored."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import cache, wraps
from inspect import getattr_static, isfunction
from typing import TYPE_CHECKING, Any

from paxiom.spec.mentions import names_in

# The names with which code builds actions and updates.
BUILDERS = frozenset({"when", "then", "add", "remove", "set", "becomes", "arbitrary"})


@dataclass
class Usage:
    """The record of building one system."""

    running: list[str] = field(default_factory=list)  # the methods that have not yet returned
    called: set[object] = field(default_factory=set)
    unread: dict[Part, str] = field(default_factory=dict)  # with the method that built each
    inherited: list[list[Part]] = field(default_factory=list)  # updates from super() calls

    def dropped(self) -> list[tuple[Part, str]]:
        """List the parts that nothing read. An override may pick among its base's updates."""
        picked_from = [parts for parts in self.inherited if not set(parts) <= self.unread.keys()]
        allowed = set[Part]().union(*picked_from)
        return [(part, method) for part, method in self.unread.items() if part not in allowed]


_current = ContextVar[Usage | None]("usage", default=None)


@contextmanager
def recording() -> Iterator[Usage]:
    """Record the usage inside the block."""
    usage = Usage()
    token = _current.set(usage)
    try:
        yield usage
    finally:
        _current.reset(token)


class Part:
    """An update or an action. It has no effect unless something reads one of its fields."""

    def __post_init__(self) -> None:
        if (usage := _current.get()) and usage.running:
            usage.unread[self] = usage.running[-1]

    if not TYPE_CHECKING:  # a type checker would accept every attribute

        def __getattribute__(self, name: str) -> Any:
            if (usage := _current.get()) and not name.startswith("_"):
                usage.unread.pop(self, None)
            return super().__getattribute__(name)


def is_recording() -> bool:
    """Whether a method of a spec is running while its system is built."""
    usage = _current.get()
    return bool(usage and usage.running)


def uncalled(spec: type, usage: Usage) -> Iterator[tuple[str, set[str]]]:
    """Yield the user's public methods that no other mentions, each with the names in its code."""
    members = [(owner, *pair) for owner in spec.__mro__ for pair in vars(owner).items()]
    mentions = {id(member): names_in(member) for *_, member in members}
    used = {
        caller for _, name, member in members for caller in mentions[id(member)] - {name}
    } - BUILDERS
    for owner, name, member in members:
        is_spare = owner.__module__.startswith("paxiom.") or name.startswith("_") or name in used
        is_current = getattr_static(spec, name) is member
        if mentions[id(member)] and is_current and not (is_spare or member in usage.called):
            yield name, mentions[id(member)]


@cache
def recorded_methods(owner: type) -> dict[str, Callable[..., Any]]:
    """Wrap the methods of a class in place, so that their calls are recorded, and return them."""
    methods = {
        name: _recorded(member, owner, name)
        for name, member in vars(owner).items()
        if isfunction(member) and not name.startswith("__")
    }
    for name, method in methods.items():
        setattr(owner, name, method)
    return methods


def _usage() -> Usage:
    """A spec that is sent to a worker takes ``call`` along, which must not name the ContextVar."""
    return _current.get() or Usage()


def _recorded(method: Callable[..., Any], owner: type, name: str) -> Callable[..., Any]:
    @wraps(method)
    def call(spec: object, /, *args: Any, **kwargs: Any) -> Any:
        usage = _usage()
        usage.called.add(call)
        usage.running.append(f"{owner.__name__}.{name}")
        try:
            result = method(spec, *args, **kwargs)
        finally:
            usage.running.pop()
        if isinstance(result, tuple | list) and getattr(type(spec), name, None) is not call:
            usage.inherited.append([part for part in result if isinstance(part, Part)])
        return result

    return call

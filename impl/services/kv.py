"""A key-value store."""

from dataclasses import dataclass
from typing import ClassVar, assert_never

from paxiom.impl.maps import Map


@dataclass(frozen=True, slots=True)
class Get:
    """Return the value of ``key``, or None if it has none."""

    key: str
    read_only: ClassVar = True


@dataclass(frozen=True, slots=True)
class Put:
    """Set ``key`` to ``value``."""

    key: str
    value: str


@dataclass(frozen=True, slots=True)
class Cas:
    """Compare-and-set: set ``key`` to ``new`` if its value is ``old``, and return whether it was.

    If ``old`` is None, the key must be absent.
    """

    key: str
    old: str | None
    new: str


@dataclass(frozen=True, slots=True)
class Delete:
    """Remove ``key``; return whether it had a value."""

    key: str


class KeyValueStore:
    """Maps keys to values."""

    initial: Map[str, str] = Map()

    def key(self, operation: Get | Put | Cas | Delete) -> str:
        """Return the operation's key; operations on different keys are independent."""
        return operation.key

    def apply(
        self, state: Map[str, str], operation: Get | Put | Cas | Delete
    ) -> tuple[Map[str, str], str | bool | None]:
        """Read or write one key."""
        match operation:
            case Get(key):
                return state, state.get(key)
            case Put(key, value):
                return state.insert(key, value), None
            case Cas(key, old, new):
                return (state.insert(key, new), True) if state.get(key) == old else (state, False)
            case Delete(key):
                return state.discard(key), key in state
        assert_never(operation)

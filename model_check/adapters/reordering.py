"""Sets and dicts that iterate in the order of the current rotation, even in library code.

A repeated run of an event gets these in place of the node's own sets. See
:mod:`..purity.iteration_order` for the rotations, and for the sets that a
function builds itself.
"""

from collections.abc import Callable, Iterator
from typing import Any

from paxiom.model_check.semantics.purity.iteration_order import rotation

MAX_PERMUTED = 3  # up to this size, rotations and their reversals give all permutations
# The methods that return another set.
DERIVING = """copy union intersection difference symmetric_difference
    __or__ __ror__ __and__ __rand__ __sub__ __rsub__ __xor__ __rxor__""".split()  # noqa: SIM905


class Reordered:
    """A collection whose order varies between the repeated runs of an event."""

    __stands_for__: Any  # the built-in class
    _number: int | None = None  # for rotation.mask; a derived set has the number of its source

    def _numbered(self) -> int:
        if self._number is None:
            self._number = rotation.collections
            rotation.collections += 1
        return self._number

    def __iter__(self) -> Iterator[Any]:
        members = [*self.__stands_for__.__iter__(self)]
        if (size := len(members)) <= 1:
            return iter(members)
        rotation.orders = max(rotation.orders, 2 * size if size == MAX_PERMUTED else size)
        is_selected = self._numbered() & rotation.mask or not rotation.mask
        laps, first = divmod(rotation.offset if is_selected else 0, size)
        return iter([*members[first:], *members[:first]][:: -1 if laps % 2 else 1])

    def __reduce_ex__(self, protocol: object) -> tuple[Any, ...]:
        return self.__stands_for__, ([*(self.items() if isinstance(self, dict) else self)],)

    def __repr__(self) -> str:
        kind, arguments = self.__reduce_ex__(None)
        return repr(kind(*arguments))


class ReorderedSet(Reordered, set[Any]):
    """A stand-in for a set."""

    __stands_for__ = set

    def pop(self) -> Any:
        """Remove and return the first member."""
        for first in self:
            self.remove(first)
            return first
        return super().pop()


class ReorderedFrozenSet(Reordered, frozenset[Any]):
    """A stand-in for a frozenset."""

    __stands_for__ = frozenset


class ReorderedDict(Reordered, dict[Any, Any]):
    """A stand-in for a dict whose order is not part of the state."""

    __stands_for__ = dict

    def popitem(self) -> tuple[Any, Any]:
        """Remove and return the last item."""
        for last in reversed(self):
            return last, self.pop(last)
        return super().popitem()


def _deriving(name: str) -> Callable[..., Any]:
    def method(self: Any, *others: Any) -> Any:
        if (result := getattr(self.__stands_for__, name)(self, *others)) is NotImplemented:
            return result
        result = type(self)(result)
        result._number = self._numbered() if len(result) > 1 else None  # noqa: SLF001 - same class
        return result

    return method


def _viewing(name: str) -> Callable[..., Any]:
    return lambda self: getattr({key: self[key] for key in self}, name)()


for _name in DERIVING:
    setattr(ReorderedSet, _name, _deriving(_name))
    setattr(ReorderedFrozenSet, _name, _deriving(_name))
for _name in ("keys", "values", "items", "__reversed__"):
    setattr(ReorderedDict, _name, _viewing(_name))

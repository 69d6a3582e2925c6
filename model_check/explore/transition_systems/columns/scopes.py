"""The variables of a function or of a comprehension, which each lane assigns at its own time."""

from collections.abc import Iterable
from types import FunctionType
from typing import Any

from paxiom.model_check.explore.transition_systems.columns.orders import Fence
from paxiom.model_check.explore.transition_systems.columns.values import Case, Lanes, Value, merged

NOT_LOCAL = object()


class Scope:
    """Some variables, within those of the functions and comprehensions around them.

    Attributes:
        function: The real function that has this code, and thus its globals and its closure.
        parent: The scope around this one, inside ``function``.
        arguments: The parameters that are never assigned.
    """

    def __init__(
        self, function: FunctionType, parent: Scope | None, assigned: Iterable[str] = ()
    ) -> None:
        self.function = function
        self.parent = parent
        self.arguments: dict[str, Value] = {}
        self._history: dict[str, list[Case]] = {name: [] for name in assigned}  # the latest last

    @property
    def is_outermost(self) -> bool:
        """Whether this is the scope of ``function`` itself, whose parent has no variables."""
        return not (self.parent and self.parent.parent)

    def bind(self, name: str, value: Value, lanes: Lanes) -> None:
        """Give a parameter its value."""
        if name in self._history:
            self.assign(name, value, lanes)
        else:
            self.arguments[name] = value

    def assign(self, name: str, value: Value, lanes: Lanes) -> None:
        """Assign a variable in some lanes."""
        if name in self._history:
            self._history[name].append((lanes, value))
        else:  # := in a comprehension assigns in the function
            assert self.parent
            self.parent.assign(name, value, lanes)

    def read(self, name: str, lanes: Lanes) -> Value:
        """Return the value of a variable in some lanes, or NOT_LOCAL."""
        if name in self.arguments:
            return self.arguments[name]
        if name in self._history:
            return _latest(self._history[name], lanes)
        return self.parent.read(name, lanes) if self.parent else NOT_LOCAL

    def constant(self, name: str) -> Any:
        """Return a variable of the function's closure, a global variable or a builtin."""
        function: Any = self.function
        free = function.__code__.co_freevars
        if name in free:
            return function.__closure__[free.index(name)].cell_contents
        scope = function.__globals__ if name in function.__globals__ else function.__builtins__
        return scope[name]


def _latest(history: list[Case], lanes: Lanes) -> Value:
    """Return what each lane has assigned last, or raise UnboundLocalError."""
    pieces: list[Case] = []
    missing = lanes
    for some, value in reversed(history):
        if type(value) is Fence:
            value.crossed |= some & missing
        elif some is lanes and not pieces:
            return value
        elif inside := some & missing:
            pieces.append((inside, value))
            missing ^= inside
            if not missing:
                latest = merged(pieces)
                history.append((lanes, latest))  # so that the next reader need not merge again
                return latest
    raise UnboundLocalError

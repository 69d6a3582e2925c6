"""The decorators that mark a spec's methods, and checks against shadowing."""

from collections.abc import Callable, Iterable
from inspect import unwrap
from typing import Any, ClassVar

from paxiom.spec.logic.formulas import Formula, LogicError
from paxiom.spec.logic.usage import Part, is_recording
from paxiom.spec.property import Property

MARK = "_mark_in_a_spec"  # attribute of a method: its mark, such as "action"
BODY = "_marked_in_this_body"  # class attribute: all methods marked in its body, even if shadowed


class SpecType(type):
    """The metaclass of specs, which records the marked methods of each class body."""

    body: ClassVar[list[Callable[..., Any]]] = []  # marked methods of the class being defined

    @classmethod
    def __prepare__(cls, name: str, bases: tuple[type, ...], /, **_: Any) -> dict[str, object]:
        SpecType.body = []
        return {BODY: SpecType.body}


def marked[Method: Callable[..., Any]](mark: str) -> Callable[[Method], Method]:
    """Return a decorator that gives a method ``mark``."""

    def decorate(method: Method) -> Method:
        if is_recording() and method.__qualname__.rpartition(".")[0].endswith("<locals>"):
            raise LogicError(
                f"{method.__qualname__} is marked @{mark} inside a method: unindent it"
            )
        if other := getattr(method, MARK, None):
            raise LogicError(f"{method.__qualname__} is marked @{other} and @{mark}: choose one")
        setattr(method, MARK, mark)
        SpecType.body.append(method)
        return method

    return decorate


def methods(spec: type, mark: str) -> list[str]:
    """List the methods with a mark. An override keeps the overridden method's mark and position."""
    return [name for name in _attributes(spec) if mark in _marks(spec, name)]


def require_no_shadowing(spec: type) -> None:
    """Reject a spec in which a marked method is replaced, hidden or given another mark."""
    for owner in spec.__mro__:
        surviving = [unwrap(value) for value in vars(owner).values() if hasattr(value, MARK)]
        for method in vars(owner).get(BODY, ()):
            if not any(unwrap(method) is other for other in surviving):
                raise LogicError(
                    f"{owner.__name__}.{method.__name__} is marked @{getattr(method, MARK)} and "
                    "then replaced, by another method of this name or by a decorator: rename one "
                    f"of the methods, or make @{getattr(method, MARK)} the outermost decorator"
                )
    for name in _attributes(spec):
        marks = _marks(spec, name)
        if marks or name == "initial":
            _require_override(spec, name, marks)
        elif isinstance(getattr(spec, name, None), Formula | Part | Property):
            raise LogicError(
                f"{spec.__name__}.{name} would be ignored: make it a method, with a decorator "
                "from paxiom.logic"
            )


def _require_override(spec: type, name: str, marks: list[str]) -> None:
    first, *hidden = (owner for owner in spec.__mro__ if name in vars(owner))
    if len(marks) > 1:
        raise LogicError(
            f"{first.__name__}.{name} is marked @{marks[-1]}, but overrides a method marked "
            f"@{marks[0]}: mark it @{marks[0]}, or rename it"
        )
    if not callable(vars(first)[name]):
        raise LogicError(f"{first.__name__}.{name} overrides a method, but is not one: rename it")
    for other in hidden:
        if not issubclass(first, other):
            raise LogicError(
                f"{spec.__name__} inherits {name} from {first.__name__} and from "
                f"{other.__name__}: define it in {spec.__name__}, or rename one"
            )


def _attributes(spec: type) -> Iterable[str]:
    return dict.fromkeys(name for owner in reversed(spec.__mro__) for name in vars(owner))


def _marks(spec: type, name: str) -> list[str]:
    """List the marks that a method has in a spec and its base classes, base classes first."""
    marks = (getattr(vars(owner).get(name), MARK, None) for owner in reversed(spec.__mro__))
    return list(dict.fromkeys(mark for mark in marks if mark))

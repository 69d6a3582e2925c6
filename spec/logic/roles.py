"""The decorators that give a spec's methods their roles, and checks against shadowing."""

from collections.abc import Callable, Iterable
from inspect import unwrap
from typing import Any, ClassVar, TypeVar

from paxiom.spec.logic.formulas import Formula, LogicError
from paxiom.spec.logic.usage import Part, is_recording
from paxiom.spec.property import Property

Method = TypeVar("Method", bound=Callable[..., Any])

ROLE = "_role_in_a_spec"  # attribute of a method: its role, such as "action"
BODY = "_marked_in_this_body"  # class attribute: all methods marked in its body, even if shadowed


class SpecType(type):
    """The metaclass of specs, which records the marked methods of each class body."""

    body: ClassVar[list[Callable[..., Any]]] = []  # marked methods of the class being defined

    @classmethod
    def __prepare__(cls, name: str, bases: tuple[type, ...], /, **_: Any) -> dict[str, object]:
        SpecType.body = []
        return {BODY: SpecType.body}


def marked(role: str) -> Callable[[Method], Method]:
    """Return a decorator that marks a method as having ``role``."""

    def mark(method: Method) -> Method:
        if is_recording() and method.__qualname__.rpartition(".")[0].endswith("<locals>"):
            raise LogicError(
                f"{method.__qualname__} is marked @{role} inside a method: unindent it"
            )
        if other := getattr(method, ROLE, None):
            raise LogicError(f"{method.__qualname__} is marked @{other} and @{role}: choose one")
        setattr(method, ROLE, role)
        SpecType.body.append(method)
        return method

    return mark


def methods(spec: type, role: str) -> list[str]:
    """List the methods with a role. An override keeps the overridden method's role and position."""
    return [name for name in _attributes(spec) if role in _roles(spec, name)]


def require_no_shadowing(spec: type) -> None:
    """Reject a spec in which a marked method is replaced, hidden or given another role."""
    for each in spec.__mro__:
        surviving = [unwrap(value) for value in vars(each).values() if hasattr(value, ROLE)]
        for method in vars(each).get(BODY, ()):
            if not any(unwrap(method) is other for other in surviving):
                raise LogicError(
                    f"{each.__name__}.{method.__name__} is marked @{getattr(method, ROLE)} and "
                    "then replaced, by another method of this name or by a decorator: rename one "
                    f"of the methods, or make @{getattr(method, ROLE)} the outermost decorator"
                )
    for name in _attributes(spec):
        roles = _roles(spec, name)
        if roles or name == "initial":
            _require_override(spec, name, roles)
        elif isinstance(getattr(spec, name, None), Formula | Part | Property):
            raise LogicError(
                f"{spec.__name__}.{name} would be ignored: make it a method, with a decorator "
                "from paxiom.logic"
            )


def _require_override(spec: type, name: str, roles: list[str]) -> None:
    first, *hidden = (each for each in spec.__mro__ if name in vars(each))
    if len(roles) > 1:
        raise LogicError(
            f"{first.__name__}.{name} is marked @{roles[-1]}, but overrides a method marked "
            f"@{roles[0]}: mark it @{roles[0]}, or rename it"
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
    return dict.fromkeys(name for each in reversed(spec.__mro__) for name in vars(each))


def _roles(spec: type, name: str) -> list[str]:
    """List the roles that a method has in a spec and its base classes, base classes first."""
    roles = (getattr(vars(each).get(name), ROLE, None) for each in reversed(spec.__mro__))
    return list(dict.fromkeys(role for role in roles if role))

"""Find where classes and methods are defined, and which methods a class overrides.

A *rule* is a method or field of a protocol that a mutant can override.
"""

import inspect
from collections.abc import Callable, Iterator
from copy import copy
from dataclasses import fields, is_dataclass
from functools import lru_cache
from pathlib import Path
from types import FunctionType
from typing import Any, NamedTuple

from paxiom.impl.byzantine.protocol import ByzantineProtocol
from paxiom.impl.log_protocol import LogProtocol
from paxiom.impl.protocol import Protocol
from paxiom.impl.roles import Roles
from paxiom.impl.service import Service
from paxiom.impl.transition_system import TransitionSystem
from paxiom.model_check.base.errors import UserError

INTERFACES = (Protocol, LogProtocol, ByzantineProtocol)
# The attribute that holds the underlying function of each descriptor type.
FUNCTION_ATTRIBUTES = {property: "fget", staticmethod: "__func__", classmethod: "__func__"}
METHOD_TYPES = {FunctionType, *FUNCTION_ATTRIBUTES}


class SourceLocation(NamedTuple):
    """A source location. The path is relative if the file is under the given root directory."""

    file: str
    line: int

    def __str__(self) -> str:
        return f"{self.file}:{self.line}"


def location_of(source: Any, root: Path) -> SourceLocation | None:
    """Return the location of a class or function, or None if its source is unavailable."""
    try:
        file = Path(inspect.getsourcefile(source) or "").resolve(strict=True)
        _, line = inspect.getsourcelines(source)
    except OSError, SyntaxError, TypeError:
        return None
    root = root.resolve()
    return SourceLocation(str(file.relative_to(root) if file.is_relative_to(root) else file), line)


class Override(NamedTuple):
    """A method of ``original`` that ``owner`` overrides."""

    name: str
    owner: type
    original: type

    @property
    def is_equivalent(self) -> bool:
        """Whether it is declared with :func:`equivalent`."""
        return hasattr(function_of(vars(self.owner)[self.name]), "is_equivalent")


def equivalent[Method](override: Method) -> Method:
    """Declare that a method is meant to return what the method that it overrides does.

    Without this, a search warns if an override never differs from paxiom's rule, and a sweep is
    INCOMPLETE. With it, they warn if it does differ. Methods that you wrote are not compared.

    Raises:
        UserError: If ``override`` is a class.
    """
    if isinstance(override, type):
        raise UserError(f"@equivalent decorates a method, not the class {override.__name__}")
    function_of(override).is_equivalent = True
    return override


def function_of(method: Any) -> Any:
    """Return the function behind a property, a static method or a class method."""
    attribute = FUNCTION_ATTRIBUTES.get(type(method))
    return getattr(method, attribute) if attribute else method


def overrides(kind: type) -> Iterator[Override]:
    """Yield the inherited protocol methods that ``kind`` or its base classes override.

    Overrides within :mod:`paxiom.impl` are omitted. To implement a method of an interface counts
    only in a user's subclass of a built-in protocol. The original is the first of paxiom's
    classes that has the method, if there is one.
    """
    interfaces = {*INTERFACES, *TransitionSystem.__mro__}
    classes = [base for base in kind.__mro__ if base not in interfaces]
    external = [base for base in classes if not base.__module__.startswith("paxiom.impl.")]
    for name in dict.fromkeys(name for base in external for name in vars(base)):
        owner, *others = (base for base in kind.__mro__ if name in vars(base))
        if is_ours(owner) or external == classes:
            others = [base for base in others if base in classes]
        attribute_types = {_type_of(vars(base)[name]) for base in (owner, *others)}
        is_method = len(attribute_types) == 1 and attribute_types <= METHOD_TYPES
        if others and is_method and not name.startswith("__"):
            yield Override(name, owner, next(filter(is_ours, others), others[0]))


def is_ours(kind: type) -> bool:
    """Whether paxiom defines a class."""
    return kind.__module__.startswith("paxiom.")


def _type_of(attribute: Any) -> type:
    """Return the type of an attribute, or of the function that a cache wraps."""
    is_wrapper = type(attribute) not in FUNCTION_ATTRIBUTES and callable(attribute)
    return type(inspect.unwrap(attribute) if is_wrapper else attribute)


def overridden(kind: type) -> list[str]:
    """Return the names of the methods that a class itself overrides."""
    return [override.name for override in overrides(kind) if override.owner is kind]


def location_of_rules(protocol: type, root: Path) -> SourceLocation | None:
    """Locate the rule that ``protocol`` overrides.

    If it overrides no rule or several, locate the class itself.
    """
    names = overridden(protocol)
    rule = vars(protocol)[names[0]] if len(names) == 1 else protocol
    return location_of(rule, root) or location_of(protocol, root)


# --- layered protocols ----------------------------------------------------------------------------


def layers(protocol: Any) -> Iterator[Any]:
    """Yield a protocol and its layers: the protocols and services that it contains.

    :class:`Roles` has no rules of its own, so only its roles are yielded.
    """
    if not isinstance(protocol, Roles):
        yield protocol
    for layer in _named_layers(protocol).values():
        yield from layers(layer)


@lru_cache
def is_layer_class(kind: type) -> bool:
    """Whether a class is a protocol, or has the members of a service."""
    members = {*dir(kind), *getattr(kind, "__dataclass_fields__", ())}
    return issubclass(kind, Protocol) or {"initial", "apply"} <= members


def map_layers(protocol: Any, change: Callable[[Any], Any]) -> Any:
    """Return a copy of a protocol with ``change`` applied to each layer, innermost first."""
    if isinstance(protocol, Roles):
        return Roles(**{name: map_layers(inner, change) for name, inner in protocol.roles})
    clone = copy(protocol)
    for name, layer in _named_layers(protocol).items():
        object.__setattr__(clone, name, map_layers(layer, change))
    return change(clone)


def with_rules(protocol: Any, kind: type) -> Any:
    """Return a copy of ``protocol`` whose matching layers are rebuilt as instances of ``kind``.

    A layer matches if its class is a base class or a subclass of ``kind``. Fields that the layer
    lacks take their defaults.
    """

    def change(layer: Any) -> Any:
        if not (issubclass(kind, type(layer)) or isinstance(layer, kind)):
            return layer
        shared_fields = (
            field.name for field in fields(kind) if field.init and hasattr(layer, field.name)
        )
        return kind(**{name: getattr(layer, name) for name in shared_fields})

    return map_layers(protocol, change)


def _named_layers(protocol: Any) -> dict[str, Any]:
    if isinstance(protocol, Roles):
        return dict(protocol.roles)
    if not is_dataclass(protocol):
        return {}
    values = {field.name: getattr(protocol, field.name) for field in fields(protocol)}
    return {name: value for name, value in values.items() if isinstance(value, Protocol | Service)}

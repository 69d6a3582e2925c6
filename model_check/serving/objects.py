"""The objects that uses.py follows: which variables they have, and whether they can change."""

from collections.abc import Container, Iterator, MutableMapping, MutableSequence, MutableSet
from dataclasses import dataclass, fields, is_dataclass
from enum import Enum
from inspect import getattr_static
from types import ModuleType
from typing import Any

from paxiom.model_check.semantics.purity.dependencies import contents
from paxiom.model_check.semantics.purity.set_order import SCALARS
from paxiom.model_check.semantics.purity.user_code import module_of
from paxiom.model_check.semantics.values import field_names

MUTABLE = MutableMapping, MutableSequence, MutableSet

type Variable = tuple[int, str]  # the id() of an object, and an attribute or CONTENT


@dataclass(frozen=True)
class AnyInstance:
    """Any instance of a class, of which only the variables of the class outlast an operation."""

    cls: type


@dataclass(frozen=True, eq=False)
class AnyResult:
    """Any result of a cached function with parameters, or any part of it, which the cache keeps.

    It may be a container, or an instance of one of the ``classes`` that the function names.
    """

    classes: tuple[type, ...]


def class_of(owner: Any) -> type:
    """Return the class of an object, or of any instance."""
    return owner.cls if isinstance(owner, AnyInstance) else type(owner)


def variables_behind(owner: Any, name: str) -> list[Variable]:
    """Return the variable to which ``owner.name = ...`` writes, and those that it would hide."""
    if isinstance(owner, ModuleType):
        return [(id(vars(owner)), name)]
    if isinstance(owner, super):
        return [(id(base), name) for base in bases_after(owner)]
    bases = owner.__mro__ if isinstance(owner, type) else (owner, *class_of(owner).__mro__)
    return [(id(base), name) for base in bases]


def bases_after(proxy: Any) -> Iterator[type]:
    """Return the classes in which the result of ``super()`` looks for an attribute."""
    bases: tuple[type, ...] = proxy.__self_class__.__mro__
    return iter(bases[bases.index(proxy.__thisclass__) + 1 :])


def is_mutable(value: object) -> bool:
    """Whether a value is a mutable container. The frozendict of the package derives from dict."""
    return isinstance(value, MUTABLE) and module_of(value).partition(".")[0] != "frozendict"


def is_frozen(value: Any) -> bool:
    """Whether the attributes of an object of the user's are fixed."""
    is_record = getattr(getattr(type(value), "__dataclass_params__", None), "frozen", False)
    return is_record or isinstance(value, (Enum, tuple, str, int))


def static_attribute(owner: Any, name: str) -> Any:
    """Return an attribute as it is stored, without calling its descriptor; or None."""
    if isinstance(owner, super):
        return next((vars(base)[name] for base in bases_after(owner) if name in vars(base)), None)
    return getattr_static(owner.cls if isinstance(owner, AnyInstance) else owner, name, None)


def defaults(cls: type, given: Container[str | None] = ()) -> list[object]:
    """Return the defaults of the fields of a dataclass, except for those that are ``given``."""
    declared = fields(cls) if is_dataclass(cls) else ()
    return [field.default for field in declared if field.name not in given]


def parts_within(value: object) -> list[Any]:
    """Return a value, and once each the containers and records within it."""
    parts = [value]
    visited = {id(value)}
    for part in parts:  # the list grows during the loop
        kind: type = type(part)
        for inner in (*contents(part), *(getattr(part, name, None) for name in field_names(kind))):
            if type(inner) not in SCALARS and id(inner) not in visited:
                visited.add(id(inner))
                parts.append(inner)
    return parts

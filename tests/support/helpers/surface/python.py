"""Describe the names of Python modules as facts, in the notation of facts.py.

A fact names things only by their public names, so moving an internal module changes none. It also
leaves out what depends on the version of Python: annotations, and the members that a class
inherits from the standard library.
"""

import ast
import dis
import inspect
from collections.abc import Collection, Container, Iterator, Mapping
from dataclasses import MISSING, Field, fields, is_dataclass
from enum import Enum
from inspect import Parameter, Signature
from types import ModuleType
from typing import Any, ParamSpec, TypeVar

from support.helpers.surface.facts import ANY_DEFAULT, Surface

# Other base classes, such as Generic and msgspec's Struct, only say how a class is implemented.
FOREIGN_BASES = ("builtins", "collections.abc", "hypothesis.stateful")
CALLED = ("__call__", "__init_subclass__")  # the special methods whose parameters users see
OPERATORS = {
    f"__{name}__"
    for names in (
        ("bool", "len", "iter", "contains", "getitem", "setitem"),
        ("lt", "le", "gt", "ge", "and", "or", "invert", "add"),
        ("enter", "exit", "aenter", "aexit"),
    )
    for name in names
}


def names_of(module: ModuleType, released: Container[str] = ()) -> dict[str, Any]:
    """Return the public objects of a module, by their full names.

    They are those in ``__all__``, or else those that the module defines. A package also has those
    that it imports from its own modules. A ``released`` name counts wherever it is defined today,
    since all that matters to a user is that the import still works.
    """
    prefix = f"{module.__name__}."
    if hasattr(module, "__all__"):
        return {prefix + name: getattr(module, name) for name in module.__all__}
    parts = [
        part
        for part in vars(module).values()
        if inspect.ismodule(part) and part.__name__.startswith(prefix)
    ]
    defined = {name for source in (module, *parts) for name in _defined_in(source)}
    return {
        prefix + name: value
        for name, value in vars(module).items()
        if name in defined or prefix + name in released
        if not name.startswith("_") and not isinstance(value, TypeVar | ParamSpec)
    }


def _defined_in(module: ModuleType) -> Iterator[str]:
    for statement in ast.parse(inspect.getsource(module) or "pass").body:
        match statement:
            case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
                yield statement.name
            case ast.Assign() | ast.AnnAssign():
                for node in ast.walk(statement):
                    if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
                        yield node.id


class Describer:
    """Describes public objects.

    Args:
        package: The name of the package. Its classes contribute members, even internal ones.
        objects: All public objects, by their full names.
        extended: The classes whose methods users override, in them or in their subclasses.
    """

    def __init__(
        self, package: str, objects: Mapping[str, Any], extended: Collection[type]
    ) -> None:
        self.package = package
        self.objects = objects
        self.extended = extended
        self.names: dict[int, list[str]] = {}
        for name, value in objects.items():
            self.names.setdefault(id(value), []).append(name)

    def surface(self) -> Surface:
        """Return the facts about all objects, and about the members of the classes among them."""
        surface: Surface = {}
        for name, value in self.objects.items():
            if inspect.isclass(value):
                ancestors = [other for other in self._ancestors(value) if other != name]
                surface[name] = f"class({', '.join(ancestors)})"
                surface |= {f"{name}.{key}": text for key, text in self._members(value).items()}
            elif inspect.isroutine(value) or hasattr(value, "__signature__"):
                surface[name] = self._function("def", value)
            else:
                surface[name] = ""
        return surface

    def _ancestors(self, cls: type) -> Iterator[str]:
        for base in cls.__mro__[:-1]:
            if self._is_ours(base):
                yield from self.names.get(id(base), [])
            elif base.__module__ in FOREIGN_BASES or base is Enum:
                yield base.__name__

    def _is_ours(self, cls: type) -> bool:
        return cls.__module__.partition(".")[0] == self.package

    def _members(self, cls: type) -> Surface:
        is_extended = any(base in self.extended for base in cls.__mro__)
        members: Surface = {}
        for base in filter(self._is_ours, reversed(cls.__mro__)):
            members |= dict.fromkeys(_attributes_of(base), "")
            for name, value in vars(base).items():
                if ":meta private:" in (getattr(value, "__doc__", None) or ""):
                    continue
                if name in OPERATORS:
                    members[name] = ""
                elif name in CALLED:
                    members[name] = self._member(value, "def")
                elif not name.startswith("_") and name not in _fields_of(cls):
                    members[name] = self._member(value, "overridable" if is_extended else "def")
        if issubclass(cls, Enum):
            for name, member in cls.__members__.items():
                members[name] = f"= {self.literal(member.value)}"
        elif constructor := self._constructor(cls):
            members["__init__"] = constructor
        if is_extended:  # a new abstract method would break every subclass
            abstract = sorted(getattr(cls, "__abstractmethods__", ()))
            members["__abstractmethods__"] = f"only({', '.join(abstract)})"
        return members

    def _member(self, value: Any, kind: str) -> str:
        if isinstance(value, staticmethod):
            return self._function("static def", value.__func__)
        if isinstance(value, classmethod):
            return self._function("static def", value.__func__, skipped=1)
        if inspect.isfunction(value):
            return self._function(kind, value, skipped=1)
        return ""  # a property or a constant: to its readers, it is an attribute like any other

    def _function(self, kind: str, function: Any, skipped: int = 0) -> str:
        """Describe a function without its first ``skipped`` parameters, such as ``self``."""
        parameters = list(inspect.signature(function).parameters.values())[skipped:]
        prefix = "async " if inspect.iscoroutinefunction(function) else ""
        return prefix + kind + self._signature(parameters)

    def _constructor(self, cls: type) -> str:
        """Describe the call of a class, unless the standard library alone decides on it."""
        own = [base for base in cls.__mro__ if self._is_ours(base)]
        is_defined = any(vars(base).keys() & {"__init__", "__new__"} for base in own)
        if not (is_defined or hasattr(cls, "__struct_fields__")):
            return ""
        if getattr(cls, "_is_protocol", False):  # typing replaces the constructor of an interface
            return ""
        declared = _fields_of(cls)
        if any(
            name.startswith("_") and _default_of(declared[name]) is MISSING for name in declared
        ):
            return ""  # it needs a private argument, so only the package itself can call it
        parameters = [
            parameter.replace(default=_default_of(declared[name]))
            if name in declared and declared[name].default_factory is not MISSING
            else parameter
            for name, parameter in inspect.signature(cls).parameters.items()
        ]
        return f"def{self._signature(parameters)}"

    def _signature(self, parameters: list[Parameter]) -> str:
        shown = []
        for parameter in parameters:
            default = parameter.default
            if default is not Parameter.empty:
                if parameter.name.startswith("_"):
                    continue
                default = _Verbatim(self.literal(default))
            shown.append(Parameter(parameter.name, parameter.kind, default=default))
        return str(Signature(shown))

    def literal(self, value: Any) -> str:
        """Write a value as an expression that is the same in every process."""
        if value is None or type(value) in (bool, int, float, str, bytes):
            return repr(value)
        if isinstance(value, Enum):
            return f"{type(value).__name__}.{value.name}"
        if isinstance(value, str):
            return repr(str.__str__(value))
        if isinstance(value, tuple | list):
            return f"[{', '.join(map(self.literal, value))}]"
        if isinstance(value, set | frozenset):
            return f"set({', '.join(sorted(map(self.literal, value)))})"
        if isinstance(value, Mapping):
            return f"dict({', '.join(sorted(map(self.literal, value.items())))})"
        if is_dataclass(type(value)) and id(type(value)) in self.names:
            # Only what differs from the defaults of the class, to which a field may be added.
            changed = [
                f"{field.name}={self.literal(getattr(value, field.name))}"
                for field in sorted(fields(value), key=lambda field: field.name)
                if field.init and getattr(value, field.name) != _default_of(field)
            ]
            return f"{type(value).__name__}({', '.join(changed)})"
        return getattr(value, "__name__", ANY_DEFAULT) if id(value) in self.names else ANY_DEFAULT


class _Verbatim(str):
    """Text that a signature prints without quotes."""

    __slots__ = ()

    def __repr__(self) -> str:
        return str(self)


def _fields_of(cls: type) -> dict[str, Field[Any]]:
    return {field.name: field for field in fields(cls)} if is_dataclass(cls) else {}


def _default_of(field: Field[Any]) -> Any:
    return field.default if field.default_factory is MISSING else field.default_factory()


def _attributes_of(cls: type) -> list[str]:
    """Return the attributes that a class annotates, or that it both documents and assigns."""
    names = list(inspect.get_annotations(cls))
    if inspect.isfunction(constructor := vars(cls).get("__init__")):
        documented = (cls.__doc__ or "").partition("Attributes:")[2]
        names += [
            instruction.argval
            for instruction in dis.get_instructions(constructor)
            if instruction.opname == "STORE_ATTR" and f" {instruction.argval}: " in documented
        ]
    return [name for name in names if not name.startswith("_")]

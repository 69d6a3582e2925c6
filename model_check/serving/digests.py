"""The digest of a constant, by which a node notices that the constant has another value.

A digest depends on neither the hash seed, the address of an object, nor the version of Python. It
does tell ``1`` from ``1.0`` and from ``True``, since a result may differ between them. All objects
of an unknown class from a library, such as loggers, have the same digest.

Data directories keep these digests, so the digest of a value must never change.
"""

import re
from argparse import Namespace
from collections import deque
from collections.abc import Hashable, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import fields, is_dataclass
from datetime import date, time, timedelta, timezone
from decimal import Context
from enum import Enum, EnumType
from functools import partial
from hashlib import sha256
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network
from numbers import Number
from pathlib import PurePath
from types import BuiltinMethodType, FunctionType, MethodType, ModuleType, NoneType, SimpleNamespace
from typing import Any
from uuid import UUID
from zoneinfo import ZoneInfo

from paxiom.impl.runtime.fingerprint import syntax_hash
from paxiom.model_check.semantics.purity.dependencies import variables_of
from paxiom.model_check.semantics.purity.user_code import definition, is_user_defined

# The text of these values says all about them.
PRINTABLE = Number, date, time, timedelta, timezone, ZoneInfo, range, UUID, PurePath
ADDRESSES = IPv4Address, IPv4Network, IPv6Address, IPv6Network


def short_hash(content: object) -> str:
    """Return a hash of plain data."""
    return sha256(ascii(content).encode()).hexdigest()[:16]


def definition_name(value: object) -> str | None:
    """Return the name of a function or a class, unless it is an enum or a method of an object."""
    if not callable(value) or isinstance(value, EnumType):
        return None
    is_bound = not isinstance(getattr(value, "__self__", None), NoneType | ModuleType | type)
    return None if is_bound else getattr(value, "__name__", None)


class Digests:
    """Digests values. Of an object that is no frozen dataclass, only ``attributes`` count."""

    def __init__(self, attributes: set[str]) -> None:
        self._attributes = attributes
        self._known: dict[int, tuple[object, str]] = {}  # by id; holding the value keeps that valid

    def __call__(self, value: Any) -> str:
        """Return the digest of a value."""
        if id(value) not in self._known:
            self._known[id(value)] = value, "a cycle"
            self._known[id(value)] = value, short_hash(self._content(value))
        _, digest = self._known[id(value)]
        return digest

    def _content(self, value: Any) -> object:
        """Return what decides the digest of a value, as plain data."""
        match value:
            case Enum():
                return "member", value.name, self(value.value)
            case NoneType() | bool():
                return value
            case int():
                return "int", hex(value)
            case float():
                return "float", value.hex()
            case str():
                return str.__str__(value)
            case bytes() | bytearray():
                return bytes(value)
            case re.Pattern():
                return "pattern", value.pattern, value.flags
            case Mapping():
                return "map", sorted((self(key), self(item)) for key, item in value.items())
            case AbstractSet():
                return "set", sorted(map(self, value))
            case tuple() | list() | deque() | EnumType():
                return list(map(self, value))
            case _:
                return self._content_of_object(value)

    def _content_of_object(self, value: Any) -> object:
        if isinstance(value, (*PRINTABLE, *ADDRESSES)):
            return "text", str(value)
        if isinstance(value, Context):
            return "context", value.prec, value.rounding
        if isinstance(value, partial):
            return "partial", self((value.func, value.args, value.keywords))
        is_own_function = isinstance(value, FunctionType) and is_user_defined(value)
        if is_own_function and (tree := definition(value.__code__)):  # its name may be <lambda>
            return "function", syntax_hash(tree)
        if name := definition_name(value):
            return "definition", name
        if isinstance(value, MethodType | BuiltinMethodType):
            return "method", value.__name__, self(value.__self__)
        if hasattr(type(value), "tolist"):  # an array
            return self._content(value.tolist())
        if is_user_defined(value) or isinstance(value, Namespace | SimpleNamespace):
            parts = [(name, self(part)) for name, part in self._parts_of(value).items()]
            return "object", type(value).__name__, parts
        return "unknown"

    def _parts_of(self, owner: Any) -> dict[str, object]:
        """Return the attributes of an object that count, including the data in its classes."""
        if is_dataclass(owner) and isinstance(owner, Hashable):  # it may be a result as a whole
            names = (field.name for field in fields(owner) if field.compare and field.init)
            return {name: getattr(owner, name) for name in names}
        parts: dict[str, object] = {}
        for base in filter(is_user_defined, reversed(type(owner).__mro__)):
            parts |= {
                name: part for name, part in vars(base).items() if not hasattr(part, "__get__")
            }
        parts |= variables_of(owner)
        return {name: parts[name] for name in sorted(self._attributes.intersection(parts))}

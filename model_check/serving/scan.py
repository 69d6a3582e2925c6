"""Scan a service before a cluster runs it, so that a restart changes no acknowledged result.

A node that restarts applies the operations in its log again. They must give the same results, but
the source of this service does not say what it does::

    LIMIT = int(os.environ["DEPOSIT_LIMIT"])

    class Bank:
        def apply(self, balance, amount):
            return (balance + amount, True) if amount <= LIMIT else (balance, False)

:func:`scanned` uses the scan of purity to find what a service reads. It refuses a clock, random
numbers and the environment. Each other name is a *constant*, such as ``LIMIT``, unless the service
itself writes to it, as it would to a cache. A node stores a digest of each constant, and treats
another value as another version of the service.

Data directories keep these digests, so the digest of a value must never change.
"""

import ast
import os
import re
from argparse import Namespace
from collections import defaultdict, deque
from collections.abc import Container, Hashable, Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from contextlib import suppress
from dataclasses import fields, is_dataclass, replace
from datetime import date, time, timedelta, timezone
from enum import Enum, EnumType
from functools import partial
from hashlib import sha256
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network
from numbers import Number
from types import BuiltinMethodType, FunctionType, MethodType, ModuleType, NoneType, SimpleNamespace
from typing import Any
from uuid import UUID
from zoneinfo import ZoneInfo

from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.semantics.purity.dependencies import (
    CONSTRUCTORS,
    Dependencies,
    impurity_message,
    variables_of,
)
from paxiom.model_check.semantics.purity.hidden_state import for_a_service, require_single_copies
from paxiom.model_check.semantics.purity.user_code import as_user_code, definition, is_user_defined

ENVIRONMENT = os.environ, os.environb, os.getenv, os.getenvb
MUTATORS = {"add", "append", "clear", "extend", "pop", "popitem", "setdefault", "update"}
SELF = "self"
# The text of these values says all about them.
PRINTABLE = Number, date, time, timedelta, timezone, ZoneInfo, range, UUID
ADDRESSES = IPv4Address, IPv4Network, IPv6Address, IPv6Network


def scanned(cluster: Cluster) -> Cluster:
    """Return ``cluster`` with the constants of its service.

    Raises:
        RefusedError: The service could give another result when a node replays its log.
        UnsupportedTypeError: The service has values that a node cannot store.
    """
    cluster.code  # noqa: B018 - rejects a service without source, or with unsupported types
    with as_user_code(type(cluster.service).__module__):  # in production, it is often installed
        dependencies = Dependencies(_roots(cluster), skips_caches=True, is_exact=True)
        _require_deterministic(cluster, dependencies)
        return replace(cluster, constants=_constants(cluster, dependencies))


def _stored_classes(cluster: Cluster) -> list[type]:
    """Return the user's classes that occur in operations, states and results."""
    return list(filter(is_user_defined, cluster.codec_of_service.packers))


def _roots(cluster: Cluster) -> Iterator[object]:
    """Yield the service, and something of each class whose methods ``apply`` may call."""
    yield cluster.service
    if cluster.groups > 1:
        yield getattr(cluster.service, "key", None)
    for cls in _stored_classes(cluster):
        if issubclass(cls, Enum):
            yield from cls
        elif is_dataclass(cls):
            # The class itself would lead the scan to the defaults of its fields. They may well be
            # impure, since a node decodes all fields, and only a client uses the defaults.
            yield object.__new__(cls)
            yield getattr(cls, "__post_init__", None)


def _require_deterministic(cluster: Cluster, dependencies: Dependencies) -> None:
    if dependencies.sources:
        reader, impurity, cause = dependencies.sources[0]
        raise RefusedError(impurity_message(reader, for_a_service(impurity), cause))
    for name, value in dependencies.named:
        if any(value is source for source in ENVIRONMENT):
            raise RefusedError(
                f"{cluster.name} reads the environment, which may differ after a restart: {name}. "
                "Read the variable into a constant of the module, so that a node notices a change"
            )
    try:
        require_single_copies(dependencies)
    except ModelError as error:
        raise RefusedError(str(error)) from None


def _constants(cluster: Cluster, dependencies: Dependencies) -> dict[str, str]:
    """Return the digest of each constant, by its name. Several modules may use one name."""
    written = set(_written_names(dependencies.functions))
    written_attributes = {name.rpartition(".")[2] for name in written if "." in name}
    digest = _Digests(dependencies.attributes_read - written_attributes)
    enums = [(cls.__name__, cls) for cls in _stored_classes(cluster) if issubclass(cls, Enum)]
    digests: defaultdict[str, set[str]] = defaultdict(set)
    for name, value in (*dependencies.named, *enums):
        if _is_constant(name, value, written):
            with suppress(RecursionError):
                digests[name].add(digest(value))
    return {name: _hash(sorted(digests[name])) for name in sorted(digests) if digests[name]}


def _is_constant(name: str, value: object, written: Container[str]) -> bool:
    parts = name.split(".")
    if parts[-1].startswith("__") or isinstance(value, ModuleType):  # __name__ varies by the start
        return False
    if _definition_name(value) == parts[-1]:  # the fingerprint of the source covers it
        return False
    owners = [parts[:length] for length in range(1, len(parts) + 1)]
    owners += [[SELF, *owner[1:]] for owner in owners[1:]]
    return not any(".".join(owner) in written for owner in owners)


def _definition_name(value: object) -> str | None:
    """Return the name of a function or a class, unless it is an enum or a method of an object."""
    if not callable(value) or isinstance(value, EnumType):
        return None
    is_bound = not isinstance(getattr(value, "__self__", None), NoneType | ModuleType | type)
    return None if is_bound else getattr(value, "__name__", None)


def _written_names(functions: Iterable[FunctionType]) -> Iterator[str]:
    """Yield the variables that outlive a call and that functions change, such as ``self.cache``."""
    for function in functions:
        tree = definition(function.__code__)
        if tree is None or function.__name__ in CONSTRUCTORS:
            continue
        for node in ast.walk(tree):
            match node:
                case ast.Global(names) | ast.Nonlocal(names):
                    yield from _assigned(tree).intersection(names)
                case ast.Attribute(ctx=ast.Store() | ast.Del()):
                    yield _dotted(node)
                case ast.Subscript(target, ctx=ast.Store() | ast.Del()):
                    yield _dotted(target)
                case ast.Call(ast.Attribute(target, method)) if method in MUTATORS:
                    yield _dotted(target)
                case _:
                    pass


def _assigned(tree: ast.AST) -> set[str]:
    names = (node for node in ast.walk(tree) if isinstance(node, ast.Name))
    return {name.id for name in names if isinstance(name.ctx, ast.Store)}


def _dotted(target: ast.expr) -> str:
    """Return the variable of a target: ``self.cache`` for ``cls.cache[key].hits``."""
    variable, _, _ = ast.unparse(target).partition("[")
    return re.sub(r"^cls\b", SELF, variable)


class _Digests:
    """Digests values. Of an object that is no frozen dataclass, only ``attributes`` count.

    A digest depends on neither the hash seed nor the version of Python. It does tell ``1`` from
    ``1.0`` and from ``True``. All values of an unknown type, such as loggers, have the same digest.
    """

    def __init__(self, attributes: set[str]) -> None:
        self.attributes = attributes
        self.known: dict[int, tuple[object, str]] = {}  # by id; holding the value keeps that valid

    def __call__(self, value: Any) -> str:
        if id(value) not in self.known:
            self.known[id(value)] = value, "a cycle"
            self.known[id(value)] = value, _hash(self.content(value))
        _, digest = self.known[id(value)]
        return digest

    def content(self, value: Any) -> object:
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
            case tuple() | list() | deque():
                return list(map(self, value))
            case _:
                return self.content_of_object(value)

    def content_of_object(self, value: Any) -> object:
        """Return the content of a value that is neither a built-in scalar nor a container."""
        if isinstance(value, (*PRINTABLE, *ADDRESSES)):
            return "text", str(value)
        if isinstance(value, EnumType):
            return self.content(list(value))
        if isinstance(value, partial):
            return "partial", self((value.func, value.args, value.keywords))
        if name := _definition_name(value):
            return "definition", name
        if isinstance(value, MethodType | BuiltinMethodType):
            return "method", value.__name__, self(value.__self__)
        if hasattr(type(value), "tolist"):  # an array
            return self.content(value.tolist())
        return "object", [(name, self(getattr(value, name))) for name in self.names_in(value)]

    def names_in(self, owner: Any) -> list[str]:
        """Return the attributes of an object that count."""
        if is_dataclass(owner) and isinstance(owner, Hashable):
            return [field.name for field in fields(owner) if field.compare and field.init]
        if is_user_defined(owner) or isinstance(owner, Namespace | SimpleNamespace):
            return sorted(self.attributes.intersection(variables_of(owner)))
        return []


def _hash(content: object) -> str:
    return sha256(ascii(content).encode()).hexdigest()[:16]

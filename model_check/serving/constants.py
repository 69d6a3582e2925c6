"""The constants of a service: the values, apart from its state, on which its results depend.

The scan of purity finds every name that a service may read, and would rather find too many. Here a
name too many does harm. If ``SETTINGS`` also holds the name of the node, then no two nodes have the
same ``SETTINGS``. So :class:`ExactScan` follows an expression to the part that is really read:

    SETTINGS.limit    CONFIG["limit"]    CONFIG.get("limit")    get_settings().limit

A service may also write to a variable that it does not read, such as a counter. If the scan lists
that variable, it counts with the value that it had when this process first scanned the service, so
a second ``serve`` finds the same constants.

The digest of a mapping ignores its order. If the service can see that order, it is a further
constant, so that the digests in existing directories stay valid.
"""

import ast
import os
import re
from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping
from contextlib import suppress
from inspect import getattr_static, unwrap
from types import FunctionType, MemberDescriptorType, ModuleType
from typing import Any
from weakref import WeakKeyDictionary

from paxiom.impl.maps import Map
from paxiom.model_check.semantics.purity.dependencies import (
    CONSTRUCTORS,
    UNKNOWN,
    Dependencies,
    is_cached_property,
)
from paxiom.model_check.semantics.purity.user_code import (
    KEY,
    NO_ARGUMENTS,
    Path,
    definition,
    is_user_defined,
    returns_value,
)
from paxiom.model_check.serving.digests import Digests, definition_name, short_hash
from paxiom.model_check.serving.objects import parts_within
from paxiom.model_check.serving.uses import Uses

MUTATORS = {"add", "append", "clear", "extend", "pop", "popitem", "setdefault", "update"}
SELF = "self"

# For the class of each service, the first digests of the variables that it writes to.
_first_digests: WeakKeyDictionary[type, dict[str, str]] = WeakKeyDictionary()


class ExactScan(Dependencies):
    """A scan that follows the attributes and the constant keys of objects. It tracks no changes."""

    def _follow(self, value: Any, path: Path, reader: FunctionType) -> None:
        while part := _next_part(value, path):
            value, path = part
        name, *rest = path
        if rest[:1] == [NO_ARGUMENTS] and _is_accessor(value):
            with suppress(Exception):  # then it raises in apply too, or it takes None
                self._name_result(value(), (name + NO_ARGUMENTS, *rest[1:]))
        super()._follow(value, path, reader)

    def _name_result(self, value: Any, path: Path) -> None:
        """List a result without scanning it: a new iterator, for example, is no hidden state."""
        while part := _next_part(value, path):
            value, path = part
        self.named.append((path[0], value))


def _next_part(owner: Any, path: Path) -> tuple[Any, Path] | None:
    """Take one step along a path from the object ``path[0]``, if that step only reads data."""
    name, *rest = path
    if not rest or isinstance(owner, ModuleType | type) or owner is os.environ:
        return None
    with suppress(Exception):  # a missing key or attribute leaves the whole object
        if isinstance(owner, Mapping) and rest[:-1] in ([], ["get"]) and rest[-1].startswith(KEY):
            key = rest[-1].removeprefix(KEY)
            return owner.get(key), (f"{name}[{key!r}]",)
        in_class = getattr_static(type(owner), rest[0], None)
        is_data = not hasattr(in_class, "__get__") or isinstance(in_class, MemberDescriptorType)
        if is_data and rest[0].isidentifier():
            return getattr(owner, rest[0]), (f"{name}.{rest[0]}", *rest[1:])
    return None


def _is_accessor(value: object) -> bool:
    """Whether a value is a function of the user's that returns something, as ``get_settings``.

    Called without arguments, it must always return the same. But it may have cached that value, or
    get it from a library, and the scan sees neither.
    """
    function = unwrap(getattr(value, "__func__", value)) if callable(value) else None
    is_own = isinstance(function, FunctionType) and is_user_defined(function)
    return is_own and returns_value(function)


def constants_of(
    service: object, scan: ExactScan, enums: Iterable[type], uses: Uses
) -> dict[str, str]:
    """Return the digest of each constant, by its name. Several modules may use one name.

    ``enums`` are those whose members may reach the service in an operation or in its state.
    """
    written = set(_written_names(scan.functions))
    written_attributes = {name.rpartition(".")[2] for name in written if "." in name}
    digest = Digests(scan.attributes_read - written_attributes)
    named = [
        *scan.named,
        *_cached_values(service, scan, uses),
        *((cls.__name__, cls) for cls in enums),
    ]
    digests: defaultdict[str, set[str]] = defaultdict(set)
    for name, value in named:
        if _may_vary(name, value):
            with suppress(RecursionError):
                digests[name] |= {digest(value)}
                if orders := [digest(keys) for keys in _visible_orders(value, uses)]:
                    digests[f"{name} (the order of its keys)"] |= {short_hash(sorted(orders))}
    constants = {name: short_hash(sorted(found)) for name, found in digests.items() if found}
    variables = {name: constants.pop(name) for name in list(constants) if _is_in(written, name)}
    constants |= _first_digests.setdefault(type(service), variables)
    return dict(sorted(constants.items()))


def _cached_values(service: object, scan: ExactScan, uses: Uses) -> Iterator[tuple[str, object]]:
    """Yield the value of each ``cached_property`` that is read, without storing it."""
    cls = type(service)
    for name in scan.attributes_read:
        if is_cached_property(service, name):
            value = uses.result((id(service), name), getattr(cls, name).func, service)
            if value is not UNKNOWN:
                yield f"{cls.__name__}.{name}", value


def _visible_orders(value: object, uses: Uses) -> Iterator[list[Any]]:
    """Yield the keys of each mapping within a value, if the service can see their order."""
    for part in parts_within(value):
        has_own_order = isinstance(part, Mapping) and not isinstance(part, Map) and len(part) > 1
        if has_own_order and id(part) in uses.ordered:
            yield list(part)


def _may_vary(name: str, value: object) -> bool:
    """Whether a name may have another value after a restart, in a way that matters."""
    last = _parts(name)[-1]
    if last.startswith("__") or isinstance(value, ModuleType):  # __name__ depends on the start
        return False
    # An ``if`` may choose between two functions of one name. The parts of a class are named anyway.
    is_own_function = isinstance(value, FunctionType) and is_user_defined(value)
    return is_own_function or definition_name(value) != last


def _parts(name: str) -> list[str]:
    """Return ``["config", "LIMITS"]`` for ``config.LIMITS['a.b']``."""
    variable, _, _ = name.partition("[")
    return variable.split(".")


def _is_in(variables: Container[str], name: str) -> bool:
    """Whether a name is one of the variables, or a part of one."""
    parts = _parts(name)
    owners = [parts[:length] for length in range(1, len(parts) + 1)]
    owners += [[SELF, *owner[1:]] for owner in owners[1:]]
    return any(".".join(owner) in variables for owner in owners)


def _written_names(functions: Iterable[FunctionType]) -> Iterator[str]:
    """Yield the variables that functions may change, such as ``CACHE`` and ``self.cache``."""
    for function in functions:
        tree = definition(function.__code__)
        if tree is None or function.__name__ in CONSTRUCTORS:
            continue
        for node in ast.walk(tree):
            match node:
                case ast.Global(names) | ast.Nonlocal(names):
                    yield from _assigned(tree).intersection(names)
                case ast.Attribute(ctx=ast.Store() | ast.Del()):
                    yield _variable(node)
                case ast.Subscript(target, ctx=ast.Store() | ast.Del()):
                    yield _variable(target)
                case ast.Call(ast.Attribute(target, method)) if method in MUTATORS:
                    yield _variable(target)
                case _:
                    pass


def _assigned(tree: ast.AST) -> set[str]:
    names = (node for node in ast.walk(tree) if isinstance(node, ast.Name))
    return {name.id for name in names if isinstance(name.ctx, ast.Store)}


def _variable(target: ast.expr) -> str:
    """Return the variable of a target: ``self.cache`` for ``cls.cache[key].hits``."""
    return re.sub(r"^cls\b", SELF, ".".join(_parts(ast.unparse(target))))

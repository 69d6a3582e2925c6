"""Calling a function as if sets and mappings iterated in another order.

Sets and mappings in the arguments are replaced by rotated ones. To rotate those that a function
builds itself, a copy of it is compiled from its source, in which each loop and call goes through a
hook. The user's functions and classes are left as they are, and what a copy returns is only
compared with the real result: it never enters a search.
"""

import ast
import itertools
import threading
from collections import Counter, deque
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from copy import copy, deepcopy
from functools import cache, cached_property, lru_cache, partial, reduce
from operator import is_
from types import BuiltinFunctionType, CellType, CodeType, FunctionType, MethodType
from typing import Any

from paxiom.impl.protocol import Protocol
from paxiom.model_check.semantics.user_code import definition, definitions_in, is_users, module_of
from paxiom.model_check.semantics.values import field_names

MAX_ORDERLESS = 1 << 18
_orderless: dict[int, Any] = {}  # by id: values without a set or mapping of two or more members

# Callables that iterate over an argument, and whose result may reveal the order.
ITERATING_CLASSES = {tuple, list, dict, deque, Counter, zip, map, filter, enumerate} | {
    each for each in vars(itertools).values() if isinstance(each, type)
} - {itertools.repeat}
ITERATING_FUNCTIONS = {"iter", "reduce", "join", "extend", "fromkeys"}
SORTING_FUNCTIONS = {"min", "max", "sorted"}  # with a key, they break ties by the order
MEMOIZED = type(cache(len))


class Rotation(threading.local):
    """By how many places the current call rotates collections, and how many orders they have."""

    places = 0
    orders = 0


rotation = Rotation()


class Ordered(frozenset[Any]):
    """A set that iterates in a given order, as it might under another hash seed."""

    __slots__ = ("order",)
    order: tuple[Any, ...]

    def __iter__(self) -> Iterator[Any]:
        rotation.orders = max(rotation.orders, len(self))
        return iter(self.order)


def _rotate(members: list[Any]) -> tuple[Any, ...]:
    at = rotation.places % (len(members) or 1)
    return (*members[at:], *members[:at])


def rotated(value: Any) -> Any:
    """Return an equal value with its sets and mappings rotated; the same object if it has none."""
    kind: Any = type(value)
    if not _is_compound(kind) or _orderless.get(id(value)) is value:
        return value
    names = field_names(kind)
    is_mapping = not names and hasattr(kind, "items") and isinstance(value, Mapping)
    before = [getattr(value, name) for name in names] or [*(value.items() if is_mapping else value)]
    after = [part if _orderless.get(id(part)) is part else rotated(part) for part in before]
    same = all(map(is_, before, after))
    if same and not (len(after) > 1 and (is_mapping or kind is frozenset)):
        if len(_orderless) >= MAX_ORDERLESS:
            _orderless.clear()
        _orderless[id(value)] = value
        return value
    if kind is frozenset:
        members = Ordered(value if same else after)  # a set knows the hashes of its members
        members.order = _rotate(after)
        return members
    if is_mapping:
        rotation.orders = max(rotation.orders, len(after))
        with suppress(TypeError, ValueError):  # a class with another constructor
            return mapping if (mapping := kind(dict(_rotate(after)))) == value else value
        return value
    if not names:
        return kind._make(after) if hasattr(kind, "_make") else kind(after)
    record = copy(value)
    for name, part in zip(names, after, strict=True):
        object.__setattr__(record, name, part)
    return record


@cache
def _is_compound(kind: type) -> bool:
    return bool(field_names(kind)) or kind is frozenset or issubclass(kind, tuple | Mapping)


# --- hooks in the copy of a function -----------------------------------------------------------


def _iterable(value: Any) -> Any:
    """Return the members of a set in the current order, and any other value as it is."""
    if type(value) not in (set, frozenset) or len(value) < 2 or not rotation.places:  # noqa: PLR2004
        return value
    rotation.orders = max(rotation.orders, len(value) + 1)  # the real order may be none of these
    return _rotate(sorted(value, key=hash))


def rotating(function: Any) -> Any:
    """Return a stand-in for ``function`` that iterates over all sets in the current order."""
    kind = type(function)
    if kind is MethodType:
        return MethodType(rotating(function.__func__), function.__self__)
    if kind is FunctionType:
        return _copy(function)
    if kind is MEMOIZED:
        return _memoized_copy(function, rotation.places)
    if kind is partial:
        return partial(rotating(function.func), *function.args, **function.keywords)
    if kind is BuiltinFunctionType:
        if function.__name__ == "pop" and type(function.__self__) is set:
            return partial(_pop, function.__self__)
        if function is hash:
            return _hash
        iterates = (
            function.__name__ in ITERATING_FUNCTIONS or function.__name__ in SORTING_FUNCTIONS
        )
    else:
        iterates = kind is type and function in ITERATING_CLASSES
    return partial(_iterate, function) if iterates else function


def _iterate(function: Any, /, *arguments: Any, **named: Any) -> Any:
    if function is reduce:  # its initial value may be a set, too
        return reduce(rotating(arguments[0]), _iterable(arguments[1]), *arguments[2:], **named)
    if function in (map, filter):
        return function(rotating(arguments[0]), *map(_iterable, arguments[1:]), **named)
    if isinstance(function, type):
        return function(*map(_iterable, arguments), **named)
    if function.__name__ in SORTING_FUNCTIONS and (len(arguments) > 1 or "key" not in named):
        return function(*arguments, **named)
    return function(_iterable(arguments[0]), *arguments[1:], **named)


def _pop(members: set[Any]) -> Any:
    for first in _iterable(members):
        members.remove(first)
        return first
    return members.pop()  # raises


def _hash(value: object) -> int:
    """Return the hash of a value, as another hash seed might make it."""
    if isinstance(value, int | float) or not rotation.places:
        return hash(value)
    if type(value) is tuple and all(_hash(each) == hash(each) for each in value):
        return hash(value)
    rotation.orders = rotation.places + 2  # there is always another seed
    return hash(value) + rotation.places


def _property(owner: object, name: str) -> Any:
    found = getattr(type(owner), name, None)
    if isinstance(found, property):
        return rotating(found.fget)(owner)
    if isinstance(found, cached_property) and not isinstance(owner, Protocol):
        return rotating(found.func)(owner)
    return getattr(owner, name)


HOOKS = {
    "__iterable__": CellType(_iterable),
    "__callee__": CellType(rotating),
    "__property__": CellType(_property),
}


# --- compiling the copy ------------------------------------------------------------------------


@lru_cache(256)
def _memoized_copy(function: Any, _places: int) -> Callable[..., Any]:
    """Give each order a cache of its own: the function's would hide the difference."""
    size: int | None = function.cache_parameters()["maxsize"]

    @lru_cache(size, typed=True)
    def compute(*arguments: Any, **named: Any) -> tuple[Any, int]:
        return rotating(function.__wrapped__)(*arguments, **named), rotation.orders

    def look_up(*arguments: Any, **named: Any) -> Any:
        result, orders = compute(*arguments, **named)
        rotation.orders = max(rotation.orders, orders)
        return result

    return look_up


@lru_cache(4096)
def _copy(function: FunctionType) -> FunctionType:
    """Return a copy with hooks, unless the function is a library's or has no source."""
    if not (is_users(function) or module_of(function).startswith("paxiom.impl.")):
        return function
    code = _code_with_hooks(function.__code__)
    cells = HOOKS | dict(
        zip(function.__code__.co_freevars, function.__closure__ or (), strict=True)
    )
    if code is None or not cells.keys() >= {*code.co_freevars}:
        return function
    closure = tuple(cells[name] for name in code.co_freevars)
    made = FunctionType(code, function.__globals__, None, function.__defaults__, closure)
    made.__kwdefaults__ = function.__kwdefaults__
    return made


@lru_cache(4096)
def _code_with_hooks(code: CodeType) -> CodeType | None:
    node = definition(code)
    if node is None:
        return None
    # Enclosing scopes give the function its free variables, and the class for private names.
    owner = "".join(filter(str.isidentifier, code.co_qualname.split(".")[-2:-1]))
    module: Any = ast.parse(
        f"def _({','.join((*HOOKS, *code.co_freevars))}):\n class ___{owner}: 0"
    )
    hooked = _Hooks(code.co_filename).visit(deepcopy(node))
    module.body[0].body[0].body = [ast.Expr(hooked) if isinstance(node, ast.Lambda) else hooked]
    scopes = [compile(ast.fix_missing_locations(module), "<rotating>", "exec")]
    for scope in scopes:
        inner = [each for each in scope.co_consts if isinstance(each, CodeType)]
        scopes += reversed(inner)  # a lambda's default arguments come before it
    return next(each for each in scopes[3:] if each.co_name == code.co_name)


class _Hooks(ast.NodeTransformer):
    """Passes all that is iterated over, all callees and the file's properties through HOOKS."""

    def __init__(self, filename: str) -> None:
        self.properties = {
            each.name
            for each in definitions_in(filename)
            if isinstance(each, ast.FunctionDef)
            if any(ast.unparse(it).endswith("property") for it in each.decorator_list)
        }

    def visit(self, node: ast.AST) -> Any:
        if isinstance(node, ast.pattern):  # it may contain names only
            return node
        match node := self.generic_visit(node):
            case ast.For() | ast.comprehension():
                node.iter = _call("__iterable__", node.iter)
            case (
                ast.Starred(ctx=ast.Load())
                | ast.YieldFrom()
                | ast.Assign(targets=[ast.Tuple() | ast.List()])
                | ast.AugAssign(op=ast.Add())
            ):
                node.value = _call("__iterable__", node.value)
            case ast.Call():
                node.func = _call("__callee__", node.func)
            case ast.Attribute(owner, name, ast.Load()) if name in self.properties:
                return _call("__property__", owner, ast.Constant(name))
            case _:
                pass
        return node


def _call(hook: str, *arguments: ast.expr) -> ast.Call:
    return ast.Call(ast.Name(hook, ast.Load()), [*arguments], [])

"""Finds a constant that has taken the order of a set before admission could sort that set.

Admission sorts the sets of the functions that run later. But these lines have run at import::

    SEATS = {"a1", "a2", "b1"}

    class Hall:
        initial = tuple(SEATS)      # another process has another order

The digests would expose that only after a restart, when the node can no longer replay its log. So
the assignments of each module and its classes are read for a sequence that is plainly made from a
set of strings. A set of integers has the same order in every process.
"""

import ast
from collections import Counter
from collections.abc import Iterable, Iterator
from enum import Enum
from pathlib import Path
from typing import Any

from paxiom.model_check.explore.diagnostics.sources import name_read_by, nodes_in, value_of
from paxiom.model_check.semantics.purity.dependencies import Dependencies
from paxiom.model_check.semantics.purity.user_code import is_user_defined, tree_of
from paxiom.model_check.semantics.values import field_names
from paxiom.model_check.serving.objects import parts_within

SEQUENCES = "tuple", "list", "deque", "join"  # their results have the order of their arguments
ITERATORS = "enumerate", "zip", "map", "filter"
# These lose the order of an argument, or have one that running.py and constants.py deal with.
UNORDERED = {"sorted", "set", "frozenset", "len", "min", "max", "sum", "any", "all"}
UNORDERED |= {"Map", "dict", "frozendict", "Counter"}


def unsorted_constant(scan: Dependencies, initial: object) -> str | None:
    """Describe the first such expression whose value the service reads, or has in ``initial``."""
    roots = initial, *(value for _, value in scan.named)
    used = {id(part) for root in roots for part in parts_within(root)}
    for module in scan.modules():
        file = getattr(module, "__file__", None) or ""
        for value, expression in _assignments(tree_of(file), module):
            if id(value) in used and (node := _sequence_in(expression, vars(module))):
                return f"{ast.unparse(node)} ({Path(file).name}, line {node.lineno})"
    return None


def _assignments(scope: ast.Module | ast.ClassDef, owner: Any) -> Iterator[tuple[object, ast.expr]]:
    """Yield the variables of a module or a class, unless they are assigned again or sorted."""
    variables = getattr(owner, "__dict__", {})
    changes = Counter[str | None]()
    for node in nodes_in(scope):
        match node:
            case ast.Name(name, ast.Store()) | ast.Attribute(ast.Name(name), "sort"):
                changes[name] += 1
            case _:
                pass
    for statement in scope.body:
        match statement:
            case ast.ClassDef(name):
                yield from _assignments(statement, variables.get(name))
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, value):
                if value and name in variables and changes[name] == 1:
                    yield variables[name], value
            case _:
                pass


def _sequence_in(node: ast.AST, variables: dict[str, Any]) -> ast.expr | None:
    """Return a part of an expression that puts the members of a set into a sequence."""
    sources: Iterable[ast.expr] = ()
    match node:
        case ast.Call(function) if name_read_by(function) in SEQUENCES:
            sources = node.args
        case ast.Call(function) if name_read_by(function) in UNORDERED:
            return None
        case ast.Call(function) if _may_sort(value_of(function, variables)):
            return None
        case ast.SetComp() | ast.Lambda():
            return None
        case ast.ListComp(generators=loops):
            sources = (loop.iter for loop in loops)
        case ast.Tuple(items) | ast.List(items):
            sources = (item.value for item in items if isinstance(item, ast.Starred))
        case _:
            pass
    if isinstance(node, ast.expr) and any(_has_hash_order(part, variables) for part in sources):
        return node
    found = (_sequence_in(child, variables) for child in ast.iter_child_nodes(node))
    return next(filter(None, found), None)


def _may_sort(callee: object) -> bool:
    """Whether a callee is the user's code, other than the constructor of a plain record."""
    is_record = field_names(callee) if isinstance(callee, type) else ()
    return is_user_defined(callee) and (not is_record or hasattr(callee, "__post_init__"))


def _has_hash_order(node: ast.expr, variables: dict[str, Any]) -> bool:
    """Whether an expression is plainly a set of strings, or an iterator over one."""
    match node:
        case ast.GeneratorExp(generators=loops):
            return any(_has_hash_order(loop.iter, variables) for loop in loops)
        case ast.Call(ast.Name(name), arguments) if name in ITERATORS:
            return any(_has_hash_order(argument, variables) for argument in arguments)
        case ast.Call(ast.Name("set" | "frozenset"), [source]):
            return _has_hash_order(source, variables) or _has_strings(_value(source, variables))
        case ast.BinOp(left, ast.BitOr() | ast.Sub(), _):
            return _has_hash_order(left, variables)
        case ast.SetComp(ast.JoinedStr()):
            return True
        case _:
            value = _value(node, variables)
            return isinstance(value, set | frozenset) and _has_strings(value)


def _value(node: ast.expr, variables: dict[str, Any]) -> object:
    try:
        return ast.literal_eval(node)
    except ValueError, TypeError:
        return value_of(node, variables)


def _has_strings(members: object) -> bool:
    """Whether a collection has several members, and the hash of one depends on the process."""
    if not isinstance(members, set | frozenset | tuple | list | str) or len(members) <= 1:
        return False
    parts = (part for item in members for part in (item if isinstance(item, tuple) else [item]))
    return any(isinstance(part, str | bytes | Enum) and not isinstance(part, int) for part in parts)

"""The syntax of a function, as uses.py reads it: what surrounds each expression."""

import ast
from collections import Counter, defaultdict
from functools import cache
from types import FunctionType, MethodType
from typing import Any

from paxiom.model_check.semantics.purity.user_code import Definition, nested_code, reads_of, updates

MUTATORS = {"add", "append", "appendleft", "clear", "discard", "extend", "extendleft", "insert"}
MUTATORS |= {"move_to_end", "pop", "popitem", "popleft", "remove", "reverse", "rotate", "sort"}
MUTATORS |= {"setdefault", "subtract", "update", "put", "put_nowait", "set"}
MUTATORS |= {"difference_update", "intersection_update", "symmetric_difference_update"}

BINDING = ast.MatchAs | ast.MatchStar | ast.ExceptHandler | ast.FunctionDef | ast.ClassDef

type Place = tuple[FunctionType, str]  # a function, and its name for a variable


class Body:
    """The syntax tree of a function, with the relations between its nodes."""

    def __init__(self, function: FunctionType, tree: Definition) -> None:
        self.function = function
        self.tree = tree
        self.reads = reads_of(function.__code__)
        statements = [tree.body] if isinstance(tree, ast.Lambda) else tree.body
        self.nodes = [node for statement in statements for node in ast.walk(statement)]
        self.parents = {
            child: node for node in ast.walk(tree) for child in ast.iter_child_nodes(node)
        }
        self.names = [node for node in self.nodes if isinstance(node, ast.Name)]
        declarations = (node for node in self.nodes if isinstance(node, ast.Global | ast.Nonlocal))
        self.values = defaultdict[str, list[Any]](list)  # those that each local variable may have
        self.is_read = cache(self._is_read)
        # A nested function may declare a variable that lasts only for one call of this function.
        cells = {name for code in nested_code(function.__code__) for name in code.co_cellvars}
        self.declared = {name for node in declarations for name in node.names} - cells
        # How often each local variable is bound. A nested function may bind the same name.
        self.bindings = Counter(node.arg for node in ast.walk(tree) if isinstance(node, ast.arg))
        self.bindings.update(
            node.name for node in self.nodes if isinstance(node, BINDING) and node.name
        )
        for name in self.names:
            if not (
                isinstance(name.ctx, ast.Load) or isinstance(self.parents[name], ast.AugAssign)
            ):
                self.bindings[name.id] += name.id not in self.declared

    def _is_read(self, node: ast.AST) -> bool:
        """Whether an expression matters to more than a log, or a counter that it increments."""
        current = node
        while (parent := self.parents.get(current)) and not isinstance(current, ast.stmt):
            match parent, self.parents.get(parent):
                case ast.BinOp(left), ast.Assign([target]) if left is current:
                    if updates(target, parent):
                        return False
                case _:
                    pass
            current = parent
        names = (part for part in ast.walk(node) if isinstance(part, ast.Name))
        return any((name.lineno, name.col_offset) in self.reads.positions for name in names)

    def call_of(self, node: ast.AST) -> ast.Call | None:
        """Return the call whose callee is ``node``."""
        parent = self.parents[node]
        return parent if isinstance(parent, ast.Call) and parent.func is node else None


def place_of(body: Body, node: ast.expr) -> Place:
    """Return where an expression is, for a message."""
    return body.function, ast.unparse(node)


def is_changed(body: Body, item: ast.expr) -> bool:
    """Whether an item is assigned, or changed as in ``item[key].append(...)``."""
    parent = body.parents[item]
    if not isinstance(getattr(item, "ctx", ast.Load()), ast.Load):
        return True
    if isinstance(parent, ast.Subscript) and parent.value is item:
        return is_changed(body, parent)
    call = isinstance(parent, ast.Attribute) and parent.attr in MUTATORS and body.call_of(parent)
    return isinstance(call, ast.Call) and isinstance(body.parents[call], ast.Expr)


def parameters_of(tree: Definition) -> list[str]:
    """Return the names of the positional parameters."""
    return [parameter.arg for parameter in (*tree.args.posonlyargs, *tree.args.args)]


def parameter_for(target: Body, callee: Any, call: ast.Call, argument: ast.expr) -> str | None:
    """Return the parameter that receives an argument, if that is plain."""
    positional = parameters_of(target.tree)[isinstance(callee, MethodType) :]
    if any(isinstance(other, ast.Starred) for other in call.args):
        return None
    given = {value: name for name, value in zip(positional, call.args, strict=False)}
    named = {*positional, *(parameter.arg for parameter in target.tree.args.kwonlyargs)}
    given |= {keyword.value: keyword.arg for keyword in call.keywords if keyword.arg in named}
    return given.get(argument)

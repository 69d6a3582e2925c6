"""Compile a copy of a function, with a *hook* wherever the order of a set could show.

The copy of ``for name in names: send(f"{name}")`` is::

    for name in __iterable__(names):
        __callee__(send)(f"{__printable__(name)}")

The hooks are the methods of an :class:`~paxiom.model_check.semantics.purity.set_order.SetOrder`.
"""

import __future__

import ast
from copy import deepcopy
from itertools import pairwise
from types import CodeType
from typing import Any

from paxiom.model_check.semantics.purity.user_code import Definition, nested_code

# What a target such as ``a, (b, c)`` unpacks: the shape of each part, which is None for a name.
# The shape of a starred part is ``...``.
type Shape = tuple[Any, ...]

TEMPORARY = "__assigned__"  # the only local variable that a copy may add
OUTER = "___"  # the function, and the prefix of the class, in which a copy is compiled


class HookInserter(ast.NodeTransformer):
    """Routes each iterable, callee and formatted value through a hook."""

    def visit(self, node: ast.AST) -> Any:
        """Add the hooks to a node and its children."""
        if isinstance(node, ast.pattern | ast.arg):  # add no hooks to patterns or annotations
            return node
        if isinstance(node, ast.AnnAssign):
            node.value = node.value and self.visit(node.value)
            return node
        if isinstance(node, ast.Assign) and node.targets[1:] and any(map(_shape, node.targets)):
            return list(map(self.visit, _with_single_targets(node)))
        return self.hooked(self.generic_visit(node))

    def hooked(self, node: ast.AST) -> ast.AST:
        """Add the hook of a node whose children have theirs."""
        match node:
            case ast.For() | ast.comprehension(is_async=0):
                shape = _shape(node.target)
                if shape:
                    node.iter = call_of("__unpacking_each__", node.iter, shape)
                else:
                    node.iter = call_of("__iterable__", node.iter)
            case ast.Assign([ast.Tuple() | ast.List() as target]):
                node.value = call_of("__unpacking__", node.value, _shape(target))
            case (
                ast.Starred(ctx=ast.Load())
                | ast.YieldFrom()
                | ast.Assign([ast.Subscript(slice=ast.Slice())])
            ):
                node.value = call_of("__iterable__", node.value)
            case ast.AugAssign(target, ast.Add() | ast.BitOr()) if _may_be_set(node.value):
                node.value = call_of("__extending__", node.value, _loaded(target))
            case ast.BinOp(op=ast.Mod()) if not isinstance(node.right, ast.Constant):
                node.right = call_of("__printable__", node.right)
            case ast.FormattedValue():
                node.value = call_of("__printable__", node.value)
            case ast.Call():
                node.func = call_of("__callee__", node.func)
            case _:
                pass
        return node


def call_of(hook: str, subject: ast.expr, *others: Any) -> ast.Call:
    """Return a call of a hook, at the place of its subject in the source."""
    arguments = [other if isinstance(other, ast.expr) else ast.Constant(other) for other in others]
    return ast.copy_location(ast.Call(ast.Name(hook, ast.Load()), [subject, *arguments]), subject)


def _shape(target: ast.expr) -> Any:
    if isinstance(target, ast.Tuple | ast.List):
        return tuple(map(_shape, target.elts))
    return ... if isinstance(target, ast.Starred) else None


def _with_single_targets(node: ast.Assign) -> list[ast.Assign]:
    """Split ``pair = a, b = value``, since only one of its targets needs the value in order."""
    steps = [ast.Assign([ast.Name(TEMPORARY, ast.Store())], node.value)]
    steps += [ast.Assign([target], ast.Name(TEMPORARY)) for target in node.targets]
    return [ast.copy_location(step, node) for step in steps]


def _may_be_set(value: ast.expr) -> bool:
    return not isinstance(value, ast.Constant | ast.JoinedStr | ast.List | ast.Tuple | ast.Dict)


def _loaded(target: ast.Name | ast.Attribute | ast.Subscript) -> ast.expr:
    """Return an expression that reads a target, or ``[]`` if that could repeat a side effect."""
    for node in ast.walk(target):
        if isinstance(node, ast.Name) and node.id == "__callee__":
            return ast.List([], ast.Load())
    expression = deepcopy(target)
    expression.ctx = ast.Load()
    return expression


def code_with_hooks(
    code: CodeType, node: Definition, inserter: HookInserter, free: tuple[str, ...], filename: str
) -> CodeType:
    """Compile ``node``, which is the source of ``code``, with hooks.

    The hooks that are named in ``free`` become free variables, and the others are globals.
    """
    # Compile the function inside an outer function, which supplies its free variables, and inside a
    # class named after its owner, so that private names are mangled as in the original.
    scopes = code.co_qualname.split(".")
    classes = [name for name, inner in pairwise(scopes) if inner != "<locals>"]
    owner = OUTER + next(filter(str.isidentifier, reversed(classes)), "")
    module: Any = ast.parse(
        f"def {OUTER}({','.join((*free, *code.co_freevars))}):\n class {owner}: 0"
    )
    hooked = inserter.visit(_without_header(node))
    (outer_function,) = module.body
    (owner_class,) = outer_function.body
    owner_class.body = [ast.Expr(hooked) if isinstance(node, ast.Lambda) else hooked]
    flags = code.co_flags & __future__.annotations.compiler_flag
    compiled = compile(ast.fix_missing_locations(module), filename, "exec", flags)
    copy = next(nested for nested in nested_code(compiled) if nested.co_name == code.co_name)
    renamed: CodeType = _renamed(copy, copy.co_qualname, code.co_qualname)
    return renamed


def _without_header(node: Definition) -> Definition:
    """Return a copy of a definition without the expressions that only its ``def`` evaluates."""
    node = deepcopy(node)
    node.args.defaults = []
    node.args.kw_defaults = [None] * len(node.args.kwonlyargs)
    if not isinstance(node, ast.Lambda):
        node.type_params = []
        # The code of a function begins at the line of its first decorator.
        first = node.decorator_list[:1]
        node.decorator_list = [ast.copy_location(ast.Name(OUTER), place) for place in first]
    return node


def _renamed(constant: Any, old: str, new: str) -> Any:
    """Replace a prefix of the qualified names in code, since messages and ``repr`` show them."""
    if isinstance(constant, CodeType):
        constants = tuple(_renamed(part, old, new) for part in constant.co_consts)
        return constant.replace(
            co_qualname=_renamed(constant.co_qualname, old, new), co_consts=constants
        )
    is_name = isinstance(constant, str) and constant.startswith(old)
    return new + constant.removeprefix(old) if is_name else constant

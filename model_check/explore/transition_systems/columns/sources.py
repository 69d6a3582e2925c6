"""Decides which functions can be followed, and compiles the parts of them that Python runs."""

import ast
from collections.abc import Iterator
from copy import copy
from functools import cache
from types import CodeType, FunctionType
from typing import Any, NamedTuple

from paxiom.model_check.semantics.purity.user_code import definition, nested_code, tree_of

Function = ast.FunctionDef | ast.Lambda
Comprehension = ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp

# The closed list of syntax. Frames in frames.py has a method for each statement and expression.
STATEMENTS = (
    *(ast.Assign, ast.AnnAssign, ast.AugAssign, ast.Delete, ast.Expr, ast.Pass, ast.FunctionDef),
    *(ast.If, ast.Match, ast.For, ast.While, ast.Break, ast.Continue),
    *(ast.Return, ast.Assert, ast.Raise),
)
EXPRESSIONS = (
    *(ast.Constant, ast.Name, ast.Attribute, ast.Subscript, ast.Slice, ast.Call, ast.Lambda),
    *(ast.UnaryOp, ast.BinOp, ast.BoolOp, ast.Compare, ast.IfExp, ast.NamedExpr),
    *(ast.Tuple, ast.List, ast.Set, ast.Dict, ast.JoinedStr, ast.FormattedValue),
    *(ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp),
)
PARTS = ast.Starred, ast.Yield, ast.YieldFrom  # the method for their parent handles these
REFLECTION = {"locals", "globals", "vars", "dir", "eval", "exec", "id", "breakpoint"}


class Obstacle(NamedTuple):
    """Why a function is not followed, and what the user can do."""

    line: int
    reason: str


@cache
def source_of(code: CodeType, file: str) -> Function | Obstacle:
    """Return the syntax tree of a function, if all of it can be followed."""
    node = definition(code)
    if not isinstance(node, Function) or code not in _compiled(tree_of(file)):
        reason = (
            "its source is missing, or is not the code that runs, as when pytest has rewritten an "
            "assert. Define it in an ordinary module"
        )
        return Obstacle(code.co_firstlineno, reason)
    statements = {part.value for part in ast.walk(node) if isinstance(part, ast.Expr)}
    for part in (inner for top in _body(node) for inner in ast.walk(top)):
        if isinstance(part, ast.stmt | ast.expr) and not _is_followed(part, statements):
            text = repr(ast.unparse(part).splitlines()[0])
            name = f"the template string {text}" if isinstance(part, ast.TemplateStr) else text
            return Obstacle(part.lineno, f"{name} is not followed. Move it into a small function")
    return node


@cache
def _compiled(tree: ast.Module) -> set[CodeType]:
    flags = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT  # as in a notebook
    try:
        return set(nested_code(compile(tree, "<source>", "exec", flags, dont_inherit=True)))
    except SyntaxError:  # the file has changed since it was imported
        return set()


def _is_followed(node: ast.AST, statements: set[ast.expr]) -> bool:
    match node:
        case ast.Yield() | ast.YieldFrom():
            return node in statements
        case ast.FunctionDef(decorator_list=decorators):
            return not (decorators or getattr(node, "type_params", None))
        case ast.Name(name, context):
            return not (name in REFLECTION or _is_mangled(name) or isinstance(context, ast.Del))
        case ast.Attribute(_, name, context):
            return isinstance(context, ast.Load) and not _is_mangled(name)
        case ast.Delete(targets):
            return all(isinstance(target, ast.Subscript) for target in targets)
        case ast.AnnAssign(value=value):
            return value is not None
        case _:
            return type(node) in (*STATEMENTS, *EXPRESSIONS, *PARTS)


def _is_mangled(name: str) -> bool:
    return name.startswith("__") and not name.endswith("__")


def _body(node: Function) -> list[Any]:
    return [node.body] if isinstance(node, ast.Lambda) else node.body


def _own_nodes(parts: list[Any]) -> Iterator[ast.AST]:
    """Yield the nodes that run in the scope of some statements, and those of comprehensions."""
    for node in parts:
        yield node
        if isinstance(node, Function):
            yield from _own_nodes([*node.args.defaults, *filter(None, node.args.kw_defaults)])
        elif isinstance(node, ast.comprehension):  # its target has a scope of its own
            yield from _own_nodes([node.iter, *node.ifs])
        else:
            yield from _own_nodes(list(ast.iter_child_nodes(node)))


@cache
def targets_of(node: Comprehension) -> frozenset[str]:
    """Return the variables of a comprehension."""
    return _assigned_in([clause.target for clause in node.generators])


@cache
def assigned_by(loop: ast.For | Comprehension, depth: int = 0) -> frozenset[str]:
    """Return the variables that a turn assigns; in a comprehension, one of the clause ``depth``."""
    if isinstance(loop, ast.For):
        return _assigned_in([loop.target, *loop.body])
    return _assigned_in([loop, *(clause.target for clause in loop.generators[depth:])])


def _assigned_in(parts: list[Any]) -> frozenset[str]:
    """Return the local variables that some statements, targets or patterns assign."""
    names = set()
    for node in _own_nodes(parts):
        match node:
            case ast.Name(name, ast.Store()) | ast.FunctionDef(name):
                names.add(name)
            case ast.MatchAs(name=str(name)) | ast.MatchStar(str(name)):
                names.add(name)
            case ast.MatchMapping(rest=str(name)):
                names.add(name)
            case _:
                pass
    return frozenset(names)


class Signature(NamedTuple):
    """What a call of a function needs to know.

    Attributes:
        binder: The code of a function with the same parameters, which returns their values.
    """

    parameters: tuple[str, ...]
    assigned: frozenset[str]
    is_generator: bool
    binder: CodeType


@cache
def signature_of(node: Function) -> Signature:
    """Analyse a function."""
    declared = node.args
    names = [part.arg for part in (*declared.posonlyargs, *declared.args, *declared.kwonlyargs)]
    names += [part.arg for part in (declared.vararg, declared.kwarg) if part]
    scope: dict[str, Any] = {}
    header = f"from __future__ import annotations\ndef bind({ast.unparse(_bare(declared))})"
    exec(f"{header}: return [{', '.join(names)}]", scope)  # noqa: S102 - it only defines bind
    is_generator = any(isinstance(part, PARTS[1:]) for part in _own_nodes(_body(node)))
    assigned = _assigned_in(_body(node))
    return Signature(tuple(names), assigned, is_generator, scope["bind"].__code__)


def _bare(declared: ast.arguments) -> ast.arguments:
    """Return parameters without their defaults."""
    bare = copy(declared)
    bare.defaults = []
    bare.kw_defaults = [None for _ in declared.kwonlyargs]
    return bare


class Matcher(NamedTuple):
    """``function`` takes a subject and the values of ``reads``. It returns ``captures`` or None."""

    function: FunctionType
    reads: list[str]
    captures: list[str]


@cache
def matcher_of(pattern: ast.pattern) -> Matcher:
    """Compile the pattern of a ``case``."""
    reads = sorted({node.id for node in ast.walk(pattern) if isinstance(node, ast.Name)})
    captures = sorted(_assigned_in([pattern]))
    scope: dict[str, Any] = {}
    exec(  # noqa: S102 - it only defines the function
        f"def matcher(__subject, {', '.join(reads)}):\n"
        f"    match __subject:\n"
        f"        case {ast.unparse(pattern)}:\n"
        f"            return (True, {', '.join(captures)})",
        scope,
    )
    return Matcher(scope["matcher"], reads, captures)

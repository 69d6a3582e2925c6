"""Finds what a user has written for a model, but what no check of that model can ever use.

Python accepts each of these mistakes, and each makes a check pass that should fail::

    def model(*, crashes=0):                  # the parameter is never read
        return Model(protocol=Election(), properties=(type_ok,))

    @always(Subject.PAIR)                     # the property is in no model
    def one_leader(a, b): ...

    class VotesTwice(Election):               # the rule is called may_vote
        def may_vot(self, state): ...

The rule is the same for all three, of which :mod:`.members` finds the last: a name is ignored if no
code reads it. That needs only the source, and no search. Code without source is not examined.
"""

import ast
import sys
from collections.abc import Collection, Iterator
from inspect import ismodule
from pathlib import Path
from typing import Any

from paxiom.model_check.explore.diagnostics.members import unused_members
from paxiom.model_check.explore.diagnostics.sources import name_read_by, nodes_in, value_of
from paxiom.model_check.model.builders import Builder
from paxiom.model_check.model.caveats import Finding
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.purity.user_code import is_user_module, tree_of
from paxiom.spec.property import Property, PropertyDecorator

ASSERTIONS = Finding("assertions", "Python skips the model's assertions", ": run it without -O")


def ignored_in(model: Model, left_out: Collection[str] = ()) -> list[Finding]:
    """Return the findings that need no search; the user has ``left_out`` some properties."""
    builders = [builder for builder in model.provenance.builders if is_user_module(builder.module)]
    listed = {*left_out, *(prop.name for prop in model.unrefined().all_properties)}
    findings = [
        *([] if __debug__ else [ASSERTIONS]),
        *model.provenance.findings,
        *(finding for builder in builders for finding in _unread_variables(builder)),
        *(finding for builder in builders for finding in _dropped_results(builder)),
        *_unlisted_properties(builders, listed),
        *unused_members(model),
    ]
    return list(dict.fromkeys(findings))


def _function_of(builder: Builder) -> ast.FunctionDef | None:
    for node in nodes_in(tree_of(builder.file)):
        if isinstance(node, ast.FunctionDef):
            first = node.decorator_list[0] if node.decorator_list else node
            if first.lineno == builder.line:
                return node
    return None


# --- variables ---------------------------------------------------------------------------------


def _unread_variables(builder: Builder) -> Iterator[Finding]:
    """Yield the parameters and variables that a builder, or a function that it calls, ignores.

    A test or a fixture has parameters for their effects. A function that is passed around, as in a
    table of variants, shares its signature with others.
    """
    function = _function_of(builder)
    is_model_function = builder.caller.startswith("paxiom.")
    if not (function and (is_model_function or is_user_module(builder.caller))):
        return
    tree = tree_of(builder.file)
    callees = {node.func for node in nodes_in(tree) if isinstance(node, ast.Call)}
    names = [node for node in nodes_in(tree) if isinstance(node, ast.Name)]
    passed_around = {name_read_by(node) for node in names if node not in callees}
    called = {node.id for node in nodes_in(function) if isinstance(node, ast.Name)}
    helpers = [node for node in tree.body if isinstance(node, ast.FunctionDef)]
    has_result = any(isinstance(node, ast.Return) and node.value for node in nodes_in(function))
    for other in [function, *(helper for helper in helpers if helper.name in called)]:
        is_free = other.name not in passed_around or (other is function and is_model_function)
        if has_result and is_free and (other is function or not other.decorator_list):
            yield from _unread_in(other)


def _unread_in(function: ast.FunctionDef) -> Iterator[Finding]:
    signature = ast.iter_child_nodes(function.args)
    parameters = [node.arg for node in signature if isinstance(node, ast.arg)]
    assigned = [
        name
        for statement in _statements_in(function, classes=False)
        if isinstance(statement, ast.Assign | ast.AnnAssign)
        for name in _bound_by(statement)
    ]
    body = [node for statement in function.body for node in nodes_in(statement)]
    read = {name_read_by(node) for node in body if not isinstance(node, ast.Attribute)}
    read.update(*(node.names for node in body if isinstance(node, ast.Global | ast.Nonlocal)))
    if {"self", "cls"} & set(parameters) or {"locals", "vars"} & read:  # a method must fit its base
        return
    for name in dict.fromkeys([*parameters, *assigned]):
        if name not in read and not name.startswith("_"):
            noun = "parameter" if name in parameters else "variable"
            problem = f"{function.name}() never reads its {noun} {name}, so it has no effect"
            yield Finding(f"unused {name}", problem, ": use it in the model, or remove it")


def _dropped_results(builder: Builder) -> Iterator[Finding]:
    """Yield each statement like ``replace(model, faults=...)``, which changes no model."""
    scope = _function_of(builder) or tree_of(builder.file)
    statements = list(_statements_in(scope, classes=False))
    # A test may call such a function only to see it raise an exception.
    guarded = [part for part in statements if isinstance(part, ast.With | ast.Try)]
    for statement in statements:
        match statement:
            case ast.Expr(ast.Call(ast.Name("replace" | "after_gst" | "refined" as name))):
                if not any(statement in nodes_in(block) for block in guarded):
                    problem = (
                        f"the result of {name}() is dropped ({_place(builder.file, statement)})"
                    )
                    advice = ": it returns a new value, so assign that, or return it"
                    yield Finding(f"unused {name}()", problem, advice)
            case _:
                pass


# --- properties --------------------------------------------------------------------------------


def _unlisted_properties(builders: list[Builder], listed: set[str]) -> Iterator[Finding]:
    """Yield the properties that the builders, or their files, declare and then never mention."""
    namespaces = {
        builder.file: vars(sys.modules[builder.module])
        for builder in builders
        if builder.module in sys.modules
    }
    for file, namespace in namespaces.items():
        functions = [_function_of(builder) for builder in builders if builder.file == file]
        for scope in dict.fromkeys([tree_of(file), *filter(None, functions)]):
            declared = list(_declarations(scope, namespace))
            for statement, name, properties in declared:
                again = (other for other, same, _ in declared if same == name)
                if _is_overwritten(statement, name, again, scope):
                    problem = f"{name} ({_place(file, statement)}) is overwritten before it is used"
                    yield Finding(f"unlisted {name}", problem, ": give each property its own name")
                elif not (listed >= properties or _is_mentioned(name, statement, namespaces)):
                    problem = (
                        f"{name} ({_place(file, statement)}) is in no model, so it is unchecked"
                    )
                    advice = ": add it to properties=, or to __all__ if it is for other files"
                    yield Finding(f"unlisted {name}", problem, advice)


def _declarations(
    scope: ast.AST, namespace: dict[str, Any]
) -> Iterator[tuple[ast.stmt, str, set[str]]]:
    """Yield each statement that binds a variable to properties, the variable, and their names."""
    for statement in _statements_in(scope, classes=True):
        if isinstance(statement, ast.FunctionDef):
            # A global variable that is missing shows that the file was edited after its import.
            is_known = statement.col_offset or statement.name in namespace
            outermost = statement.decorator_list[:1]  # any other one may collect the property
            if is_known and any(_is_decorator(node, namespace) for node in outermost):
                yield statement, statement.name, {statement.name.replace("_", " ")}
        elif isinstance(scope, ast.Module):  # only global variables can still be looked up
            for name in _bound_by(statement):
                value = namespace.get(name)
                items: Any = value if type(value) in (tuple, list) else [value]
                if items and all(type(item) is Property for item in items):
                    yield statement, name, {item.name for item in items}


def _statements_in(scope: ast.AST, *, classes: bool) -> Iterator[ast.stmt]:
    """Yield the statements of a scope and of its branches, and perhaps those of its classes."""
    for node in ast.iter_child_nodes(scope):
        if isinstance(node, ast.stmt):
            yield node
        is_closed = isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.expr)
        if not is_closed and (classes or not isinstance(node, ast.ClassDef)):
            yield from _statements_in(node, classes=classes)


def _is_decorator(node: ast.expr, namespace: dict[str, Any]) -> bool:
    function = node.func if isinstance(node, ast.Call) else node
    if isinstance(function, ast.Attribute):  # paxiom imports its names only when they are read
        owner = value_of(function.value, namespace)
        return ismodule(owner) and isinstance(getattr(owner, function.attr, ()), PropertyDecorator)
    return isinstance(value_of(function, namespace), PropertyDecorator)


def _bound_by(statement: ast.stmt) -> list[str]:
    match statement:
        case ast.Assign([ast.Name(name)]) | ast.AnnAssign(ast.Name(name)):
            return [name]
        case ast.ImportFrom(names=aliases):
            return [alias.asname or alias.name for alias in aliases]
        case _:
            return []


def _is_overwritten(
    statement: ast.stmt, name: str, others: Iterator[ast.stmt], scope: ast.AST
) -> bool:
    """Whether a later statement of the same block declares the name, with no use until then."""
    later = (other for other in others if other.lineno > statement.lineno)
    following = next((other for other in later if other in _block_of(statement, scope)), None)
    if following is None:
        return False
    block = _block_of(statement, scope)
    between = block[block.index(statement) + 1 : block.index(following) + 1]
    return not any(name_read_by(node) == name for part in between for node in nodes_in(part))


def _block_of(statement: ast.stmt, scope: ast.AST) -> list[ast.stmt]:
    values = (value for node in nodes_in(scope) for _, value in ast.iter_fields(node))
    return next(value for value in values if isinstance(value, list) and statement in value)


def _is_mentioned(name: str, declaration: ast.stmt, namespaces: dict[str, dict[str, Any]]) -> bool:
    """Whether one of these files reads a variable, also as ``module.name``, or exports it.

    Other attributes do not count, since the property ``decided`` may well read ``node.decided``.
    """
    for file, namespace in namespaces.items():
        if name in namespace.get("__all__", ()):
            return True
        for node in nodes_in(tree_of(file)):
            if name_read_by(node) != name or node in nodes_in(declaration):
                continue
            if not isinstance(node, ast.Attribute) or value_of(node.value, namespace) is not None:
                return True
            if declaration.col_offset and name_read_by(node.value) in ("self", "cls"):
                return True
    return False


def _place(file: str, node: ast.stmt) -> str:
    return f"{Path(file).name}:{node.lineno}"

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

Such a name is a finding only if it is an input of this model. A parameter of a script's ``main`` is
none, and neither is a spare property in a module that many models share. A *builder* is any of the
user's code that was running when the model was created. It is a *model function* only if it has
returned that model.
"""

import ast
import sys
from collections.abc import Collection, Iterator
from contextlib import suppress
from inspect import isfunction, ismodule
from pathlib import Path
from typing import Any

from paxiom.impl.hints import signature
from paxiom.impl.protocol import Protocol
from paxiom.model_check.explore.diagnostics.members import unused_members
from paxiom.model_check.explore.diagnostics.sources import (
    further_trees,
    name_read_by,
    nearest_trees,
    nodes_in,
    value_of,
)
from paxiom.model_check.model.builders import Builder
from paxiom.model_check.model.caveats import Caveat, Finding, spelling
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.source import is_ours, layers
from paxiom.model_check.semantics.purity.user_code import is_user_defined, is_user_module, tree_of
from paxiom.model_check.semantics.values import field_names
from paxiom.spec.property import Property, PropertyDecorator

ASSERTIONS = Finding("assertions", "Python skips the model's assertions", ": run it without -O")
PARTS_OF_A_MODEL = {*field_names(Model)} - {"name"}


def ignored_in(model: Model, left_out: Collection[str] = ()) -> list[Caveat]:
    """Return the caveats that need no search; the user has ``left_out`` some properties."""
    builders = [builder for builder in model.provenance.builders if is_user_module(builder.module)]
    listed = {*left_out, *(prop.name for prop in model.unrefined().all_properties)}
    functions = dict(filter(None, map(_model_function, builders)))
    parameters = {name for function in functions for name in _parameters_read_once(function)}
    caveats = [
        *_skipped_assertions(model),
        *model.provenance.findings,
        *(finding for pair in functions.items() for finding in _unused_variables(*pair)),
        *(finding for builder in builders for finding in _dropped_results(builder)),
        *_unlisted_properties(builders, listed),
        *unused_members(model, parameters),
        *_unused_ticks(model, builders),
    ]
    return list(dict.fromkeys(caveats))


def _skipped_assertions(model: Model) -> Iterator[Caveat]:
    """With ``-O``, yield a finding, or a warning if no assertion is known to be skipped."""
    if not __debug__:
        trees = *nearest_trees(model), *further_trees(model)
        has_any = any(isinstance(node, ast.Assert) for tree in trees for node in nodes_in(tree))
        is_built_in = any(is_ours(type(layer)) for layer in layers(model.protocol))
        yield ASSERTIONS if has_any or is_built_in else ASSERTIONS.as_warning()


def _unused_ticks(model: Model, builders: list[Builder]) -> Iterator[Finding]:
    """Yield each handler ``tick`` that the user has written for a model without clocks.

    Whoever writes ``skew=None``, or ``skew=1 if leases else None``, has not forgotten the clocks.
    Nor has the author of a built-in protocol with that handler, whose model has options for them.
    A method that the protocol calls itself is a helper, which only has the name of that handler.
    """
    if model.skew or model.has_shared_variables:
        return
    calls = filter(None, map(_call_of, builders))
    if any(keyword.arg == "skew" for call in calls for keyword in call.keywords):
        return
    nodes = (node for tree in nearest_trees(model) for node in nodes_in(tree))
    ticks = (node for node in nodes if isinstance(node, ast.Attribute) and node.attr == "tick")
    if any(name_read_by(node.value) == "self" for node in ticks):
        return
    for layer in layers(model.protocol):
        owners = [kind for kind in type(layer).__mro__ if "tick" in vars(kind)]
        is_handler = isinstance(layer, Protocol) and list(filter(is_ours, owners)) == [Protocol]
        if is_handler and is_user_defined(owners[0]):
            label = f"{owners[0].__name__}.tick"
            problem = f"{label} is never called, since the model has no clocks"
            advice = ": give the model skew=1, or skew=None if its time should stand still"
            yield Finding(f"unused {label}", problem, advice)


# --- builders ----------------------------------------------------------------------------------


def _function_of(builder: Builder) -> ast.FunctionDef | None:
    for node in nodes_in(tree_of(builder.file)):
        if isinstance(node, ast.FunctionDef):
            first = node.decorator_list[0] if node.decorator_list else node
            if first.lineno == builder.line:
                return node
    return None


def _namespace_of(builder: Builder) -> dict[str, Any]:
    return getattr(sys.modules.get(builder.module), "__dict__", {})


def _call_of(builder: Builder) -> ast.Call | None:
    """Return the call that a builder was making when the model was created."""
    calls = (node for node in nodes_in(tree_of(builder.file)) if isinstance(node, ast.Call))
    return next(
        (call for call in calls if (call.end_lineno, call.end_col_offset) == builder.call_end), None
    )


def _returns_the_model(builder: Builder) -> bool:
    """Whether a builder returns the value of its call, and that value is the model."""
    function = _function_of(builder)
    if not function or (builder.inner and not _returns_the_model(builder.inner)):
        return False
    statements = list(_statements_in(function, classes=False))
    results = [part.value for part in statements if isinstance(part, ast.Return) and part.value]
    for result in results:  # the list grows meanwhile
        if isinstance(result, ast.IfExp):
            results += result.body, result.orelse
        elif isinstance(result, ast.Name):
            values = (value for name, value in _assignments_in(function) if name == result.id)
            results += [value for value in values if value not in results]
    return _call_of(builder) in results


def _model_function(builder: Builder) -> tuple[ast.FunctionDef, Builder] | None:
    """Return the source of a model function with its builder, if it may choose its parameters.

    A method must fit its base class, and a fixture has parameters for their effects. A function
    that is passed around, as in a table of variants, shares its signature with others.
    """
    function = _function_of(builder)
    if not function or {"self", "cls"} & set(_parameters_of(function)):
        return None
    if builder.caller.startswith("paxiom."):
        return function, builder
    is_free = is_user_module(builder.caller) and not _is_passed_around(function.name, builder.file)
    return (function, builder) if is_free and _returns_the_model(builder) else None


def _is_passed_around(name: str, file: str) -> bool:
    nodes = nodes_in(tree_of(file))
    callees = {node.func for node in nodes if isinstance(node, ast.Call)}
    variables = (node for node in nodes if isinstance(node, ast.Name) and node not in callees)
    return name in map(name_read_by, variables)


# --- variables ---------------------------------------------------------------------------------


def _unused_variables(function: ast.FunctionDef, builder: Builder) -> Iterator[Finding]:
    """Yield each parameter without effect, and each unread part of a model, such as ``faults``.

    To store a parameter in a variable that is never read is no use of it. Neither is to pass it to
    a function of the same file that never reads it.
    """
    read = _variables_read_by(function)
    if {"locals", "vars"} & read:
        return
    lost = list(_ignored_arguments(function, builder))
    for name, value in _assignments_in(function):
        if name not in read and name in PARTS_OF_A_MODEL:
            problem = f"{function.name}() never reads its variable {name}, so it has no effect"
            yield Finding(f"unused {name}", problem, ": give it to the model, or remove it")
        elif name not in read and not name.startswith("_"):
            lost.append(value)
    used = _variables_read_by(function, {node for value in lost for node in nodes_in(value)})
    for name in _parameters_of(function):
        if name not in used and not name.startswith("_"):
            verb = "uses" if name in read else "reads"
            problem = f"{function.name}() never {verb} its parameter {name}, so it has no effect"
            yield Finding(f"unused {name}", problem, ": use it in the model, or remove it")


def _ignored_arguments(function: ast.FunctionDef, builder: Builder) -> Iterator[ast.expr]:
    """Yield the arguments that a function passes to helpers of its file, which never read them."""
    helpers = {
        node.name: node
        for node in tree_of(builder.file).body
        if isinstance(node, ast.FunctionDef) and not node.decorator_list
    }
    for call in nodes_in(function):
        if not (isinstance(call, ast.Call) and isinstance(call.func, ast.Name)):
            continue
        name = call.func.id
        helper: Any = _namespace_of(builder).get(name)
        is_plain = isfunction(helper) and not _is_passed_around(name, builder.file)
        if name not in helpers or not is_plain or ast.Starred in map(type, call.args):
            continue
        read = _variables_read_by(helpers[name])
        keywords = {keyword.arg: keyword.value for keyword in call.keywords if keyword.arg}
        with suppress(TypeError):  # the call is of a local variable with the helper's name
            for parameter, given in (
                signature(helper).bind(*call.args, **keywords).arguments.items()
            ):
                if read.isdisjoint([parameter, "locals", "vars"]) and parameter[0] != "_":
                    yield from _expressions_in(given)


def _expressions_in(given: Any) -> Collection[ast.expr]:
    """Take apart what is bound to a parameter, which may be ``*args`` or ``**kwargs``."""
    if isinstance(given, dict):
        return given.values()
    return given if isinstance(given, tuple) else (given,)


def _parameters_of(function: ast.FunctionDef) -> list[str]:
    return [node.arg for node in ast.iter_child_nodes(function.args) if isinstance(node, ast.arg)]


def _parameters_read_once(function: ast.FunctionDef) -> list[str]:
    names = [name_read_by(node) for node in nodes_in(function) if isinstance(node, ast.Name)]
    return [name for name in _parameters_of(function) if names.count(name) == 1]


def _assignments_in(function: ast.FunctionDef) -> Iterator[tuple[str, ast.expr]]:
    for statement in _statements_in(function, classes=False):
        if isinstance(statement, ast.Assign | ast.AnnAssign) and statement.value:
            yield from ((name, statement.value) for name in _bound_by(statement))


def _variables_read_by(function: ast.FunctionDef, skipped: Collection[ast.AST] = ()) -> set[str]:
    body = [node for part in function.body for node in nodes_in(part) if node not in skipped]
    read = {name_read_by(node) or "" for node in body if not isinstance(node, ast.Attribute)}
    return read.union(*(node.names for node in body if isinstance(node, ast.Global | ast.Nonlocal)))


def _dropped_results(builder: Builder) -> Iterator[Finding]:
    """Yield each statement like ``replace(model, faults=...)``, which changes no model."""
    scope = _function_of(builder) or tree_of(builder.file)
    statements = list(_statements_in(scope, classes=False))
    # A test may call such a function only to see it raise an exception.
    guarded = [part for part in statements if isinstance(part, ast.With | ast.Try)]
    for statement in statements:
        match statement:
            case ast.Expr(ast.Call(ast.Name("replace" | "after_gst" | "refined" as name))):
                home = getattr(_namespace_of(builder).get(name), "__module__", "paxiom")
                is_pure = home.partition(".")[0] in ("copy", "dataclasses", "paxiom")  # not os
                if is_pure and not any(statement in nodes_in(block) for block in guarded):
                    problem = (
                        f"the result of {name}() is dropped ({_place(builder.file, statement)})"
                    )
                    advice = ": it returns a new value, so assign that, or return it"
                    yield Finding(f"unused {name}()", problem, advice)
            case _:
                pass


# --- properties --------------------------------------------------------------------------------


def _unlisted_properties(builders: list[Builder], listed: set[str]) -> Iterator[Caveat]:
    """Yield the properties that the model's own files declare and then never mention.

    An import that is left over is only a warning. So is a property in a notebook, since a later
    cell may use it.
    """
    namespaces = {builder.file: _namespace_of(builder) for builder in builders}
    for file in _own_files(builders, listed):
        namespace = namespaces[file]
        functions = [_function_of(builder) for builder in builders if builder.file == file]
        for scope in dict.fromkeys([tree_of(file), *filter(None, functions)]):
            declared = list(_declarations(scope, namespace))
            for statement, name, properties in declared:
                is_certain = "__file__" in namespace and not isinstance(statement, ast.ImportFrom)
                kind = Finding if is_certain else Caveat
                again = (other for other, same, _ in declared if same == name)
                if _is_overwritten(statement, name, again, scope):
                    problem = f"{name} ({_place(file, statement)}) is overwritten before it is used"
                    yield kind(f"unlisted {name}", problem, ": give each property its own name")
                elif not (listed >= properties or _is_mentioned(name, statement, namespaces)):
                    problem = (
                        f"{name} ({_place(file, statement)}) is in no model, so it is unchecked"
                    )
                    advice = ": add it to properties=, or to __all__ if it is for other files"
                    yield kind(f"unlisted {name}", problem, advice)


def _own_files(builders: list[Builder], listed: set[str]) -> Iterator[str]:
    """Yield the files of the builders, apart from those that other models may share.

    Going from a test to the functions that it calls, the model's own files end with the first that
    names one of its properties, because that file has chosen them.
    """
    shared = {builder.file for builder in builders if _serves_other_modules(builder)}
    properties = set(map(spelling, listed))
    for file in dict.fromkeys(builder.file for builder in reversed(builders)):
        names = set(filter(None, map(name_read_by, nodes_in(tree_of(file)))))
        if file not in shared and "globals" not in names:  # which may select any property
            yield file
        if not properties.isdisjoint(map(spelling, names)):
            return


def _serves_other_modules(builder: Builder) -> bool:
    """Whether a builder is like ``build(system)``: only another module can complete its model."""
    function = _function_of(builder)
    if not function or builder.caller == builder.module or not is_user_module(builder.caller):
        return False
    given = function.args
    has_defaults = len(given.defaults) == len(given.posonlyargs + given.args)
    return bool(given.vararg) or not (has_defaults and all(given.kw_defaults))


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

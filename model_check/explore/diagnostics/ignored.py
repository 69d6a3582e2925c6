"""Finds what a user has written for a model, but what no check of that model can ever use.

Python accepts each of these mistakes, and each makes a check pass that should fail::

    def model(*, crashes=0):                  # the parameter is never read
        return Model(protocol=Election(), properties=(type_ok,))

    @always(Subject.PAIR)                     # the property is in no model
    def one_leader(a, b): ...

    class VotesTwice(Election):               # the rule is called may_vote
        def may_vot(self, state): ...

The rule is the same for all three: a name is ignored if no code reads it. That needs only the
source, so these findings do not depend on a search. Code without source is not examined.
"""

import ast
import sys
from collections.abc import Collection, Iterator
from dataclasses import is_dataclass
from functools import cache
from inspect import isabstract, isfunction, ismodule, unwrap
from pathlib import Path
from typing import Any

from paxiom.impl.protocol import Protocol
from paxiom.impl.transition_system import TransitionSystem, actions_of
from paxiom.model_check.explore.diagnostics.sources import (
    further_trees,
    name_read_by,
    nearest_trees,
    nodes_in,
    text_of,
    value_of,
)
from paxiom.model_check.model.builders import Builder
from paxiom.model_check.model.caveats import Finding
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.options import suggestion
from paxiom.model_check.model.source import function_of, is_layer_class, is_ours, layers
from paxiom.model_check.semantics.adapter import Adapter
from paxiom.model_check.semantics.purity.user_code import (
    GENERATED,
    is_user_defined,
    is_user_module,
    tree_of,
)
from paxiom.model_check.semantics.values import field_names
from paxiom.spec.logic.usage import names_in
from paxiom.spec.property import Property, PropertyDecorator

LOOKUPS = {"getattr", "attrgetter", "methodcaller", "vars", "__dict__"}
ASSERTIONS = Finding("assertions", "Python skips the model's assertions", ": run it without -O")


def ignored_in(model: Model, left_out: Collection[str] = ()) -> list[Finding]:
    """Return the findings that need no search; the user has ``left_out`` some properties."""
    builders = [builder for builder in model._builders if is_user_module(builder.module)]
    listed = {*left_out, *(prop.name for prop in model.unrefined().all_properties)}
    findings = [
        *([] if __debug__ else [ASSERTIONS]),
        *model._findings,
        *(finding for builder in builders for finding in _unread_parameters(builder)),
        *_unlisted_properties(builders, listed),
        *_unused_members(model),
    ]
    return list(dict.fromkeys(findings))


def _function_of(builder: Builder) -> ast.FunctionDef | None:
    for node in nodes_in(tree_of(builder.file)):
        if isinstance(node, ast.FunctionDef):
            first = node.decorator_list[0] if node.decorator_list else node
            if first.lineno == builder.line:
                return node
    return None


# --- parameters --------------------------------------------------------------------------------


def _unread_parameters(builder: Builder) -> Iterator[Finding]:
    """Yield the parameters that a function ignores, unless others have dictated its signature.

    That is so for a method, and for a function that a library calls, such as a test or a fixture.
    """
    function = _function_of(builder)
    if not (function and (builder.caller.startswith("paxiom.") or is_user_module(builder.caller))):
        return
    given = function.args
    parameters = [argument.arg for argument in (*given.posonlyargs, *given.args, *given.kwonlyargs)]
    body = [node for statement in function.body for node in nodes_in(statement)]
    read = {name_read_by(node) for node in body if not isinstance(node, ast.Attribute)}
    has_result = any(isinstance(node, ast.Return) and node.value for node in body)
    if not has_result or {"self", "cls"} & set(parameters) or {"locals", "vars"} & read:
        return
    for name in parameters:
        if name not in read and not name.startswith("_"):
            problem = f"{function.name}() never reads its parameter {name}, so it has no effect"
            yield Finding(f"unused {name}", problem, ": use it in the model, or remove it")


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
                    advice = ": add it to properties=, or remove it"
                    yield Finding(f"unlisted {name}", problem, advice)


def _declarations(
    scope: ast.AST, namespace: dict[str, Any]
) -> Iterator[tuple[ast.stmt, str, set[str]]]:
    """Yield each statement that binds a variable to properties, the variable, and their names."""
    for statement in _statements_in(scope):
        if isinstance(statement, ast.FunctionDef):
            # A global variable that is missing shows that the file was edited after its import.
            is_known = statement.col_offset or statement.name in namespace
            if is_known and any(
                _is_decorator(node, namespace) for node in statement.decorator_list
            ):
                yield statement, statement.name, {statement.name.replace("_", " ")}
        elif isinstance(scope, ast.Module):  # only global variables can still be looked up
            for name in _bound_by(statement):
                value = namespace.get(name)
                items: Any = value if type(value) in (tuple, list) else [value]
                if items and all(type(item) is Property for item in items):
                    yield statement, name, {item.name for item in items}


def _statements_in(scope: ast.AST) -> Iterator[ast.stmt]:
    """Yield the statements of a scope, also from its branches and classes, but not functions."""
    for node in ast.iter_child_nodes(scope):
        if isinstance(node, ast.stmt):
            yield node
        if not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.expr):
            yield from _statements_in(node)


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
    return False


def _place(file: str, node: ast.stmt) -> str:
    return f"{Path(file).name}:{node.lineno}"


# --- members of classes ------------------------------------------------------------------------


def _unused_members(model: Model) -> Iterator[Finding]:
    """Yield the members of the user's classes that are meant to change a rule, but cannot."""
    words = cache(lambda: _words_in([*nearest_trees(model), *further_trees(model)]))
    for kind in dict.fromkeys(_classes_of(model)):
        own = list(filter(is_user_defined, kind.__mro__))
        base = next((parent for parent in kind.__mro__ if parent not in own), object)
        if own and is_ours(base) and is_dataclass(base) and _is_complete(base):
            public = (name for owner in own for name in vars(owner) if not name.startswith("_"))
            if not (any(public) or any("__post_init__" in vars(owner) for owner in own)):
                problem = f"{kind.__name__} is empty, so this is a check of {base.__name__} itself"
                yield Finding(f"empty {kind.__name__}", problem)
        read = {
            other
            for owner in own
            for name, member in vars(owner).items()
            # A misspelt override may mention its own name, in a call of super().
            if not _is_generated(member)
            for other in names_in(member) - {name}
        }
        for owner in own:
            for name, problem in _suspects(owner, kind):
                if name not in read and not _is_named(name, kind, *words()):
                    yield Finding(f"unused {owner.__name__}.{name}", problem)


def _classes_of(model: Model) -> Iterator[type]:
    """Yield the classes of the protocol's layers, and those of the existing code that they run."""
    for phase in model.phases:
        for layer in layers(phase.protocol):
            yield type(layer)
            if isinstance(layer, Adapter):
                values = vars(layer).values()
                yield from (value for value in values if isinstance(value, type))


def _is_complete(kind: Any) -> bool:
    return is_layer_class(kind) and not isabstract(kind)


def _suspects(owner: Any, kind: Any) -> Iterator[tuple[str, str]]:
    """Yield the members of ``owner`` that are mistakes if no code reads them, with the problem.

    A class may have spare helpers. So a new member is suspect only if its name is like one that
    ``kind`` inherits, or if its class is a variant of a protocol that changes nothing else.
    """
    others = [parent for parent in kind.__mro__ if owner not in parent.__mro__]
    inherited = {name for parent in others for name in (*vars(parent), *field_names(parent))}
    actions = actions_of(kind) if issubclass(kind, TransitionSystem) else {}
    members = {name: member for name, member in vars(owner).items() if not name.startswith("_")}
    base = next(filter(_is_complete, [*owner.__mro__[1:], *others]), owner.__mro__[1])
    is_unchanged = _is_complete(base) and (inherited | set(actions)).isdisjoint(members)
    for name, member in members.items():
        noun = "method" if isfunction(function_of(member)) else "attribute"
        if name in actions:
            continue
        if name not in inherited:
            hint = suggestion(name, (other for other in sorted(inherited) if other[0] != "_"))
            if hint or is_unchanged:
                yield name, f"{owner.__name__}.{name} overrides no {noun} of {base.__name__}{hint}"
        elif issubclass(kind, Protocol) and all(
            is_user_defined(parent) for parent in others if hasattr(parent, name)
        ):
            yield name, f"{owner.__name__}.{name} is an override that no code reads"


def _is_generated(member: object) -> bool:
    """Whether a dataclass has generated a method. Such a method mentions each of its fields."""
    function = unwrap(member) if isfunction(member) else None
    return isfunction(function) and function.__code__.co_filename == GENERATED


def _words_in(trees: list[ast.Module]) -> tuple[set[str], set[str]]:
    """Return the names that some code reads, apart from a method's own, and its strings."""
    names = set()
    strings = set()
    for tree in trees:
        in_own_method = {
            inner
            for node in nodes_in(tree)
            if isinstance(node, ast.FunctionDef)
            for inner in nodes_in(node)
            if name_read_by(inner) == node.name
        }
        nodes = [node for node in nodes_in(tree) if node not in in_own_method]
        names.update(filter(None, map(name_read_by, nodes)))
        strings.update(filter(None, map(text_of, nodes)))
    return names, strings


def _is_named(name: str, kind: type, names: set[str], strings: set[str]) -> bool:
    """Whether code reads a member of a class, or could look it up, as with ``f"on_{message}"``.

    A library may look up the methods of existing code, given only their names.
    """
    if name in names:
        return True
    if LOOKUPS.isdisjoint(names) and is_layer_class(kind):
        return False
    folded = {"", *map(_folded, names | strings)}
    return any(
        _folded(name.removeprefix(text)) in folded for text in strings if name.startswith(text)
    )


def _folded(word: str) -> str:
    return word.replace("_", "").lower()

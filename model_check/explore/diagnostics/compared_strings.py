"""Finds the string literals with which the code of a model compares its states and messages.

The *checking code* is that of the properties, the bounds, ``observe`` and the monitor, with the
functions that it calls and the constants that only it reads. :mod:`.spelling` checks the strings.
"""

import ast
import re
from collections.abc import Iterable, Iterator
from enum import Enum
from functools import lru_cache
from types import CodeType, FunctionType
from typing import NamedTuple

from paxiom.impl.transition_system import TransitionSystem
from paxiom.model_check.explore.diagnostics.sources import (
    name_read_by,
    nodes_in,
    text_of,
    variables_of,
)
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.paired import own_monitor
from paxiom.model_check.model.source import layers
from paxiom.model_check.semantics.purity.user_code import definition, is_user_defined, nested_code

# With these, code can turn a class or a member of an enum into a string.
REFLECTION = {"name", "value", "__name__", "str", "repr"}


class Match(Enum):
    """What a string must be of another to match it, as a regular expression around it."""

    WHOLE = "^{}$"
    WORD = r"(?<![^\W_]){}(?![^\W_])"  # for "x" in y, where y may be a tuple or a longer string
    PART = "{}"


class Compared(NamedTuple):
    """A string with which some checking code compares.

    Attributes:
        sees_names: Whether that code may have made a string of a class or of a member of an enum.
    """

    text: str
    match: Match
    sees_names: bool

    def is_among(self, strings: set[str]) -> bool:
        """Whether it matches one of these strings."""
        if self.text in strings or self.match is Match.WHOLE:
            return self.text in strings
        pattern = re.compile(self.match.value.format(re.escape(self.text)))
        return any(map(pattern.search, strings))


def in_checking_code(model: Model, trees: Iterable[ast.Module]) -> dict[ast.expr, Compared]:
    """Return the literals that could make a check pass if they are misspelt."""
    predicates = _definitions(prop.predicate for prop in model.all_properties)
    harmless = frozenset(node for function in predicates for node in _asserted_in(function))
    return _compared((*predicates, *_definitions(_other_roots(model))), tuple(trees), harmless)


def in_handlers(model: Model, trees: Iterable[ast.Module]) -> dict[ast.expr, Compared]:
    """Return the literals with which the methods of the user's protocol compare."""
    classes = (kind for layer in layers(model.protocol) for kind in type(layer).__mro__)
    methods = [
        member for kind in filter(is_user_defined, classes) for member in vars(kind).values()
    ]
    for protocol in model.protocols:
        if isinstance(protocol, TransitionSystem):
            methods += (action.method for action in protocol.actions.values())
    return _compared(tuple(_definitions(methods)), tuple(trees), frozenset())


@lru_cache(64)  # each row of a suite asks for the same code
def _compared(
    roots: tuple[ast.AST, ...], trees: tuple[ast.Module, ...], harmless: frozenset[ast.AST]
) -> dict[ast.expr, Compared]:
    if not roots:
        return {}
    functions = _with_helpers(roots, trees)
    names = {name_read_by(node) for function in functions for node in nodes_in(function)}
    helpers = {getattr(function, "name", "") for function in functions}
    constants = _own_constants(functions, trees)
    compared = {}
    for function in functions:
        for node, operand, match in comparisons_in(function, helpers):
            if node in harmless:
                continue
            sees_names = not (REFLECTION.isdisjoint(names) or _compares_a_field(node))
            for literal in literals_in(operand, constants):
                compared[literal] = Compared(text_of(literal) or "", match, sees_names)
    return compared


def _other_roots(model: Model) -> Iterator[object]:
    for phase in model.phases:
        yield from phase.observers
        monitor = type(own_monitor(phase.monitor))
        yield from (monitor.record, monitor.watches)
        yield from (bound.within for bound in phase.bounds)
        yield from (prop.after for prop in phase.properties)


def _definitions(functions: Iterable[object]) -> list[ast.AST]:
    trees = (
        _unedited(function.__code__)
        for function in functions
        if isinstance(function, FunctionType) and is_user_defined(function)
    )
    return list(dict.fromkeys(filter(None, trees)))


def _unedited(code: CodeType) -> ast.AST | None:
    """Return the syntax tree of a function, unless its strings show that its file was edited."""
    tree = definition(code)
    if tree is None:
        return None
    constants = repr([inner.co_consts for inner in nested_code(code)])
    operands = (operand for _, operand, _ in comparisons_in(tree))
    literals = (literal for operand in operands for literal in literals_in(operand))
    return tree if all(repr(text_of(literal)) in constants for literal in literals) else None


def _with_helpers(roots: Iterable[ast.AST], trees: Iterable[ast.AST]) -> list[ast.AST]:
    """Add the functions that the roots mention, and the methods and properties that they use."""
    defined = [
        node for tree in trees for node in nodes_in(tree) if isinstance(node, ast.FunctionDef)
    ]
    functions = list(dict.fromkeys(roots))
    for function in functions:  # the list grows meanwhile
        nodes = nodes_in(function)
        read = {name_read_by(node) for node in nodes if isinstance(node, ast.Attribute)}
        used = {name_read_by(node.func) for node in nodes if isinstance(node, ast.Call)}
        used |= {name_read_by(node) for node in nodes if isinstance(node, ast.Name)}
        used -= variables_of(function)
        for other in defined:
            is_attribute = "property" in map(name_read_by, other.decorator_list)
            if other.name in (read if is_attribute else used) and other not in functions:
                functions.append(other)
    return functions


def _own_constants(functions: list[ast.AST], trees: Iterable[ast.Module]) -> dict[str, ast.expr]:
    """Return the values of the global variables that no code but these functions reads."""
    inside = {node for function in functions for node in nodes_in(function)}
    elsewhere = {name_read_by(node) for tree in trees for node in set(nodes_in(tree)) - inside}
    return {
        target.id: statement.value
        for tree in trees
        for statement in tree.body
        if isinstance(statement, ast.Assign)
        for target in statement.targets
        if isinstance(target, ast.Name) and target.id not in elsewhere
    }


def comparisons_in(
    function: ast.AST, helpers: Iterable[str] = ()
) -> Iterator[tuple[ast.AST, ast.expr, Match]]:
    """Yield each node that compares a function's own variables with something, and its operands.

    A comparison with only an outer variable, such as ``mode == "fast"``, tests an option. So does
    ``self.mode == "fast"``, unless ``self`` is all that the method has, as in a method of a state.
    """
    own = variables_of(function)
    own = (own - {"self"}) or own
    for node in nodes_in(function):
        for operand, match in _operands(node, helpers):
            if not own.isdisjoint(map(name_read_by, nodes_in(node))):
                yield node, operand, match


def _operands(node: ast.AST, helpers: Iterable[str]) -> list[tuple[ast.expr, Match]]:
    match node:
        case ast.Compare(left, [ast.In() | ast.NotIn()], [container]):
            return [(left, Match.WORD), (container, Match.WHOLE)]
        case ast.Compare(left, operators, others):
            is_order = any(isinstance(op, ast.Lt | ast.LtE | ast.Gt | ast.GtE) for op in operators)
            operands = [part for part in (left, *others) if not (is_order and text_of(part))]
        case ast.Match(cases=cases):
            patterns = (pattern for case in cases for pattern in nodes_in(case.pattern))
            operands = [part.value for part in patterns if isinstance(part, ast.MatchValue)]
        case ast.Call(ast.Attribute(_, "startswith" | "endswith"), [first, *_]):
            return [(first, Match.PART)]
        case ast.Call(ast.Attribute(_, "count" | "get"), [key, *_]) | ast.Subscript(_, key):
            operands = [key]
        case ast.Call(ast.Name(name), arguments) if name in helpers:
            operands = arguments
        case _:
            operands = []
    return [(operand, Match.WHOLE) for operand in operands]


def literals_in(operand: ast.expr, constants: dict[str, ast.expr] | None = None) -> list[ast.expr]:
    """Return the words in an operand: ``"a"``, ``("a", "b")``, or a constant with such a value."""
    if isinstance(operand, ast.Name) and constants and operand.id in constants:
        return literals_in(constants[operand.id])
    if isinstance(operand, ast.Tuple | ast.List | ast.Set):
        return [literal for item in operand.elts for literal in literals_in(item, constants)]
    is_word = any(map(str.isalnum, text_of(operand) or ""))
    return [operand] if is_word else []


def _compares_a_field(node: ast.AST) -> bool:
    """Whether a node is like ``server.role == "leader"``, which sees the role as it is stored."""
    operands = (node.left, *node.comparators) if isinstance(node, ast.Compare) else ()
    return any(isinstance(part, ast.Attribute) and part.attr not in REFLECTION for part in operands)


def _asserted_in(predicate: ast.AST) -> Iterator[ast.AST]:
    """Yield the tests that a predicate wants to be true, as in ``return state in ("a", "b")``.

    A typo in such a test makes the property stricter, so it cannot hide a violation.
    """
    pending: list[ast.AST] = [predicate]
    while pending:
        match pending.pop():
            case ast.FunctionDef(body=parts) | ast.BoolOp(values=parts):
                pending += parts
            case ast.Lambda(body=part) | ast.Return(ast.expr() as part) | ast.Assert(part):
                pending.append(part)
            case ast.Call(ast.Name("all"), [ast.GeneratorExp(part) | ast.ListComp(part)]):
                pending.append(part)
            case ast.Compare(ops=[ast.Eq() | ast.In()]) as test:
                yield test
            case _:
                pass

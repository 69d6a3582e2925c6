"""Finds the strings with which a property compares, although no state can hold them.

In ``not (a == "leader" and b == "leadr")`` each comparison is evaluated, but the last one is always
false. That alone is no mistake, since an invariant often names a state that only a bug can reach,
as in ``status != "corrupt"``. But then some other code names that string too. So a string is a
*suspect* if it occurs only where the properties compare with it. It may still be computed, like the
name "n2", so a suspect is cleared as soon as a state holds it.

The *checking code* is that of the properties, of ``observe`` and of the monitor, and the functions
that it mentions by name.
"""

import ast
import gc
from collections.abc import Iterable, Iterator
from enum import Enum
from types import CodeType, FunctionType, ModuleType
from typing import NamedTuple

from paxiom.model_check.explore.diagnostics.overrides import HANDLERS
from paxiom.model_check.explore.diagnostics.sources import (
    further_trees,
    name_read_by,
    nearest_trees,
    nodes_in,
    text_of,
)
from paxiom.model_check.model.caveats import Unexercised
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.options import suggestion
from paxiom.model_check.semantics.purity.user_code import definition, is_user_defined, nested_code

# With these, code can turn a class or a member of an enum into a string.
REFLECTION = {"name", "value", "__name__", "str", "repr"}
LOOKUPS = {
    "count",
    "get",
}  # methods that compare their first argument with the items of a container
PARTIAL_LOOKUPS = {"startswith", "endswith"}


class Suspect(NamedTuple):
    """A string literal. If it ``may_be_part``, as in ``"x" in y``, a longer string matches it."""

    text: str
    may_be_part: bool

    def is_among(self, strings: set[str]) -> bool:
        """Whether it matches one of these strings."""
        return any(self.text in s for s in strings) if self.may_be_part else self.text in strings


class Spelling:
    """The suspects of a model.

    Attributes:
        suspects: Each suspect, with the finding that applies unless a state holds it.
    """

    def __init__(self, model: Model) -> None:
        self.suspects: dict[Suspect, Unexercised] = {}
        roots = _roots(model)
        trees = nearest_trees(model) if roots else []
        functions = _with_helpers(roots, trees)
        compared = dict(pair for function in functions for pair in _compared_in(function))
        names = {name_read_by(node) for function in functions for node in nodes_in(function)}
        self._is_reflective = not REFLECTION.isdisjoint(names)
        if not compared:
            return
        known = self.strings_in([model.protocol, model.nodes, model.commands])
        known |= self._named_in([*trees, *functions], compared)  # a notebook has no files
        if not all(suspect.is_among(known) for suspect in compared.values()):
            known |= self._named_in(further_trees(model), compared)
        for literal, suspect in compared.items():
            if not suspect.is_among(known):
                function = next(other for other in functions if literal in nodes_in(other))
                self.suspects.setdefault(suspect, _finding(suspect.text, function, literal, known))

    def strings_in(self, values: Iterable[object]) -> set[str]:
        """Return the strings anywhere inside some values."""
        strings: set[str] = set()
        seen: set[int] = set()
        pending = list(values)
        while pending:
            value = pending.pop()
            if id(value) in seen or isinstance(value, type | ModuleType | FunctionType):
                continue
            seen.add(id(value))
            if self._is_reflective:
                strings.add(value.name if isinstance(value, Enum) else type(value).__name__)
            if isinstance(value, str):
                strings.add(str.__str__(value))
            elif isinstance(value, dict):  # the collector does not list keys that are strings
                pending += (*value, *value.values())
            elif self._is_reflective or not isinstance(value, Enum):
                pending += gc.get_referents(value)
        return strings

    def _named_in(self, trees: Iterable[ast.AST], compared: Iterable[ast.AST]) -> set[str]:
        """Return the strings that some code names, apart from the literals that are ``compared``.

        A member of a plain ``Enum`` equals no string, so its value counts only with reflection.
        """
        nodes = {node for tree in trees for node in nodes_in(tree)}.difference(compared)
        if self._is_reflective:
            return {text_of(node) or name_read_by(node) or "" for node in nodes}
        for node in list(nodes):
            if isinstance(node, ast.ClassDef) and list(map(name_read_by, node.bases)) == ["Enum"]:
                nodes.difference_update(nodes_in(node))
        keywords = {node.arg or "" for node in nodes if isinstance(node, ast.keyword)}
        return keywords | {text_of(node) or "" for node in nodes}


def _roots(model: Model) -> list[ast.AST]:
    """Return the syntax trees of the user's properties, observers and monitor."""
    functions: list[object] = []
    for phase in model.phases:
        functions += phase.observers
        functions += type(phase.monitor).record, type(phase.monitor).watches
        functions += (test for prop in phase.properties for test in (prop.predicate, prop.after))
    trees = (
        _tree_of(function.__code__)
        for function in functions
        if isinstance(function, FunctionType) and is_user_defined(function)
    )
    return list(dict.fromkeys(filter(None, trees)))


def _tree_of(code: CodeType) -> ast.AST | None:
    """Return the syntax tree of a function, unless its strings show that its file was edited."""
    tree = definition(code)
    constants = repr([inner.co_consts for inner in nested_code(code)])
    strings = (suspect.text for _, suspect in _compared_in(tree)) if tree else ()
    return tree if all(repr(text) in constants for text in strings) else None


def _with_helpers(roots: list[ast.AST], trees: Iterable[ast.AST]) -> list[ast.AST]:
    """Add the functions and methods that the roots mention, directly or indirectly."""
    named = [node for tree in trees for node in nodes_in(tree) if isinstance(node, ast.FunctionDef)]
    functions = list(roots)
    for function in functions:  # the list grows meanwhile
        names = set(map(name_read_by, nodes_in(function))).difference(HANDLERS)
        functions += (other for other in named if other.name in names and other not in functions)
    return functions


def _compared_in(function: ast.AST) -> Iterator[tuple[ast.AST, Suspect]]:
    """Yield each string literal with which a function compares its own arguments or variables.

    A comparison with only an outer variable, such as ``mode == "fast"``, tests an option.
    """
    nodes = nodes_in(function)
    own = {node.arg for node in nodes if isinstance(node, ast.arg)}
    own |= {node.id for node in nodes if isinstance(node, ast.Name) and not name_read_by(node)}
    for node in nodes:
        for operand, may_be_part in _operands(node):
            if not own.isdisjoint(map(name_read_by, nodes_in(node))):
                for literal in _literals(operand):
                    yield literal, Suspect(text_of(literal) or "", may_be_part)


def _operands(node: ast.AST) -> list[tuple[ast.expr, bool]]:
    """Return what a node compares, each with whether it may be a part of a longer string."""
    match node:
        case ast.Compare(left, [ast.In() | ast.NotIn()], [container]):
            return [(left, True), (container, False)]
        case ast.Compare(left, operators, others):
            is_order = any(isinstance(op, ast.Lt | ast.LtE | ast.Gt | ast.GtE) for op in operators)
            operands = left, *others
            return [(operand, False) for operand in operands if not (is_order and text_of(operand))]
        case ast.Match(cases=cases):
            patterns = (pattern for case in cases for pattern in nodes_in(case.pattern))
            return [(part.value, False) for part in patterns if isinstance(part, ast.MatchValue)]
        case ast.Call(ast.Attribute(_, name), [first, *_]) if name in LOOKUPS | PARTIAL_LOOKUPS:
            return [(first, name in PARTIAL_LOOKUPS)]
    return []


def _literals(operand: ast.expr) -> Iterator[ast.expr]:
    if isinstance(operand, ast.Tuple | ast.List | ast.Set):
        yield from (literal for item in operand.elts for literal in _literals(item))
    elif text_of(operand):
        yield operand


def _finding(text: str, function: ast.AST, literal: ast.AST, known: set[str]) -> Unexercised:
    owner = getattr(function, "name", "a lambda")
    hint = suggestion(text, sorted(known - {text}))
    problem = (
        f"{owner} compares with {text!r} (line {getattr(literal, 'lineno', 0)}), which no state "
        "holds and no other code names"
    )
    return Unexercised(f"unknown {text}", problem, f": check its spelling{hint}")

"""Finds ``is`` between terms or formulas, which Python decides while a spec is built.

``c == d`` builds a formula, because a term can override ``==``. Nothing can override ``is``. So
``c is d`` is simply False for two variables, and a proof never sees the case in which they are
equal. Only the source shows that mistake, so a method without source is not examined.
"""

import ast
from collections.abc import Iterator
from contextlib import suppress
from inspect import getattr_static, getclosurevars, getsource, isfunction, ismodule, unwrap
from types import FunctionType

from paxiom.spec.logic.formulas import Formula, Function, Sort, Symbol
from paxiom.spec.mentions import names_in

LOGICAL = Formula, Function, Sort, Symbol
UNKNOWN = object()  # the value of a parameter or a local variable, and of what depends on one


def identity_tests(spec: object) -> Iterator[tuple[str, str, bool]]:
    """Yield each ``is`` that may compare terms: its function, its code, and whether it surely does.

    ``self.mode is Mode.FAST`` and ``limit is None`` configure a spec in plain Python. So an ``is``
    counts only if one side is known to be logic, or if neither is known to be anything else.
    """
    for function in _functions_of(type(spec)):
        variables = getclosurevars(function)
        names = {**variables.builtins, **function.__globals__, **variables.nonlocals, "self": spec}
        nodes = list(ast.walk(_tree_of(function)))
        terms = _parameters_for_terms(nodes, names)
        for node in nodes:
            if isinstance(node, ast.arg) and node.arg != "self":
                names.pop(node.arg, None)
        for left, right, code in _identity_tests_in(nodes):
            values = _value_of(left, names), _value_of(right, names)
            is_logic = any(isinstance(value, LOGICAL) for value in values)
            is_result = any(map(_is_method_call, (left, right))) and bool in map(type, values)
            if is_logic or is_result or all(value is UNKNOWN for value in values):
                has_term = not terms.isdisjoint(map(ast.unparse, (left, right)))
                yield function.__name__, code, is_logic or is_result or has_term


def _parameters_for_terms(nodes: list[ast.AST], names: dict[str, object]) -> set[str]:
    """Return the parameters that are annotated with a sort, and those of a quantifier's lambda."""
    terms = set()
    for node in nodes:
        match node:
            case ast.arg(name, ast.expr() as annotation):
                kind = _value_of(annotation, names)
                if isinstance(kind, type) and issubclass(kind, Sort):
                    terms.add(name)
            case ast.Lambda(parameters):
                terms.update(parameter.arg for parameter in parameters.args)
            case _:
                pass
    return terms


def _functions_of(spec: type) -> list[FunctionType]:
    """Return the user's methods that a spec can run, and the functions that they mention."""
    members = [member for owner in spec.__mro__ for member in vars(owner).values()]
    called = {name for member in members for name in names_in(member)}
    pending = [
        getattr(member, "fget", None) or getattr(member, "__func__", member)
        for owner in spec.__mro__
        for name, member in vars(owner).items()
        if name in called or next(base for base in spec.__mro__ if name in vars(base)) is owner
    ]
    functions: list[FunctionType] = []
    while pending:
        candidate = pending.pop()
        function = unwrap(candidate) if isfunction(candidate) else None
        if not isfunction(function) or function in functions:
            continue
        home = function.__globals__
        if not home.get("__name__", "").startswith("paxiom."):
            functions.append(function)
            mentioned = (home.get(name) for name in sorted(names_in(function)))
            pending += (other for other in mentioned if _builds_logic(other))
    return functions[::-1]


def _builds_logic(value: object) -> bool:
    """Whether a value is a function from a module that imports from paxiom, unlike a library."""
    if not isfunction(value):
        return False
    origins = (
        imported.__name__ if ismodule(imported) else getattr(imported, "__module__", "")
        for imported in value.__globals__.values()
    )
    return any(str(origin).startswith("paxiom") for origin in origins)


def _tree_of(function: FunctionType) -> ast.AST:
    with suppress(OSError, SyntaxError):
        source = getsource(function)
        return ast.parse(f"if True:\n{source}" if source[0].isspace() else source)
    return ast.Module([], [])


def _identity_tests_in(nodes: list[ast.AST]) -> Iterator[tuple[ast.expr, ast.expr, str]]:
    for node in nodes:
        if isinstance(node, ast.Compare):
            lefts = node.left, *node.comparators
            for left, operator, right in zip(lefts, node.ops, node.comparators, strict=False):
                if isinstance(operator, ast.Is | ast.IsNot):
                    yield left, right, ast.unparse(ast.Compare(left, [operator], [right]))


def _is_method_call(node: ast.expr) -> bool:
    """Whether a node is like ``self.elects(q)``, whose result is a formula, and no bool."""
    return isinstance(node, ast.Call) and ast.unparse(node.func).startswith(("self.", "super()."))


def _value_of(node: ast.expr, names: dict[str, object]) -> object:
    """Return the value of an operand if the source shows it; for ``self.vote(n)``, the symbol."""
    match node:
        case ast.Constant():
            return node.value
        case ast.Name(name):
            return names.get(name, UNKNOWN)
        case ast.Attribute(owner, name) if (value := _value_of(owner, names)) is not UNKNOWN:
            return getattr_static(value, name, UNKNOWN)
        case ast.Call(function) if isinstance(value := _value_of(function, names), LOGICAL):
            return value
    return UNKNOWN

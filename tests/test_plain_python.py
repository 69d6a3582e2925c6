"""The packages and the examples use the Python that their readers write."""

import ast
from collections.abc import Iterator

import pytest

from support.helpers.checkout import SOURCE

PACKAGES = "spec", "impl", "model_check", "proofs"
ARRAY_CODE = "model_check/explore/engine/kernel/", "model_check/explore/engine/tables/outcomes.py"
# In these, x is a logical variable, whose name "prove --show" prints.
FORMULAS = "spec/abstract/", "spec/logic/system.py", "proofs/vacuity.py"


def runs_at_most_once(loop: ast.For) -> bool:
    leaves = isinstance(loop.body[-1], ast.Return | ast.Raise | ast.Break)
    return leaves and not any(isinstance(node, ast.Continue) for node in ast.walk(loop))


def is_boolean(node: ast.expr) -> bool:
    match node:
        case ast.Compare() | ast.UnaryOp(op=ast.Not()) | ast.Call(func=ast.Name(id="bool")):
            return True
        case _:
            return False


def idioms(source: str) -> Iterator[tuple[int, str]]:
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.For() if runs_at_most_once(node):
                yield node.lineno, "a loop that runs at most once"
            case (
                ast.For(iter=ast.IfExp() as iterable)
                | ast.comprehension(iter=ast.IfExp() as iterable)
                | ast.YieldFrom(value=ast.IfExp() as iterable)
            ):
                yield iterable.lineno, "a condition inside the iterable"
            case ast.BinOp(left, ast.Mult(), right) if is_boolean(left) or is_boolean(right):
                yield node.lineno, "multiplying by a boolean"
            case _:
                pass


def dialect(source: str, *, allows_x: bool = False) -> Iterator[tuple[int, str]]:
    """Yield the idioms that have a plainer form, and the names that say nothing."""
    tree = ast.parse(source)
    slices = [node.slice for node in ast.walk(tree) if isinstance(node, ast.Subscript)]
    subscripts = {part for index in slices for part in ast.walk(index)}
    for node in ast.walk(tree):
        match node:
            case ast.List([ast.Starred()]) | ast.Set([ast.Starred()]) | ast.Tuple([ast.Starred()]):
                if node not in subscripts:  # as in Generic[*Ts]
                    yield node.lineno, "write list(items), set(items) or tuple(items)"
            case ast.Assign(value=ast.Call(ast.Subscript(ast.Name("list" | "set" | "dict")), [])):
                yield node.lineno, "write the type as an annotation: names: list[str] = []"
            case ast.Name("each", ast.Store()) | ast.arg("each"):
                yield node.lineno, "name the variable for what it holds, not each"
            case ast.For(target) | ast.comprehension(target) if not allows_x:
                if any(isinstance(part, ast.Name) and part.id == "x" for part in ast.walk(target)):
                    yield target.lineno, "name the variable for what it holds, not x"
            case ast.Lambda(ast.arguments(args=parameters)) if not allows_x:
                if any(parameter.arg == "x" for parameter in parameters):
                    yield node.lineno, "name the parameter for what it holds, not x"
            case _:
                pass


def sources(*folders: str) -> Iterator[tuple[str, str]]:
    for folder in folders:
        for path in sorted((SOURCE / folder).rglob("*.py")):
            yield path.relative_to(SOURCE).as_posix(), path.read_text(encoding="utf-8")


@pytest.mark.parametrize(
    "source",
    [
        "for x in xs: raise E(x)",
        "for x in xs if c else (): f(x)",
        "[x for x in (xs if c else ())]",
        "yield from xs if c else ()",
        "[x] * bool(c)",
        "(a == b) * n",
    ],
)
def test_an_idiom_is_found(source: str) -> None:
    assert len([*idioms(source)]) == 1


def test_the_packages_use_no_idiom_in_place_of_if() -> None:
    found = [
        f"{name}:{line}: {idiom}"
        for name, source in sources(*PACKAGES)
        if not name.startswith(ARRAY_CODE)
        for line, idiom in idioms(source)
    ]
    assert not found, "\n".join(found)


@pytest.mark.parametrize(
    "source",
    [
        "[*names]",
        "{*names}",
        "(*names,)",
        "names = list[str]()",
        "self.ages = dict[str, int]()",
        "for each in nodes: pass",
        "[name for name, each in pairs]",
        "def f(each): pass",
        "lambda each: 0",
        "[x.name for x in nodes]",
        "for name, x in pairs: pass",
        "lambda x: x.name",
    ],
)
def test_the_dialect_is_found(source: str) -> None:
    assert len([*dialect(source)]) == 1


@pytest.mark.parametrize(
    "source", ["[*names, last]", "(only,) = names", "counts = Counter[str]()", "Generic[*Ts]"]
)
def test_the_usual_idioms_are_allowed(source: str) -> None:
    assert not [*dialect(source)]


def test_the_packages_and_the_examples_use_no_dialect() -> None:
    found = [
        f"{name}:{line}: {remedy}"
        for name, source in sources(*PACKAGES, "examples")
        for line, remedy in dialect(source, allows_x=name.startswith(FORMULAS))
    ]
    assert not found, "\n".join(found)

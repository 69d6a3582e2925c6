"""The packages say ``if`` where they mean it."""

import ast
from collections.abc import Iterator

import pytest

from support.helpers.checkout import SOURCE

ARRAY_CODE = "model_check/explore/engine/kernel/", "model_check/explore/engine/tables/outcomes.py"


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
        for package in ("spec", "impl", "model_check", "proofs")
        for path in sorted((SOURCE / package).rglob("*.py"))
        if not (name := path.relative_to(SOURCE).as_posix()).startswith(ARRAY_CODE)
        for line, idiom in idioms(path.read_text(encoding="utf-8"))
    ]
    assert not found, "\n".join(found)

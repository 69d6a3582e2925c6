"""Finds the comparisons in a user's invariants that a search never evaluates.

Such an invariant holds for a simpler reason than its author had in mind, and often because of a
typo (Beer et al., Efficient Detection of Vacuity in Temporal Model Checking, FMSD 18(2), 2001).

Each call of an invariant is repeated with a copy that notes its comparisons, until all have been
evaluated. No search uses the result of the copy. Without the source of an invariant, there is no
copy and no warning.
"""

import ast
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from types import CellType, FunctionType
from typing import Any

from paxiom.model_check.explore.result import Gap
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.purity.calls import Invocation, Views
from paxiom.model_check.semantics.purity.iteration_order import with_hooks
from paxiom.model_check.semantics.purity.user_code import definition, is_user_defined
from paxiom.spec.property import Kind, truth

HOOK = "__compared__"
ADVICE = (
    ". That usually means that an earlier condition never lets it run: check the spelling in that "
    "condition, observe= and the bounds"
)


class Comparisons:
    """The comparisons in the invariants of a model, each known by the text of its gap.

    Attributes:
        missing: The comparisons that no recorded call has evaluated.
    """

    def __init__(self, model: Model) -> None:
        self.missing = set[str]()
        self._texts = dict[int, list[str]]()  # by the id() of the predicate, like the copies
        self._copies = dict[int, Callable[..., bool]]()
        for prop in model.all_properties:
            if prop.kind is Kind.ALWAYS and isinstance(prop.predicate, FunctionType):
                self._instrument(prop.name, prop.predicate)

    def _instrument(self, name: str, predicate: FunctionType) -> None:
        source = definition(predicate.__code__) if is_user_defined(predicate) else None
        if source is None or id(predicate) in self._texts:
            return
        file = Path(predicate.__code__.co_filename).name
        texts = {
            (code, line): f"{name!r} may hold vacuously: {code} ({file}:{line}) was never evaluated"
            for code, line in _comparisons_in(source)
        }
        hook = CellType(lambda code, line: self.missing.discard(texts[code, line]))
        copy = with_hooks(predicate, _Hooks, {HOOK: hook})
        if copy is not predicate:
            self.missing.update(texts.values())
            self._texts[id(predicate)] = [*texts.values()]
            self._copies[id(predicate)] = copy

    def record(
        self, function: object, arguments: tuple[Any, ...], result: Any, views: Views | None = None
    ) -> None:
        """Note what a call evaluates, if its function is an invariant."""
        key = id(function)
        if key not in self._copies:
            return
        if Invocation(self._copies[key], arguments, truth, views)() != result:
            self.missing.difference_update(self._texts[key])  # its file may have been edited
        if self.missing.isdisjoint(self._texts[key]):
            del self._copies[key]

    def gaps(self, predicate: object) -> Iterable[Gap]:
        """Return a gap for each comparison in a predicate, which is open if it is missing."""
        texts = self._texts.get(id(predicate), [])
        return [Gap(text, text in self.missing, ADVICE) for text in texts]


def _comparisons_in(function: ast.FunctionDef | ast.Lambda) -> Iterator[tuple[str, int]]:
    """Yield the code and the line of each comparison in a body, also within comprehensions."""
    body = function.body if isinstance(function.body, list) else [function.body]
    for part in body:
        for node in ast.walk(part):
            if isinstance(node, ast.Compare):
                yield from _links(node)


def _links(chain: ast.Compare) -> Iterator[tuple[str, int]]:
    """Split a chain such as ``a == b == c``, which ends at its first false comparison."""
    left = chain.left
    for operator, right in zip(chain.ops, chain.comparators, strict=True):
        yield ast.unparse(ast.Compare(left, [operator], [right])), left.lineno
        left = right


class _Hooks(ast.NodeTransformer):
    """Turns ``a == b`` into ``a == (HOOK("a == b", LINE) or b)``. The hook returns None."""

    def visit_Compare(self, node: ast.Compare) -> ast.Compare:
        links = [*_links(node)]
        self.generic_visit(node)
        for position, link in enumerate(links):
            hook = ast.Call(ast.Name(HOOK, ast.Load()), [*map(ast.Constant, link)], [])
            node.comparators[position] = ast.BoolOp(ast.Or(), [hook, node.comparators[position]])
        return node

"""Translation of formulas to Z3.

Bound variables are named by their nesting depth, so that a formula always translates to the same
text, which makes the solver's behaviour reproducible.
"""

from typing import Any

import z3

from paxiom.spec.logic.formulas import (
    And,
    Equal,
    Exists,
    ForAll,
    Formula,
    Function,
    Holds,
    Iff,
    Implies,
    LogicError,
    Not,
    Or,
    Sort,
    Terms,
)
from paxiom.spec.logic.system import System


class Lowering:
    """The symbols of one spec in Z3. Sorts are uninterpreted, so they can have any size."""

    def __init__(self, system: System, context: z3.Context | None = None) -> None:
        self.context = context or z3.Context()
        self.sorts = {s: z3.DeclareSort(_escaped(s.__name__), self.context) for s in system.sorts}
        self.symbols: dict[str, Any] = {}
        actions = (system.initial, *system.actions.values())
        for symbol in (
            *system.state.values(),
            *system.rigid.values(),
            *system.functions.values(),
            *(each for action in actions for each in action.symbols),
        ):
            is_function = isinstance(symbol, Function)
            result = self.sorts[symbol.columns[-1]] if is_function else z3.BoolSort(self.context)
            self._declare(symbol.name, symbol.sorts, result)

    def _declare(self, name: str, sorts: tuple[type[Sort], ...], result: z3.SortRef) -> None:
        self.symbols[name] = z3.Function(
            _escaped(name), *(self.sorts[sort] for sort in sorts), result
        )

    def constants(self, variables: Terms) -> dict[int, Any]:
        """Return a constant for each parameter of an action, for use with ``lower``."""
        return {id(v): z3.Const(f"{v.name}!", self.sorts[type(v)]) for v in variables}

    def lower(self, formula: Formula, bindings: dict[int, Any] | None = None) -> z3.BoolRef:
        """Translate ``formula``; ``bindings`` supplies a Z3 constant for each free variable."""
        return self._formula(formula, bindings or {}, 0)

    def _term(self, term: Sort, bindings: dict[int, Any]) -> Any:
        if term.arguments is None:
            return bindings[id(term)]
        return self.symbols[term.name](*(self._term(each, bindings) for each in term.arguments))

    def _formula(self, formula: Formula, bindings: dict[int, Any], depth: int) -> Any:
        def lower_part(part: Formula) -> Any:
            return self._formula(part, bindings, depth)

        match formula:
            case Holds(symbol, terms):
                return self.symbols[symbol.name](*(self._term(each, bindings) for each in terms))
            case Equal(left, right):
                return self._term(left, bindings) == self._term(right, bindings)
            case Not(body):
                return z3.Not(lower_part(body))
            case And(parts):
                return z3.And([z3.BoolVal(val=True, ctx=self.context), *map(lower_part, parts)])
            case Or(parts):
                return z3.Or([z3.BoolVal(val=False, ctx=self.context), *map(lower_part, parts)])
            case Implies(left, right):
                return z3.Implies(lower_part(left), lower_part(right))
            case Iff(left, right):
                return lower_part(left) == lower_part(right)
            case ForAll(variables, body) | Exists(variables, body):
                bound = [
                    z3.Const(f"{each.name}!{depth + index}", self.sorts[type(each)])
                    for index, each in enumerate(variables)
                ]
                inner = {**bindings, **{id(v): c for v, c in zip(variables, bound, strict=True)}}
                quantify = z3.ForAll if isinstance(formula, ForAll) else z3.Exists
                return quantify(bound, self._formula(body, inner, depth + len(variables)))
            case _:
                raise LogicError(f"unknown kind of formula: {formula!r}")


def _escaped(name: str) -> str:
    """Append an underscore, so that no name is an SMT-LIB keyword such as ``match``."""
    return f"{name}_"

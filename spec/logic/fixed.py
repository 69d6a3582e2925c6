"""Finds the symbols that a spec's invariants allow only one value.

A spec may record its own failure. An action sets the flag ``lost_update`` if a write is stale, and
the safety property is ``~self.lost_update()``. No correct run changes that relation, so a check of
refinement must not demand that the mapping ever gives a fact for it.

The test reads only the shape of the formulas. It never names a symbol that may change, but it may
miss one that is fixed for a deeper reason.
"""

from collections.abc import Iterator

from paxiom.spec.logic.formulas import (
    And,
    Equal,
    Exists,
    ForAll,
    Formula,
    Holds,
    Implies,
    Not,
    Or,
    Sort,
    Terms,
)
from paxiom.spec.logic.system import System


def fixed_symbols(system: System) -> set[str]:
    """Return the relations that must be empty or full, and the variables that equal a constant."""
    formulas = system.inductive.values()
    fixed = {name for formula in formulas for name in _fixed(system, formula, truth=True)}
    return fixed & system.state.keys()


def _fixed(system: System, formula: Formula, *, truth: bool) -> Iterator[str]:
    """Yield what is fixed if ``formula`` has this truth for all values of its free variables."""
    match formula, truth:
        case Not(body), _:
            yield from _fixed(system, body, truth=not truth)
        case (ForAll(_, body), True) | (Exists(_, body), False):
            yield from _fixed(system, body, truth=truth)
        case (And(parts), True) | (Or(parts), False):
            for part in parts:
                yield from _fixed(system, part, truth=truth)
        case Implies(premise, Or(())), True:
            yield from _fixed(system, premise, truth=False)
        case Holds(symbol, terms), _ if _are_any(terms):
            yield symbol.name
        case Equal(left, right), True:
            for term, other in ((left, right), (right, left)):
                is_whole = term.arguments is not None and _are_any(term.arguments)
                if is_whole and _is_constant(system, other):
                    yield term.name
        case _:
            pass


def _are_any(terms: Terms) -> bool:
    """Whether the terms are distinct variables, which together stand for every tuple."""
    return all(term.arguments is None for term in terms) and len(set(map(id, terms))) == len(terms)


def _is_constant(system: System, term: Sort) -> bool:
    return term.arguments is not None and not term.arguments and term.name in system.functions

"""Why a formula is true or false in a state: a few subformulas that determine its truth value."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from paxiom.spec.logic.formulas import (
    And,
    AnySymbol,
    Exists,
    ForAll,
    Formula,
    Iff,
    Implies,
    Not,
    Or,
    Sort,
)
from paxiom.spec.logic.rewriting import rewritten, subformulas
from paxiom.spec.logic.structure import Rows, Scope, State
from paxiom.spec.logic.text import text

Assignment = Mapping[Sort, int]  # an assignment of elements to variables


@dataclass(frozen=True, eq=False)
class Reason:
    """A formula that is true for these values of its variables."""

    formula: Formula
    at: Assignment

    def describe(self, name: Callable[[type[Sort], int], str]) -> str:
        """Return the formula as text, with element names substituted for its variables."""
        constants = {
            variable: type(variable)(name(type(variable), at), ())
            for variable, at in self.at.items()
        }
        return text(rewritten(self.formula, terms=constants))


def is_literal(formula: Formula) -> bool:
    """Whether a formula is an atom or a negated atom."""
    return not subformulas(formula.body if isinstance(formula, Not) else formula)


@dataclass(frozen=True, eq=False)
class Reasons:
    """Finds reasons in one state of a scope."""

    scope: Scope
    state: State
    symbols: Mapping[AnySymbol, Rows] = field(default_factory=dict)  # the symbols of an action

    def holds(self, formula: Formula, assignment: Assignment) -> bool:
        """Evaluate a formula."""
        holds = self.scope.compiled(formula, (*assignment, *self.symbols))
        return bool(holds(self.state, *assignment.values(), *self.symbols.values()))

    def of(self, formula: Formula, assignment: Assignment) -> tuple[Reason, ...]:
        """Return the reasons why a formula is true or false.

        A quantified formula with no single witness or counterexample, such as "no node voted", is
        its own reason.
        """
        match formula:
            case Not(body) if subformulas(body):
                return self.of(body, assignment)
            case And(parts) | Or(parts):
                values = [self.holds(part, assignment) for part in parts]
                # One true part makes a disjunction true; one false part makes a conjunction false.
                deciding = isinstance(formula, Or)
                if deciding in values:
                    candidates = (
                        self.of(p, assignment)
                        for p, v in zip(parts, values, strict=True)
                        if v == deciding
                    )
                    return min(candidates, key=len)
                return tuple(reason for part in parts for reason in self.of(part, assignment))
            case Implies(left, right):
                return self.of(Or((Not(left), right)), assignment)
            case Iff(left, right):
                return (*self.of(left, assignment), *self.of(right, assignment))
            case ForAll(variables, body) | Exists(variables, body):
                deciding = isinstance(formula, Exists)
                for row in self.scope.elements(variables):
                    extended = {**assignment, **dict(zip(variables, row, strict=True))}
                    if self.holds(body, extended) == deciding:
                        return self.of(body, extended)
            case _:  # an atom
                pass
        return (Reason(formula if self.holds(formula, assignment) else ~formula, assignment),)

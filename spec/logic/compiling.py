"""Formulas compiled to Python: quantifiers become loops, and relations become sets of tuples.

Loops are kept short: a variable that occurs in a relation ranges only over that relation's tuples,
and each conjunct is evaluated as soon as its variables are bound.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from typing import Any

from paxiom.spec.logic.formulas import (
    LE,
    And,
    AnySymbol,
    Equal,
    Exists,
    ForAll,
    Formula,
    Holds,
    Iff,
    Implies,
    LogicError,
    Not,
    Or,
    Sort,
    Symbol,
    Terms,
)
from paxiom.spec.logic.rewriting import free_variables

Row = tuple[int, ...]
Rows = frozenset[Row]
Compiled = Callable[..., Any]
# A compiled function takes an element for each variable, and the tuples for each symbol.
Parameters = Sequence[Sort | AnySymbol]
Unbound = dict[int, Sort]  # the variables that no loop has bound yet, keyed by id()


class Compiler:
    """Compiles formulas to functions of a state, ``S``, and of the values of parameters."""

    def __init__(
        self,
        indices: Mapping[str, int],
        sizes: Mapping[type[Sort], int],
        rigid: Mapping[str, Rows],
        functions: Mapping[str, Mapping[Row, int]],
    ) -> None:
        """``indices`` maps each relation and variable to its index in a state."""
        self.sizes = sizes
        self.rigid = rigid
        self.functions = functions
        self.names: dict[int, str] = {}
        # Without a name, pickling searches every module for each compiled function.
        self.namespace: dict[str, Any] = {"__name__": __name__, "table": _table}
        # The code for the tuples of each symbol that is part of the state, or a parameter.
        self.varying = {name: f"S[{index}]" for name, index in indices.items()}

    def predicate(self, parameters: Parameters, formula: Formula) -> Compiled:
        """Compile a formula to a function that evaluates it."""
        return self._function(parameters, lambda: self._formula(formula))

    def rows(self, parameters: Parameters, variables: Terms, formula: Formula) -> Compiled:
        """Compile a formula to a function that returns the satisfying values of ``variables``."""
        return self._function(parameters, lambda: self._rows(variables, formula))

    def _function(self, parameters: Parameters, body: Callable[[], str]) -> Compiled:
        signature = ", ".join(["S", *map(self._parameter, parameters)])
        source = f"lambda {signature}: {body()}"
        return eval(source, self.namespace)  # type: ignore[no-any-return]  # noqa: S307 - own code

    # --- terms ---------------------------------------------------------------------------------

    def _parameter(self, parameter: Sort | AnySymbol) -> str:
        if isinstance(parameter, Sort):
            return self._bind(parameter)
        return self.varying.setdefault(parameter.name, f"P{len(self.varying)}")

    def _bind(self, variable: Sort) -> str:
        return self.names.setdefault(id(variable), f"v{len(self.names)}")

    def _term(self, term: Sort) -> str:
        if term.arguments is None:
            return self.names[id(term)]
        if term.name in self.varying:
            return f"table({self.varying[term.name]})[{self._row(term.arguments)}]"
        name = f"F_{term.name}"
        self.namespace[name] = self.functions[term.name]
        return f"{name}[{self._row(term.arguments)}]"

    def _row(self, terms: Terms) -> str:
        return f"({''.join(f'{self._term(term)}, ' for term in terms)})"

    def _rows_of(self, symbol: Symbol) -> str:
        """Return the code for the tuples of a relation."""
        if symbol.name in self.varying:
            return self.varying[symbol.name]
        self.namespace[f"R_{symbol.name}"] = self.rigid[symbol.name]
        return f"R_{symbol.name}"

    # --- formulas ------------------------------------------------------------------------------

    def _formula(self, formula: Formula) -> str:
        match formula:
            case Holds(symbol, (left, right)) if symbol.name.endswith(LE):
                return f"({self._term(left)} <= {self._term(right)})"
            case Holds(symbol, terms):
                return f"({self._row(terms)} in {self._rows_of(symbol)})"
            case Equal(left, right):
                return f"({self._term(left)} == {self._term(right)})"
            case Not(body):
                return f"(not {self._formula(body)})"
            case And(parts):
                return f"({' and '.join(map(self._formula, parts)) or 'True'})"
            case Or(parts):
                return f"({' or '.join(map(self._formula, parts)) or 'False'})"
            case Implies(left, right):
                return f"(not {self._formula(left)} or {self._formula(right)})"
            case Iff(left, right):
                return f"({self._formula(left)} == {self._formula(right)})"
            case ForAll(variables, body):
                return f"(not any(True{self._loops(variables, _conjuncts(~body))}))"
            case Exists(variables, body):
                return f"any(True{self._loops(variables, _conjuncts(body))})"
            case _:
                raise LogicError(f"unknown kind of formula: {formula!r}")

    # --- loops ---------------------------------------------------------------------------------

    def _rows(self, variables: Terms, formula: Formula) -> str:
        names = ", ".join(map(self._bind, variables))
        row = f"({names}{',' if names else ''})"
        sets = (
            f"{{{row}{self._loops(variables, _conjuncts(disjunct))}}}"
            for disjunct in _disjuncts(formula)
        )
        return " | ".join(sets) or "set()"

    def _loops(self, variables: Terms, parts: Sequence[Formula]) -> str:
        """Return the code that loops over the values of ``variables`` satisfying all ``parts``."""
        code = " for _ in (0,)"
        remaining = list(parts)
        unbound: Unbound = {id(variable): variable for variable in variables}
        while True:
            ready = [
                conjunct
                for conjunct in remaining
                if not _unbound_among(free_variables(conjunct), unbound)
            ]
            code += "".join(f" if {self._formula(conjunct)}" for conjunct in ready)
            remaining = [
                conjunct
                for conjunct in remaining
                if _unbound_among(free_variables(conjunct), unbound)
            ]
            if not unbound:
                return code
            candidates = [conjunct for conjunct in remaining if _determines(conjunct, unbound)]
            if candidates:
                part = min(
                    candidates,
                    key=lambda conjunct: len(_unbound_among(free_variables(conjunct), unbound)),
                )
                remaining = [conjunct for conjunct in remaining if conjunct is not part]
                code += self._bind_by(part, unbound)
            else:
                variable = unbound.pop(next(iter(unbound)))
                code += f" for {self._bind(variable)} in range({self.sizes[type(variable)]})"

    def _bind_by(self, part: Formula, unbound: Unbound) -> str:
        """Return a loop over the values that a conjunct allows for its unbound variables."""
        if isinstance(part, Equal):
            left, right = (
                (part.left, part.right) if id(part.left) in unbound else (part.right, part.left)
            )
            del unbound[id(left)]
            return f" for {self._bind(left)} in ({self._term(right)},)"
        assert isinstance(part, Holds)
        names = ""
        conditions = ""
        for index, term in enumerate(part.terms):
            if unbound.pop(id(term), None) is None:
                names += f"x{index}, "
                conditions += f" if x{index} == {self._term(term)}"
            else:
                names += f"{self._bind(term)}, "
        return f" for ({names}) in {self._rows_of(part.symbol)}{conditions}"


@lru_cache(maxsize=4096)
def _table(graph: Rows) -> dict[Row, int]:
    """Return the table of the function that has this graph."""
    return {row[:-1]: row[-1] for row in graph}


def _unbound_among(variables: Terms, unbound: Unbound) -> set[int]:
    """Return the identities of the variables that are not yet bound."""
    return {id(variable) for variable in variables} & set(unbound)


def _determines(part: Formula, unbound: Unbound) -> bool:
    """Whether a conjunct determines the possible values of its unbound variables."""
    match part:
        case Equal(left, right):
            return any(
                id(a) in unbound and not _unbound_among(free_variables(Equal(b, b)), unbound)
                for a, b in ((left, right), (right, left))
            )
        case Holds(symbol, terms):
            return not symbol.name.endswith(LE) and all(
                id(term) in unbound
                or not _unbound_among(free_variables(Equal(term, term)), unbound)
                for term in terms
            )
        case _:
            return False


def _conjuncts(formula: Formula) -> list[Formula]:
    """Split a formula into conjuncts."""
    match formula:
        case And(parts):
            return [conjunct for part in parts for conjunct in _conjuncts(part)]
        case Not(Or(parts)):
            return [conjunct for part in parts for conjunct in _conjuncts(~part)]
        case Not(Implies(left, right)):
            return [*_conjuncts(left), *_conjuncts(~right)]
        case _:
            return [formula]


def _disjuncts(formula: Formula) -> list[Formula]:
    """Split a formula into disjuncts."""
    match formula:
        case Or(parts):
            return [disjunct for part in parts for disjunct in _disjuncts(part)]
        case _:
            return [formula]

"""Counterexamples to induction (CTIs): a state, a step from it, and the violated formula.

The state satisfies the axioms and the inductive formulas (the safety properties and invariants),
but it need not be reachable. So either the protocol is wrong or those formulas are too weak.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial

from paxiom.proofs.finite import Structure, smallest
from paxiom.proofs.obligations import Obligation
from paxiom.proofs.solving import LIMITS, SolverLimits
from paxiom.spec.logic.formulas import (
    AnySymbol,
    ForAll,
    Formula,
    Function,
    Ordered,
    Sort,
    Terms,
    own_name,
)
from paxiom.spec.logic.structure import Inputs, Row, Rows, Scope, State
from paxiom.spec.logic.system import System
from paxiom.spec.logic.text import element, input_text, text


@dataclass(frozen=True, eq=False)
class Counterexample:
    """A step from ``state`` to a violation, taken with the inputs ``row``.

    If the obligation has no action, ``state`` is an initial state.
    """

    scope: Scope
    state: State
    obligation: Obligation
    row: Inputs

    @property
    def after(self) -> State:
        """The state that violates the formula."""
        if not self.obligation.action:
            return self.state
        return self.scope.actions[self.obligation.action].apply(self.state, self.row)

    @property
    def violated(self) -> Formula:
        """The violated inductive formula, or the goal if the obligation names no formula."""
        return self.scope.system.inductive.get(self.obligation.formula, self.obligation.goal)

    def witness(self) -> tuple[Terms, Row]:
        """Return the formula's universally quantified variables, and values that falsify it."""
        match self.violated:
            case ForAll(variables, body) if self.obligation.formula:
                holds = self.scope.compiled(body, variables)
                rows = self.scope.elements(variables)
                return variables, next(row for row in rows if not holds(self.after, *row))
            case _:
                return (), ()


def counterexample(
    system: System, obligation: Obligation, limits: SolverLimits = LIMITS
) -> Counterexample | None:
    """Return a smallest counterexample, confirmed by evaluation, or None if Z3 finds none."""
    formulas = (*obligation.given, ~obligation.goal)
    structure = smallest(
        system, formulas, obligation.parameters, symbols=obligation.symbols, limits=limits
    )
    if structure is None:
        return None
    scope = scope_of(system, structure)
    state = tuple(structure.relations.values())
    inputs = *obligation.parameters, *obligation.symbols
    row: Inputs = (*structure.values, *structure.symbols)
    for formula in formulas:
        if not scope.compiled(formula, inputs)(state, *row):
            raise AssertionError(
                f"{obligation.name}: Z3 and the evaluator disagree about {text(formula)}"
            )
    return Counterexample(scope, state, obligation, row)


def scope_of(system: System, structure: Structure) -> Scope:
    """Convert a structure that Z3 found to a scope (a finite instance) of the spec."""
    return Scope(system, structure.sizes, structure.rigid, structure.functions)


# --- as text -----------------------------------------------------------------------------------


def element_name(scope: Scope, sort: type[Sort], number: int) -> str:
    """Return the name of the first constant that denotes an element, or else a numbered name."""
    constants = (
        name for name, function in scope.system.functions.items() if function.columns == (sort,)
    )
    denoting = (name for name in constants if scope.functions[name][()] == number)
    return next(denoting, element(sort, number))


def assignment(scope: Scope, inputs: Sequence[Sort | AnySymbol], row: Inputs) -> str:
    """Format the values of variables and symbols, as in "n = node0, lost = {(node0, node1)}"."""
    name = partial(element_name, scope)
    pairs = zip(inputs, row, strict=True)
    return ", ".join(
        f"{own_name(parameter)} = {input_text(parameter, value, name)}"
        for parameter, value in pairs
    )


def atoms(scope: Scope, symbol: AnySymbol, rows: Rows) -> Iterator[str]:
    """Yield the tuples of a relation, or the equations of a function, in order."""
    name = partial(element_name, scope)
    for row in sorted(rows):
        arguments = ", ".join(map(name, symbol.sorts, row))
        applied = f"{symbol.name}({arguments})" if symbol.sorts else symbol.name
        is_function = isinstance(symbol, Function)
        yield f"{applied} = {name(symbol.columns[-1], row[-1])}" if is_function else applied


def scope_rows(scope: Scope) -> Iterator[tuple[str, str]]:
    """Yield the immutable part of a scope as labelled lines: elements and rigid symbols."""
    for sort, size in scope.sizes.items():
        separator = " < " if issubclass(sort, Ordered) else ", "
        yield "elements", separator.join(element_name(scope, sort, index) for index in range(size))
    for name, rows in scope.rigid.items():
        yield "rigid", ", ".join(atoms(scope, scope.system.rigid[name], rows)) or f"no {name}"
    for name, values in scope.functions.items():
        graph = frozenset((*row, result) for row, result in values.items())
        for equation in atoms(scope, scope.system.functions[name], graph):
            if equation != f"{name} = {name}":
                yield "rigid", equation


def state_atoms(scope: Scope, state: State) -> dict[str, list[str]]:
    """Return the tuples of each relation, and the equations of each variable, in a state."""
    pairs = zip(scope.system.state.values(), state, strict=True)
    return {symbol.name: list(atoms(scope, symbol, rows)) for symbol, rows in pairs}


def changes(scope: Scope, before: State, after: State) -> Iterator[str]:
    """Yield the tuples that a step adds (+) and removes (-)."""
    old = state_atoms(scope, before)
    new = state_atoms(scope, after)
    for name, current in new.items():
        yield from (f"- {atom}" for atom in old[name] if atom not in current)
        yield from (f"+ {atom}" for atom in current if atom not in old[name])


def rows_of(cti: Counterexample) -> Iterator[tuple[str, str]]:
    """Yield a counterexample as labelled lines: the scope, the step and the violated formula."""
    scope = cti.scope
    action = cti.obligation.action
    yield from scope_rows(scope)
    before = [atom for of_symbol in state_atoms(scope, cti.state).values() for atom in of_symbol]
    yield "state before" if action else "initial state", ", ".join(before) or "nothing holds"
    if action:
        yield "step", f"{action}({assignment(scope, scope.system.actions[action].inputs, cti.row)})"
        for change in list(changes(scope, cti.state, cti.after)) or ["nothing"]:
            yield "changes", change
    yield "violates", f"{cti.obligation.formula or 'goal'}: {text(cti.violated)}"
    variables, row = cti.witness()
    if variables:
        yield "for", assignment(scope, variables, row)

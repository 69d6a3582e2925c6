"""Finite structures, and the evaluation of formulas and actions in them.

The elements of a sort are numbered from 0, in ascending order if the sort is ordered. Formulas are
compiled, once per scope, to Python functions of a state and of the values of parameters.
"""

from collections.abc import Hashable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from itertools import product

from paxiom.spec.logic.compiling import Compiled, Compiler, Row, Rows
from paxiom.spec.logic.formulas import (
    LE,
    Formula,
    LogicError,
    Sort,
    Terms,
    Update,
    conjunction,
)
from paxiom.spec.logic.system import Action, System

__all__ = ["Compiled", "CompiledAction", "FalseAxiomError", "Row", "Rows", "Scope", "State"]

State = tuple[Rows, ...]  # the tuples of each relation, in the order of the spec


class FalseAxiomError(LogicError):
    """A scope violates an axiom of its spec."""

    def __init__(self, scope: "Scope", axiom: str) -> None:
        super().__init__(f"{scope.system.name}: this scope violates the axiom '{axiom}'")
        self.scope, self.axiom = scope, axiom


@dataclass(frozen=True)
class Scope:
    """A finite instance of a spec: the size of each sort, and the interpretation of rigid symbols.

    ``rigid`` lists the tuples of each rigid relation except orders. ``functions`` maps each
    function's arguments to its results; a constant has the single key ``()``. ``names`` lists, for
    each sort, the protocol-level values that its elements stand for. The constructor raises
    LogicError if a symbol is missing or unknown.
    """

    system: System
    sizes: Mapping[type[Sort], int]
    rigid: Mapping[str, Rows]
    functions: Mapping[str, Mapping[Row, int]]
    names: Mapping[type[Sort], tuple[Hashable, ...]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        """Reject a scope that does not fit the spec or violates an axiom."""
        orders = {name for name in self.system.rigid if name.endswith(LE)}
        for what, given, required in (
            ("sizes", {s.__name__ for s in self.sizes}, {s.__name__ for s in self.system.sorts}),
            ("rigid relations", set(self.rigid), set(self.system.rigid) - orders),
            ("functions", set(self.functions), set(self.system.functions)),
        ):
            if given != required:
                raise LogicError(
                    f"{self.system.name}: the scope must give {what} for {sorted(required)}, "
                    f"not {sorted(given)}"
                )
        for name, axiom in self.system.axioms.items():
            if not self.compiled(axiom)(()):
                raise FalseAxiomError(self, name)

    def elements(self, variables: Terms) -> Iterator[Row]:
        """Yield all values of ``variables``."""
        return product(*(range(self.sizes[type(each)]) for each in variables))

    @cached_property
    def initial(self) -> State:
        """The initial state."""
        return tuple(frozenset(self.updated(u)(())) for u in self.system.initial.values())

    @cached_property
    def actions(self) -> Mapping[str, "CompiledAction"]:
        """The compiled actions."""
        return {name: CompiledAction(self, each) for name, each in self.system.actions.items()}

    def successors(self, state: State) -> Iterator[tuple[str, Row, State]]:
        """Yield each step: the action, its parameters and the next state."""
        for name, action in self.actions.items():
            for row in action.rows_enabled(state):
                yield name, row, action.apply(state, row)

    def compiled(self, formula: Formula, parameters: Terms = ()) -> Compiled:
        """Compile a formula to a function of a state and of the values of ``parameters``."""
        return self._compiler().predicate(parameters, formula)

    def updated(self, update: Update, parameters: Terms = ()) -> Compiled:
        """Compile an update to a function that returns the new tuples of the relation."""
        return self.rows_where(update.variables, update.body, parameters)

    def rows_where(self, variables: Terms, formula: Formula, parameters: Terms = ()) -> Compiled:
        """Compile a formula to a function that returns the satisfying values of ``variables``."""
        return self._compiler().rows(parameters, variables, formula)

    def _compiler(self) -> Compiler:
        indices = {name: index for index, name in enumerate(self.system.relations)}
        return Compiler(indices, self.sizes, self.rigid, self.functions)


class CompiledAction:
    """An action, compiled for a finite scope."""

    def __init__(self, scope: Scope, action: Action) -> None:
        self.action = action
        self.guards = [scope.compiled(guard, action.parameters) for guard in action.guards]
        self.enabled = scope.compiled(conjunction(*action.guards), action.parameters)
        self._enabled = scope.rows_where(action.parameters, conjunction(*action.guards))
        indices = {name: index for index, name in enumerate(scope.system.relations)}
        self._updates = [
            (indices[name], scope.updated(update, action.parameters))
            for name, update in action.updates.items()
        ]

    def rows_enabled(self, state: State) -> list[Row]:
        """Return the parameter values for which all guards hold."""
        return sorted(self._enabled(state))

    def apply(self, state: State, row: Row) -> State:
        """Return the next state; the guards are not checked."""
        after = list(state)
        for index, rows in self._updates:
            after[index] = frozenset(rows(state, *row))
        return tuple(after)

    def failing(self, state: State, row: Row) -> list[int]:
        """Return the positions of the guards that do not hold."""
        return [index for index, guard in enumerate(self.guards) if not guard(state, *row)]

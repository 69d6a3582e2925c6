"""Converts a finite instance of a spec into a model, so that every explorer can check it.

The model has a single node. The node's state consists of the spec's relations, and its timers are
the enabled actions with their parameters. The spec's safety properties and invariants become
invariants of the model. The goal of each scenario must be reachable; if it is not, the instance is
too small.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from collections.abc import Hashable, Iterable, Iterator
from dataclasses import make_dataclass
from typing import Any, Never

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Protocol, Step
from paxiom.model_check.model.model import Model
from paxiom.model_check.refinement.instance import Elements, describe_instance, elements_of
from paxiom.spec.logic.formulas import Formula, Sort
from paxiom.spec.logic.structure import Row, Rows, Scope, State
from paxiom.spec.logic.text import text
from paxiom.spec.property import Kind, Property, Subject


def spec_model(scope: Scope, name: str = "") -> Model:
    """Return a model of a spec in ``scope``."""
    protocol, system = SpecProtocol(scope), scope.system
    goals = {each: scenario.goal for each, scenario in system.scenarios.items()}
    return Model(
        name=name or system.name,
        protocol=protocol,
        properties=(
            *(
                protocol.property_of(each, formula, Kind.ALWAYS)
                for each, formula in system.inductive.items()
            ),
            *(
                protocol.property_of(each, formula, Kind.REACHABLE)
                for each, formula in goals.items()
            ),
        ),
        observe=lambda state: state,
        assumptions=tuple(describe_instance(scope, protocol.elements)),
        expected_actions=tuple(f"fire {each}" for each in system.actions),
    )


class SpecProtocol(Protocol[Any, Never]):
    """Presents a spec as a protocol. Its states and steps refer to elements by name, not index."""

    def __init__(self, scope: Scope) -> None:
        """Create a state class (with one field per relation) and one class per action."""
        self.nodes = (NodeId("spec"),)
        self.scope = scope
        self.elements = elements_of(scope)
        system, actions = scope.system, scope.system.actions.values()
        self._state = _record(system.name, system.relations)
        self._relations = [_Names(self.elements, each.sorts) for each in system.relations.values()]
        self._steps = {each.name: _record(each.name, each.parameters) for each in actions}
        self._parameters = {
            each.name: _Names(self.elements, tuple(map(type, each.parameters))) for each in actions
        }
        self._records: dict[State, Any] = {}
        self._states: dict[Any, State] = {}
        self._actions: dict[Any, tuple[str, Row]] = {}

    def start(self, node: NodeId) -> Step[Any]:
        return Step(self._to_record(self.scope.initial))

    def timers(self, state: Any) -> Iterator[Hashable]:
        for name, action in self.scope.actions.items():
            for row in action.rows_enabled(self._states[state]):
                step = self._steps[name](*self._parameters[name].of(row))
                self._actions[step] = name, row
                yield step

    def fire(self, state: Any, timer: Any) -> Step[Any]:
        name, row = self._actions[timer]
        return Step(self._to_record(self.scope.actions[name].apply(self._states[state], row)))

    def property_of(self, name: str, formula: Formula, kind: Kind) -> Property:
        """Return a formula of the spec as a property."""
        holds = self.scope.compiled(formula)
        return Property(
            name, text(formula), kind, Subject.NODE, lambda state: holds(self._states[state])
        )

    def _to_record(self, state: State) -> Any:
        if state not in self._records:
            pairs = zip(self._relations, state, strict=True)
            record = self._state(*(names.of_all(rows) for names, rows in pairs))
            self._records[state], self._states[record] = record, state
        return self._records[state]


class _Names:
    """Replaces elements by their names; results for whole relations are cached."""

    def __init__(self, elements: Elements, sorts: tuple[type[Sort], ...]) -> None:
        self._elements = [elements[sort] for sort in sorts]
        self._known: dict[Rows, Hashable] = {}

    def of(self, row: Row) -> tuple[Hashable, ...]:
        return tuple(names[at] for names, at in zip(self._elements, row, strict=True))

    def of_all(self, rows: Rows) -> Hashable:
        """Return a relation as a set of tuples of names.

        A unary relation becomes a set of names instead, and a nullary one becomes a truth value.
        """
        if rows not in self._known:
            named = map(self.of, rows)
            is_unary = len(self._elements) == 1
            members = frozenset(name for (name,) in named) if is_unary else frozenset(named)
            self._known[rows] = members if self._elements else bool(rows)
        return self._known[rows]


def _record(name: str, fields: Iterable[object]) -> type[Any]:
    return make_dataclass(name, map(str, fields), frozen=True, slots=True)

"""Converts a finite instance of a spec into a model, so that every explorer can check it.

The model has a single node. The node's state consists of the spec's relations and variables, and
its timers are the enabled actions with their inputs. The spec's safety properties and invariants
become invariants of the model. The goal of each scenario must be reachable; if it is not, the
instance is too small.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import make_dataclass, replace
from itertools import starmap
from operator import getitem
from typing import Any, Never, cast

from paxiom.impl.maps import Map
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Protocol, Step
from paxiom.model_check.base.json_values import to_json
from paxiom.model_check.explore.rerun import ScheduledStep, rerun
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.caveats import Finding
from paxiom.model_check.model.derivation import noted
from paxiom.model_check.model.model import Model
from paxiom.model_check.refinement.instance import (
    Elements,
    describe_instance,
    elements_of,
    require_enumerable,
)
from paxiom.model_check.semantics.declarations import Fire
from paxiom.spec.logic.formulas import AnySymbol, Formula, Function, Sort, own_name
from paxiom.spec.logic.structure import Choices, Inputs, Rows, Scope, State
from paxiom.spec.logic.text import text
from paxiom.spec.property import Kind, Property, Subject

SpecStep = tuple[str, Inputs]  # the name of an action, and its inputs


def spec_model(scope: Scope, name: str = "") -> Model:
    """Return a model of a spec in ``scope``.

    Raises:
        ModelError: If the scope has no initial state, or an action has too many inputs.
    """
    require_enumerable(scope)
    return _model(SpecProtocol(scope), name)


def enumerable(scope: Scope, steps: Sequence[SpecStep]) -> Scope:
    """Restrict each action with too many inputs to the relations and functions in ``steps``."""
    choices = {}
    for compiled in (scope.initial, *scope.actions.values()):
        if not compiled.is_enumerable:
            name = compiled.action.name
            skipped = len(compiled.action.parameters)
            taken = (inputs[skipped:] for action, inputs in steps if action == name)
            choices[name] = cast("Choices", tuple(dict.fromkeys(taken)))
    return replace(scope, choices=choices)


def replayed(
    scope: Scope, name: str, initial: State, steps: Sequence[SpecStep], violated: str
) -> tuple[Model, Violation]:
    """Return a model that has only these steps of a spec, and the violation that they lead to."""
    protocol = _Scripted(scope, initial, steps)
    model = _model(protocol, name)
    (node,) = protocol.nodes
    schedule = [ScheduledStep(node, to_json(Fire(protocol.timer_of(*step)))) for step in steps]
    violation = rerun(model, schedule, violated, exactly=True).violation
    if violation is None:
        raise AssertionError(f"{name}: the steps do not violate '{violated}'")
    return model, violation


def _model(protocol: SpecProtocol, name: str) -> Model:
    scope = protocol.scope
    system = scope.system
    invariants = [
        protocol.property_of(label, formula, Kind.ALWAYS)
        for label, formula in system.inductive.items()
    ]
    goals = [
        protocol.property_of(label, scenario.goal, Kind.REACHABLE)
        for label, scenario in system.scenarios.items()
    ]
    model = Model(
        name=name or system.name,
        protocol=protocol,
        properties=(*invariants, *goals),
        observe=lambda state: state,
        assumptions=tuple(describe_instance(scope, protocol.elements)),
        accept=system.accepted_findings,
        expected_actions=tuple(f"fire {action}" for action in system.actions),
    )
    return noted(model, findings=tuple(starmap(Finding, system.findings)))


class SpecProtocol(Protocol[Any, Never]):
    """Presents a spec as a protocol. Its states and steps refer to elements by name, not index."""

    def __init__(self, scope: Scope) -> None:
        """Create a state class (with one field per symbol) and one class per action."""
        self.nodes = (NodeId("spec"),)
        self.scope = scope
        self.elements = elements_of(scope)
        system = scope.system
        actions = system.actions.values()
        self._state_class = _record(system.name, system.state)
        self._symbols = [_Names(self.elements, symbol) for symbol in system.state.values()]
        self._timer_classes = {
            action.name: _record(action.name, map(own_name, action.inputs)) for action in actions
        }
        self._inputs = {
            action.name: [_Names(self.elements, parameter) for parameter in action.inputs]
            for action in actions
        }
        self._records: dict[State, Any] = {}
        self._states: dict[Any, State] = {}
        self._step_of_timer: dict[Any, SpecStep] = {}

    def start(self, node: NodeId) -> Iterator[Step[Any]]:
        for state in self.initial_states():
            yield Step(self._to_record(state))

    def timers(self, state: Any) -> Iterator[Hashable]:
        for name, row in self.enabled_steps(self._states[state]):
            yield self.timer_of(name, row)

    def fire(self, state: Any, timer: Any) -> Step[Any]:
        name, row = self._step_of_timer[timer]
        return Step(self._to_record(self.scope.actions[name].apply(self._states[state], row)))

    def initial_states(self) -> tuple[State, ...]:
        """Return the initial states of the spec."""
        return self.scope.initial_states

    def enabled_steps(self, state: State) -> Iterator[SpecStep]:
        """Yield the steps that are enabled in a state of the spec."""
        for name, action in self.scope.actions.items():
            for row in action.rows_enabled(state):
                yield name, row

    def timer_of(self, name: str, row: Inputs) -> Hashable:
        """Return the timer for an action with these inputs, and remember them for ``fire``."""
        timer: Hashable = self._timer_classes[name](*map(_Names.of, self._inputs[name], row))
        self._step_of_timer[timer] = name, row
        return timer

    def property_of(self, name: str, formula: Formula, kind: Kind) -> Property:
        """Return a formula of the spec as a property."""
        holds = self.scope.compiled(formula)
        return Property(
            name, text(formula), kind, Subject.NODE, lambda state: holds(self._states[state])
        )

    def _to_record(self, state: State) -> Any:
        if state not in self._records:
            record = self._state_class(*map(_Names.of, self._symbols, state))
            self._records[state] = record
            self._states[record] = state
        return self._records[state]


class _Scripted(SpecProtocol):
    """A spec restricted to the steps of one trace, so that no inputs need to be enumerated."""

    def __init__(self, scope: Scope, initial: State, steps: Sequence[SpecStep]) -> None:
        super().__init__(scope)
        self._initial = initial
        self._script = tuple(dict.fromkeys(steps))

    def initial_states(self) -> tuple[State, ...]:
        return (self._initial,)

    def enabled_steps(self, state: State) -> Iterator[SpecStep]:
        actions = self.scope.actions
        return ((name, row) for name, row in self._script if actions[name].enabled(state, *row))


class _Names:
    """Replaces the elements in the values of a parameter or a symbol by their names."""

    def __init__(self, elements: Elements, symbol: Sort | AnySymbol) -> None:
        sorts = (type(symbol),) if isinstance(symbol, Sort) else symbol.columns
        self._elements = [elements[sort] for sort in sorts]
        self._is_function = isinstance(symbol, Function)
        self._known: dict[Rows, Hashable] = {}

    def of(self, value: int | Rows) -> Hashable:
        """Return the name of an element, or a relation or function in terms of names."""
        if isinstance(value, int):
            (names,) = self._elements  # a parameter has one sort
            return names[value]
        if value not in self._known:
            self._known[value] = self._named(value)
        return self._known[value]

    def _named(self, rows: Rows) -> Hashable:
        """Return a relation as a set and a function as a mapping, or without arguments, a value."""
        named = [tuple(map(getitem, self._elements, row)) for row in sorted(rows)]
        if not self._is_function:
            return frozenset(map(_unwrapped, named)) if self._elements else bool(rows)
        if len(self._elements) == 1:
            (value,) = named[0]  # a function without arguments has one row
            return value
        return Map({_unwrapped(row[:-1]): row[-1] for row in named})


def _unwrapped(row: tuple[Hashable, ...]) -> Hashable:
    return row[0] if len(row) == 1 else row


def _record(name: str, fields: Iterable[object]) -> type[Any]:
    return make_dataclass(name, map(str, fields), frozen=True, slots=True)

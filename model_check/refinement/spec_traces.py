"""Traces of a spec: shrinking them and their instance, and converting them to traces of a model."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import cast

from paxiom.model_check.explore.rerun import ScheduledStep, rerun
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.json_values import to_json
from paxiom.model_check.model.model import Model
from paxiom.model_check.refinement.spec_model import SpecProtocol, SpecStep, model_of_protocol
from paxiom.model_check.semantics.environment import Fire
from paxiom.spec.logic.formulas import AnySymbol, Sort
from paxiom.spec.logic.structure import FalseAxiomError, Inputs, Rows, Scope, State
from paxiom.spec.logic.system import Action


@dataclass(frozen=True)
class SpecTrace:
    """Steps of a spec in ``scope`` that violate the safety property or invariant ``violated``.

    Attributes:
        initial: The inputs of the action that creates the initial state.
    """

    scope: Scope
    violated: str
    initial: Inputs
    steps: tuple[SpecStep, ...]

    def shrunk(self) -> "SpecTrace":
        """Remove steps and elements, until the violation needs each one that remains."""
        best = self
        while smaller := next(filter(None, map(SpecTrace._replayed, best._candidates())), None):
            best = smaller
        return best

    def in_model(self, name: str) -> tuple[Model, Violation]:
        """Return a model that has only these steps, and their replay in that model."""
        protocol = _Scripted(self)
        model = model_of_protocol(protocol, name)
        events = (Fire(protocol.timer_of(*step)) for step in self.steps)
        schedule = [ScheduledStep(protocol.nodes[0], to_json(each)) for each in events]
        violation = rerun(model, schedule, self.violated, exactly=True).violation
        if violation is None:
            raise AssertionError(f"the trace does not violate {self.violated} when it is replayed")
        return model, violation

    def _replayed(self) -> "SpecTrace | None":
        """Keep the enabled steps up to the violation; return None if there is no violation."""
        scope, taken = self.scope, list[SpecStep]()
        if not scope.initial.enabled(scope.blank, *self.initial):
            return None
        holds = scope.compiled(scope.system.inductive[self.violated])
        state, remaining = scope.initial.apply(scope.blank, self.initial), iter(self.steps)
        while holds(state):
            enabled = (each for each in remaining if _is_enabled(scope, state, each))
            if (step := next(enabled, None)) is None:
                return None
            taken.append(step)
            state = scope.actions[step[0]].apply(state, step[1])
        return replace(self, steps=tuple(taken))

    def _candidates(self) -> "Iterator[SpecTrace]":
        """Yield variants without some steps, longest removals first, or without one element."""
        length = len(self.steps)
        while length:
            for start in range(0, len(self.steps), length):
                yield replace(self, steps=self.steps[:start] + self.steps[start + length :])
            length //= 2
        for sort, size in self.scope.sizes.items():
            for removed in reversed(range(size)):
                for substitute in range(size - 1):
                    try:
                        yield _Removal(sort, removed, substitute).trace(self)
                    except FalseAxiomError:
                        continue


def _is_enabled(scope: Scope, state: State, step: SpecStep) -> bool:
    name, inputs = step
    return bool(scope.actions[name].enabled(state, *inputs))


@dataclass(frozen=True)
class _Removal:
    """The removal of an element from a sort, whose higher elements are renumbered.

    Tuples that contain the element disappear. Where it is the argument of a step or the result of a
    function, the element that is now numbered ``substitute`` takes its place.
    """

    sort: type[Sort]
    removed: int
    substitute: int

    def trace(self, trace: SpecTrace) -> SpecTrace:
        """Apply the removal; raise FalseAxiomError if the smaller instance violates an axiom."""
        scope, system = trace.scope, trace.scope.system
        graphs = {
            name: self._rows(system.functions[name], scope.graph(name)) for name in scope.functions
        }
        smaller = Scope(
            system,
            {sort: size - (sort is self.sort) for sort, size in scope.sizes.items()},
            {name: self._rows(system.rigid[name], rows) for name, rows in scope.rigid.items()},
            {name: {row[:-1]: row[-1] for row in rows} for name, rows in graphs.items()},
        )
        steps = ((name, self._inputs(system.actions[name], row)) for name, row in trace.steps)
        return SpecTrace(
            smaller, trace.violated, self._inputs(system.initial, trace.initial), tuple(steps)
        )

    def _inputs(self, action: Action, inputs: Inputs) -> Inputs:
        def moved(declared: Sort | AnySymbol, value: int | Rows) -> int | Rows:
            if isinstance(declared, Sort):
                return self._element(type(declared), cast("int", value))
            return self._rows(declared, cast("Rows", value))

        return tuple(map(moved, action.inputs, inputs))

    def _rows(self, symbol: AnySymbol, rows: Rows) -> Rows:
        """Return the remaining tuples. The result of a function is not among its ``sorts``."""
        gone = self.sort, self.removed
        kept = (row for row in rows if gone not in zip(symbol.sorts, row, strict=False))
        return frozenset(tuple(map(self._element, symbol.columns, row)) for row in kept)

    def _element(self, sort: type[Sort], element: int) -> int:
        if sort is not self.sort or element < self.removed:
            return element
        return self.substitute if element == self.removed else element - 1


class _Scripted(SpecProtocol):
    """A spec restricted to the steps of one trace, so that no inputs need to be enumerated."""

    def __init__(self, trace: SpecTrace) -> None:
        super().__init__(trace.scope)
        self._trace = trace

    def initial_states(self) -> tuple[State, ...]:
        return (self.scope.initial.apply(self.scope.blank, self._trace.initial),)

    def enabled_steps(self, state: State) -> Iterator[SpecStep]:
        steps = dict.fromkeys(self._trace.steps)
        return (each for each in steps if _is_enabled(self.scope, state, each))

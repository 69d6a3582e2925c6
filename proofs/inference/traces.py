"""Traces, and their replay in the finite evaluator, which is independent of tables and circuits."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import NamedTuple

from paxiom.proofs.counterexample import Counterexample
from paxiom.proofs.inference.cancellation import checkpoint
from paxiom.proofs.inference.result import Step, Violation
from paxiom.proofs.inference.tables import States, Tables, rows_at
from paxiom.proofs.obligations import obligations
from paxiom.spec.logic.formulas import LE, Formula
from paxiom.spec.logic.structure import Compiled, Inputs, Scope, State
from paxiom.spec.logic.system import Action, System


class ActionInstance(NamedTuple):
    """An action, with values for its inputs."""

    action: Action
    inputs: Inputs

    @classmethod
    def decode(cls, action: Action, tables: Tables, number: int) -> ActionInstance:
        """Read the values from one state of the tables."""
        elements = (min(rows_at(tables[parameter], number))[0] for parameter in action.parameters)
        return cls(action, (*elements, *(rows_at(tables[s.name], number) for s in action.symbols)))

    def apply(self, scope: Scope, state: State) -> State | None:
        """Return the next state, or None if the action is not enabled."""
        is_initial = self.action is scope.system.initial
        action = scope.initial if is_initial else scope.actions[self.action.name]
        return action.apply(state, self.inputs) if action.enabled(state, *self.inputs) else None


def scope_of(system: System, states: States, number: int) -> Scope:
    """Return the immutable part of one state."""
    rigid = {n: rows_at(states.tables[n], number) for n in system.rigid if not n.endswith(LE)}
    functions = {
        name: {row[:-1]: row[-1] for row in sorted(rows_at(states.tables[name], number))}
        for name in system.functions
    }
    return Scope(system, dict(states.sizes), rigid, functions)


@dataclass(frozen=True, eq=False)
class Schedule:
    """The choices of a trace, beginning with those of the initial action."""

    scope: Scope
    choices: tuple[ActionInstance, ...]

    def extended(self, choices: Iterable[ActionInstance]) -> Schedule:
        """Append steps."""
        return replace(self, choices=(*self.choices, *choices))

    def violates(self, name: str) -> bool:
        """Return whether the trace reaches a state that violates the formula ``name``."""
        return self._until_violation(self.choices, self._holds(name)) is not None

    def confirmed(self, name: str) -> Violation:
        """Replay the trace up to the first state that violates ``name``, which must exist."""
        taken = self._until_violation(self.choices, self._holds(name))
        if taken is None:
            raise AssertionError(f"inference and the evaluator disagree about '{name}'")
        steps = (Step(c.action.name, c.inputs, state) for c, state in taken)
        return Violation(name, self.scope, tuple(steps))

    def without_needless_steps(self, name: str) -> Schedule:
        """Remove steps, last first, as long as the trace still violates ``name``."""
        holds = self._holds(name)
        choices = self.choices
        index = len(self.choices)
        while index > 0:
            checkpoint()
            taken = self._until_violation(choices[:index] + choices[index + 1 :], holds)
            if taken is not None:
                choices = tuple(choice for choice, _ in taken)
            index = min(index, len(choices)) - 1
        return replace(self, choices=choices)

    def _holds(self, name: str) -> Compiled:
        return self.scope.compiled(self.scope.system.inductive[name])

    def _until_violation(
        self, choices: Iterable[ActionInstance], holds: Compiled
    ) -> list[tuple[ActionInstance, State]] | None:
        """Return the steps up to the first violation, skipping those that are not enabled."""
        taken: list[tuple[ActionInstance, State]] = []
        for choice in choices:
            state = choice.apply(self.scope, taken[-1][1] if taken else self.scope.blank)
            if state is not None:
                taken.append((choice, state))
                if not holds(state):
                    return taken
            elif not taken:  # there is no initial state
                break
        return None


def counterexample_of(
    system: System, goal: Formula, action: Action, states: States
) -> Counterexample:
    """Convert the first of ``states``, which include the choices of ``action``, to a CTI."""
    name = "" if action is system.initial else action.name
    obligation = next(
        o for o in obligations(system) if o.action == name and system.inductive[o.formula] is goal
    )
    state = tuple(rows_at(states.tables[key], 0) for key in system.state)
    choice = ActionInstance.decode(action, states.tables, 0)
    return Counterexample(scope_of(system, states, 0), state, obligation, choice.inputs)

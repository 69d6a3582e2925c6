"""Find the actions of a spec that account for a step of the code.

A refinement mapping gives the states of the spec before and after a step. Trying every action with
every input would be slow, so the search starts from the tuples in which the two states differ, and
solves for the inputs with which an action changes one of those.

A *row* is a tuple of a relation, or the inputs of an action, with each element replaced by its
index in its sort.
"""

from collections.abc import Container
from dataclasses import dataclass
from itertools import chain, combinations, compress, product
from operator import and_

from paxiom.spec.logic.formulas import Formula, Or, Update, conjunction, disjunction
from paxiom.spec.logic.structure import Compiled, CompiledAction, Inputs, Row, Rows, Scope, State


@dataclass(frozen=True, slots=True)
class SpecStep:
    """An action of the spec with its inputs."""

    action: str
    row: Inputs


class StepMatcher:
    """Searches for the actions of a spec that lead from one of its states to another.

    Attributes:
        scope: The finite instance of the spec.
        steps: The number of actions that may account for one step of the code.
        actions: A matcher for each action of the spec.
        monotonic: The indexes of the symbols in which no action may undo an earlier one's change.
    """

    def __init__(self, scope: Scope, steps: int, non_monotonic: Container[str]) -> None:
        self.scope = scope
        self.steps = steps
        self.actions = [ActionMatcher(scope, action) for action in scope.actions.values()]
        self.monotonic = [
            index for index, name in enumerate(scope.system.state) if name not in non_monotonic
        ]

    def leads_to(self, state: State, steps: tuple[SpecStep, ...], target: State) -> bool:
        """Whether ``search`` may take these actions, and reaches ``target`` with them."""
        for step in steps:
            action = self.scope.actions[step.action]
            diff = differences(state, target)
            if not action.enabled(state, *step.row):
                return False
            before = state
            state = action.apply(state, step.row)
            changes = differences(before, state)
            is_relevant = any(map(and_, changes, diff))  # it changes a tuple that has to change
            if not (is_relevant and self._approaches_target(before, state, diff)):
                return False
        return state == target

    def find_steps(self, before: State, after: State) -> tuple[SpecStep, ...] | None:
        """Return the actions that account for a step, or None if the spec does not allow it."""
        return () if before == after else self.search(before, after, self.steps).get(after)

    def search(self, before: State, after: State, steps: int) -> dict[State, tuple[SpecStep, ...]]:
        """Search breadth-first from ``before`` towards ``after``, to a depth of ``steps``.

        Return each state that is reached, with a shortest sequence of actions that leads to it.
        """
        reached: dict[State, tuple[SpecStep, ...]] = {before: ()}
        frontier = [before]
        for _ in range(steps):
            level = frontier
            frontier = []
            for state in level:
                diff = differences(state, after)
                for action in self.actions:
                    for row in action.rows_enabled(state, after, diff):
                        result = action.compiled.apply(state, row)
                        if self._approaches_target(state, result, diff) and result not in reached:
                            reached[result] = (*reached[state], SpecStep(action.name, row))
                            frontier.append(result)
            if after in reached:
                break
        return reached

    def _approaches_target(self, before: State, after: State, diff: tuple[Rows, ...]) -> bool:
        """Whether an action changes only tuples that still differ from the target state.

        Relations that are declared ``non_monotonic`` may change freely.
        """
        return all(after[index] ^ before[index] <= diff[index] for index in self.monotonic)


def differences(first: State, second: State) -> tuple[Rows, ...]:
    """Return the tuples of each relation that are in only one of the states."""
    return tuple(a ^ b for a, b in zip(first, second, strict=True))


class ActionMatcher:
    """Finds the parameters with which an action accounts for a difference between two states."""

    def __init__(self, scope: Scope, compiled: CompiledAction) -> None:
        self.compiled = compiled
        self.name = compiled.action.name
        self._scope = scope
        self._enabled = _ParameterSearch(scope, compiled, compiled.action.guards)
        self._relaxed_searches: dict[int, list[_ParameterSearch]] = {}

    def rows_enabled(self, state: State, after: State, diff: tuple[Rows, ...]) -> list[Inputs]:
        """Return the inputs for which the action is enabled and changes a tuple in ``diff``."""
        return self._enabled.rows(state, after, diff)

    def rows_near(
        self, count: int, state: State, after: State, diff: tuple[Rows, ...]
    ) -> list[Inputs]:
        """Return the inputs with which the action may be meant, if ``count`` guards are dropped.

        Without a dropped guard, it is enough that the action updates a symbol to which the step
        adds a tuple. The code may have put a wrong value into the only tuple that it adds.
        """
        if not count:
            growing = compress(self._scope.system.state, map(and_, diff, after))
            if not self.compiled.action.updates.keys().isdisjoint(growing):
                return self.compiled.rows_enabled(state)
        if count not in self._relaxed_searches:
            action = self.compiled.action
            rest = combinations(action.guards, max(len(action.guards) - count, 0))
            self._relaxed_searches[count] = [
                _ParameterSearch(self._scope, self.compiled, guards) for guards in rest
            ]
        rows = (search.rows(state, after, diff) for search in self._relaxed_searches[count])
        return sorted(set(chain.from_iterable(rows)), key=_in_order)


class _ParameterSearch:
    """Finds the parameters for which an action satisfies ``guards`` and changes a given tuple."""

    def __init__(self, scope: Scope, compiled: CompiledAction, guards: tuple[Formula, ...]) -> None:
        action = compiled.action
        self._choices = compiled.choices
        indexes = {name: index for index, name in enumerate(scope.system.state)}

        def search(update: Update, body: Formula) -> Compiled:
            disjuncts = body.parts if isinstance(body, Or) else (body,)
            formula = disjunction(*(conjunction(*guards, disjunct) for disjunct in disjuncts))
            return scope.rows_where(
                action.parameters, formula, (*update.variables, *action.symbols)
            )

        # Each updated symbol has its index, a search for added tuples, and one for removed tuples.
        self._searches = [
            (indexes[name], search(update, update.body), search(update, ~update.body))
            for name, update in action.updates.items()
        ]

    def rows(self, state: State, after: State, diff: tuple[Rows, ...]) -> list[Inputs]:
        rows: set[Inputs] = set()
        for index, added, removed in self._searches:
            for changed, choice in product(diff[index], self._choices):
                search = added if changed in after[index] else removed
                rows.update(row + choice for row in search(state, *changed, *choice))
        return sorted(rows, key=_in_order)


def _in_order(row: Inputs) -> list[list[Row]]:
    """Return a sort key for inputs, since sets are only partially ordered."""
    return [[(argument,)] if isinstance(argument, int) else sorted(argument) for argument in row]

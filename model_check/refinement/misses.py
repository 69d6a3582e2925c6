"""Explain a step of the code that no action of the spec accounts for.

The explanation names the nearest *miss*: an action that would account for the step, but for a guard
that fails or a result that differs. No verdict depends on this module.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cached_property
from operator import and_
from textwrap import shorten
from typing import Any

from paxiom.model_check.refinement.matching import SpecStep, StepMatcher, differences
from paxiom.spec.logic.formulas import AnySymbol, Function, Sort, own_name
from paxiom.spec.logic.reasons import Reason, Reasons, is_literal
from paxiom.spec.logic.structure import CompiledAction, Inputs, Row, Rows, State
from paxiom.spec.logic.text import input_text

MAX_GUARD_LENGTH = 100  # a message quotes at most this many characters of a guard
# To explain a violation, only actions with at most this many failing guards are considered.
MAX_FAILING = 2
# To explain a violation, this many actions beyond ``steps`` are tried.
EXTRA_STEPS = 3


class Explainer:
    """Explains the steps for which ``matcher`` finds no actions."""

    def __init__(
        self, matcher: StepMatcher, element_name: Callable[[type[Sort], int], str]
    ) -> None:
        self._matcher = matcher
        self._scope = matcher.scope
        self._steps = matcher.steps
        self._element_name = element_name

    def explain(self, source: State, target: State) -> str:
        """Name the action that a forbidden step is nearest to, and say how the two differ."""
        if longer := self._matcher.search(source, target, self._steps + EXTRA_STEPS).get(target):
            actions = self._scope.actions
            sequence = ", ".join(
                self._format_action(actions[step.action], step.row) for step in longer
            )
            return (
                f"The step takes {len(longer)} actions of the spec: {sequence}. "
                f"To allow that, pass steps={len(longer)} to Refinement."
            )
        unmatched = (
            f"No action of {self._scope.system.name} changes exactly these tuples: "
            f"{self._changes(source, target)}."
        )
        nearest = self._nearest_miss(source, target)
        if nearest is None:
            return unmatched
        # A step such as a broadcast may take several actions. A guard that fails in one may block
        # the later ones too. Their changes are then missing from the result, although the code is
        # right to make them, so they are not listed as further problems.
        may_block_others = bool(nearest.failing) and self._steps > 1
        problems = self._describe_results(
            source, nearest.result, target, only_changes_of_spec=may_block_others
        )
        if nearest.failing:
            guards = " and ".join(self._describe_guard(nearest, index) for index in nearest.failing)
            problems.insert(0, f"the guard {guards}")
        miss = f"{self._format_action(nearest.compiled, nearest.row)}: {'; '.join(problems)}."
        return miss if nearest.result == target else f"{unmatched} The nearest is {miss}"

    def _nearest_miss(self, source: State, target: State) -> _Miss | None:
        """Return the action that needs the fewest corrections to account for a step, if any."""
        reached = self._matcher.search(source, target, self._steps)
        misses: list[_Miss] = []
        for dropped in range(MAX_FAILING + 1):
            if any(miss.corrections < dropped for miss in misses):
                break  # each further guard that is dropped makes the search much slower
            for state in reached:
                misses += self._misses(reached, state, target, dropped)
        return min(misses, key=_Miss.distance, default=None)

    def _misses(
        self, reached: dict[State, tuple[SpecStep, ...]], state: State, target: State, dropped: int
    ) -> Iterator[_Miss]:
        """Yield the actions that change what a step changes, with ``dropped`` failing guards.

        ``reached`` has the states to which the spec can follow the step, each with its actions.
        The action is taken in ``state``, which is one of them, and further actions may follow.
        """
        diff = differences(state, target)
        for action in self._matcher.actions:
            for row in action.rows_near(dropped, state, target, diff):
                failing = action.compiled.failing(state, row)
                if len(failing) != dropped:
                    continue
                after = action.compiled.apply(state, row)
                if after == state:  # such as a repeated vote, which says nothing about a new one
                    continue
                onwards = self._onwards(state, after, target)
                for result, later_steps in onwards.items():
                    others = len(reached[state]) + len(later_steps)
                    excess = max(others + 1 - self._steps, 0)
                    is_beginning = 0 < len(reached.get(result, ())) < self._steps
                    yield _Miss(
                        state,
                        action.compiled,
                        row,
                        failing,
                        result,
                        target,
                        others,
                        excess,
                        len(later_steps),
                        is_beginning,
                    )

    def _onwards(
        self, before: State, after: State, target: State
    ) -> dict[State, tuple[SpecStep, ...]]:
        """Search from the result of a doubtful action, for the actions that make the other changes.

        They may not undo what it has done wrong. Nor may they follow an action that the code has
        not taken at all, such as the missing acknowledgement that would justify a commit.
        """
        wanted = differences(before, target)
        made = differences(before, after)
        if not any(map(and_, made, wanted)):
            return {after: ()}
        goal = list(target)
        for index in self._matcher.monotonic:
            goal[index] ^= made[index] - wanted[index]
        return self._matcher.search(after, tuple(goal), self._steps)

    def _describe_results(
        self, source: State, in_spec: State, in_code: State, *, only_changes_of_spec: bool
    ) -> list[str]:
        """Say how the state that the spec reaches from ``source`` differs from the code's."""
        clauses: list[str] = []
        tuples = defaultdict[tuple[str, str, str], list[str]](list)
        symbols = self._scope.system.state.values()
        for symbol, old, expected, actual in zip(symbols, source, in_spec, in_code, strict=True):
            if isinstance(symbol, Function):
                relevant = expected - old if only_changes_of_spec else expected
                clauses += self._describe_values(symbol, old, relevant, actual)
                continue
            for row in sorted(expected ^ actual):
                is_changed_by_spec = (row in expected) != (row in old)
                if only_changes_of_spec and not is_changed_by_spec:
                    continue
                actor, other = ("spec", "code") if is_changed_by_spec else ("code", "spec")
                verb = "removes" if row in old else "adds"
                tuples[actor, verb, other].append(self._tuple_text(symbol, row))
        for (actor, verb, other), texts in tuples.items():
            clauses.append(f"the {actor} {verb} {' and '.join(texts)}, but the {other} does not")
        return clauses

    def _describe_values(
        self, variable: Function[Any], old: Rows, expected: Rows, actual: Rows
    ) -> Iterator[str]:
        """Name each argument at which two graphs of a variable differ, with both values."""

        def assignment(name: str, entry: Row) -> str:
            value = self._element_name(variable.result, entry[-1])
            return f"leaves {name} at {value}" if entry in old else f"sets {name} to {value}"

        for row in sorted(expected - actual):
            arguments = ", ".join(self._element_names(variable.sorts, row[:-1]))
            name = f"{variable.name}({arguments})" if arguments else variable.name
            (in_code,) = (other for other in actual if other[:-1] == row[:-1])
            yield f"the spec {assignment(name, row)}, but the code {assignment(name, in_code)}"

    def _format_action(self, action: CompiledAction, row: Inputs) -> str:
        arguments = ", ".join(
            f"{own_name(parameter)}={input_text(parameter, value, self._element_name)}"
            for parameter, value in zip(action.action.inputs, row, strict=True)
        )
        return f"{action.action.name}({arguments})"

    def _describe_guard(self, miss: _Miss, index: int) -> str:
        """Describe a failing guard, and explain why it does not hold."""
        action = miss.compiled.action
        guards = action.guards
        bindings: dict[Sort, int] = {}
        symbols: dict[AnySymbol, Rows] = {}
        for parameter, value in zip(action.inputs, miss.row, strict=True):
            if isinstance(parameter, Sort) and isinstance(value, int):
                bindings[parameter] = value
            elif not isinstance(parameter, Sort) and not isinstance(value, int):
                symbols[parameter] = value
        numbered = f" \N{HORIZONTAL ELLIPSIS} (guard {index + 1} of {len(guards)})"
        guard = Reason(guards[index], bindings).describe(self._element_name)
        failure = f"{shorten(guard, MAX_GUARD_LENGTH, placeholder=numbered)} does not hold"
        if is_literal(guards[index]):
            return failure
        causes = Reasons(self._scope, miss.state, symbols).of(guards[index], bindings)
        reasons = dict.fromkeys(cause.describe(self._element_name) for cause in causes)
        return f"{failure}, because {', '.join(reasons)}"

    def _changes(self, source: State, target: State) -> str:
        """List the tuples that a step adds or removes."""
        relations = self._scope.system.state.values()
        changes = []
        for relation, before, after in zip(relations, source, target, strict=True):
            for row in sorted(before ^ after):
                verb = "added" if row in after else "removed"
                changes.append(f"{self._tuple_text(relation, row)} is {verb}")
        return ", ".join(changes)

    def _tuple_text(self, symbol: AnySymbol, row: Row) -> str:
        return f"{symbol.name}({', '.join(self._element_names(symbol.columns, row))})"

    def _element_names(self, sorts: tuple[type[Sort], ...], row: Row) -> Iterator[str]:
        return (self._element_name(sort, index) for sort, index in zip(sorts, row, strict=True))


@dataclass(frozen=True)
class _Miss:
    """An action that would account for a step of the code, but for its guards or its result.

    Attributes:
        state: The state in which the action is taken.
        failing: The indexes of the guards that do not hold there.
        result: The state after the action, and after any enabled actions that follow it.
        target: The state after the step of the code.
        others: The number of actions before and after this one.
        excess: The number of actions beyond those that the refinement allows for one step.
        later: The number of actions after this one.
        is_beginning: Whether ``result`` is a correct beginning of the step, after which the
            refinement allows a further action.
    """

    state: State
    compiled: CompiledAction
    row: Inputs
    failing: list[int]
    result: State
    target: State
    others: int
    excess: int
    later: int
    is_beginning: bool

    @cached_property
    def corrections(self) -> int:
        """The number of failing guards, slips in the result, and excess or missing actions.

        A correct beginning lacks the action that makes the other changes. If the code applies an
        entry, and then serves a read against two guards, the first action is not at fault.
        """
        slips = sum(map(_slips, self.state, self.result, self.target))
        missing = 1 if self.is_beginning else 0
        return len(self.failing) + slips + self.excess + missing

    def distance(self) -> tuple[int, ...]:
        """Return a sort key that puts the likeliest intent of the code's author first.

        Among misses with equally few corrections, prefer the one that makes more of the step's
        changes, and then one that fewer actions follow: if the code acknowledges an entry that it
        has not stored, blame the acknowledgement, and not a store that the spec could put before
        it. Next prefer an enabled one: if the code forgets to consume a request, the same action
        with a request that was never made has exactly that result. Further ties go to wrong tuples
        that are wrong in fewer columns, to fewer other actions, and to a later guard.
        """
        unexplained = 0
        wrong_columns = 0
        for old, expected, actual in zip(self.state, self.result, self.target, strict=True):
            unexplained += len((expected ^ actual) & (old ^ actual))
            wrong_columns += len(_cells(expected - actual) ^ _cells(actual - expected))
        first_failing = min(self.failing, default=0)
        ties = len(self.failing), wrong_columns, self.others, -first_failing
        return self.corrections, unexplained, self.later, *ties


def _slips(old: Rows, expected: Rows, actual: Rows) -> int:
    """Count the slips that would give one symbol the tuples ``actual`` in place of ``expected``.

    A wrong symbol is usually one slip. But if the spec adds ``served(a, 1)`` and the code adds
    ``served(b, 0)``, each column is one. Otherwise any enabled action that adds to ``served`` would
    seem nearer than the action that serves ``b`` against two guards.
    """
    if expected == actual:
        return 0
    added_by_spec = expected - actual - old
    added_by_code = actual - expected - old
    if not (added_by_spec and added_by_code):
        return 1
    wrong_columns = {column for column, _ in _cells(added_by_spec) ^ _cells(added_by_code)}
    return max(len(wrong_columns), 1)


def _cells(rows: Rows) -> set[tuple[int, int]]:
    """Return each pair of a column and an element that occurs in some tuples."""
    return {cell for row in rows for cell in enumerate(row)}

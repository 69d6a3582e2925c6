"""Vacuity checks, which guard against proofs that succeed only from inconsistent assumptions.

The axioms must be consistent with the initial state and with the inductive formulas. Each action
must be able to change the state, and each safety property must be falsifiable.

An action could pass these checks and still be enabled in no reachable state, so a spec also has
scenarios. A scenario consists of a sequence of actions and a goal. The solver finds parameters with
which the actions lead from an initial state to the goal, and the resulting trace is confirmed by
executing it.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

from paxiom.proofs.counterexample import assignment, changes, scope_of, scope_rows
from paxiom.proofs.finite import possible, smallest
from paxiom.proofs.obligations import guards
from paxiom.proofs.solving import LIMITS, SatResult, SolverLimits, in_parallel, satisfiable
from paxiom.spec.logic.formulas import Formula, Holds, Relation, Sort, Terms, conjunction, iff
from paxiom.spec.logic.rewriting import rewritten
from paxiom.spec.logic.structure import Row, Scope
from paxiom.spec.logic.system import Action, Scenario, System, closed


@dataclass(frozen=True, eq=False)
class ScenarioTrace:
    """A trace from the initial state of ``scope``; each step is an action and its arguments."""

    scope: Scope
    steps: tuple[tuple[str, Row], ...]

    def lines(self) -> Iterator[str]:
        """Describe the scope and each step."""
        for _, line in scope_rows(self.scope):
            yield line
        state = self.scope.initial
        for name, row in self.steps:
            action = self.scope.actions[name]
            after = action.apply(state, row)
            effects = "; ".join(changes(self.scope, state, after)) or "no change"
            yield f"{name}({assignment(action.action.parameters, row)}): {effects}"
            state = after


@dataclass(frozen=True, eq=False)
class Check:
    """A satisfiability check and its result."""

    name: str
    answer: SatResult
    trace: ScenarioTrace | None = None  # set if a scenario reaches its goal


def checks(
    system: System, limits: SolverLimits = LIMITS, workers: int | None = None
) -> Iterator[Check]:
    """Run the vacuity checks on the axioms, safety properties, actions and scenarios."""
    axioms = tuple(system.axioms.values())
    inductive = (*axioms, *system.inductive.values())
    queries: list[tuple[str, tuple[Formula, ...], Terms]] = [
        ("axioms and initial state", (*axioms, *system.initial_formulas), ()),
        ("axioms and invariants", inductive, ()),
    ]
    for name, formula in system.safety.items():
        queries.append((f"a state that violates '{name}'", (*axioms, ~formula), ()))
    for action in system.actions.values():
        given = (*inductive, *guards(action).values(), _changes(system, action))
        queries.append((f"{action.name} changes something", given, action.parameters))

    def check_query(each: tuple[str, tuple[Formula, ...], Terms]) -> Check:
        name, formulas, parameters = each
        return Check(name, possible(system, formulas, parameters, limits))

    def check_scenario(each: tuple[str, Scenario]) -> Check:
        return reach(system, *each, limits)

    yield from in_parallel(check_query, queries, workers)
    yield from in_parallel(check_scenario, system.scenarios.items(), workers)


def _changes(system: System, action: Action) -> Formula:
    """Return the formula "``action`` changes some relation"."""
    unchanged = (
        closed(each.variables, iff(each.body, Holds(system.relations[name], each.variables)))
        for name, each in action.updates.items()
    )
    return ~conjunction(*unchanged)


# --- scenarios ---------------------------------------------------------------------------------


def reach(system: System, name: str, scenario: Scenario, limits: SolverLimits = LIMITS) -> Check:
    """Find parameters with which the actions of a scenario lead to its goal."""
    unrolled = _Unrolled(system)
    for step in scenario.steps:
        unrolled.take(system.actions[step])
    formulas = (*unrolled.formulas, unrolled.current(scenario.goal))
    unrolled_system = replace(system, relations=unrolled.relations)
    parameters = tuple(each for step_parameters in unrolled.parameters for each in step_parameters)
    structure = smallest(
        unrolled_system, formulas, parameters, limits=limits, minimize_tuples=False
    )
    title = f"reachable: {name}"
    if structure is None:
        answer = satisfiable(unrolled_system, formulas, parameters, limits).answer
        return Check(title, answer)
    values, rows = iter(structure.values), []
    for step, step_parameters in zip(scenario.steps, unrolled.parameters, strict=True):
        rows.append((step, tuple(next(values) for _ in step_parameters)))
    trace = ScenarioTrace(scope_of(system, structure), tuple(rows))
    _confirm(trace, scenario)
    return Check(title, SatResult.SAT, trace)


def _confirm(trace: ScenarioTrace, scenario: Scenario) -> None:
    """Replay the trace in the evaluator, and raise AssertionError if it disagrees with Z3."""
    state = trace.scope.initial
    for name, row in trace.steps:
        action = trace.scope.actions[name]
        if not action.enabled(state, *row):
            raise AssertionError(f"Z3 and the evaluator disagree about whether {name} is enabled")
        state = action.apply(state, row)
    if not trace.scope.compiled(scenario.goal)(state):
        raise AssertionError("Z3 and the evaluator disagree about where a scenario leads")


class _Unrolled:
    """A bounded unrolling of a spec: each update introduces a fresh relation symbol."""

    def __init__(self, system: System) -> None:
        self.names = {name: f"{name}@0" for name in system.relations}
        self.symbols = system.relations
        self.relations: dict[str, Relation[Any]] = {
            self.names[name]: Relation(self.names[name], symbol.sorts)
            for name, symbol in system.relations.items()
        }
        self.formulas = [*system.axioms.values(), *map(self.current, system.initial_formulas)]
        self.parameters: list[Terms] = []

    def current(self, formula: Formula) -> Formula:
        """Rewrite a formula so that it refers to the state after the steps taken so far."""
        return rewritten(formula, names=self.names)

    def take(self, action: Action) -> None:
        """Extend the unrolling by one step of ``action``."""
        count = len(self.parameters) + 1
        step_parameters = tuple(type(each)(f"{each.name}@{count}") for each in action.parameters)
        substitution: dict[Sort, Sort] = dict(zip(action.parameters, step_parameters, strict=True))
        self.parameters.append(step_parameters)
        for guard in action.guards:
            self.formulas.append(rewritten(guard, terms=substitution, names=self.names))
        after = dict(self.names)
        for name, update in action.updates.items():
            after[name] = f"{name}@{count}"
            symbol: Relation[Any] = Relation(after[name], self.symbols[name].sorts)
            self.relations[symbol.name] = symbol
            fresh = tuple(type(each)(each.name) for each in update.variables)
            terms = {**substitution, **dict(zip(update.variables, fresh, strict=True))}
            body = rewritten(update.body, terms=terms, names=self.names)
            self.formulas.append(closed(fresh, iff(Holds(symbol, fresh), body)))
        self.names = after

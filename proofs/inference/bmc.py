"""Bounded model checking, which finds violations that walks miss, and shrinks all of them."""

from collections.abc import Iterator, Sequence

import numpy as np

from paxiom.proofs.inference.circuit import Circuit, values
from paxiom.proofs.inference.tables import Sizes, Table, Tables
from paxiom.proofs.inference.traces import ActionInstance, Schedule, scope_of
from paxiom.spec.logic.formulas import Function, conjunction
from paxiom.spec.logic.system import Action, System

SHRINKING_CONFLICTS = 20_000  # of one query, while shrinking


class Unrolling(Circuit):
    """All traces of some length on one instance size. Each step may also stutter."""

    def __init__(self, system: System, sizes: Sizes) -> None:
        super().__init__(system, sizes)
        choices = self.declare(system.initial.inputs)
        self.require(self.literal(conjunction(*system.initial.guards), choices))
        self.tables |= self.updated(system.initial, choices)
        self._initial = choices
        self._steps: list[tuple[Action, Table, Tables]] = []  # with the literal "it is taken"

    def extend(self, actions: Sequence[Action]) -> None:
        """Append a step that takes at most one of the actions."""
        selectors = self.fresh((len(actions) + 1,), one_hot=True)
        after = dict(self.tables)
        for action, taken in zip(actions, selectors[1:], strict=True):
            choices = self.declare(action.inputs)
            self.require(int(~taken[0]), self.literal(conjunction(*action.guards), choices))
            for key, new in self.updated(action, choices).items():
                cases = self.conjoin([taken, new]), self.conjoin([~taken, after[key]])
                after[key] = self.disjoin(cases)
            self._steps.append((action, taken, choices))
        self.tables = after

    def violates(self, names: Sequence[str]) -> int:
        """Return the literal that says that the last state violates one of the named formulas."""
        return ~self.literal(conjunction(*(self.system.inductive[name] for name in names)))

    def chosen_tuples(self) -> list[int]:
        """Return the literals of the tuples in the relations that the actions choose."""
        steps = [(self.system.initial, self._initial), *((a, c) for a, _, c in self._steps)]
        tables = (c[s.name] for a, c in steps for s in a.symbols if not isinstance(s, Function))
        return [literal for table in tables for literal in table.ravel().tolist()]

    def schedule(self, assumptions: Sequence[int] = (), false: Sequence[int] = ()) -> Schedule:
        """Return a trace after a satisfiable query; literals in ``false`` are so if possible."""
        model = self.model(assumptions, [~literal for literal in false])
        steps = [(self.system.initial, self._initial)]
        steps += [(a, choices) for a, taken, choices in self._steps if np.all(values(model, taken))]
        decoded = [
            ActionInstance.decode(action, {key: values(model, t) for key, t in choices.items()}, 0)
            for action, choices in steps
        ]
        return Schedule(scope_of(self.system, self.decode(model), 0), tuple(decoded))


def shortest(
    system: System, sizes: Sizes, names: Sequence[str], max_steps: int, conflicts: int
) -> Schedule | None:
    """Return a shortest trace to a violation, unless a query needs more than ``conflicts``."""
    unrolling = Unrolling(system, sizes)
    for length in range(max_steps + 1):
        if length:
            unrolling.extend(list(system.actions.values()))
        answer = unrolling.solve([unrolling.violates(names)], conflicts)
        if answer is not False:
            return unrolling.schedule() if answer else None
    return None


def shrink(schedule: Schedule, name: str) -> Iterator[Schedule]:
    """Yield ever smaller traces that violate the formula ``name``: in elements, steps, tuples."""
    system = schedule.scope.system
    yield (schedule := schedule.without_needless_steps(name))
    while True:
        for sort in system.sorts:
            for size in range(1, schedule.scope.sizes[sort]):
                unrolling = _unrolled(schedule, {**schedule.scope.sizes, sort: size})
                if unrolling.solve([unrolling.violates([name])], SHRINKING_CONFLICTS):
                    yield (schedule := unrolling.schedule().without_needless_steps(name))
                    break
        fewer = len(schedule.choices) - 2  # the first choice is that of the initial state
        if shorter := shortest(system, schedule.scope.sizes, [name], fewer, SHRINKING_CONFLICTS):
            yield (schedule := shorter)
        else:
            break
    if any(choice.action.symbols for choice in schedule.choices):
        unrolling = _unrolled(schedule, schedule.scope.sizes)
        if unrolling.solve(query := [unrolling.violates([name])], SHRINKING_CONFLICTS):
            yield unrolling.schedule(query, false=unrolling.chosen_tuples())


def _unrolled(schedule: Schedule, sizes: Sizes) -> Unrolling:
    """Return all traces that take some of the actions of a schedule, in the same order."""
    unrolling = Unrolling(schedule.scope.system, sizes)
    for choice in schedule.choices[1:]:
        unrolling.extend([choice.action])
    return unrolling

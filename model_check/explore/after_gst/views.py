"""Evaluates the properties after GST, once for each distinct input.

No property reads the messages in flight there, in which most states differ. A *view* is what they
do read: the number of each node's observation, and then that of the history. A *reading* is the
part of a view that one property reads for one of its groups, such as two observations for a pair.
The reading of an action property has that before the step, and then that after it.
"""

from collections.abc import Callable, Hashable, Iterator
from functools import cache, partial
from itertools import batched
from operator import itemgetter

from paxiom.model_check.explore.after_gst.tables import HISTORY, NODES, Code, Numbering, Tables
from paxiom.model_check.explore.liveness.check import Group, Valuation, groups_of, valuation_of
from paxiom.model_check.semantics.declarations import LocalState
from paxiom.model_check.semantics.evaluation import (
    evaluate_property,
    observation,
    step_argument_of,
    step_group,
)
from paxiom.model_check.semantics.states import GlobalState
from paxiom.spec.property import Kind, Property

View = tuple[int, ...]
Reading = tuple[int, ...]
Value = bool | Valuation  # the latter for a temporal property


class Values(dict[Reading, Value]):
    """The value of one property for each reading that is looked up."""

    def __init__(self, views: Views, prop: Property) -> None:
        self.prop = prop
        self._evaluate = partial(views.evaluate, prop)

    def __missing__(self, reading: Reading) -> Value:
        value = self[reading] = self._evaluate(reading)
        return value


class Case:
    """A property with one of its groups. ``read`` picks its reading from a view."""

    def __init__(self, values: Values, group: Group) -> None:
        self.prop = values.prop
        self.values = values
        self.group = group
        slots = (*group, -1) if self.prop.subject.reads_history else group
        first = slots[0]
        self.read: Callable[[View], Reading] = (
            itemgetter(*slots) if len(slots) > 1 else lambda view: (view[first],)
        )

    def value(self, view: View) -> Value:
        """Return the value of a property of states."""
        return self.values[self.read(view)]


class Views:
    """Numbers the views of a model's states, and gives the values of its properties in each."""

    def __init__(self, tables: Tables) -> None:
        model = tables.model
        self.model = model
        self._tables = tables
        self.numbers = Numbering[View]()
        # Each has its role, since two roles may have equal observations, such as 0 and False.
        self.observations = Numbering[tuple[int, Hashable]]()
        self.locals: dict[LocalState, int] = {}  # the observation of each
        self.values = [Values(self, prop) for prop in model.properties]
        self.cases = [
            Case(values, group)
            for values in self.values
            if values.prop.kind is not Kind.STEP
            for group in (
                groups_of(model, values.prop)
                if values.prop.kind.is_temporal
                else model.groups(values.prop)
            )
        ]
        self.step_cases = [list(self._step_cases(at)) for at in range(len(model.nodes))]
        self._invariants = [case for case in self.cases if case.prop.kind is Kind.ALWAYS]
        self._observed = cache(
            lambda part: self.observed(tables.local_state(tables.local_of(part)))
        )
        self.violated_by_state = cache(self._violated_by_state)
        self.violated_by_step = cache(self._violated_by_step)

    def _step_cases(self, position: int) -> Iterator[Case]:
        for values in self.values:
            if values.prop.kind is Kind.STEP:
                group = step_group(self.model, values.prop, position)
                if group is not None:
                    yield Case(values, group)

    def observed(self, local: LocalState) -> int:
        """Return the number of the observation of a local state."""
        if local not in self.locals:
            self.locals[local] = self.observations[local.role, observation(self.model, local)]
        return self.locals[local]

    def of(self, code: Code) -> int:
        """Return the number of the view of a state."""
        return self.numbers[*map(self._observed, code[NODES]), code[HISTORY]]

    def of_global_state(self, state: GlobalState) -> int:
        """Return the number of the view of a state that has no code, since it exceeds a bound."""
        return self.numbers[
            *map(self.observed, state.locals), self._tables.histories[state.history]
        ]

    def cases_of(self, prop: Property) -> list[Case]:
        """Return a case for each group of a property of states."""
        return [case for case in self.cases if case.prop is prop]

    def _violated_by_state(self, number: int) -> list[Property]:
        view = self.numbers.by_number[number]
        return [case.prop for case in self._invariants if not case.value(view)]

    def _violated_by_step(self, before: int, position: int, after: int) -> list[Property]:
        old = self.numbers.by_number[before]
        new = self.numbers.by_number[after]
        cases = self.step_cases[position]
        return [case.prop for case in cases if not case.values[case.read(old) + case.read(new)]]

    def evaluate(self, prop: Property, reading: Reading) -> Value:
        """Call a property with the values that a reading stands for."""
        model = self.model
        if prop.kind is Kind.STEP:
            halves = batched(reading, len(reading) // 2, strict=True)
            pair = (step_argument_of(prop, *self._decoded(prop, half)) for half in halves)
            return evaluate_property(model, prop, *pair)
        observed, history = self._decoded(prop, reading)
        if prop.kind.is_temporal:
            return valuation_of(model, prop, observed, history)
        cases = prop.arguments(observed, history)
        results = (evaluate_property(model, prop, *case) for case in cases)
        return any(results) if prop.kind is Kind.REACHABLE else all(results)

    def _decoded(self, prop: Property, reading: Reading) -> tuple[tuple[Hashable, ...], Hashable]:
        """Return the observations and the history of a reading of one state."""
        history = None
        if prop.subject.reads_history:
            history = self._tables.histories.by_number[reading[-1]]
            reading = reading[:-1]
        return tuple([self.observations.by_number[number][1] for number in reading]), history

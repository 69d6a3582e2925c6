"""The states that the search after GST has visited, and their graph for temporal properties."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from functools import cache, cached_property, partial
from itertools import chain
from typing import cast

from paxiom.model_check.explore.after_gst.ample import AmpleSets
from paxiom.model_check.explore.after_gst.tables import Code, Successors, Tables
from paxiom.model_check.explore.after_gst.views import View, Views
from paxiom.model_check.explore.liveness.check import (
    Space,
    Valuation,
    check_states,
    postponed_actions,
    trace_of,
    worst,
)
from paxiom.model_check.explore.liveness.graph import (
    Action,
    Behaviour,
    Graph,
    GraphResult,
    Paths,
    Steps,
)
from paxiom.model_check.explore.reduction.unbounded_rounds import States
from paxiom.model_check.semantics.global_state import pruned_successor
from paxiom.model_check.semantics.purity.calls import polled
from paxiom.model_check.semantics.queries import violated_bound
from paxiom.model_check.semantics.states import GlobalState, Transition
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Property

MIN_STATES = 5_000  # with fewer, a plain search for cycles takes less than importing SciPy
OUTSIDE = -1  # the target of a pruned step, until the graph gives that state a number


@dataclass
class Visited:
    """The visited states, by their numbers. They are expanded in the same order.

    Attributes:
        ample: If the search is reduced, what chooses the edges of a state without a pruned step.
        parents: The state and the action that first led to each state, or None for a start.
        origins: For each start, the state at GST of which it is the representative.
        edges: For each expanded state, the target and the action of each step.
        pruned_steps: For each state with edges to OUTSIDE, the steps of those edges.
        round_increases: The edges that lead back to their state only once rounds are renumbered.
    """

    tables: Tables
    views: Views
    ample: AmpleSets | None
    codes: list[Code] = field(default_factory=list)
    view_of: list[int] = field(default_factory=list)
    parents: dict[int, tuple[int, Action] | None] = field(default_factory=dict)
    origins: dict[int, Code] = field(default_factory=dict)
    edges: list[list[tuple[int, Action]]] = field(default_factory=list)
    pruned_steps: dict[int, list[Transition]] = field(default_factory=dict)
    round_increases: set[tuple[int, Action]] = field(default_factory=set)

    def successors(self, number: int) -> Successors:
        """Return the move and the successor of each edge of a state."""
        if self.ample and number not in self.pruned_steps:
            return self.ample.successors(self.codes[number])
        return self.tables.successors(self.codes[number])


@dataclass(frozen=True)
class _Graph(Graph):
    """A graph in which few states lie on a cycle, and whose shortest paths the search knows."""

    parents: Paths | None = None

    @cached_property
    def reached(self) -> Paths:
        return super().reached if self.parents is None else self.parents

    @cached_property
    def starts(self) -> AbstractSet[int]:
        return frozenset(self.initial)

    @cached_property
    def on_cycles(self) -> AbstractSet[int]:
        if len(self.steps) < MIN_STATES:
            return super().on_cycles
        from paxiom.model_check.explore.liveness import array_graph  # noqa: PLC0415 - NumPy

        return array_graph.states_on_cycles(self.steps)

    @cached_property
    def on_fair_cycles(self) -> AbstractSet[int]:
        """A state on no cycle counts only if no fair action leads from it to another state."""
        candidates = {state for state, _ in self.round_increases} | set(self.on_cycles)
        fairness = self.fairness
        for state, steps in enumerate(self.steps):
            for to, action in steps:
                if to != state and action in fairness:
                    break
            else:
                candidates.add(state)
        return set[int]().union(*self.fair_sccs(candidates))


class TabledSpace(Space):
    """The visited states, followed by those to which their pruned steps lead."""

    def __init__(self, states: States, visited: Visited, poll: Callable[[], None]) -> None:
        super().__init__(states)
        self._visited = visited
        self._tables = visited.tables
        self._poll = poll
        self._outside: list[GlobalState] = []

    @cached_property
    def graph(self) -> Graph:
        """The state graph, with the edges that the search has recorded."""
        visited = self._visited
        steps = list(visited.edges)
        for number in visited.pruned_steps:
            self._poll()
            steps[number] = list(self._with_targets(number))
        beyond = range(len(steps), len(visited.codes) + len(self._outside))
        return _Graph(
            steps + [[]] * len(beyond),
            self._tables.fairness,
            frozenset(beyond),
            tuple(visited.origins),
            visited.round_increases,
            self._tables.passive,
            postponed=cache(partial(_postponed, visited)),
            poll=self._poll,
            parents=None if self._outside else visited.parents,
        )

    def _with_targets(self, number: int) -> Iterator[tuple[int, Action]]:
        """Yield the edges of a state, with a new state as the target of each pruned step."""
        visited = self._visited
        state = self.global_state(number)
        pruned = iter(visited.pruned_steps[number])
        for to, action in visited.edges[number]:
            if to == OUTSIDE:
                after = self.states.normalized(pruned_successor(self.model, state, next(pruned)))
                if after in self._visited_beyond:
                    yield self._visited_beyond[after], action
                    continue
                yield len(visited.codes) + len(self._outside), action
                self._outside.append(after)
            else:
                yield to, action

    @cached_property
    def _visited_beyond(self) -> dict[GlobalState, int]:
        """The visited states that a pruned step may reach, since a start exceeds the bounds."""
        visited = self._visited
        if not any(violated_bound(self.model, local) for local in visited.views.locals):
            return {}
        return {self._tables.decode(code): at for at, code in enumerate(polled(visited.codes))}

    def global_state(self, number: int) -> GlobalState:
        """Return a state of the graph."""
        codes = self._visited.codes
        if number >= len(codes):
            return self._outside[number - len(codes)]
        return self._tables.decode(codes[number])

    def steps(self, number: int) -> Sequence[Transition]:
        """Return the step of each edge that leaves a state, without its target."""
        return [move.step for move, _ in self._visited.successors(number)]

    def check(self, prop: Property) -> GraphResult:
        """Check a temporal property for each group of nodes, and return the worst result."""
        graph = self.graph
        results = []
        for case in self._visited.views.cases_of(prop):
            goal: set[int] = set()
            start: set[int] = set()
            down: set[int] = set()
            for view, states in self._states_by_view.items():
                self._poll()
                valuation = cast("Valuation", case.value(view))
                for members, is_member in zip((goal, start, down), valuation, strict=True):
                    if is_member:
                        members.update(states)
            results.append(check_states(graph, prop, goal, start, down))
        return worst(results)

    @cached_property
    def _states_by_view(self) -> dict[View, list[int]]:
        views = self._visited.views
        states = defaultdict[int, list[int]](list)
        outside = map(views.of_global_state, self._outside)
        for number, view in enumerate(chain(self._visited.view_of, outside)):
            states[view].append(number)
        return {views.numbers.by_number[view]: numbers for view, numbers in states.items()}

    def trace(self, behaviour: Behaviour) -> Trace:
        """Replay a behaviour of the graph through the real handlers."""
        visited = self._visited
        tables = self._tables
        met: list[GlobalState] = []

        def single_steps(edges: Steps) -> Iterator[tuple[int, Action]]:
            for state, action in edges:
                code = visited.codes[state]
                within = visited.ample.steps_within(code) if visited.ample else ()
                steps = [(move.action, before) for move, before in within]
                for number, before in steps or [(cast("int", action), code)]:
                    yield len(met), tables.actions.by_number[number]
                    met.append(tables.decode(before))

        stem = tuple(single_steps(behaviour.stem))
        cycle = behaviour.cycle and tuple(single_steps(behaviour.cycle))
        met.append(self.global_state(behaviour.end))
        first = behaviour.stem[0][0] if behaviour.stem else behaviour.end
        self.states.starts[met[0]] = tables.decode(visited.origins[first])
        return trace_of(self.states, met.__getitem__, Behaviour(stem, cycle, len(met) - 1))


def _postponed(visited: Visited, number: int) -> set[int]:
    tables = visited.tables
    actions = postponed_actions(tables.model, tables.decode(visited.codes[number]))
    return set(map(tables.actions.__getitem__, actions))

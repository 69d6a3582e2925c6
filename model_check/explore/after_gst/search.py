"""The breadth-first search after GST, on codes.

Each state gets a number when it is first visited, and its edges are recorded as it is expanded. A
step that raises, is pruned or violates a property is rare, and is taken again by the semantics
itself. So is every step of a trace.
"""

from collections.abc import Iterable
from itertools import chain

from paxiom.model_check.explore.after_gst.ample import AmpleSets
from paxiom.model_check.explore.after_gst.orbits import Orbits
from paxiom.model_check.explore.after_gst.rounds import Rounds
from paxiom.model_check.explore.after_gst.space import OUTSIDE, TabledSpace, Visited
from paxiom.model_check.explore.after_gst.tables import Code, Move, Successors, Tables
from paxiom.model_check.explore.after_gst.views import Views
from paxiom.model_check.explore.levels import LevelSearch
from paxiom.model_check.explore.liveness.check import (
    Findings,
    Valuation,
    check_liveness,
    violation_in_part,
)
from paxiom.model_check.explore.liveness.graph import Action, Behaviour, path
from paxiom.model_check.explore.reduction.symmetry import Symmetry
from paxiom.model_check.explore.reduction.unbounded_rounds import States
from paxiom.model_check.explore.result import Result, Violation
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.channels import max_multiplicity
from paxiom.model_check.semantics.declarations import LocalState
from paxiom.model_check.semantics.global_state import transition
from paxiom.model_check.semantics.outcomes import OUTCOMES
from paxiom.model_check.semantics.purity.calls import UserCodeError, polled
from paxiom.model_check.semantics.states import GlobalState, Transition
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Property

NOT_MET = OUTSIDE, 0  # in place of the number and the view of a state beyond the bounds
FIRST_TEST = 64  # the number of expanded states at which symmetry is first tested
TEST_GROWTH = 8  # by which that number grows until the next test
CALL_WORK = 2  # the work of a handler's call and its checks, in the unit of Walk.work
TRANSITIONS_PER_WORK = 8  # taking this many takes one unit


class SearchAfterGst(LevelSearch[int]):
    """Searches the phase after GST from some states at GST.

    Args:
        model: The phase after GST.
        starts: The states at GST.
        reduce: Whether to use ample sets.
        symmetry: The declared symmetry, if the search may use it.
        stand_for_orbits: Whether each start stands for all its images under that symmetry.
    """

    def __init__(
        self,
        model: Model,
        starts: Iterable[GlobalState],
        *,
        reduce: bool = False,
        symmetry: Symmetry | None = None,
        stand_for_orbits: bool = False,
    ) -> None:
        super().__init__(model, starts)
        self.states = States(model)
        self.tables = Tables(model)
        self.views = Views(self.tables)
        self.visited = Visited(self.tables, self.views, AmpleSets(self.tables) if reduce else None)
        self.orbits = symmetry and Orbits(
            self.tables, self.views, symmetry, stand_for_orbits=stand_for_orbits
        )
        self._rounds = Rounds(self.tables, self.views, self.states) if model.rounds else None
        # For each code that a step has led to, the number of its representative, and its own view.
        self._met: dict[Code, tuple[int, int]] = {}
        self._has_action_properties = any(self.views.step_cases)
        self._test_at = FIRST_TEST
        self._calls = OUTCOMES.of(model)

    @property
    def count(self) -> int:
        """The number of visited states."""
        return len(self.visited.codes)

    @property
    def work(self) -> int:
        """The work so far, in the unit of ``Walk.work``."""
        return CALL_WORK * len(self._calls) + self.transitions // TRANSITIONS_PER_WORK

    # The search.

    def add_initial(self, start: GlobalState) -> None:
        """Visit a state at GST, unless another start stands for it."""
        code = self.tables.encode(start)
        for chosen in self.orbits.starts_for(code) if self.orbits else [code]:
            self._add_start(chosen)
        self.frontier += self.next_level
        self.next_level.clear()

    def _add_start(self, code: Code) -> None:
        number, _ = self._met.get(code) or self._meet(code, None)
        if number == OUTSIDE:  # a start is visited even if its rounds are too far apart
            number, _ = self._meet(code, None)
        self.visited.origins.setdefault(number, code)

    def visit_next(self) -> None:
        """Expand the next state of the frontier."""
        number = self.frontier.popleft()
        if number == self._test_at:
            self._test_at *= TEST_GROWTH
            self._add_further_starts()
        visited = self.visited
        code = visited.codes[number]
        if self._rounds:
            self._rounds.probe_state(code, visited.view_of[number])
        steps = visited.successors(number)
        edges = self._follow(number, steps)
        if number in visited.pruned_steps and visited.ample:  # that is no ample set
            steps = visited.successors(number)
            edges = self._follow(number, steps)
        for step in visited.pruned_steps.get(number, ()):
            self._record_exit(number, step)
        visited.edges.append(edges)
        self.transitions += len(edges)
        if self.terminal_properties:
            self._check_terminal(number, steps)

    def _follow(self, number: int, steps: Successors) -> list[tuple[int, Action]]:
        """Visit the successors of a state, and return its edges."""
        visited = self.visited
        view = visited.view_of[number]
        edges: list[tuple[int, Action]] = []
        exits = []
        for move, after in steps:
            target, after_view = (
                NOT_MET
                if after is None
                else self._met.get(after) or self._meet(after, (number, move.action))
            )
            edges.append((target, move.action))
            if after is None or target == OUTSIDE:
                exits.append(self._step_of(number, move))
                continue
            if self._rounds:
                code = visited.codes[number]
                self._rounds.probe_step(move, (code, after), (view, after_view))
                if target == number and after != code:
                    visited.round_increases.add((number, move.action))
            if self._has_action_properties and (
                violated := self.views.violated_by_step(view, move.position, after_view)
            ):
                self._record_violations(violated, number, self._step_of(number, move))
        if exits:
            visited.pruned_steps[number] = exits
        return edges

    def _meet(self, code: Code, parent: tuple[int, Action] | None) -> tuple[int, int]:
        """Visit the representative of a new code, unless it is known, or beyond the bounds."""
        representative = code
        if self._rounds and parent and self._rounds.spread(code).is_beyond:
            return self._met.setdefault(code, NOT_MET)
        view = self.views.of(code)
        if self._rounds:
            representative = self._rounds.checked_representative(code, view)
        if representative == code:
            number = self._visit(code, view, parent)
        else:
            known = self._met.get(representative) or self._meet(representative, parent)
            number, _ = known
        self._met[code] = number, view
        return number, view

    def _visit(self, code: Code, view: int, parent: tuple[int, Action] | None) -> int:
        visited = self.visited
        number = len(visited.codes)
        visited.codes.append(code)
        visited.view_of.append(view)
        visited.parents[number] = parent
        self.next_level.append(number)
        if violated := self.views.violated_by_state(view):
            self._record_violations(violated, number, None)
        return number

    def _step_of(self, number: int, move: Move) -> Transition:
        """Let the semantics take a move."""
        state = self.tables.decode(self.visited.codes[number])
        event = move.step.event
        outcome = move.step.outcome
        budgets = state.budgets.spend(outcome.budget_ops)
        assert budgets is not None
        step = transition(self.model, state, move.position, event, outcome, budgets)
        return self.states.within_gap(state, step)

    def _check_terminal(self, number: int, steps: Successors) -> None:
        """Check the properties of terminal states, unless some step makes progress."""
        code = self.visited.codes[number]
        if all(after == code or move.action in self.tables.passive for move, after in steps):
            view = self.views.numbers.by_number[self.visited.view_of[number]]
            for case in chain.from_iterable(map(self.views.cases_of, self.terminal_properties)):
                value = case.value(view)
                assert isinstance(value, Valuation)
                if not (value.goal or value.down):
                    self._record_violations([case.prop], number, None)

    # Symmetry.

    def _add_further_starts(self) -> None:
        if self.orbits:
            for start in self.orbits.further_starts():
                self._add_start(start)

    def _visit_levels(self) -> None:
        super()._visit_levels()
        while self._is_complete and self._resumes():
            super()._visit_levels()

    @property
    def _is_complete(self) -> bool:
        return not (self.stopped or self.violations or self.part_violation)

    def _resumes(self) -> bool:
        """Test the symmetry of all calls so far; return whether that has added starts."""
        starts = len(self.visited.origins)
        self._add_further_starts()
        self.frontier += self.next_level
        self.next_level.clear()
        return len(self.visited.origins) > starts

    def result(self) -> Result:
        """Return the result. Goals and temporal properties may single out a node too."""
        while True:
            is_complete = self._is_complete
            result = super().result()
            if not (self.orbits and is_complete) or self.stopped:
                return result
            with self.watch.guarding():
                if not self._resumes():
                    return result
                self._visit_levels()

    # What the search has found.

    def global_states(self) -> Iterable[GlobalState]:
        """Return the visited states."""
        return map(self.tables.decode, self.visited.codes)

    def local_states(self) -> Iterable[LocalState]:
        """Return the local states of the visited states."""
        return self.views.locals

    def trace_to(self, state: int, last: Transition | None = None) -> Trace:
        """Return a shortest trace to a state, followed by ``last`` if given."""
        trace = self._space().trace(Behaviour(path(self.visited.parents, state), None, state))
        return self.states.retraced(trace.end, [last] if last else []).following(trace)

    def is_reached(self, goal: Property) -> bool:
        """Whether a visited state satisfies a ``@reachable`` property."""
        cases = self.views.cases_of(goal)
        views = map(self.views.numbers.by_number.__getitem__, dict.fromkeys(self.visited.view_of))
        return any(case.value(view) for view in polled(views) for case in cases)

    def max_multiplicity(self) -> int:
        """Return the highest multiplicity of a message in any inbox."""
        flights = map(self.tables.flight, range(len(self.tables.messages)))
        return max(max_multiplicity(self.model, flight) for flight in flights)

    def forbids_stuttering(self) -> bool:
        """Whether an action property rejects a step that changes nothing, in any visited state."""
        views = polled(dict.fromkeys(self.visited.view_of))
        positions = range(len(self.model.nodes))
        try:
            return any(
                self.views.violated_by_step(view, at, view) for view in views for at in positions
            )
        except UserCodeError:
            return True

    def violation_in_part(self, expanded: int) -> Violation | None:
        """Check the temporal properties on the states that have been expanded."""
        return violation_in_part(self._space())

    def check_liveness(self) -> Findings:
        """Check the temporal properties, given all states within the bounds."""
        return check_liveness(self._space())

    def _space(self) -> TabledSpace:
        return TabledSpace(self.states, self.visited, self.watch.require)

"""The outline of a breadth-first search in Python: its levels, its limits and its result.

A *level* has the states at one distance from the start. The *frontier* is what remains to be
expanded of the current level. The expanded states form a *part* of the state graph, in which the
search looks for fair cycles now and then; see docs/liveness/fairness.md.

A subclass says what a state is. The reference explorer keeps global states, and the search after
GST keeps numbers. A caller runs ``visit_all`` and then ``result``.
"""

from abc import ABC, abstractmethod
from collections import Counter, deque
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from paxiom.model_check.explore.diagnostics.growth import GrowthWatch
from paxiom.model_check.explore.interrupts import despite_one_interrupt
from paxiom.model_check.explore.limits import OutOfStates, OutOfTime, Reason
from paxiom.model_check.explore.liveness.check import Findings, without_graph, without_verdicts
from paxiom.model_check.explore.liveness.parts import PartSchedule, graph_properties
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.result import LivenessResult, Result, Violation, gravest
from paxiom.model_check.explore.watch import Watch
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.declarations import LocalState
from paxiom.model_check.semantics.states import GlobalState, Transition
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Kind, Property

NO_PROPERTY = -1  # in place of the index of a violated property, if a handler raised


class Finding[State](NamedTuple):
    """A violation in a state, or in a step from that state."""

    property_index: int
    state: State
    step: Transition | None


class LevelSearch[State](ABC):
    """A search from the states ``starts``, with its frontier, counts and violations."""

    explorer = "reference"

    def __init__(self, model: Model, starts: Iterable[GlobalState]) -> None:
        self.model = model
        self.starts = starts
        self.frontier = deque[State]()
        self.next_level = deque[State]()
        self.depth = 0
        self.transitions = 0
        self.levels: list[int] = []  # the number of states in each
        self.actions = Counter[str]()
        self.pruned = Counter[str]()
        self.pruned_actions: set[tuple[str, str]] = set()
        self.violations: list[Finding[State]] = []
        self.part_violation: Violation | None = None  # found in the graph of the expanded states
        self.terminal_properties = model.terminal_properties
        self.watch: Watch  # visit_all sets these three
        self._options: Options
        self._growth: GrowthWatch

    @property
    @abstractmethod
    def count(self) -> int:
        """The number of visited states."""

    @abstractmethod
    def add_initial(self, start: GlobalState) -> None:
        """Visit a state from which the search starts, and put it into the frontier."""

    @abstractmethod
    def visit_next(self) -> None:
        """Expand the next state of the frontier, and put new states into the next level."""

    @abstractmethod
    def global_states(self) -> Iterable[GlobalState]:
        """Return the visited states."""

    @abstractmethod
    def local_states(self) -> Iterable[LocalState]:
        """Return the local states of the visited states."""

    @abstractmethod
    def trace_to(self, state: State, last: Transition | None = None) -> Trace:
        """Return a shortest trace to a state, followed by ``last`` if given."""

    @abstractmethod
    def is_reached(self, goal: Property) -> bool:
        """Whether a visited state satisfies a ``@reachable`` property."""

    @abstractmethod
    def max_multiplicity(self) -> int:
        """Return the highest multiplicity of a message in any visited state."""

    @abstractmethod
    def violation_in_part(self, expanded: int) -> Violation | None:
        """Check the temporal properties on the first ``expanded`` states."""

    @abstractmethod
    def check_liveness(self) -> Findings:
        """Check the temporal properties, given all states within the bounds."""

    def visit_all(self, options: Options) -> None:
        """Explore level by level, until a level has a violation or a limit is reached."""
        self._options = options
        self._growth = GrowthWatch(options.on_progress)
        self.watch = Watch(options, self._progress, self._look)
        with self.watch.guarding():
            self._visit_starts()
            self._visit_levels()

    @property
    def stopped(self) -> Reason | None:
        """Why the search has ended early, if it has."""
        return self.watch.stopped

    def poll(self) -> None:
        """End the liveness check if a limit has been reached."""
        self.watch.require()

    def _progress(self) -> Progress:
        phase = "after GST" if self.model.synchrony else "exploring"
        return Progress(phase, self.count, self.depth, len(self.frontier))

    def _look(self, seconds: float) -> None:
        self._growth.look_if_due(seconds, self._signs_of_growth)

    def _signs_of_growth(self) -> Iterator[str]:
        return self._growth.find_signs(self.model, self.depth, self.max_multiplicity())

    def _report_work(self) -> Reason | None:
        """Pass on the work so far, which may be spent on side walks; return any reason to stop."""
        return None if self.violations else self._options.report_work(self.work)

    @property
    def work(self) -> int:
        """The work so far, in the unit of ``Walk.work``."""
        return self.transitions

    def _visit_starts(self) -> None:
        for start in self.starts:
            if self.count and (reason := self.watch.check(self.count)):
                self.watch.stopped = reason
                return
            self.add_initial(start)

    def _visit_levels(self) -> None:
        watch = self.watch
        if watch.stopped:
            return
        schedule = PartSchedule()
        while self.frontier and not self.violations and not watch.stopped:
            self.levels.append(len(self.frontier))
            if schedule.add_level(len(self.frontier)) and self._check_part():
                return
            while self.frontier and not watch.stopped:
                self.visit_next()
                watch.stopped = watch.check(self.count) or self._report_work()
            if self.next_level:
                self.depth += 1
            self.frontier = self.frontier + self.next_level
            self.next_level = deque()
            if not self.frontier:  # the search is complete, even if it has just reached a limit
                watch.stopped = None
        if isinstance(watch.stopped, OutOfStates | OutOfTime) and not self.violations:
            self._check_part()

    def _check_part(self) -> bool:
        """Return whether the states before the frontier violate a temporal property."""
        if graph_properties(self.model):
            with self.watch.with_grace():
                self.part_violation = self.violation_in_part(self.count - len(self.frontier))
        return self.part_violation is not None

    def _record_violations(
        self, violated: Iterable[Property], state: State, last: Transition | None
    ) -> None:
        for prop in violated:
            self.violations.append(Finding(self.model.properties.index(prop), state, last))

    def _record_exit(self, state: State, step: Transition) -> None:
        """Record a step that leads to no state, because it is pruned or its handler raised."""
        if bound := step.pruned_by or step.exceeds:
            self.pruned[bound] += 1
            self.pruned_actions.add((step.outcome.action, bound))
            self._record_violations(step.violates_beyond, state, step)
        else:
            self.violations.append(Finding(NO_PROPERTY, state, step))

    def violation(self) -> Violation | None:
        """Return a violation with a shortest trace; properties listed earlier take priority."""
        if not self.violations:
            return None
        index, state, last = min(self.violations, key=lambda finding: finding.property_index)
        prop = None if index == NO_PROPERTY else self.model.properties[index]
        with despite_one_interrupt():
            return Violation.of(self.model, prop, self.trace_to(state, last))

    def _find_examples(self) -> dict[str, bool]:
        """Evaluate the ``@reachable`` properties. Running out of time stops the search."""
        goals = [prop for prop in self.model.properties if prop.kind is Kind.REACHABLE]
        examples = {prop.name: False for prop in goals}
        earlier = self.stopped
        with self.watch.guarding():
            for prop in goals:
                examples[prop.name] = self.is_reached(prop)
        self.watch.stopped = gravest(earlier, self.stopped)
        return examples

    def _conclude(self) -> tuple[LivenessResult | None, Violation | None]:
        """Return the violation that ended the search. If it is complete, check liveness."""
        violation = self.violation()
        if self.part_violation:
            return without_verdicts(self.model), self.part_violation
        if violation or self.stopped:
            return None, violation
        return self._check_liveness_within_limits()

    def _check_liveness_within_limits(self) -> tuple[LivenessResult | None, Violation | None]:
        with self.watch.guarding():
            if self.model.temporal_properties:
                self.watch.announce("liveness")
            findings = self.check_liveness()
        if self.stopped:
            findings = without_graph(self.model, self.stopped)
        self.watch.stopped = findings.stopped
        return findings.liveness, findings.violation

    def result(self) -> Result:
        """Check the temporal properties if the search is complete, and return the result."""
        examples = self._find_examples()
        liveness, violation = self._conclude()
        stopped = None if violation else self.stopped
        return Result(
            model=self.model.name,
            explorer=self.explorer,
            states=self.count,
            transitions=self.transitions,
            depth=self.depth,
            levels=tuple(self.levels),
            violation=violation,
            stopped=stopped,
            examples=examples,
            liveness=liveness,
            actions=dict(self.actions),
            pruned=dict(self.pruned),
            pruned_actions=frozenset(self.pruned_actions),
            max_multiplicity=self.max_multiplicity(),
        )

"""Breadth-first search on global states, in plain Python."""

import time
from collections import Counter, deque
from collections.abc import Iterable

import psutil

from paxiom.model_check.explore import result
from paxiom.model_check.explore.liveness.check import check_liveness
from paxiom.model_check.explore.result import Result, Violation
from paxiom.model_check.explore.unbounded_rounds import States
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics import global_state
from paxiom.model_check.semantics.global_state import GlobalState, Transition
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Kind, Property

MEASURE_EVERY = 1_000  # states between two measurements of memory


class BreadthFirstSearch:
    """A search from ``starts``: the visited states, the frontier and the violations found."""

    def __init__(self, model: Model, starts: Iterable[GlobalState]) -> None:
        self.model, self.states = model, States(model)
        self.starts = starts
        self.parents: dict[GlobalState, tuple[GlobalState, Transition] | None] = {}
        self.frontier, self.next_level = deque[GlobalState](), deque[GlobalState]()
        self.depth = self.transitions = 0
        self.actions, self.pruned = Counter[str](), Counter[str]()
        # The index of the violated property, the state, and the violating step from it, if any.
        self.found: list[tuple[int, GlobalState, Transition | None]] = []
        self.deadlocks: list[GlobalState] = []  # states without a successor
        self.began, self.stopped = time.monotonic(), ""

    def visit_all(
        self, max_states: int | None, max_seconds: float | None, max_memory: int | None = None
    ) -> None:
        """Explore level by level, until a level has a violation or a limit is reached."""
        measured = 0

        def limit_reached() -> str:
            nonlocal measured
            if max_states and len(self.parents) >= max_states:
                return f"reached {max_states:,} states"
            if max_seconds and time.monotonic() - self.began > max_seconds:
                return f"reached {max_seconds:g} seconds"
            if max_memory and len(self.parents) >= measured + MEASURE_EVERY:
                measured = len(self.parents)
                if psutil.Process().memory_info().rss > max_memory:
                    return f"reached {max_memory / 1e9:.2f} GB of memory"
            return ""

        try:
            for start in self.starts:
                if self.parents and (reason := limit_reached()):
                    self.stopped = reason
                    return
                self._begin(start)
            while self.frontier and not self.found and not self.stopped:
                while self.frontier and not self.stopped:
                    self.visit_next()
                    self.stopped = limit_reached()
                self.depth += bool(self.next_level)
                self.frontier, self.next_level = self.frontier + self.next_level, deque()
                self.stopped = self.stopped if self.frontier else ""
        except KeyboardInterrupt:
            self.stopped = result.INTERRUPTED

    def _begin(self, start: GlobalState) -> None:
        if (start := self.states.begin(start)) not in self.parents:
            self.parents[start] = None
            self.frontier.append(start)
            self._record_violations(global_state.violated_by_state(self.model, start), start, None)

    def visit_next(self) -> None:
        """Expand the next state of the frontier."""
        here, leaves = self.frontier.popleft(), False
        self.states.probe(here)
        for step in self.states.successors(here):
            leaves |= step.target != here
            if step.pruned_by:
                self.pruned[step.pruned_by] += 1
            elif step.target is None:  # the handler raised
                self.found.append((-1, here, step))
            else:
                self.transitions += 1
                self.actions[step.outcome.action] += 1
                self._record_violations(
                    global_state.violated_by_step(self.model, here, step), here, step
                )
                there = self.states.renamed(step.target)
                if there not in self.parents:
                    self.parents[there] = here, step
                    self.next_level.append(there)
                    self._record_violations(
                        global_state.violated_by_state(self.model, there), there, None
                    )
        if not leaves:
            self.deadlocks.append(here)

    def _record_violations(
        self, violated: list[Property], where: GlobalState, last: Transition | None
    ) -> None:
        self.found += [(self.model.properties.index(prop), where, last) for prop in violated]

    def trace_to(self, where: GlobalState, last: Transition | None = None) -> Trace:
        """Return a shortest trace to a state, followed by ``last`` if given."""
        steps = [last] if last else []
        while (origin := self.parents[where]) is not None:
            where, step = origin
            steps.append(step)
        return self.states.concrete_trace(where, steps[::-1])

    def violation(self) -> Violation | None:
        """Return the violation of the first violated property, with a shortest trace."""
        if not self.found:
            return None
        rank, where, last = min(self.found, key=lambda found: found[0])
        prop = self.model.properties[rank] if rank >= 0 else None
        return Violation.of(prop, self.trace_to(where, last))

    def result(self, *, deadlock: bool) -> Result:
        """Check the temporal properties if the search is complete, and return the result."""
        violation, liveness = self.violation(), None
        stopped = None if violation else self.stopped or None
        if not (violation or stopped):
            liveness, violation = check_liveness(self.states, self.parents)
        wanted = [prop for prop in self.model.properties if prop.kind is Kind.REACHABLE]
        seen = {
            prop.name: any(global_state.satisfied(self.model, each, prop) for each in self.parents)
            for prop in wanted
        }
        ends = self.deadlocks if not (violation or stopped) else []
        return Result(
            model=self.model.name,
            explorer="reference",
            verdict=result.verdict_of(violation, stopped, seen, liveness),
            states=len(self.parents),
            transitions=self.transitions,
            depth=self.depth,
            violation=violation,
            stopped=stopped,
            examples=seen,
            liveness=liveness,
            actions=dict(self.actions),
            pruned=dict(self.pruned),
            deadlocks=len(ends),
            deadlock=self.trace_to(ends[0]) if ends and deadlock else None,
            copies=max(
                (global_state.max_multiplicity(each.flight) for each in self.parents), default=0
            ),
            seconds=time.monotonic() - self.began,
        )

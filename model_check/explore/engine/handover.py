"""The handover from the breadth-first search to the covering search.

A reduced check starts breadth-first, so small models get shortest counterexamples and never load
the covering search. Beyond a budget the two searches take turns, and the first to finish decides.
Neither is always faster: the covering search visits fewer states, but spends far longer on each.
It gains most where inboxes multiply, so the breadth-first search gets no more turns once it has
built too many components.

Budgets and turns are measured in work, not in time, and are tested between supersteps. The result
therefore depends neither on the clock nor on the number of workers.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from math import inf
from typing import TYPE_CHECKING

from paxiom.model_check.explore.engine.covering.path import CoveringPath, Move
from paxiom.model_check.explore.engine.limits import Watchdog
from paxiom.model_check.explore.engine.search import Search
from paxiom.model_check.explore.progress import SearchProgress
from paxiom.model_check.explore.rerun import shrink_violation, violation_at_end
from paxiom.model_check.explore.result import INTERRUPTED, RAISED, Result, Violation, verdict_of
from paxiom.model_check.model.model import Model, ModelError
from paxiom.model_check.semantics.global_state import booted
from paxiom.model_check.semantics.trace import Goal, ReplayError, Trace, replay

if TYPE_CHECKING:
    from paxiom.model_check.explore.engine.covering.search import Covering

# The *size* of a breadth-first search is its number of states, plus the weight of its components.
COMPONENT_WEIGHT = 40  # building a component takes about as long as visiting this many states
COVERING_BUDGET = 8_000_000  # the size at which the covering search starts
SHORTEST_BUDGET = 16_000_000  # the size at which the search for a shortest counterexample ends
POLLS_PER_BUDGET = 400  # the work of the covering search that earns the other one a further budget
PAUSED = "paused for the covering search"
DECIDED = "the breadth-first search has finished first"


@dataclass
class Handover:
    """Runs a breadth-first search and, if that grows large, the covering search.

    If the covering search finds a violation, the breadth-first search continues within a second
    budget, to find a shortest counterexample. If it gives up, that search continues to its end.

    Attributes:
        search: The breadth-first search.
        resume: Continues ``search`` until it ends, or until the given function returns a reason.
        watchdog: Enforces the limits of both searches.
        is_wanted: Whether the user allows the covering search.
        obstacle: Why the covering search cannot be used, if it cannot.
    """

    search: Search
    resume: Callable[[Callable[[], str | None]], None]
    watchdog: Watchdog
    is_wanted: bool
    obstacle: str

    def __post_init__(self) -> None:
        self._covering: Covering | None = None  # set only if it has something to report
        self._violation: Violation | None = None
        self._gave_up, self._polls = "", 0
        self._error: ModelError | None = None

    def run(self) -> None:
        """Search until there is a verdict or a limit is reached."""
        if not self.is_wanted or self.obstacle:
            self.resume(lambda: None)
            return
        self.search.stopped = PAUSED
        self._advance(COVERING_BUDGET)
        if self.search.stopped == PAUSED:
            self._cover()

    @property
    def _weight(self) -> int:
        return COMPONENT_WEIGHT * sum(self.search.tables.native.component_counts)

    def _exceeds(self, size: float) -> bool:
        """Whether the breadth-first search is reduced and has reached this size."""
        search = self.search
        return search.tables.reduction.enabled and search.store.count + self._weight >= size

    def _advance(self, size: float) -> None:
        """Continue a paused search up to this size. A level with a violation is always finished."""

        def pause() -> str | None:
            return PAUSED if self._exceeds(size) and not self.search.violations else None

        while self.search.stopped == PAUSED and not pause():
            self.search.stopped = None
            self.resume(pause)

    def _take_turn(self, progress: SearchProgress) -> str | None:
        """Let the breadth-first search catch up; return a reason to stop the covering search."""
        self._polls += 1
        try:
            if self._weight < SHORTEST_BUDGET:
                self._advance(COVERING_BUDGET * (1 + self._polls / POLLS_PER_BUDGET))
        except ModelError as error:  # the covering search would blame it on its own assumptions
            self._error = error
        if self._error or self.search.violations or not self.search.stopped:
            return DECIDED
        return self.watchdog(progress)

    def _cover(self) -> None:
        from paxiom.model_check.explore.engine.covering.search import cover  # noqa: PLC0415 - slow

        model = self.search.model
        covering = cover(model, self.search.tables.symmetry, self._take_turn)
        if self._error:
            raise self._error
        # Only the breadth-first search can spill its states to disk.
        is_full = covering.stopped == self.watchdog.out_of_memory
        if reason := covering.stopped if is_full else covering.gave_up:
            self._gave_up = f"the covering search gave up: {reason}"
            self._advance(inf)
        elif covering.stopped != DECIDED:
            self._covering = covering
        if covering.path:
            self._violation = replayed(model, covering.path)
            self.watchdog.phase = "shortening"
            self._advance(SHORTEST_BUDGET)

    def result(self, breadth_first: Result) -> Result:
        """Return the result of the check, given that of the breadth-first search."""
        covering, violation = self._covering, self._violation
        if covering is None or breadth_first.violation:
            reasons = [breadth_first.unreduced_reason, self._gave_up]
            if self.is_wanted and self.obstacle and self._exceeds(COVERING_BUDGET):
                reasons.append(f"no covering search, because {self.obstacle}")
            return replace(breadth_first, unreduced_reason="; ".join(filter(None, reasons)))
        if violation and breadth_first.stopped != INTERRUPTED:
            if self.watchdog.on_progress:
                self.watchdog.on_progress(self.watchdog.progress("tracing"))
            with suppress(KeyboardInterrupt):  # report the counterexample as it is
                violation = shrink_violation(self.search.model, violation)
        tables = covering.tables
        return replace(
            breadth_first,
            covering=True,
            verdict=verdict_of(violation, covering.stopped, covering.examples),
            violation=violation,
            stopped=None if violation else covering.stopped,
            states=covering.states,
            transitions=covering.transitions,
            depth=covering.depth,
            examples=covering.examples,
            actions=covering.actions,
            pruned=covering.pruned,
            max_multiplicity=covering.max_multiplicity,
            workers=1,
            seconds=self.watchdog.seconds,
            memory=0,
            disk=0,
            tables=tables.memory,
            handler_calls=tables.handlers.count,
            evaluations=tables.evaluations.count,
            local_states=len(tables.objects.locals),
            components=covering.components,
        )


def covering_obstacle(model: Model, *, has_checkpoints: bool, is_distributed: bool) -> str:
    """Return why a reduced search cannot hand over to the covering search, or an empty string.

    Temporal properties, action properties of all nodes, GST and deadlock detection are not listed
    here, because they rule out every reduction.
    """
    if model.network.capacity is not None:
        return f"more messages disable steps under the bound {model.network.bound!r}"
    for prop in model.message_properties:
        return f"{prop.name!r} can distinguish messages that no node can"
    if has_checkpoints:
        return "it has no checkpoints"
    return "it does not run on Ray" if is_distributed else ""


def replayed(model: Model, path: CoveringPath) -> Violation:
    """Replay a covering path on global states, and return the violation at its end.

    Raises:
        ReplayError: If a move is not enabled, or the path does not end in its violation.
    """

    def makes(move: Move) -> Goal:
        return lambda _, step: (step.node, step.event, step.outcome) == move

    trace = replay(model, booted(model, path.starts), [*map(makes, path.moves)])
    name = path.violated.name if path.violated else RAISED
    violation = violation_at_end(model, Trace(trace.initial, trace.steps[:-1]).end, trace, name)
    if violation is None or violation.name != name:
        raise ReplayError(f"{model.name}: the path of the search does not violate {name!r}")
    return violation

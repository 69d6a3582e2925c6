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
from dataclasses import dataclass, replace
from functools import partial
from math import inf
from typing import TYPE_CHECKING

from paxiom.model_check.explore.engine.limits import Watchdog
from paxiom.model_check.explore.engine.search import Search
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.rerun import shrink_violation
from paxiom.model_check.explore.result import Result, verdict_of
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.model import Model

if TYPE_CHECKING:
    from paxiom.model_check.explore.engine.covering.search import Covering

# The *size* of a breadth-first search is its number of states, plus the weight of its components.
COMPONENT_WEIGHT = 40  # building a component takes about as long as visiting this many states
COVERING_BUDGET = 8_000_000  # the size at which the covering search starts
SHORTEST_BUDGET = 16_000_000  # the size at which the search for a shortest counterexample ends
# The work of the covering search that earns the other one a further budget. The second budget is
# cheap, which favours shortest counterexamples. After it, both searches get about the same time.
POLLS_FOR_SECOND_BUDGET, POLLS_PER_BUDGET = 400, 4_000
PAUSED = "paused for the covering search"
DECIDED = "the breadth-first search has finished first"


@dataclass
class Handover:
    """Runs a breadth-first search and, if that grows large, the covering search.

    If the covering search finds a violation, its trace is shrunk, and the breadth-first search
    continues within a second budget to find a shortest one. If the covering search gives up, the
    other continues to its end.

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

    def _take_turn(self) -> str | None:
        """Let the breadth-first search catch up; return a reason to stop the covering search."""
        self._polls += 1
        budgets = 1 + min(self._polls / POLLS_FOR_SECOND_BUDGET, 1) + self._polls / POLLS_PER_BUDGET
        try:
            if self._weight < SHORTEST_BUDGET:
                self._advance(COVERING_BUDGET * budgets)
        except ModelError as error:  # the covering search would blame it on its own assumptions
            self._error = error
        return DECIDED if self._error or self.search.violations or not self.search.stopped else None

    def _cover(self) -> None:
        from paxiom.model_check.explore.engine.covering.search import cover  # noqa: PLC0415 - slow

        search, watchdog = self.search, self.watchdog
        covering = cover(search.model, search.tables.symmetry, watchdog, self._take_turn)
        if self._error:
            raise self._error
        if covering.gave_up:
            self._gave_up = f"the covering search gave up: {covering.gave_up}"
            self._advance(inf)
        elif covering.stopped != DECIDED:
            self._covering = covering
        if covering.violation:
            shrinking = partial(watchdog, Progress("tracing"))
            shrunk = shrink_violation(search.model, covering.violation, shrinking)
            self._covering = replace(covering, violation=shrunk)
            self.watchdog.phase = "shortening"
            self._advance(SHORTEST_BUDGET)

    def result(self, breadth_first: Result) -> Result:
        """Return the result of the check, given that of the breadth-first search."""
        covering = self._covering
        if covering is None or breadth_first.violation:
            reasons = [breadth_first.unreduced_reason, self._gave_up]
            if self.is_wanted and self.obstacle and self._exceeds(COVERING_BUDGET):
                reasons.append(f"no covering search, because {self.obstacle}")
            return replace(breadth_first, unreduced_reason="; ".join(filter(None, reasons)))
        return replace(
            breadth_first,
            covering=True,
            verdict=verdict_of(covering.violation, covering.stopped, covering.counts["examples"]),
            violation=covering.violation,
            stopped=covering.stopped,
            workers=1,
            seconds=self.watchdog.seconds,
            memory=0,
            disk=0,
            **covering.counts,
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

"""The handover from the breadth-first search to the covering search.

A reduced check starts breadth-first, so small models get shortest counterexamples and never load
the covering search. Both budgets count the states and the components that the breadth-first search
holds: with many nodes, it spends most of its time on building components. They are tested between
supersteps, so the outcome depends neither on the clock nor on the number of workers.
"""

from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from paxiom.model_check.explore.engine.covering.path import CoveringPath, Move
from paxiom.model_check.explore.engine.limits import Watchdog
from paxiom.model_check.explore.engine.search import Search
from paxiom.model_check.explore.rerun import shrink_violation, violation_at_end
from paxiom.model_check.explore.result import INTERRUPTED, RAISED, Result, Violation, verdict_of
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import booted
from paxiom.model_check.semantics.trace import Goal, ReplayError, Trace, replay

if TYPE_CHECKING:
    from paxiom.model_check.explore.engine.covering.search import Covering

COVERING_BUDGET = 150_000  # the size at which the covering search takes over
SHORTEST_BUDGET = 1_000_000  # the size at which the search for a shortest counterexample ends
HANDED_OVER = "the covering search has taken over"  # why the breadth-first search stops


@dataclass
class Handover:
    """Runs the covering search once ``search`` has exceeded its budget.

    If the covering search finds a violation, ``search`` continues within a second budget, in order
    to find a shortest counterexample. If it cannot be used or gives up, ``search`` continues to its
    end.

    Attributes:
        search: The breadth-first search, which is suspended while the covering search runs.
        watchdog: Enforces the limits of both searches.
        is_wanted: Whether to try the covering search. It is tried at most once.
        obstacle: Why the covering search cannot be used, if it cannot.
    """

    search: Search
    watchdog: Watchdog
    is_wanted: bool
    obstacle: str

    def __post_init__(self) -> None:
        self._covering: Covering | None = None
        self._violation: Violation | None = None
        self._reason = ""  # why the covering search was due, but has no result

    def __call__(self) -> str | None:
        """Run the covering search if it is due; return a reason for ``search`` to stop, if any."""
        search = self.search
        if search.violations or not search.tables.reduction.enabled:
            return None
        size = search.store.count + sum(search.tables.native.component_counts)
        if self.is_wanted and size >= COVERING_BUDGET:
            self.is_wanted = False
            self._cover()
        if self._covering is None or (self._violation and size < SHORTEST_BUDGET):
            return None
        return HANDED_OVER

    def _cover(self) -> None:
        if self.obstacle:
            self._reason = f"no covering search, because {self.obstacle}"
            return
        from paxiom.model_check.explore.engine.covering.search import cover  # noqa: PLC0415 - slow

        model = self.search.model
        covering = cover(model, self.search.tables.symmetry, self.watchdog)
        # Only the breadth-first search can spill its states to disk.
        is_full = covering.stopped == self.watchdog.out_of_memory
        if reason := covering.stopped if is_full else covering.gave_up:
            self._reason = f"the covering search gave up: {reason}"
            return
        self._covering = covering
        if covering.path:
            self._violation = replayed(model, covering.path)
            self.watchdog.phase = "shortening"

    def result(self, breadth_first: Result) -> Result:
        """Return the result of the check, given that of the breadth-first search."""
        covering, violation = self._covering, self._violation
        if covering is None or breadth_first.violation:
            reasons = filter(None, (breadth_first.unreduced_reason, self._reason))
            return replace(breadth_first, unreduced_reason="; ".join(reasons))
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

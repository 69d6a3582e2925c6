"""The handover from the breadth-first search to the covering search, on a duplicating network.

The breadth-first search finds bugs sooner, and gives shortest counterexamples, so it runs first.
Its budget is measured in work, not in time, and is tested between supersteps. The result therefore
depends neither on the clock nor on the number of workers.
"""

from dataclasses import replace
from functools import partial

from paxiom.model_check.explore.clock import now
from paxiom.model_check.explore.engine.compiling import COVERING, prepare
from paxiom.model_check.explore.engine.limits import Watchdog
from paxiom.model_check.explore.engine.search import Search
from paxiom.model_check.explore.limits import OutOfMemory
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.rerun import shrink_violation
from paxiom.model_check.explore.result import Result

COMPONENT_WEIGHT = 40  # building a component takes about as long as visiting this many states
BUDGET = 8_000_000  # states, plus the weight of the components
PAUSED = "paused for the covering search"


def is_large(search: Search) -> bool:
    """Whether a breadth-first search is reduced, and has used up its budget."""
    size = search.store.count + COMPONENT_WEIGHT * sum(search.tables.native.component_counts)
    return search.tables.reduction.enabled and size >= BUDGET


def is_due(watchdog: Watchdog) -> bool:
    """Whether the search has paused, or has run out of memory, of which the other may need less."""
    search = watchdog.search
    is_open = search.tables.reduction.enabled and not search.violations
    return search.stopped == PAUSED or (is_open and isinstance(search.stopped, OutOfMemory))


def covered(watchdog: Watchdog, so_far: Result) -> Result | str:
    """Finish a check by the covering search; return its result, or why it gave up."""
    from paxiom.model_check.explore.engine.covering import search, steps  # noqa: PLC0415 - slow

    watchdog.search.discard()
    started, report = now(), watchdog.on_progress
    prepare(lambda: report(Progress("compiling")) if report else None, features=[COVERING])
    watchdog.start_time += (seconds := now() - started)
    so_far = replace(
        so_far,
        compile_seconds=so_far.compile_seconds + seconds,
        states_before_covering=so_far.states,
    )
    try:
        with watchdog.search.tables.handlers.speculator.watched():
            result = search.CoveringSearch(watchdog, so_far).run()
    except steps.GiveUp as reason:
        return f"the covering search gave up: {reason}"
    if not result.violation:
        return result
    must_stop = partial(watchdog, Progress("tracing"))
    shrunk = shrink_violation(watchdog.search.model, result.violation, must_stop)
    return replace(result, violation=shrunk, seconds=watchdog.seconds)

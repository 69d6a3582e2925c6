"""The search after GST: a second search that starts from every state that the first one reached."""

from collections.abc import Callable, Iterable
from dataclasses import replace
from enum import Enum
from itertools import islice

from paxiom.model_check.explore.limits import OutOfStates, ResourceLimits
from paxiom.model_check.explore.liveness.check import without_verdicts
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.reference.breadth_first import BreadthFirstSearch
from paxiom.model_check.explore.result import INTERRUPTED, Phase, Result, verdict_of
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.semantics.budgets import initial_budgets
from paxiom.model_check.semantics.declarations import ClockTimer, Fire
from paxiom.model_check.semantics.global_state import GlobalState
from paxiom.model_check.semantics.outcomes import local_events
from paxiom.model_check.semantics.trace import Trace, across_gst

LOOKAHEAD = 20_000  # how many states beyond a violation are searched for a timer
STATES_PER_START = 4  # the room that is left for each start, if the first search did not end


def continues_after_gst(model: Model, before: Result) -> bool:
    """Whether a search after GST follows the search with this result."""
    has_resources = not before.stopped or isinstance(before.stopped, OutOfStates)
    return bool(model.after_gst) and has_resources and not before.violation


def search_after_gst(
    before: Result,
    model: Model,
    gst_states: Iterable[GlobalState],
    trace_to: Callable[[GlobalState], Trace],
    options: Options,
    *,
    reduce: bool,
) -> Result:
    """Run the search after GST from ``gst_states``, and merge the results of the two searches.

    ``before`` is the result of the first search, and ``trace_to`` returns a trace to a state of
    that search. The limit on states applies to each search separately; the others apply to both
    searches together. If the first search did not end, the second can only add a violation.
    """
    assert model.after_gst
    if options.on_progress:
        options.on_progress(Progress("after GST"))
    if not initial_budgets(model.after_gst).left <= initial_budgets(model).left:
        raise ModelError(
            f"model {model.name!r}: the budgets of faults, losses and requests continue at GST, so "
            "after_gst() cannot change them. Give after_gst() the same limits as before GST, or "
            "leave the limits out"
        )
    if before.stopped and options.max_states:
        gst_states = islice(gst_states, max(options.max_states // STATES_PER_START, 1))
    search = BreadthFirstSearch(model.after_gst, gst_states, reduce=reduce)
    search.start_time -= before.seconds
    search.visit_all(options)
    if not (search.parents or search.stopped or before.stopped):
        raise ModelError(
            f"model {model.name!r}: no reachable state has an empty network, so GST never occurs; "
            "remove empty_at_gst=True"
        )

    def with_prefix(suffix: Trace) -> Trace:
        """Prepend the steps before GST to a trace of the second search."""
        return across_gst(model, trace_to(suffix.initial), suffix)

    phase = Phase.AFTER_GST if search.stopped else Phase.GRAPH
    after = search.result()
    violation = after.violation
    liveness = after.liveness
    if not before.stopped:
        _require_known_timers(search)
    elif violation:
        liveness = without_verdicts(model.after_gst)
    else:
        stopped = INTERRUPTED if after.stopped == INTERRUPTED else before.stopped
        return replace(before, stopped=stopped, seconds=after.seconds)
    if violation:
        violation = replace(violation, trace=with_prefix(violation.trace))
    if liveness and liveness.exit is not None:
        liveness = replace(liveness, exit=with_prefix(liveness.exit))
    if liveness and before.liveness:
        liveness = replace(
            liveness,
            properties=before.liveness.properties | liveness.properties,
            exit=liveness.exit if before.liveness.exit is None else before.liveness.exit,
            timers=before.liveness.timers | liveness.timers,
        )
    liveness = liveness or before.liveness
    examples = before.examples | after.examples
    return replace(
        before,
        verdict=verdict_of(violation, after.stopped, examples, liveness),
        violation=violation,
        liveness=liveness,
        stopped=after.stopped,
        phase=phase,
        examples=examples,
        max_multiplicity=(after if after.stopped else before).max_multiplicity,
        levels=after.levels,
        states_after_gst=after.states,
        seconds=after.seconds,
    )


def _require_known_timers(search: BreadthFirstSearch) -> None:
    """Raise ModelError if the name of an election timer matches nothing."""
    model = search.model
    if not model.election_timers:
        return
    error = unknown_timer(model, timer_names(model, search.parents))
    if error and (search.violations or search.part_violation):  # it may occur in a later state
        limit = len(search.parents) + LOOKAHEAD
        search = BreadthFirstSearch(replace(model, properties=()), search.parents)
        search.visit_all(ResourceLimits(max_states=limit))
        error = unknown_timer(model, timer_names(model, search.parents))
    if error and not (search.stopped or search.violations):
        raise ModelError(f"model {model.name!r}: {error}")


def timer_names(model: Model, states: Iterable[GlobalState]) -> set[str]:
    """Return the names of the timers that nodes set in ``states``.

    An enum's other members count too, since they may be unused at small bounds.
    """
    known = set[str]()
    for local in {local for state in states for local in state.locals}:
        timers = {event.timer for event in local_events(model, local) if isinstance(event, Fire)}
        for timer in timers - {ClockTimer.TICK}:
            if isinstance(timer, Enum):
                known.update(map(kind_name, type(timer)))
            else:
                known.add(kind_name(timer))
    return known


def unknown_timer(model: Model, known: set[str]) -> str | None:
    """Describe an election timer whose name is not ``known``."""
    if unknown := [name for name in model.election_timers if name not in known]:
        others = f"; choose from {', '.join(sorted(known))}" if known else ": remove it"
        return f"election_timers= names {unknown[0]!r}, which no node sets after GST{others}"
    return None

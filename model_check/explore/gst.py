"""The search after GST: a second search that starts from every state that the first one reached."""

from collections.abc import Callable, Iterable
from dataclasses import replace

from paxiom.model_check.explore.breadth_first import BreadthFirstSearch
from paxiom.model_check.explore.result import Result, Verdict
from paxiom.model_check.model.model import Model, ModelError
from paxiom.model_check.semantics.global_state import GlobalState, reconnected
from paxiom.model_check.semantics.trace import Trace, replay_steps

WORST_FIRST = (
    Verdict.VIOLATED,
    Verdict.INCOMPLETE,
    Verdict.INCONCLUSIVE,
    Verdict.UNREACHED,
    Verdict.HOLDS,
)


def search_after_gst(
    before: Result,
    model: Model,
    gst_states: Iterable[GlobalState],
    trace_to: Callable[[GlobalState], Trace],
    max_states: int | None,
    max_seconds: float | None,
    max_memory: int | None = None,
) -> Result:
    """Run the search after GST from ``gst_states``, and merge the results of the two searches.

    ``before`` is the result of the first search, and ``trace_to`` returns a trace to a state of
    that search. ``max_states`` applies to each search separately; the other limits apply to both
    searches together.
    """
    assert model.after_gst
    search = BreadthFirstSearch(model.after_gst, gst_states)
    search.start_time -= before.seconds
    search.visit_all(max_states, max_seconds, max_memory)
    if not (search.parents or search.stopped):
        raise ModelError(
            f"model {model.name!r}: no reachable state has an empty network, so GST never occurs; "
            "remove empty_at_gst=True"
        )

    def with_prefix(suffix: Trace) -> Trace:
        """Prepend the steps before GST to a trace of the second search."""
        prefix = trace_to(suffix.initial)
        steps = replay_steps(model.reconnected, reconnected(model, prefix.end), suffix.steps)
        cycle_start = None if suffix.cycle_start is None else len(prefix) + suffix.cycle_start
        return replace(
            prefix, steps=(*prefix.steps, *steps), cycle_start=cycle_start, gst=len(prefix)
        )

    after = search.result(deadlock=False)
    violation, liveness = after.violation, after.liveness
    if violation:
        violation = replace(violation, trace=with_prefix(violation.trace))
    if liveness and liveness.exit:
        liveness = replace(liveness, exit=with_prefix(liveness.exit))
    if liveness and before.liveness:
        liveness = replace(
            liveness,
            properties=before.liveness.properties | liveness.properties,
            exit=before.liveness.exit or liveness.exit,
            timers=before.liveness.timers | liveness.timers,
        )
    return replace(
        before,
        verdict=min(before.verdict, after.verdict, key=WORST_FIRST.index),
        violation=violation,
        liveness=liveness or before.liveness,
        stopped=after.stopped,
        examples=before.examples | after.examples,
        max_multiplicity=(after if after.stopped else before).max_multiplicity,
        states_after_gst=after.states,
        seconds=after.seconds,
    )

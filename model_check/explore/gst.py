"""What a model does once its network is calm: a second search, from every state of the first."""

from collections.abc import Callable, Iterable
from dataclasses import replace

from paxiom.model_check.explore.breadth_first import BreadthFirstSearch
from paxiom.model_check.explore.result import Result, Verdict
from paxiom.model_check.model.model import Model, ModelError
from paxiom.model_check.semantics.global_state import GlobalState, reconnected
from paxiom.model_check.semantics.trace import Trace, retaken

WORST_FIRST = (
    Verdict.VIOLATED,
    Verdict.INCOMPLETE,
    Verdict.INCONCLUSIVE,
    Verdict.UNREACHED,
    Verdict.HOLDS,
)


def continued(
    before: Result,
    model: Model,
    reached: Iterable[GlobalState],
    run_to: Callable[[GlobalState], Trace],
    max_states: int | None,
    max_seconds: float | None,
    max_memory: int | None = None,
) -> Result:
    """Search after GST, from all states that the search ``before`` it has ``reached``.

    ``run_to`` returns a trace to one of them. ``max_states`` limits each search, the other limits
    both together.
    """
    assert model.after_gst
    search = BreadthFirstSearch(model.after_gst, reached)
    search.began -= before.seconds
    search.visit_all(max_states, max_seconds, max_memory)
    if not (search.parents or search.stopped):
        raise ModelError(
            f"model {model.name!r}: a message is in flight in every state, so GST never occurs: "
            "remove empty_at_gst=True"
        )

    def whole(run: Trace) -> Trace:
        """Return the same run from the initial state on."""
        way = run_to(run.initial)
        steps = retaken(model.reconnected, reconnected(model, way.end), run.steps)
        loop = None if run.cycle_start is None else len(way) + run.cycle_start
        return replace(way, steps=(*way.steps, *steps), cycle_start=loop, gst=len(way))

    after = search.result(deadlock=False)
    violation, runs = after.violation, after.liveness
    if violation:
        violation = replace(violation, trace=whole(violation.trace))
    if runs and runs.exit:
        runs = replace(runs, exit=whole(runs.exit))
    if runs and before.liveness:
        owed = before.liveness.properties | runs.properties
        runs = replace(runs, properties=owed, exit=before.liveness.exit or runs.exit)
    return replace(
        before,
        verdict=min(before.verdict, after.verdict, key=WORST_FIRST.index),
        violation=violation,
        liveness=runs or before.liveness,
        stopped=after.stopped,
        examples=before.examples | after.examples,
        copies=after.copies if after.stopped else before.copies,
        states_after_gst=after.states,
        seconds=after.seconds,
    )

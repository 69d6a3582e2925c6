"""Runs an exhaustive search according to its plan."""

from dataclasses import replace
from typing import Any

from paxiom.model_check.explore.checkpoints import against_covering
from paxiom.model_check.explore.clock import now
from paxiom.model_check.explore.limits import OutOfStates
from paxiom.model_check.explore.liveness.parts import graph_properties
from paxiom.model_check.explore.plan import Explorer, Options, Plan, plan
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.reference import plain
from paxiom.model_check.explore.result import INTERRUPTED, Result
from paxiom.model_check.explore.transition_systems import batched, in_memory
from paxiom.model_check.explore.walks.fair import why_not_sampled
from paxiom.model_check.explore.walks.result import Walks
from paxiom.model_check.explore.walks.weighted import weighted_walks
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.packages import require

FAIR_RUNS = Walks(walks=20, depth=100, seed=0)
FAIR_RUN_SHARE = 0.25  # the most that those runs may take of a time limit
FEW_STATES = 2_000  # a search in Python with more states counts as large


def search(model: Model, **options: Any) -> Result:
    """Search every reachable state, with the fields of :class:`.plan.Options`.

    A breadth-first search of a wide graph closes no cycle for a long time. A large check of
    liveness therefore makes a few fair runs first, which can only find a violation.
    """
    options["against_covering"] = against_covering(Options(**options))
    given = Options(**options)
    chosen = plan(model, given)
    if chosen.explorer is Explorer.ENGINE and given.ray is not None:
        _require_cluster(given.ray)
    if chosen.notice and given.on_progress:
        given.on_progress(Progress("starting", notice=chosen.notice))
    start_time = now()
    wants_fair_runs = _wants_fair_runs(model, given)
    if chosen.plain_first and plain.MAX_WORK:
        if (result := plain.explore(model, **options)) is not None:
            plain_plan = plan(model, given, Explorer.PLAIN)
            return replace(result, plan=replace(plain_plan, notice=chosen.notice))
    elif wants_fair_runs and chosen.explorer in (Explorer.IN_MEMORY, Explorer.REFERENCE):
        state_limit = min(given.max_states or FEW_STATES, FEW_STATES)
        result = _follow(chosen, model, options | {"max_states": state_limit})
        if state_limit == given.max_states or not isinstance(result.stopped, OutOfStates):
            return replace(result, plan=chosen)
    if wants_fair_runs and (result := _run_fairly(model, given)) is not None:
        return result
    result = _follow(chosen, model, options | {"seconds_spent": now() - start_time})
    return replace(result, plan=result.plan or chosen)


def _require_cluster(address: str) -> None:
    """Raise UserError now if a cluster that may be needed much later cannot be used."""
    require("ray", "--ray")
    from paxiom.model_check.explore.distributed import ray_cluster  # noqa: PLC0415 - an extra

    ray_cluster.require_reachable(address)


def _wants_fair_runs(model: Model, options: Options) -> bool:
    has_cycles = model.after_gst or graph_properties(model)
    is_declined = options.shortest or options.reference or options.resume
    may_try_first = options.plain_first and plain.MAX_WORK
    return bool(has_cycles and may_try_first and not (is_declined or why_not_sampled(model)))


def _run_fairly(model: Model, options: Options) -> Result | None:
    """Return the result of a few fair runs, if they found a violation or were interrupted."""
    seconds = options.max_seconds and FAIR_RUN_SHARE * options.max_seconds
    limits = replace(FAIR_RUNS, max_seconds=seconds, max_memory=options.max_memory)
    result = weighted_walks(model, limits, options.on_progress)
    return result if result.violation or result.stopped == INTERRUPTED else None


def _follow(chosen: Plan, model: Model, options: dict[str, Any]) -> Result:
    if chosen.explorer is Explorer.REFERENCE:
        options.setdefault("reduce", True)
        return reference.explore(model, **options)
    if chosen.explorer is Explorer.BATCHED:
        return batched.explore(model, **options)
    if chosen.explorer is Explorer.IN_MEMORY:
        return in_memory.explore(model, **options)
    if chosen.explorer is Explorer.RAY:
        require("ray", "--ray")
        from paxiom.model_check.explore.distributed import on_ray  # noqa: PLC0415 - an extra

        return on_ray.explore(model, options.pop("ray") or None, **options)
    return _run_engine(model, options)


def _run_engine(model: Model, options: dict[str, Any]) -> Result:
    """Search on this machine. If that search asks for a cluster, continue there."""
    from paxiom.model_check.explore import engine  # noqa: PLC0415 - Numba takes a second to import

    given = Options(**options)
    start_time = now() - given.seconds_spent
    try:
        return engine.explore(model, **options)
    except engine.NotCoveredError as reason:
        options = options | {
            "against_covering": str(reason),
            "seconds_spent": now() - start_time,
            "resume": given.checkpoint or given.resume,
        }
    return _follow(plan(model, Options(**options)), model, options)

"""Runs an exhaustive search according to its plan."""

from dataclasses import replace
from typing import Any

from paxiom.model_check.explore.clock import now
from paxiom.model_check.explore.plan import Explorer, Options, Plan, plan
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.reference import direct, plain
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.packages import require


def search(model: Model, **options: Any) -> Result:
    """Search every reachable state, with the fields of :class:`.plan.Options`."""
    chosen = plan(model, Options(**options))
    result = _follow(chosen, model, options)
    return replace(result, plan=result.plan or chosen)


def _follow(chosen: Plan, model: Model, options: dict[str, Any]) -> Result:
    if chosen.explorer is Explorer.REFERENCE:
        if on_progress := options.get("on_progress"):
            on_progress(Progress("reference"))
        options.setdefault("reduce", True)
        return reference.explore(model, **options)
    if chosen.explorer is Explorer.DIRECT:
        return direct.explore(model, **options)
    if chosen.explorer is Explorer.RAY:
        require("ray", "--ray")
        from paxiom.model_check.explore.distributed import on_ray  # noqa: PLC0415 - an extra

        return on_ray.explore(model, options.pop("ray") or None, **options)
    if chosen.plain_first and plain.MAX_WORK:
        start_time = now()
        if (result := plain.explore(model, **options)) is not None:
            return replace(result, plan=plan(model, Options(**options), Explorer.PLAIN))
        options["seconds_spent"] = now() - start_time
    from paxiom.model_check.explore import engine  # noqa: PLC0415 - Numba takes a second to import

    return engine.explore(model, **options)

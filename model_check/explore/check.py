"""Chooses the explorer for an exhaustive search."""

from pathlib import Path
from typing import Any

from paxiom.impl.transition_system import TransitionSystem
from paxiom.model_check.explore.clock import now
from paxiom.model_check.explore.distributed.loading import require_ray
from paxiom.model_check.explore.progress import Progress, ProgressCallback
from paxiom.model_check.explore.reference import direct, plain
from paxiom.model_check.explore.reference import explorer as reference_explorer
from paxiom.model_check.explore.reference.breadth_first import default_max_memory
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.model import Model


def search(
    model: Model,
    *,
    symmetry: bool = True,
    reduce: bool = True,
    shortest: bool = False,
    reference: bool = False,
    plain_first: bool = True,
    workers: int | None = None,
    checkpoint: Path | str | None = None,
    checkpoint_seconds: float = 60.0,
    resume: Path | str | None = None,
    ray: str | None = None,
    on_progress: ProgressCallback | None = None,
    **options: Any,
) -> Result:
    """Search every reachable state; :func:`paxiom.check` describes the arguments.

    ``options`` are the limits, which every explorer has.

    A model with unbounded rounds always gets the reference explorer. A transition system is
    searched by calling its actions directly, unless the search uses symmetry, checkpoints or Ray.
    Any other model gets the engine, unless ``plain_first`` is true and :mod:`.plain` finishes it.
    """
    if reference or model.rounds:
        if checkpoint or resume:
            raise UserError(f"{model.name} uses the reference explorer, which has no checkpoints")
        if ray is not None:
            raise UserError(f"{model.name} uses the reference explorer, which does not run on Ray")
        if on_progress:
            on_progress(Progress("reference"))
        return reference_explorer.explore(model, reduce=reduce and not reference, **options)
    needs_engine = checkpoint or resume or ray is not None
    needs_full_graph = model.temporal_properties or model.after_gst
    is_symmetric = symmetry and bool(model.symmetry) and not needs_full_graph
    if isinstance(model.protocol, TransitionSystem) and not (needs_engine or is_symmetric):
        return direct.explore(model, on_progress=on_progress, **options)
    if plain_first and plain.MAX_WORK and not needs_engine:
        start_time = now()
        options["max_memory"] = options.get("max_memory") or default_max_memory()
        result = plain.explore(
            model, symmetry=is_symmetric, reduce=reduce, on_progress=on_progress, **options
        )
        if result is not None:
            return result
        options["seconds_spent"] = now() - start_time
    options |= {
        "symmetry": symmetry,
        "reduce": reduce,
        "shortest": shortest,
        "workers": workers,
        "checkpoint": Path(checkpoint) if checkpoint else None,
        "checkpoint_seconds": checkpoint_seconds,
        "resume": Path(resume) if resume else None,
        "on_progress": on_progress,
    }
    if ray is not None:
        require_ray()
        from paxiom.model_check.explore.distributed import on_ray  # noqa: PLC0415 - an extra

        return on_ray.explore(model, ray or None, **options)
    from paxiom.model_check.explore import engine  # noqa: PLC0415 - Numba takes a second to import

    return engine.explore(model, **options)

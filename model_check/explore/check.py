"""The entry point of exhaustive model checking, which chooses the explorer for a model."""

import sys
from collections.abc import Callable
from numbers import Real
from pathlib import Path
from typing import Any

from paxiom.model_check.explore import reference as reference_explorer
from paxiom.model_check.explore.progress import SearchProgress
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.model import Model, UserError


def check(
    model: Model,
    *,
    symmetry: bool = True,
    reduce: bool = True,
    reference: bool = False,
    workers: int | None = None,
    max_states: int | None = None,
    max_seconds: float | None = None,
    max_memory: int | None = None,
    deadlock: bool = False,
    checkpoint: Path | str | None = None,
    checkpoint_seconds: float = 60.0,
    resume: Path | str | None = None,
    ray: str | None = None,
    on_progress: Callable[[SearchProgress], None] | None = None,
) -> Result:
    """Check the properties of ``model`` in every reachable state, by breadth-first search.

    A model with :class:`~paxiom.UnboundedRounds` is always checked by the reference explorer, which
    is single-threaded and applies no reduction. By default, all other models use the compiled
    engine.

    Args:
        model: The model to check.
        symmetry: Use symmetry reduction, if the model declares a symmetry.
        reduce: Use partial-order reduction where it is sound. The verdict and the length of a
            counterexample stay the same.
        reference: Use the reference explorer, which is plain Python and much slower.
        workers: The number of threads; by default, one per core. It does not affect the result.
        max_states: Stop after about this many distinct states.
        max_seconds: Stop after this many seconds.
        max_memory: A limit on resident memory, in bytes. The engine first spills states to disk,
            and stops if that is not enough. The engine's default limit is 90% of physical memory.
        deadlock: Also return a shortest trace to a deadlock, if there is one. A deadlock is not a
            violation, unless it violates an :func:`~paxiom.at_terminal_states` property.
        checkpoint: A directory in which to save the search periodically.
        checkpoint_seconds: The interval between checkpoints, in seconds.
        resume: The directory of a checkpoint to resume from.
        ray: The address of a Ray cluster to distribute the search over; "" starts a local one.
        on_progress: A callback for progress reports. The engine calls it a few times per second.

    Returns:
        The result, which is truthy only if the verdict is HOLDS. A search that stops at a limit is
        INCOMPLETE.

    Raises:
        ModelError: If the model is invalid, for example because a handler is impure.
        UserError: If an option is invalid or unsupported, or a checkpoint is unusable.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import paxos
        >>> check(paxos(nodes=2, ballots=1)).verdict.name
        'HOLDS'

    """
    options: dict[str, Any] = {
        "max_states": max_states,
        "max_seconds": max_seconds,
        "max_memory": max_memory,
        "deadlock": deadlock,
    }
    for name in ("max_states", "max_seconds", "max_memory"):
        if not isinstance(options[name], Real | None):
            raise UserError(f"{name} must be a number or None, not {options[name]!r}")
    if reference or model.rounds:
        if checkpoint or resume:
            raise UserError(f"{model.name} uses the reference explorer, which has no checkpoints")
        if ray is not None:
            raise UserError(f"{model.name} uses the reference explorer, which does not run on Ray")
        if on_progress:
            on_progress(SearchProgress("reference"))
        return reference_explorer.explore(model, **options)
    options |= {
        "symmetry": symmetry,
        "reduce": reduce,
        "workers": workers,
        "checkpoint": Path(checkpoint) if checkpoint else None,
        "checkpoint_seconds": checkpoint_seconds,
        "resume": Path(resume) if resume else None,
        "on_progress": on_progress,
    }
    if ray is not None:
        return _check_on_ray(model, ray, options)
    from paxiom.model_check.explore import engine  # noqa: PLC0415 - Numba takes a second to import

    return engine.explore(model, **options)


def _check_on_ray(model: Model, address: str, options: dict[str, Any]) -> Result:
    try:
        from paxiom.model_check.explore.distributed import on_ray  # noqa: PLC0415 - Ray is optional
    except ModuleNotFoundError as error:
        if error.name != "ray":
            raise
        raise UserError(f"--ray needs Ray: {sys.executable} -m pip install ray") from None
    return on_ray.explore(model, address or None, **options)

"""The entry point of exhaustive model checking, which chooses the explorer for a model."""

from collections.abc import Callable
from functools import partial
from numbers import Real
from pathlib import Path
from typing import Any

from paxiom.impl.transition_system import TransitionSystem
from paxiom.model_check.explore import direct
from paxiom.model_check.explore import reference as reference_explorer
from paxiom.model_check.explore.distributed.loading import require_ray
from paxiom.model_check.explore.progress import SearchProgress
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.ranges import ModelFunction, Space


def check(
    model: Model | ModelFunction,
    *,
    sweep: bool = False,
    symmetry: bool = True,
    reduce: bool = True,
    shortest: bool = False,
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
    is single-threaded and applies no reduction. A :class:`~paxiom.TransitionSystem` is searched
    by calling its actions directly, on one thread, unless the check uses symmetry, checkpoints or
    Ray. By default, all other models use the compiled engine.

    Args:
        model: The model to check. For a sweep, a model function whose parameters have ranges: see
            :class:`~paxiom.Vary`.
        sweep: Spend ``max_seconds`` (by default 60) of CPU time in each of ``workers`` processes on
            exhaustive searches and random walks of many configurations. The result is a
            :class:`~paxiom.SweepResult`, whose best verdict is PASSED.
        symmetry: Use symmetry reduction, if the model declares a symmetry.
        reduce: Use state-space reduction where it is sound: partial-order reduction and, once the
            search grows large, the covering search. The verdict stays the same.
        shortest: Do not use the covering search, whose counterexamples may not be shortest.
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
        The result, which is truthy only if the verdict is HOLDS or PASSED. A search that stops at a
        limit is INCOMPLETE.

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
    if sweep:
        from paxiom.model_check.explore.sweep.sweep import Sweep  # noqa: PLC0415 - imports Numba

        reject_in_sweep(deadlock=deadlock, checkpoint=checkpoint, resume=resume)
        search = partial(
            check,
            symmetry=symmetry,
            reduce=reduce,
            shortest=shortest,
            reference=reference,
            max_states=max_states,
        )
        return Sweep(
            Space(model),
            search,
            max_seconds=max_seconds,
            max_memory=max_memory,
            on_progress=on_progress,
        ).run(workers=workers, ray=ray)
    if not isinstance(model, Model):
        raise UserError(f"check takes a Model, or a model function with sweep=True, not {model!r}")
    if reference or model.rounds:
        if checkpoint or resume:
            raise UserError(f"{model.name} uses the reference explorer, which has no checkpoints")
        if ray is not None:
            raise UserError(f"{model.name} uses the reference explorer, which does not run on Ray")
        if on_progress:
            on_progress(SearchProgress("reference"))
        return reference_explorer.explore(model, reduce=reduce and not reference, **options)
    needs_engine = checkpoint or resume or ray is not None
    is_symmetric = symmetry and model.symmetry and not model.temporal_properties
    if isinstance(model.protocol, TransitionSystem) and not (needs_engine or is_symmetric):
        return direct.explore(model, on_progress=on_progress, **options)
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


def reject_in_sweep(**options: object) -> None:
    """Raise UserError if any of these options, which concern a single search, is set."""
    for name in filter(options.get, options):
        raise UserError(f"a sweep runs many searches, so it does not support --{name}")

"""The entry point of invariant inference."""

from collections.abc import Callable

from paxiom.proofs.inference.result import Inference, InferenceProgress
from paxiom.spec.logic.system import System

DEFAULT_SECONDS = 120.0


def infer(
    system: System,
    *,
    seconds: float | None = DEFAULT_SECONDS,
    seed: int = 0,
    on_progress: Callable[[InferenceProgress], None] | None = None,
) -> Inference:
    """Search for lemmas that make a spec's safety properties and invariants inductive."""
    raise NotImplementedError

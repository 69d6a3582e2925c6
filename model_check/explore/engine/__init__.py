"""Exhaustive search of plain Python handlers at native speed."""

from paxiom.model_check.base.packages import require

require(
    "numba",
    "the engine, which runs large checks, sweeps and random walks,",
    "make a single, slower check with --reference (in Python, reference=True)",
)

from paxiom.model_check.explore.engine.explorer import explore  # noqa: E402 - it imports Numba
from paxiom.model_check.explore.engine.handover import NotCoveredError  # noqa: E402 - as above

__all__ = ["NotCoveredError", "explore"]

"""Exhaustive search of plain Python handlers at native speed."""

from paxiom.model_check.model.packages import require

require("numba", "the engine", "check without it, slowly: paxiom check --reference")

from paxiom.model_check.explore.engine.explorer import explore  # noqa: E402 - it imports Numba

__all__ = ["explore"]

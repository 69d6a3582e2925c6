"""Environments with a single fault, one for each non-Byzantine kind."""

from typing import Any

from paxiom.model_check.model.environment import BYZANTINE, FAULTS, Faults


def faults_of(kind: str, limit: int) -> Faults:
    """Allow ``limit`` faults of the kind with this field name."""
    limits: dict[str, Any] = {kind: limit}
    return Faults(**limits)


NONE_OR_ONE = [
    Faults(),
    *(faults_of(fault.plural, 1) for fault in FAULTS if fault != BYZANTINE),
]

"""Environments with a single fault, one for each non-Byzantine kind."""

from paxiom.model_check.model.model import BYZANTINE, FAULTS, Faults

NONE_OR_ONE = [
    Faults(),
    *(Faults(**{fault.plural: 1}) for fault in FAULTS if fault != BYZANTINE),
]

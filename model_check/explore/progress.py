"""Progress reports of a running search or simulation."""

from collections.abc import Callable
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class SearchProgress:
    """A progress report. A search counts states; a simulation counts walks and steps."""

    phase: str  # such as "compiling", "exploring", "walking" or "sweeping"
    states: int = 0
    depth: int = 0
    frontier: int = 0  # the number of states on the level being explored
    walks: int = 0
    steps: int = 0
    memory: int = 0  # resident memory, in bytes
    exhausted: int = 0  # the configurations that a sweep has exhausted
    sampled: int = 0  # the configurations that a sweep has only sampled


ProgressCallback = Callable[[SearchProgress], None]
# Given the name of a spec and a description of what is counted, returns a function to which the
# count is reported.
CounterFactory = Callable[[str, str], Callable[[int], None]]

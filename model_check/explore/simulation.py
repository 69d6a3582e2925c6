"""The result of a simulation: random walks through a model."""

from dataclasses import dataclass

from paxiom.model_check.explore.result import Result


@dataclass(frozen=True, kw_only=True, repr=False)
class RandomWalkResult(Result):
    """The result of a simulation.

    The verdict is PASSED, INCOMPLETE or VIOLATED, never HOLDS, and a counterexample need not have
    minimal length. ``states`` is the number of distinct states seen; it is counted by 64-bit
    fingerprint if ``exact``, and estimated from a sample otherwise. ``transitions`` counts all
    steps taken, ``depth`` is the length of the longest walk, and ``pruned`` counts the steps that
    each bound pruned.
    """

    walks: int  # the number of completed walks
    limit: int  # the maximum length of a walk
    seed: int
    fault_one_in: int  # the factor by which faults, losses and stuttering steps were less likely
    terminal_walks: int  # the number of walks that ended in a state with no enabled step
    exact: bool

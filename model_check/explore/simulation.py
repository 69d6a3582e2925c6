"""The result of random walks through a model, which never says that it holds."""

from dataclasses import dataclass

from paxiom.model_check.explore.result import Result


@dataclass(frozen=True, kw_only=True, repr=False)
class SimulationResult(Result):
    """The outcome of a simulation.

    Its verdict is PASSED, INCOMPLETE, or VIOLATED with a trace that need not be a shortest one.
    ``states`` is the number of distinct states seen: ``exact``, as far as 64-bit fingerprints
    tell states apart, or else estimated from a sample. ``transitions`` counts all steps taken,
    ``depth`` those of the longest walk, ``pruned`` how often a walker was at a bound's edge.
    """

    walks: int  # that have come to an end
    limit: int  # of the steps of one walk
    seed: int
    rarity: int  # how many times rarer faults, losses and steps that change nothing were
    stuck: int  # walks that ended where no step was possible
    exact: bool

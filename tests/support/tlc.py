"""What TLC reports, and our results in its terms."""

from dataclasses import dataclass

from paxiom.model_check.explore.result import Result


@dataclass(frozen=True, slots=True)
class Counts:
    """What TLC reports of a complete search.

    ``generated`` counts the initial state, every step, and the steps out of bounds; ``depth``
    the states of the longest shortest path.
    """

    distinct: int
    generated: int
    depth: int


def as_tlc_counts(result: Result) -> Counts:
    """TLC counts the initial state, steps out of bounds, and states of a path, not its steps."""
    generated = 1 + result.transitions + sum(result.pruned.values())
    return Counts(result.states, generated, result.depth + 1)

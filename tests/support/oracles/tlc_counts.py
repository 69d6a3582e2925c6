"""TLC's statistics, and the conversion of our results to them."""

from dataclasses import dataclass

from paxiom.model_check.explore.result import Result


@dataclass(frozen=True, slots=True)
class Counts:
    """TLC's statistics for a complete search.

    ``generated`` counts the initial state and every step, including those that leave the bounds.
    ``depth`` counts the states of the longest shortest path.
    """

    distinct: int
    generated: int
    depth: int


def as_tlc_counts(result: Result) -> Counts:
    """TLC counts the initial state, steps out of bounds, and states of a path, not its steps."""
    generated = 1 + result.transitions + sum(result.pruned.values())
    return Counts(result.states, generated, result.depth + 1)

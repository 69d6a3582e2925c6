"""The covering search."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass

from paxiom.model_check.explore.engine.covering.path import CoveringPath
from paxiom.model_check.explore.engine.tables.steps import Tables
from paxiom.model_check.explore.progress import SearchProgress
from paxiom.model_check.explore.symmetry import Symmetry
from paxiom.model_check.model.model import Model

Combination = tuple[tuple[Hashable, ...], Hashable]  # each node's observation, and the history


@dataclass(frozen=True, slots=True, kw_only=True)
class Covering:
    """The result of a covering search. It is exhaustive unless one of the first three is set."""

    path: CoveringPath | None  # leads to a violation
    stopped: str | None  # what ``must_stop`` returned
    gave_up: str | None  # why another search must decide
    states: int
    transitions: int
    depth: int
    passes: int
    components: int
    max_multiplicity: int
    examples: dict[str, bool]  # whether each ``@reachable`` property is satisfied
    actions: dict[str, int]  # positive for each action that is enabled somewhere
    pruned: dict[str, int]  # positive for each bound that has pruned a step
    tables: Tables  # has the counts of handler calls, evaluations and local states


def cover(
    model: Model,
    symmetry: Symmetry | None,
    must_stop: Callable[[SearchProgress], str | None] = lambda _: None,
    *,
    combinations: set[Combination] | None = None,
) -> Covering:
    """Check the safety and ``@reachable`` properties of ``model`` by a covering search.

    The caller must rule out a capacity, rounds, GST, temporal properties, properties of messages
    and action properties of all nodes. ``must_stop`` is called often; it may return a reason to
    stop. If ``combinations`` is given, an exhaustive search adds all reachable ones to it,
    including their images under ``symmetry``.
    """
    raise NotImplementedError

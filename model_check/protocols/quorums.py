"""Quorum systems, built from a model's arguments and converted to relations of a spec."""

from itertools import combinations

from paxiom.impl.names import NodeId
from paxiom.impl.quorum import QuorumPair, QuorumSystem, Threshold, majorities, row_and_column
from paxiom.model_check.base.errors import ModelError, require_counts

# Twelve nodes already have 4,096 subsets, and every pair of quorums is checked for intersection.
MAX_NODES = 12

Quorums = tuple[frozenset[NodeId], ...]


def phases(
    names: tuple[NodeId, ...], phase1: int | None, phase2: int | None, grid_rows: int | None
) -> QuorumPair:
    """Return the quorums of both phases: majorities, or the rows and columns of a grid.

    If ``phase1`` or ``phase2`` is given, the quorums of that phase are instead the sets of at least
    that many nodes. This function does not check that the quorums intersect.
    """
    default = majorities(names)
    if grid_rows is not None:
        if grid_rows < 1 or len(names) % grid_rows:
            noun = "node" if len(names) == 1 else "nodes"
            raise ModelError(f"{len(names)} {noun} cannot form a grid of {grid_rows} rows")
        width = len(names) // grid_rows
        default = row_and_column(
            tuple(names[start : start + width] for start in range(0, len(names), width))
        )
    return QuorumPair(
        default.first if phase1 is None else Threshold(names, phase1),
        default.second if phase2 is None else Threshold(names, phase2),
        default.shared,
    )


def quorums(nodes: tuple[NodeId, ...], system: QuorumSystem) -> Quorums:
    """Return all quorums of a system, not only the minimal ones."""
    require_counts("refinement, which enumerates sets of nodes", 1, MAX_NODES, nodes=len(nodes))
    sets = (
        frozenset(subset) for size in range(len(nodes) + 1) for subset in combinations(nodes, size)
    )
    return tuple(candidate for candidate in sets if system.is_quorum(candidate))


def members(all_quorums: Quorums) -> set[tuple[NodeId, frozenset[NodeId]]]:
    """Return the membership relation, as pairs of a node and a quorum."""
    return {(node, quorum) for quorum in all_quorums for node in quorum}

"""Compare quorum systems by their intersection properties and their fault tolerance.

All figures come from enumerating every set of nodes, not from formulas.
"""

from collections.abc import Callable, Mapping

from msgspec import Struct

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.quorum import (
    QuorumPair,
    byzantine,
    flexible,
    grid_protocol,
    majorities,
    row_and_column,
    tolerates,
    weighted_majorities,
    with_witnesses,
)

Nodes = tuple[NodeId, ...]
MAX_NODES = 9  # with more nodes, enumerating all subsets is slow


def _grid(nodes: Nodes) -> tuple[Nodes, ...] | None:
    """Arrange the nodes in a grid that is as square as possible.

    Returns None if the number of nodes is 1 or a prime.
    """
    count = len(nodes)
    rows = max((n for n in range(2, count) if n * n <= count and not count % n), default=None)
    if rows is None:
        return None
    width = count // rows
    return tuple(nodes[start : start + width] for start in range(0, count, width))


SYSTEMS: Mapping[str, Callable[[Nodes], QuorumPair | None]] = {
    "majorities": majorities,
    "read one, write all": lambda nodes: flexible(nodes, 1, len(nodes)),
    "read all, write one": lambda nodes: flexible(nodes, len(nodes), 1),
    "read a majority r, write n-r+1": lambda nodes: flexible(
        nodes, len(nodes) // 2 + 1, (len(nodes) + 1) // 2
    ),
    "half, rounded up": lambda nodes: flexible(nodes, (len(nodes) + 1) // 2, (len(nodes) + 1) // 2),
    "majorities, one node weighs two": lambda nodes: weighted_majorities(
        tuple((node, 1 + (node == nodes[0])) for node in nodes)
    ),
    "majorities, one node is a witness": lambda nodes: (
        with_witnesses(nodes[:-1], nodes[-1:]) if len(nodes) > 1 else None
    ),
    "grid: read a row, write a column": lambda nodes: (
        row_and_column(grid) if (grid := _grid(nodes)) else None
    ),
    "grid: read a cover, write a cover and a column": lambda nodes: (
        grid_protocol(grid) if (grid := _grid(nodes)) else None
    ),
    "Byzantine": byzantine,
}


class QuorumRecord(Struct, frozen=True):
    """The fault tolerance and intersection of a quorum system at one cluster size."""

    read_tolerance: int  # the number of crashes that reads tolerate in the worst case
    write_tolerance: int
    counterexample: tuple[list[str], list[str]] | None  # quorums that fail to intersect


def quorum_systems(max_nodes: int) -> dict[str, list[QuorumRecord | None]]:
    """Describe each quorum system for 1 to ``max_nodes`` nodes.

    An entry is None if the system is undefined at that size.
    """
    return {
        name: [_record(make(node_ids(count))) for count in range(1, max_nodes + 1)]
        for name, make in SYSTEMS.items()
    }


def _record(pair: QuorumPair | None) -> QuorumRecord | None:
    if pair is None:
        return None
    counterexample = [sorted(map(str, quorum)) for quorum in pair.mismatch() or ()]
    return QuorumRecord(
        read_tolerance=tolerates(pair.first),
        write_tolerance=tolerates(pair.second),
        counterexample=(counterexample[0], counterexample[1]) if counterexample else None,
    )

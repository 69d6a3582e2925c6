"""Quorum systems: which quorums intersect, and how many crashes they tolerate.

    python examples/consensus/quorums.py

All figures come from enumerating every set of nodes, not from formulas. To check a protocol with
such quorums, see --phase1, --phase2 and --grid-rows in `paxiom check paxos -h`.
"""

from paxiom import NodeId, QuorumPair, flexible, majorities, node_ids
from paxiom.impl import quorum

SIZES = range(1, 10)
LEGEND = """
1/2: reads tolerate one crash, and writes two. x: some quorums do not intersect as required.
-: there is no such system. Byzantine quorums must share more than f of 3f+1 nodes.
Read quorums are checked only against write quorums, which suffices for the two phases of Paxos.
Raft's election quorums must also intersect each other.
"""


def grid(nodes: tuple[NodeId, ...]) -> tuple[tuple[NodeId, ...], ...]:
    """Return the rows of the squarest grid; none if the number of nodes is 1 or a prime."""
    n = len(nodes)
    width = next((w for w in range(2, n) if w * w >= n and n % w == 0), None)
    return tuple(nodes[start : start + width] for start in range(0, n, width)) if width else ()


def systems(n: int) -> dict[str, QuorumPair | None]:
    """Return the read and write quorums of each system with ``n`` nodes."""
    nodes = node_ids(n)
    rows = grid(nodes)
    half = (n + 1) // 2
    weights = tuple((node, 2 if node == nodes[0] else 1) for node in nodes)
    return {
        "majorities": majorities(nodes),
        "read one, write all": flexible(nodes, 1, n),
        "read all, write one": flexible(nodes, n, 1),
        "read a majority r, write n-r+1": flexible(nodes, n // 2 + 1, half),
        "half, rounded up": flexible(nodes, half, half),
        "majorities, one node weighs two": quorum.weighted_majorities(weights),
        "majorities, one node is a witness": (
            quorum.with_witnesses(nodes[:-1], nodes[-1:]) if n > 1 else None
        ),
        "grid: read a row, write a column": quorum.row_and_column(rows) if rows else None,
        "grid: read a cover, write it and a column": quorum.grid_protocol(rows) if rows else None,
        "Byzantine": quorum.byzantine(nodes),
    }


def tolerance(pair: QuorumPair | None) -> str:
    """Return an entry of the table."""
    if pair is None:
        return "-"
    if pair.mismatch():
        return "x"
    reads = quorum.tolerates(pair.first)
    writes = quorum.tolerates(pair.second)
    return f"{reads}" if reads == writes else f"{reads}/{writes}"


def main() -> None:
    """Print the table, and the smallest quorums of each system that fail to intersect."""
    columns = {n: systems(n) for n in SIZES}
    print(f"{'crashes tolerated, by number of nodes':42}", *(f"{n:>4}" for n in SIZES))
    for name in columns[1]:
        print(f"{name:42}", *(f"{tolerance(columns[n][name]):>4}" for n in SIZES))
    print(LEGEND)
    for name in columns[1]:
        for n in SIZES:
            if (pair := columns[n][name]) and (mismatch := pair.mismatch()):
                first, second = (", ".join(sorted(members)) for members in mismatch)
                print(f"{name}, {n} nodes: {{{first}}} and {{{second}}}.")
                break


if __name__ == "__main__":
    main()

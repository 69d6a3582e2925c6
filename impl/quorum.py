"""Quorum systems: the sets of nodes that may act for a cluster.

For information to pass from one quorum to another, they must intersect. The required intersection
depends on the fault model: one node under crash faults, f + 1 nodes under f Byzantine faults, and
one data node if there are witnesses. Majorities are one way to ensure that. Phases may also use
different quorum systems, as long as each quorum of one phase intersects each quorum of the other.

Sources: Thomas, "A majority consensus approach to concurrency control", TODS 1979; Gifford,
"Weighted voting for replicated data", SOSP 1979; Pâris, "Voting with witnesses", ICDCS 1986;
Cheung, Ammar and Ahamad, "The grid protocol", ICDE 1990; Malkhi and Reiter, "Byzantine quorum
systems", Distributed Computing 1998; Howard, Malkhi and Spiegelman, "Flexible Paxos", 2016.
"""

from collections.abc import Iterable
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from itertools import chain, combinations, product
from typing import Protocol

from paxiom.impl.names import NodeId

Nodes = tuple[NodeId, ...]


class QuorumSystem(Protocol):
    """Defines which sets of nodes are quorums; every superset of a quorum is a quorum."""

    @property
    def members(self) -> Nodes:
        """The nodes from which quorums are formed."""
        ...

    def is_quorum(self, nodes: AbstractSet[NodeId]) -> bool:
        """Return whether ``nodes`` contain a quorum."""
        ...


class QuorumError(ValueError):
    """Two quorums do not intersect as required."""


# --- systems ----------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Threshold:
    """Any ``size`` of the ``members`` are a quorum."""

    members: Nodes
    size: int

    def __post_init__(self) -> None:
        """Reject a size with which every set, or no set, would be a quorum."""
        if not 1 <= self.size <= len(self.members):
            count = len(self.members)
            noun = "node" if count == 1 else "nodes"
            raise ValueError(f"a quorum of {self.size} out of {count} {noun}: choose 1 to {count}")

    def is_quorum(self, nodes: AbstractSet[NodeId]) -> bool:
        """Return whether ``nodes`` contain at least ``size`` members."""
        return len(nodes & set(self.members)) >= self.size

    def __str__(self) -> str:
        return f"{self.size} of {_set(self.members)}"


@dataclass(frozen=True, slots=True)
class Weighted:
    """Members with a total weight of at least ``threshold`` are a quorum (Gifford 1979)."""

    weights: tuple[tuple[NodeId, int], ...]
    threshold: int

    def __post_init__(self) -> None:
        """Reject negative weights, and a threshold that every set, or no set, would reach."""
        total = sum(weight for _, weight in self.weights)
        if negative := [str(node) for node, weight in self.weights if weight < 0]:
            raise ValueError(f"{', '.join(negative)} has a negative weight")
        if not 1 <= self.threshold <= total:
            raise ValueError(
                f"a quorum of weight {self.threshold} out of {total}: choose 1 to {total}"
            )

    @property
    def members(self) -> Nodes:
        """The nodes with a weight, which may be 0."""
        return tuple(node for node, _ in self.weights)

    def is_quorum(self, nodes: AbstractSet[NodeId]) -> bool:
        """Return whether the weights of ``nodes`` reach the threshold."""
        return sum(weight for node, weight in self.weights if node in nodes) >= self.threshold


@dataclass(frozen=True, slots=True)
class FullLine:
    """A quorum is any complete line: a row or a column of a grid."""

    lines: tuple[Nodes, ...]

    @property
    def members(self) -> Nodes:
        """The nodes of all lines."""
        return tuple(chain.from_iterable(self.lines))

    def is_quorum(self, nodes: AbstractSet[NodeId]) -> bool:
        """Return whether ``nodes`` contain a complete line."""
        return any(nodes >= set(line) for line in self.lines)


@dataclass(frozen=True, slots=True)
class EachLine:
    """A quorum has a node from each line: from each row, or each column, of a grid."""

    lines: tuple[Nodes, ...]

    @property
    def members(self) -> Nodes:
        """The nodes of all lines."""
        return tuple(chain.from_iterable(self.lines))

    def is_quorum(self, nodes: AbstractSet[NodeId]) -> bool:
        """Return whether ``nodes`` contain a node of each line."""
        return all(nodes & set(line) for line in self.lines)


@dataclass(frozen=True, slots=True)
class Joint:
    """A joint quorum contains both a quorum of ``one`` and a quorum of ``other``."""

    one: QuorumSystem
    other: QuorumSystem

    @property
    def members(self) -> Nodes:
        """The members of both systems."""
        return tuple(dict.fromkeys((*self.one.members, *self.other.members)))

    def is_quorum(self, nodes: AbstractSet[NodeId]) -> bool:
        """Return whether ``nodes`` contain a quorum of both systems."""
        return self.one.is_quorum(nodes) and self.other.is_quorum(nodes)


def majority(members: Nodes) -> Threshold:
    """Return the majority quorum system over ``members`` (Thomas 1979)."""
    return Threshold(members, len(members) // 2 + 1)


# --- pairs of systems ---------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class QuorumPair:
    """Two quorum systems: the intersection of one quorum of each must be a quorum of ``shared``.

    Only :meth:`require_intersection` checks this, so that a model may use an unsafe pair.

    Attributes:
        first: The quorums of phase 1, or of reads.
        second: The quorums of phase 2, or of writes.
        shared: The intersection of a first and a second quorum must be a quorum of this system.
    """

    first: QuorumSystem
    second: QuorumSystem
    shared: QuorumSystem

    @property
    def members(self) -> Nodes:
        """The members of both systems."""
        return Joint(self.first, self.second).members

    def mismatch(self) -> tuple[frozenset[NodeId], frozenset[NodeId]] | None:
        """Return two minimal quorums that violate the intersection property, or None."""
        for ours, theirs in product(minimal_quorums(self.first), minimal_quorums(self.second)):
            if not self.shared.is_quorum(ours & theirs):
                return ours, theirs
        return None

    def require_intersection(self) -> None:
        """Raise QuorumError unless all quorums intersect as required."""
        if mismatch := self.mismatch():
            ours, theirs = mismatch
            common = f"only {_set(ours & theirs)}" if ours & theirs else "no node"
            raise QuorumError(
                f"the quorums {_set(ours)} and {_set(theirs)} share {common}, not {self.shared}"
            )

    def tolerates(self) -> int:
        """Return how many nodes may crash while a quorum of each system remains."""
        return min(tolerates(self.first), tolerates(self.second))


def majorities(members: Nodes) -> QuorumPair:
    """Return majorities for both phases (Thomas 1979)."""
    return QuorumPair(majority(members), majority(members), Threshold(members, 1))


def flexible(members: Nodes, first: int, second: int) -> QuorumPair:
    """Return flexible quorums, whose size differs between the two phases (Howard et al. 2016).

    They intersect if the sizes of phases 1 and 2, ``first + second``, exceed the number of members.
    That is enough for Paxos, where each ballot has one proposer. Raft's election quorums must also
    intersect each other.
    """
    return QuorumPair(Threshold(members, first), Threshold(members, second), Threshold(members, 1))


def row_and_column(rows: tuple[Nodes, ...]) -> QuorumPair:
    """Return grid quorums: any row for phase 1, any column for phase 2 (Howard et al. 2016)."""
    return QuorumPair(FullLine(rows), FullLine(columns(rows)), Threshold(_all(rows), 1))


def grid_protocol(rows: tuple[Nodes, ...]) -> QuorumPair:
    """Return the quorums of the grid protocol (Cheung et al. 1990).

    A read quorum has one node of each column. A write quorum consists of a read quorum and one
    complete column.
    """
    cover = EachLine(columns(rows))
    column = FullLine(columns(rows))
    return QuorumPair(cover, Joint(cover, column), Threshold(_all(rows), 1))


def weighted_majorities(weights: tuple[tuple[NodeId, int], ...]) -> QuorumPair:
    """Return weighted majorities for both phases: over half of the total weight (Gifford 1979)."""
    system = Weighted(weights, sum(weight for _, weight in weights) // 2 + 1)
    return QuorumPair(system, system, Threshold(system.members, 1))


def with_witnesses(data: Nodes, witnesses: Nodes) -> QuorumPair:
    """Return majorities in which ``witnesses`` vote but store no data (Pâris 1986).

    Any two quorums must share a data node, so that every read sees the latest write. Otherwise, a
    protocol must wait for more than a quorum.
    """
    system = Joint(majority((*data, *witnesses)), Threshold(data, 1))
    return QuorumPair(system, system, Threshold(data, 1))


def byzantine(members: Nodes) -> QuorumPair:
    """Return Byzantine quorums, any two of which share a correct node.

    A quorum has ⌈(n+f+1)/2⌉ of the n > 3f nodes. With 3f+1 nodes, that is 2f+1, as in PBFT (Malkhi
    and Reiter 1998; Castro and Liskov, OSDI 1999).
    """
    faulty = max_byzantine(len(members))
    system = Threshold(members, (len(members) + faulty) // 2 + 1)
    return QuorumPair(system, system, Threshold(members, faulty + 1))


def max_byzantine(count: int) -> int:
    """Return how many of ``count`` nodes may be Byzantine: fewer than a third."""
    return (count - 1) // 3


# --- properties of systems --------------------------------------------------------------------


def minimal_quorums(system: QuorumSystem) -> tuple[frozenset[NodeId], ...]:
    """Return the minimal quorums, smallest first.

    This enumerates all subsets of the members, so it suits only small clusters.
    """
    quorums: list[frozenset[NodeId]] = []
    for size in range(len(system.members) + 1):
        for chosen in map(frozenset, combinations(system.members, size)):
            if system.is_quorum(chosen) and not any(chosen >= smaller for smaller in quorums):
                quorums.append(chosen)
    return tuple(quorums)


def tolerates(system: QuorumSystem) -> int:
    """Return the largest number of crash-stop faults after which a quorum always remains."""
    members = frozenset(system.members)
    for failures in range(1, len(members) + 1):
        if not all(
            system.is_quorum(members - set(failed)) for failed in combinations(members, failures)
        ):
            return failures - 1
    return len(members)


def columns(rows: tuple[Nodes, ...]) -> tuple[Nodes, ...]:
    """Return the columns of a grid."""
    return tuple(zip(*rows, strict=True))


def _all(rows: tuple[Nodes, ...]) -> Nodes:
    return tuple(chain.from_iterable(rows))


def _set(nodes: Iterable[NodeId]) -> str:
    return f"{{{', '.join(sorted(nodes))}}}"

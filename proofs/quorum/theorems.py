"""Theorems about quorums, for any number of nodes.

A, B and C are quorums, F is the set of faulty nodes, and n is the total number of nodes. R, W and
the lowercase names are natural numbers. Every hypothesis is tight: if its bound is relaxed by one,
the theorem has a counterexample, which ``paxiom prove quorum`` shows.
"""

from collections.abc import Mapping
from typing import Final

from paxiom.proofs.quorum.counting import (
    AllNodes,
    Comparison,
    Hypothesis,
    LinearExpression,
    N,
    NamedSet,
    Nodes,
    Statement,
    number,
)

A, B, C, F = (NamedSet(name) for name in "ABCF")
OLD, NEW, ROW, COLUMN = (NamedSet(name) for name in ("Old", "New", "Row", "Column"))
WITNESSES, LOST, HERE, THERE = (NamedSet(name) for name in ("Witnesses", "Lost", "Here", "There"))
f, m, q, qf, q1, q2, R, W = (number(name) for name in ("f", "m", "q", "qf", "q1", "q2", "R", "W"))

MAJORITY = "Thomas, A majority consensus approach to concurrency control, TODS 1979"
GIFFORD = "Gifford, Weighted voting for replicated data, SOSP 1979"
HOWARD = "Howard, Malkhi, Spiegelman, Flexible Paxos, 2016"
PBFT = "Castro, Liskov, Practical Byzantine fault tolerance, OSDI 1999"
MALKHI_REITER = "Malkhi, Reiter, Byzantine quorum systems, Distributed Computing 1998"
FAST = "Lamport, Fast Paxos, Distributed Computing 2006"
FAB = "Martin, Alvisi, Fast Byzantine consensus, TDSC 2006"
RAFT = "Ongaro, Consensus: bridging theory and practice, 2014, chapter 4"
GRID = "Cheung, Ammar, Ahamad, The grid protocol, ICDE 1990"
PARIS = "Pâris, Voting with witnesses, ICDCS 1986"


def at_least(least: LinearExpression, *sets: Nodes) -> Hypothesis:
    """Each of ``sets`` has at least ``least`` nodes."""
    return tuple(nodes.size >= least for nodes in sets)


def majorities(of: Nodes, *sets: Nodes) -> Hypothesis:
    """Each of ``sets`` contains more than half of the nodes in ``of``."""
    return tuple(2 * _within(nodes, of).size > of.size for nodes in sets)


def _within(one: Nodes, other: Nodes) -> Nodes:
    return one if other == AllNodes() else one & other


def nonempty(*sets: Nodes) -> tuple[Comparison, ...]:
    """Each of ``sets`` is nonempty."""
    return tuple(nodes.size >= 1 for nodes in sets)


ALL: Final = AllNodes()
POSITIVE_F: Final = (f >= 1,)  # excludes counterexamples in which no fault is allowed
BOTH_NODE_KINDS: Final = nonempty(WITNESSES, ALL - WITNESSES)
AT_MOST_F_FAULTY: Final = (F.size <= f,)
CRASH: Final = (N >= 2 * f + 1,)
BYZANTINE: Final = (N >= 3 * f + 1,)
BYZANTINE_AT_MOST: Final = (N <= 3 * f + 1,)
SHARE_HONEST_NODE: Final = nonempty((A & B) - F)
INTERSECT: Final = nonempty(A & B)

_CRASH = (
    Statement(
        "majorities intersect",
        "Any two majorities share a node.",
        (majorities(ALL, A, B),),
        INTERSECT,
        MAJORITY,
    ),
    Statement(
        "crash quorums intersect",
        "Of n ≥ 2f+1 nodes, any two sets of n-f share a node.",
        (CRASH, at_least(N - f, A, B)),
        INTERSECT,
        MAJORITY,
        POSITIVE_F,
    ),
    Statement(
        "crash availability",
        "If f of n ≥ 2f+1 nodes fail, the remaining nodes form a majority.",
        (CRASH, AT_MOST_F_FAULTY),
        majorities(ALL, ALL - F),
        MAJORITY,
        POSITIVE_F,
    ),
    Statement(
        "even clusters",
        "A cluster of 2m nodes tolerates at most m-1 failures, like a cluster of 2m-1 nodes.",
        ((N <= 2 * m,), majorities(ALL, ALL - F)),
        (F.size <= m - 1,),
        MAJORITY,
    ),
    Statement(
        "overlap",
        "Among n nodes, sets of sizes at least R and at least W share at least R + W - n nodes.",
        (at_least(R, A), at_least(W, B)),
        ((A & B).size >= R + W - N,),
        GIFFORD,
        (R >= 1, W >= 1, R <= N, W <= N),
    ),
    Statement(
        "read and write quorums intersect",
        "If R + W > n, each read quorum shares a node with each write quorum.",
        (at_least(R, A), at_least(W, B), (R + W > N,)),
        INTERSECT,
        GIFFORD,
        (R >= 1, W >= 1),
    ),
    Statement(
        "flexible quorums intersect",
        "If q1 + q2 > n, each quorum of phase 1 shares a node with each quorum of phase 2.",
        (at_least(q1, A), at_least(q2, B), (q1 + q2 > N,)),
        INTERSECT,
        HOWARD,
        (q1 >= 1, q2 >= 1),
    ),
)

_BYZANTINE = (
    Statement(
        "Byzantine overlap",
        "Among 3f+1 nodes, any two sets of 2f+1 nodes share at least f+1 nodes.",
        (BYZANTINE_AT_MOST, at_least(2 * f + 1, A, B)),
        at_least(f + 1, A & B),
        PBFT,
        POSITIVE_F,
    ),
    Statement(
        "Byzantine quorums share an honest node",
        "Of 3f+1 nodes, any two sets of 2f+1 share a node that is not faulty.",
        (BYZANTINE_AT_MOST, AT_MOST_F_FAULTY, at_least(2 * f + 1, A, B)),
        SHARE_HONEST_NODE,
        PBFT,
        POSITIVE_F,
    ),
    Statement(
        "all but f share an honest node",
        "Of n ≥ 3f+1 nodes, any two sets of n-f share a node that is not faulty.",
        (BYZANTINE, AT_MOST_F_FAULTY, at_least(N - f, A, B)),
        SHARE_HONEST_NODE,
        PBFT,
        POSITIVE_F,
    ),
    Statement(
        "⌈(n+f+1)/2⌉ share an honest node",
        "Any two sets of at least (n+f+1)/2 nodes share a node that is not faulty, for every n.",
        (AT_MOST_F_FAULTY, (2 * A.size >= N + f + 1, 2 * B.size >= N + f + 1)),
        SHARE_HONEST_NODE,
        MALKHI_REITER,
        POSITIVE_F,
    ),
    Statement(
        "Byzantine availability",
        "Of n ≥ 3f+1 nodes, the honest ones form a quorum of size q = ⌈(n+f+1)/2⌉.",
        (BYZANTINE, AT_MOST_F_FAULTY, (2 * q <= N + f + 2,)),
        at_least(q, ALL - F),
        MALKHI_REITER,
        POSITIVE_F,
    ),
    Statement(
        "f+1 have an honest node",
        "Of any f+1 nodes, at least one is not faulty.",
        (AT_MOST_F_FAULTY, at_least(f + 1, A)),
        nonempty(A - F),
        PBFT,
        POSITIVE_F,
    ),
    Statement(
        "2f+1 have f+1 honest nodes",
        "Of any 2f+1 nodes, at least f+1 are not faulty.",
        (AT_MOST_F_FAULTY, at_least(2 * f + 1, A)),
        at_least(f + 1, A - F),
        PBFT,
        POSITIVE_F,
    ),
)

_FAST = (
    Statement(
        "fast quorums intersect",
        "If q + 2qf > 2n, any two fast quorums and any classic one have a node in common.",
        (at_least(q, C), at_least(qf, A, B), (q + 2 * qf > 2 * N,)),
        nonempty(A & B & C),
        FAST,
        (q >= 1, qf >= 1),
    ),
    Statement(
        "fast Byzantine quorums",
        "Of 5f+1 nodes, any two sets of 4f+1 share at least 2f+1 honest nodes.",
        ((N <= 5 * f + 1,), AT_MOST_F_FAULTY, at_least(4 * f + 1, A, B)),
        at_least(2 * f + 1, (A & B) - F),
        FAB,
        POSITIVE_F,
    ),
)

_CHANGE = (
    Statement(
        "joint consensus",
        "A joint quorum intersects every majority of the old nodes and of the new nodes.",
        (majorities(OLD, A, B), majorities(NEW, A, C)),
        nonempty(A & B, A & C),
        f"{RAFT}.3",
        nonempty(OLD, NEW),
    ),
    Statement(
        "single-server change",
        "If one node joins or leaves, each old majority intersects each new one.",
        (
            ((OLD ^ NEW).size <= 1,),
            (*majorities(OLD, A), *majorities(NEW, B)),
        ),
        INTERSECT,
        f"{RAFT}.1",
        nonempty(OLD, NEW),
    ),
)

_SHAPES = (
    Statement(
        "weighted majorities intersect",
        "Any two sets with more than half of the total weight share a node.",
        ((2 * A.weight > ALL.weight, 2 * B.weight > ALL.weight),),
        INTERSECT,
        GIFFORD,
        (ALL.weight >= 1,),
    ),
    Statement(
        "grid: a cover intersects a column",
        "If A has a node in every column and B contains a whole column, A and B intersect.",
        (nonempty(A & COLUMN), ((COLUMN - B).size <= 0,)),
        INTERSECT,
        GRID,
        nonempty(A, B, COLUMN),
    ),
    Statement(
        "grid: a row intersects a column",
        "If A contains a whole row and B contains a whole column, A and B intersect.",
        (nonempty(ROW & COLUMN), ((ROW - A).size <= 0,), ((COLUMN - B).size <= 0,)),
        INTERSECT,
        GRID,
        nonempty(A, B, ROW, COLUMN),
    ),
)

_WITNESSES = (
    Statement(
        "witnesses: a majority has data",
        "If at most half of the nodes are witnesses, each majority has a node with data.",
        ((2 * WITNESSES.size <= N,), majorities(ALL, A)),
        nonempty(A - WITNESSES),
        PARIS,
        BOTH_NODE_KINDS,
    ),
    Statement(
        "witnesses: quorums share data",
        "If |A| + |B| exceeds n plus the number of witnesses, A and B share a node with data.",
        ((A.size + B.size > N + WITNESSES.size,),),
        nonempty((A & B) - WITNESSES),
        PARIS,
        BOTH_NODE_KINDS,
    ),
    Statement(
        "witnesses: data survive",
        "A quorum with f+1 more nodes than there are witnesses keeps data after f nodes are lost.",
        (at_least(WITNESSES.size + f + 1, A), (LOST.size <= f,)),
        nonempty(A - WITNESSES - LOST),
        PARIS,
        (*BOTH_NODE_KINDS, *POSITIVE_F),
    ),
    Statement(
        "witnesses: a tie is broken",
        "With two equal sites and a tiebreaker elsewhere, a majority survives the loss of a site.",
        ((HERE.size <= THERE.size,), (N - HERE.size - THERE.size >= 1,)),
        majorities(ALL, ALL - HERE),
        PARIS,
    ),
)

THEOREMS: Final[Mapping[str, Statement]] = {
    theorem.name: theorem
    for theorem in (*_CRASH, *_BYZANTINE, *_FAST, *_CHANGE, *_SHAPES, *_WITNESSES)
}

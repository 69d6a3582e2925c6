"""Termination detection on a ring without messages: paxiom check examples/ewd840.py.

E. W. Dijkstra, W. H. J. Feijen and A. J. M. van Gasteren, "Derivation of a termination detection
algorithm for distributed computations", EWD 840, 1983. Its steps are those of the TLA+ module
EWD840 in tlaplus/Examples. One step may change two nodes of the ring, so it is a transition system.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import chain, combinations, product
from typing import Annotated

from paxiom import Model, TransitionSystem, Vary, action, always, reachable


@dataclass(frozen=True)
class Ring:
    """Which nodes are active, which are black, and which has the token."""

    active: frozenset[int]
    black: frozenset[int]
    token: int
    token_is_black: bool


@dataclass(frozen=True)
class Detection(TransitionSystem[Ring]):
    """The token travels towards node 0, and turns black if activity may have been missed."""

    size: int

    def everyone(self) -> range:
        """Return the nodes of the ring."""
        return range(self.size)

    def initial(self) -> Iterator[Ring]:
        """The token is black; everything else is arbitrary."""
        nodes = self.everyone()
        for active, black, token in product(subsets(nodes), subsets(nodes), nodes):
            yield Ring(active, black, token, token_is_black=True)

    @action(node=everyone)
    def finish(self, ring: Ring, node: int) -> Iterator[Ring]:
        """An active node becomes passive."""
        if node in ring.active:
            yield replace(ring, active=ring.active - {node})

    @action(node=everyone, other=everyone)
    def activate(self, ring: Ring, node: int, other: int) -> Iterator[Ring]:
        """An active node activates another, and turns black if the token may have passed that."""
        if node in ring.active and other != node:
            black = ring.black | {node} if other > node else ring.black
            yield replace(ring, active=ring.active | {other}, black=black)

    @action
    def pass_token(self, ring: Ring) -> Iterator[Ring]:
        """The token moves on. Node 0 starts a new probe, with a white token, if the last failed."""
        tainted = ring.token_is_black or ring.token in ring.black
        if tainted or (ring.token and ring.token not in ring.active):
            black, token = ring.black - {ring.token}, (ring.token - 1) % self.size
            yield Ring(ring.active, black, token, tainted and ring.token > 0)


def subsets(numbers: range) -> list[frozenset[int]]:
    """List all subsets of ``numbers``."""
    sizes = range(len(numbers) + 1)
    return [frozenset(each) for each in chain(*(combinations(numbers, size) for size in sizes))]


def detected(ring: Ring) -> bool:
    """Whether node 0 knows that all have terminated."""
    return ring.token == 0 and not ring.token_is_black and 0 not in ring.active | ring.black


@always
def detection(ring: Ring) -> bool:
    """If node 0 detects termination, no node is active."""
    return not detected(ring) or not ring.active


@reachable
def termination(ring: Ring) -> bool:
    """Node 0 detects termination."""
    return detected(ring)


def model(*, size: Annotated[int, Vary(3, 2, 4)] = 3) -> Model:
    """Check a ring of ``size`` nodes."""
    return Model(name="EWD 840", protocol=Detection(size), properties=(detection, termination))

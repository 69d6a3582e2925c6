"""Termination detection on a ring without messages: paxiom check examples/ewd840.py.

E. W. Dijkstra, W. H. J. Feijen and A. J. M. van Gasteren, "Derivation of a termination detection
algorithm for distributed computations", EWD 840, 1983. Its steps are those of the TLA+ module
EWD840 in tlaplus/Examples. One step may change two nodes of the ring, so the whole ring is modelled
as the state of a single paxiom node.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace
from itertools import chain, combinations, product
from typing import Annotated, Any

from paxiom import Model, NodeId, Protocol, Step, Subject, Vary, always, node_ids, reachable


@dataclass(frozen=True)
class Ring:
    """Which nodes are active, which are black, and which has the token."""

    active: frozenset[int] = frozenset()
    black: frozenset[int] = frozenset()
    token: int = 0
    token_is_black: bool = True


@dataclass(frozen=True)
class Detection(Protocol[Ring, str]):
    """The token travels towards node 0, and turns black if activity may have been missed."""

    size: int
    nodes: tuple[NodeId, ...] = node_ids(1)

    def start(self, node: NodeId) -> Step[Ring]:
        return Step(Ring())

    def receive(self, state: Ring, source: NodeId, message: str) -> None:
        return None

    def timers(self, state: Ring) -> Iterator[tuple[Hashable, ...]]:
        everyone = range(self.size)
        if state == Ring():  # additional initial states
            for active, black, token in product(subsets(everyone), subsets(everyone), everyone):
                yield "begin", Ring(active, black, token)
        for node in state.active:
            yield "finish", node
            yield from (("activate", node, other) for other in everyone if other != node)
        tainted = state.token_is_black or state.token in state.black
        if tainted or (state.token and state.token not in state.active):
            yield "pass", tainted and state.token > 0

    def fire(self, state: Ring, timer: Any) -> Step[Ring]:
        match timer:
            case "begin", ring:
                return Step(ring)
            case "finish", node:
                return Step(replace(state, active=state.active - {node}))
            case "activate", node, other:
                black = state.black | {node} if other > node else state.black
                return Step(replace(state, active=state.active | {other}, black=black))
            case _:
                _, tainted = timer
                black, token = state.black - {state.token}, (state.token - 1) % self.size
                return Step(Ring(state.active, black, token, tainted))


def subsets(numbers: range) -> list[frozenset[int]]:
    """List all subsets of ``numbers``."""
    sizes = range(len(numbers) + 1)
    return [frozenset(each) for each in chain(*(combinations(numbers, size) for size in sizes))]


def detected(ring: Ring) -> bool:
    """Whether node 0 knows that all have terminated."""
    return ring.token == 0 and not ring.token_is_black and 0 not in ring.active | ring.black


@always(Subject.NODE)
def detection(ring: Ring) -> bool:
    """If node 0 detects termination, no node is active."""
    return not detected(ring) or not ring.active


@reachable(Subject.NODE)
def termination(ring: Ring) -> bool:
    """Node 0 detects termination."""
    return detected(ring)


def model(*, size: Annotated[int, Vary(3, 2, 4)] = 3) -> Model:
    """Check a ring of ``size`` nodes."""
    return Model(
        name="EWD 840",
        protocol=Detection(size),
        properties=(detection, termination),
        observe=lambda ring: ring,
    )

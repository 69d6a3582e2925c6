"""A shortest-path spanning tree by relaxation: paxiom check examples/tla/spanning_tree.py.

Its steps are those of Leslie Lamport's TLA+ module SpanTree in tlaplus/Examples. A node may adopt
any distance that is better than its own and that a neighbour justifies, not only the best one.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from frozendict import frozendict

from paxiom import Model, TransitionSystem, action, at_terminal_states, eventually_always

NEIGHBOURS = frozendict(a="bc", b="acd", c="abde", d="bce", e="cd")
ROOT = "a"
UNKNOWN = 6  # longer than any path


@dataclass(frozen=True)
class Tree:
    """Each node's parent, at first itself, and its estimate of the distance to the root."""

    parent: frozendict[str, str]
    distance: frozendict[str, int]


@dataclass(frozen=True)
class Relaxation(TransitionSystem[Tree]):
    """Any node may improve at any time. Fairness only requires that some node does."""

    def initial(self) -> Iterator[Tree]:
        """Only the root knows its distance."""
        yield Tree(
            parent=frozendict({node: node for node in NEIGHBOURS}),
            distance=frozendict({node: 0 if node == ROOT else UNKNOWN for node in NEIGHBOURS}),
        )

    @action
    def improve(self, tree: Tree) -> Iterator[Tree]:
        """A node lowers its estimate, and takes a neighbour that is closer still as its parent."""
        for node, neighbours in NEIGHBOURS.items():
            for parent in neighbours:
                for estimate in range(tree.distance[parent] + 1, tree.distance[node]):
                    yield Tree(tree.parent.set(node, parent), tree.distance.set(node, estimate))


@at_terminal_states
def spanning_tree(tree: Tree) -> bool:
    """In the end, each node but the root is one step further from the root than its parent."""
    others = NEIGHBOURS.keys() - {ROOT}
    return all(tree.distance[node] == tree.distance[tree.parent[node]] + 1 for node in others)


@eventually_always
def termination(tree: Tree) -> bool:
    """Eventually no node can improve."""
    return not any(Relaxation().improve(tree))


def model() -> Model:
    """Check a graph with five nodes and seven edges."""
    properties = (spanning_tree, termination)
    return Model(name="spanning tree", protocol=Relaxation(), properties=properties)

"""A spec with a variable, several initial states and a function parameter, and code for it."""

from collections.abc import Hashable
from dataclasses import dataclass
from typing import Any

from paxiom import Entered, Model, Monitor, NodeId, Protocol, Step, node_ids
from paxiom.logic import (
    Action,
    Fact,
    Formula,
    Function,
    Ordered,
    Refinement,
    Relation,
    Sort,
    Spec,
    Variable,
    action,
    forall,
    implies,
    refined,
    safety,
    when,
)

TOP = 2


class Node(Sort):
    """A node."""


class Level(Ordered):
    """A level."""


class Levels(Spec):
    """Nodes start below the top. In one step, any of them climb by one level."""

    top: Level
    level: Variable[Node, Level]
    done: Relation[Node]

    def initial(self) -> Action:
        return when(forall(Node, lambda n: self.level(n) < self.top))

    @action
    def climb(self, target: Function[Node, Level]) -> Action:
        return when(
            forall(Node, lambda n: self.level(n) <= target(n)),
            forall(Node, Level, lambda n, x: implies(self.level(n) < x, target(n) <= x)),
        ).then(self.level.becomes(target), self.done.add_where(lambda n: self.top <= target(n)))

    @safety
    def done_at_the_top(self, n: Node) -> Formula:
        return implies(self.done(n), self.top <= self.level(n))


@dataclass(frozen=True)
class Climbing(Protocol[int, str]):
    """Each node counts from ``first`` to the top, in strides."""

    nodes: tuple[NodeId, ...]
    first: int
    stride: int

    def start(self, node: NodeId) -> Step[int]:
        return Step(self.first)

    def timers(self, state: int) -> tuple[str, ...]:
        return ("climb",) if state < TOP else ()

    def fire(self, state: int, timer: Hashable) -> Step[int]:
        return Step(state + self.stride)


class Mapping(Monitor):
    """Keeps one fact for the level of each node."""

    watches_states = True

    def initial(self) -> frozenset[Fact]:
        return frozenset()

    def watches(self, event: object) -> bool:
        return isinstance(event, Entered)

    def record(self, history: Any, event: Any) -> Any:
        old = {Fact("level", (event.node, each)) for each in range(TOP + 1)}
        done = {Fact("done", (event.node,))} if event.state == TOP else set()
        return history - old | {Fact("level", (event.node, event.state))} | done


def mapped(
    monitor: Monitor, *, nodes: int = 2, first: int = 0, stride: int = 1, protocol: type = Climbing
) -> Model:
    """Return the model of the refinement with this monitor."""
    names = node_ids(nodes)
    elements = {Node: names, Level: tuple(range(TOP + 1))}
    refinement = Refinement(Levels().system, elements, functions={"top": {(): TOP}})
    code = Model(name="climbing", protocol=protocol(names, first, stride), properties=())
    return refined(code, monitor, refinement)


def model() -> Model:
    """Return the model that ``paxiom verify`` checks."""
    return mapped(Mapping())

"""The smallest refinement: a spec that allows one leader, and nodes that just declare a lead."""

from dataclasses import dataclass
from typing import Any

from paxiom import Emitted, Lead, Model, Monitor, NodeId, Protocol, Step, node_ids
from paxiom.logic import (
    Action,
    Fact,
    Formula,
    Refinement,
    Relation,
    Sort,
    Spec,
    action,
    exists,
    implies,
    refined,
    safety,
    when,
)


class Server(Sort):
    """A node."""


class Election(Spec):
    """Only one node may win."""

    leader: Relation[Server]

    @action
    def win(self, n: Server) -> Action:
        return when(~exists(Server, self.leader)).then(self.leader.add(n))

    @safety
    def one_leader(self, m: Server, n: Server) -> Formula:
        return implies(self.leader(m) & self.leader(n), m == n)


class RiggedElection(Election):
    """Every node may win."""

    @action
    def win(self, n: Server) -> Action:
        return when().then(self.leader.add(n))


@dataclass(frozen=True)
class Usurping(Protocol[str, str]):
    """Each of the first ``candidates`` nodes becomes a leader, without asking anybody."""

    nodes: tuple[NodeId, ...] = node_ids(2)
    candidates: int = 1

    def start(self, node: NodeId) -> Step[str]:
        return Step("candidate" if node in self.nodes[: self.candidates] else "follower")

    def timers(self, state: str) -> tuple[str, ...]:
        return ("lead",) if state == "candidate" else ()

    def fire(self, state: str, timer: str) -> Step[str]:
        return Step("leader", (Lead(1),))


class Leaders(Monitor):
    """Records each leader."""

    def initial(self) -> frozenset[Fact]:
        return frozenset()

    def watches(self, event: object) -> bool:
        return isinstance(event, Emitted) and isinstance(event.effect, Lead)

    def record(self, history: Any, event: Any) -> Any:
        return history | {Fact("leader", (event.node,))}


def electing(
    protocol: Protocol[Any, Any], *properties: Any, spec: type[Spec] = Election, **tables: Any
) -> Model:
    """Return the model in which ``protocol`` refines ``spec``, and has ``properties`` too."""
    mapping = Refinement(spec().system, {Server: protocol.nodes}, **tables)
    return refined(Model(protocol=protocol, properties=properties), Leaders(), mapping)

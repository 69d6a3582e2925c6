"""Leader election in a ring: paxiom check examples/tla/chang_roberts.py.

Ernest Chang and Rosemary Roberts, "An Improved Algorithm for Decentralized Extrema-Finding in
Circular Configurations of Processes", CACM 22(5), 1979. Its steps are those of the TLA+ module
ChangRoberts in tlaplus/Examples: any set of nodes may stand, and the lowest of their names wins.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace
from typing import Literal

from paxiom import (
    Envelope,
    Fairness,
    Model,
    Network,
    NodeId,
    Protocol,
    Send,
    Step,
    Subject,
    always,
    leads_to,
    node_ids,
)


@dataclass(frozen=True)
class Member:
    """A node of the ring."""

    name: NodeId
    initiator: bool
    status: Literal["candidate", "defeated", "elected"]
    awake: bool = False


@dataclass(frozen=True)
class Election(Protocol[Member, NodeId]):
    """A name travels round the ring until it meets a lower candidate, or returns to its owner."""

    nodes: tuple[NodeId, ...]
    waking: Fairness

    def start(self, node: NodeId) -> Iterator[Step[Member]]:
        yield Step(Member(node, initiator=True, status="candidate"))
        yield Step(Member(node, initiator=False, status="defeated"))

    def timers(self, state: Member) -> tuple[str, ...]:
        return () if state.awake else ("wake",)

    def fairness(self, timer: Hashable) -> Fairness:
        return self.waking

    def fire(self, state: Member, timer: Hashable) -> Step[Member]:
        sends = self.pass_on(state, state.name) if state.initiator else ()
        return Step(replace(state, awake=True), sends)

    def receive(self, state: Member, source: NodeId, message: NodeId) -> Step[Member] | None:
        if not state.awake:
            return None
        if state.status == "defeated" or message < state.name:
            return Step(replace(state, status="defeated"), self.pass_on(state, message))
        return Step(replace(state, status="elected") if message == state.name else state)

    def pass_on(self, state: Member, name: NodeId) -> tuple[Send]:
        """Send ``name`` to the next node of the ring."""
        position = self.nodes.index(state.name)
        return (Send(self.nodes[(position + 1) % len(self.nodes)], name),)


@always(Subject.PAIR)
def lowest_initiator_wins(one: Member, other: Member) -> bool:
    """An elected node is the lowest initiator, and all others are defeated."""
    lowest = one.initiator and (not other.initiator or one.name < other.name)
    return one.status != "elected" or (lowest and other.status == "defeated")


@always(Subject.NETWORK)
def lowest_name_survives(ring: tuple[Member, ...], messages: tuple[Envelope, ...]) -> bool:
    """Once the lowest initiator is awake, its name is in flight until it is elected."""
    initiators = (member for member in ring if member.initiator)
    lowest = min(initiators, key=lambda member: member.name, default=None)
    if lowest is None or not lowest.awake or lowest.status == "elected":
        return True
    return any(envelope.message == lowest.name for envelope in messages)


@leads_to(Subject.NODES, after=lambda ring: any(member.initiator for member in ring))
def election(ring: tuple[Member, ...]) -> bool:
    """If any node stands, one is elected."""
    return any(member.status == "elected" for member in ring)


def model(*, nodes: int = 3, fairness: Fairness = Fairness.WEAK) -> Model:
    """Check a ring of ``nodes`` nodes, which wake up with the given ``fairness``."""
    return Model(
        name="Chang-Roberts",
        protocol=Election(node_ids(nodes), fairness),
        properties=(lowest_initiator_wins, lowest_name_survives, election),
        network=Network(keeps_ignored=True),
    )

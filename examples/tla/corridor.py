"""Two people in a corridor, in each other's way: paxiom check examples/tla/corridor.py:model."""
# ruff: noqa: D102 - handlers are documented in Protocol

from dataclasses import dataclass

from paxiom import (
    Model,
    Network,
    NodeId,
    Protocol,
    Step,
    Subject,
    always_eventually,
    at_terminal_states,
    broadcast,
    eventually_always,
    leads_to,
    node_ids,
    stays_reachable,
)

LEFT, RIGHT = "left", "right"


@dataclass(frozen=True)
class Corridor(Protocol[str, str]):
    """A person who hears that the other is on the same side steps aside and announces it."""

    nodes: tuple[NodeId, ...] = node_ids(2)
    stubborn: bool = False  # the first person never steps aside

    def start(self, node: NodeId) -> Step[str]:
        return Step(LEFT, broadcast(self.others(node), LEFT))

    def receive(self, state: str, source: NodeId, message: str) -> Step[str]:
        if message != state or (self.stubborn and source != self.nodes[0]):
            return Step(state)
        aside = RIGHT if state == LEFT else LEFT
        return Step(aside, () if self.stubborn else broadcast([source], aside))


def face_to_face(sides: tuple[str, str]) -> bool:
    """Whether they are on the same side."""
    return sides[0] == sides[1]


@always_eventually(Subject.NODES)
def apart_infinitely_often(sides: tuple[str, str]) -> bool:
    """They are on different sides infinitely often."""
    return not face_to_face(sides)


@leads_to(Subject.NODES, after=face_to_face)
def somebody_moves(sides: tuple[str, str]) -> bool:
    """Whenever they are face to face, they are on different sides later."""
    return not face_to_face(sides)


@eventually_always(Subject.NODES)
def they_pass(sides: tuple[str, str]) -> bool:
    """Eventually they stay on different sides forever."""
    return not face_to_face(sides)


@stays_reachable(Subject.NODES)
def passing_stays_possible(sides: tuple[str, str]) -> bool:
    """From every reachable state, they can still get to different sides."""
    return not face_to_face(sides)


@at_terminal_states(Subject.NODES)
def no_deadlock(sides: tuple[str, str]) -> bool:
    """In every terminal state, they are on different sides."""
    return not face_to_face(sides)


def model(*, stubborn: bool = False, losses: int = 0) -> Model:
    """Two people who want to pass each other."""
    return Model(
        name="corridor",
        protocol=Corridor(stubborn=stubborn),
        properties=(
            apart_infinitely_often,
            somebody_moves,
            they_pass,
            passing_stays_possible,
            no_deadlock,
        ),
        network=Network(lossy=losses > 0, drops=losses or None),
    )

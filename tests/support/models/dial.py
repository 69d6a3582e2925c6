"""A tiny model that gives every verdict of a search within milliseconds, and needs no kernel."""

from collections.abc import Iterator
from dataclasses import dataclass

from paxiom import Model, TransitionSystem, action, always, eventually, reachable, suite


@dataclass(frozen=True)
class Dial(TransitionSystem[int]):
    """A dial that turns from 0 to 1, to 2, and back to 0."""

    def initial(self) -> Iterator[int]:
        yield 0

    @action
    def turn(self, position: int) -> Iterator[int]:
        yield (position + 1) % 3


@suite("--goal 1", "--goal 2")
def model(*, forbidden: int = 3, goal: int = 2, awaited: int = 2) -> Model:
    """The dial never shows ``forbidden``, can show ``goal``, and eventually shows ``awaited``."""

    @always
    def is_allowed(position: int) -> bool:
        return position != forbidden

    @reachable
    def is_at_goal(position: int) -> bool:
        return position == goal

    @eventually
    def has_arrived(position: int) -> bool:
        return position == awaited

    return Model(protocol=Dial(), properties=(is_allowed, is_at_goal, has_arrived))

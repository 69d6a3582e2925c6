"""Builds one run that explains the logs, line by line.

It keeps a single run, so it never tries the orders of steps that commute, and its work grows with
the number of lines. It guesses that the network is faster than the timers: of the lines that it
could explain next, it prefers one that a message causes. Before any other, it lets the messages in
flight arrive. deciding.py lists the repairs of a wrong guess.
"""

from collections.abc import Iterable, Iterator
from itertools import takewhile
from typing import NamedTuple

from paxiom.model_check.logs.graph import Point
from paxiom.model_check.logs.nearby import NEAR, Nearby
from paxiom.model_check.logs.steps import Move

CLOSE = 24  # the states in which a better line than the first is looked for


class _Choice(NamedTuple):
    """A way to explain a line.

    Attributes:
        rank: The place of its log among those that are due.
        impulses: The nodes that need a silent request or timeout on the way.
    """

    point: Point
    rank: int
    node: int
    is_received: bool
    impulses: set[int]

    @classmethod
    def of(cls, point: Point, start: Point, due: list[int]) -> _Choice:
        """Describe the steps from ``start`` to ``point``."""
        rank = [point.positions[log] > start.positions[log] for log in due].index(True)
        steps = takewhile(lambda step: step is not start, point.backwards())
        last, *silent = (step.move for step in steps if step.move)
        impulses = {move.source.position for move in silent if move.is_impulse}
        return cls(point, rank, last.source.position, bool(last.taken), impulses)

    @property
    def is_prompt(self) -> bool:
        """Whether the line follows from the messages in flight, and from heartbeats."""
        return self.is_received and not self.impulses


class Explainer:
    """Extends the run that ends at ``point``. It looks for each line in ``near`` states.

    Attributes:
        point: The end of the present run.
        furthest: The run that has explained the most lines. It may end within a step.
    """

    def __init__(self, nearby: Nearby, point: Point, near: int = NEAR) -> None:
        self.nearby = nearby
        self.graph = nearby.graph
        self.logs = nearby.logs
        self.point = self.furthest = point
        self._near = near

    @property
    def is_done(self) -> bool:
        """Whether all lines are explained."""
        return self.furthest.positions == self.logs.end

    def adopt(self, point: Point) -> None:
        """Go on from another run, unless that ends within a step."""
        if point.rank > self.furthest.rank:
            self.furthest = point
        if not self.graph.owes(point):
            self.nearby.effort.note_run(point)
        if point.state is not None:
            self.point = self.graph.forgetful(point)

    def extend(self, level: int) -> bool:
        """Explain lines until there are ``level`` of them; return False if the run stops before."""
        while self.point.level < level:
            if self.is_done or not (point := self._next()):
                return False
            self.adopt(point)
        return True

    def _next(self) -> Point | None:
        """Return the run after its best next step that is not silent."""
        best = self.best(self.point)
        if best and _Choice.of(best, self.point, self.logs.due(self.point.positions)).is_prompt:
            return best
        settled = self.nearby.settled(self.point)
        return best if settled is self.point or self.is_done else self.best(settled) or best

    def best(self, start: Point) -> Point | None:
        """Return the run after the best step that explains a line, of those near a point."""
        due = self.logs.due(start.positions)
        has_choice = len(due) > 1 and not self.graph.model.has_shared_variables
        found: list[_Choice] = []
        for number, point in enumerate(self.nearby.around(start, self._near)):
            for further in self._logging(point, self.graph.moves(point.state), due):
                found.append(choice := _Choice.of(further, start, due))
                if choice.is_prompt if has_choice else not choice.rank:
                    return self._longest(further, due)
            if self.is_done or (found and number >= (CLOSE if has_choice else 0)):
                break
        # A request cannot be taken back, and might rule out a line that its node can log now.
        ready = {choice.node for choice in found if not choice.impulses}
        best = min(
            found, key=lambda choice: (bool(choice.impulses & ready), choice.rank), default=None
        )
        return best and self._longest(best.point, due)

    def _longest(self, point: Point, due: list[int]) -> Point:
        """Return the point after that outcome of the last event which explains the most lines."""
        source = point.previous
        move = point.move
        assert source
        assert move
        outcomes = self.graph.moves_at(source.state, move.source.position, move.event)
        others = self._logging(source, outcomes, due)
        return max([point, *others], key=lambda other: other.level)

    def _logging(self, point: Point, moves: Iterable[Move], due: list[int]) -> Iterator[Point]:
        """Yield the points after each complete step that explains the next lines."""
        for move in moves:
            if not move.entries:
                continue
            if move.target and not move.target.owes:
                self.nearby.offered.add(move.entries[0])
            for further in self.graph.taking(point, move, self.logs, due):
                if further.state is None:
                    self.adopt(further)
                else:
                    yield further

"""Searches for a behaviour of a model that logs the given lines, and any number of silent steps.

A *point* is a vertex of the model's graph, with the number of lines of each log that the way there
has explained. Its *level* is the sum of these numbers. There is no order between two logs, so an
entry may explain the next line of any.

Nearly always, a few silent steps lead from the first point of a level to the next level. So the
search begins there, breadth-first. But an earlier guess may have been wrong, and silent steps may
lead on without end. While the search makes no progress, it therefore doubles its effort again and
again, and gives the level that is n below the highest a share of 1 / (n + 1)². Each point is thus
expanded in the end, and a log is unexplained only if no point is left.
"""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from math import isqrt
from operator import le
from typing import NamedTuple

from paxiom.model_check.base.json_values import Json
from paxiom.model_check.logs.entries import matches
from paxiom.model_check.logs.reading import Line
from paxiom.model_check.logs.steps import Edge, Graph, Sign, Vertex

Point = tuple[Vertex, tuple[int, ...]]


class Arrival(NamedTuple):
    """An edge that leads on from a point, with the line that it explains, if any."""

    source: Point
    edge: Edge
    line: Line | None


class LogSearch:
    """The search for one explanation of some logs.

    Attributes:
        furthest: The first point that was found at the highest level.
        raising: The first step that was found to raise an exception, if any.
    """

    def __init__(self, graph: Graph, logs: Sequence[Sequence[Line]]) -> None:
        self._graph = graph
        self._logs = logs
        self._lines = sum(map(len, logs))
        beginning = (0,) * len(logs)
        self._arrivals: dict[Point, Arrival | None] = {
            (start, beginning): None for start in graph.starts()
        }
        self._queues = [deque(self._arrivals)]  # the points of each level that are not expanded
        self._waiting = len(self._arrivals)
        self._points_at_progress = 0
        self._last_lines: dict[Sign, list[int]] = {}  # in each log, the last that shows it, or -1
        self.furthest = self._queues[0][0]
        self.raising: Arrival | None = None

    @property
    def level(self) -> int:
        """How many lines the furthest behaviour explains."""
        return len(self._queues) - 1

    @property
    def is_explained(self) -> bool:
        """Whether some behaviour explains all lines."""
        return self.level == self._lines

    @property
    def points(self) -> int:
        """The number of points so far."""
        return len(self._arrivals)

    @property
    def points_in_vain(self) -> int:
        """The number of points that were found since a further line was explained."""
        return self.points - self._points_at_progress

    def run(self, poll: Callable[[], None]) -> None:
        """Search until the logs are explained, no point is left, or ``poll`` raises."""
        effort = 1
        while self._waiting and not self.is_explained:
            top = self.level
            for level in range(max(top + 1 - isqrt(effort), 0), top + 1):
                queue = self._queues[level]
                share = effort // (top + 1 - level) ** 2
                while share and queue and self.level == top:
                    poll()
                    self._expand(queue.popleft(), level)
                    share -= 1
            effort = 1 if self.level > top else 2 * effort

    def _expand(self, point: Point, level: int) -> None:
        self._waiting -= 1
        vertex, positions = point
        for edge in self._graph.edges(vertex):
            if edge.target is None:
                self.raising = self.raising or Arrival(point, edge, None)
            elif edge.entry is None:
                self._add((edge.target, positions), level, Arrival(point, edge, None))
            else:
                for index, line in self._next_lines(positions):
                    if matches(edge.entry, line.content):
                        further = *positions[:index], positions[index] + 1, *positions[index + 1 :]
                        self._add((edge.target, further), level + 1, Arrival(point, edge, line))

    def _next_lines(self, positions: tuple[int, ...]) -> Iterator[tuple[int, Line]]:
        for index, log in enumerate(self._logs):
            if positions[index] < len(log):
                yield index, log[positions[index]]

    def _add(self, point: Point, level: int, arrival: Arrival) -> None:
        if not self._has_signs_left(*point):
            return
        if self._arrivals.setdefault(point, arrival) is not arrival:
            return
        if level > self.level:
            self._queues.append(deque())
            self._points_at_progress = self.points
            self.furthest = point
        self._queues[level].append(point)
        self._waiting += 1

    def _has_signs_left(self, vertex: Vertex, positions: tuple[int, ...]) -> bool:
        """Whether the unexplained lines may show each sign that a vertex awaits."""
        for sign in vertex.awaits:
            if sign not in self._last_lines:
                self._last_lines[sign] = [_last_match(sign, log) for log in self._logs]
            if not any(map(le, positions, self._last_lines[sign])):
                return False
        return True

    def path_to(self, point: Point) -> tuple[Vertex, list[Arrival]]:
        """Return an initial state, and the edges from there to a point."""
        path = []
        while arrival := self._arrivals[point]:
            path.append(arrival)
            point = arrival.source
        start, _ = point
        return start, path[::-1]

    def unexplained(self) -> list[Line]:
        """Return the line of each log at which the furthest behaviour stops."""
        _, positions = self.furthest
        return [line for _, line in self._next_lines(positions)]

    def possible_entries(self) -> Iterator[Json]:
        """Yield what the model was found able to log in place of those lines, with duplicates."""
        _, furthest = self.furthest
        for vertex, positions in self._arrivals:
            if positions == furthest:
                for _, entry, target in vertex.edges or ():
                    if entry and target and self._has_signs_left(target, positions):
                        yield entry


def _last_match(sign: Sign, log: Sequence[Line]) -> int:
    for at in reversed(range(len(log))):
        if any(matches(entry, log[at].content) for entry in sign.entries):
            return at
    return -1

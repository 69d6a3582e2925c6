"""Searches all runs of a model, in all orders of their steps, for one that explains enough lines.

Nearly always, a few silent steps lead from the first point of a level to the next level. So the
search begins there, breadth-first. But an earlier guess may have been wrong, and silent steps may
lead on without end. While the search makes no progress, it therefore doubles its effort again and
again, and gives the level that is n below the highest a share of 1 / (n + 1)². Each point is thus
expanded in the end.

This search is exact, but with nodes it is practical only for a few lines: see deciding.py.
"""

from collections import deque
from math import isqrt

from paxiom.model_check.logs.effort import Effort, Search
from paxiom.model_check.logs.graph import Graph, Point
from paxiom.model_check.logs.order import Logs, Positions, after


class FullSearch:
    """The search of all runs.

    Attributes:
        furthest: The first point that was found at the highest level.
        raising: The first run that was found to raise an exception, if any.
        is_exhausted: Whether every point has been yielded.
    """

    def __init__(self, graph: Graph, logs: Logs, effort: Effort) -> None:
        starts = graph.starts(logs)
        self._graph = graph
        self._logs = logs
        self._effort = effort
        self._seen = {(start.state, start.positions) for start in starts}
        self._queues = [deque(starts)]  # the points of each level that are not expanded
        self._waiting = len(starts)
        self.furthest = starts[0]
        self._reached = {starts[0].positions}
        self.raising: Point | None = None
        self.is_exhausted = False

    def ends(self) -> list[Positions]:
        """Return the positions that runs have reached, but not passed."""
        logs = range(len(self._logs.lines))
        reached = self._reached
        return [own for own in reached if not any(after(own, log) in reached for log in logs)]

    def search(self) -> Search[Point]:
        """Yield each new point."""
        effort = 1
        while self._waiting:
            top = len(self._queues)
            for level in range(max(top - isqrt(effort), 0), top):
                queue = self._queues[level]
                share = effort // (top - level) ** 2
                while share and queue and len(self._queues) == top:
                    yield from self._expand(queue.popleft())
                    yield None
                    share -= 1
            effort = 1 if len(self._queues) > top else 2 * effort
        self.is_exhausted = True

    def _expand(self, point: Point) -> list[Point]:
        positions = point.positions
        due = self._logs.due(positions)
        found = []
        for move in self._graph.moves(point.state):
            if move.target is None:
                self.raising = self.raising or point.raising(move)
                continue
            for further in self._graph.taking(point, move, self._logs, due):
                if (key := (further.state, further.positions)) not in self._seen:
                    self._seen.add(key)
                    self._effort.spend()
                    self._effort.note_move(move)
                    self._add(further)
                    found.append(further)
        self._waiting -= 1
        return found

    def _add(self, point: Point) -> None:
        self._reached.add(point.positions)
        if point.rank > self.furthest.rank:
            self.furthest = point
        if point.state is not None:
            level = point.level
            self._queues += (deque() for _ in range(len(self._queues), level + 1))
            self._queues[level].append(point)
            self._waiting += 1

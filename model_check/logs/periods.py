"""Says which messages are too old or too new for a fact, in the relaxation of a long log.

A relaxation tries each message of its pool on each fact, so its work grows with the square of the
lines. For a long log, the run that was found serves as a clock. Its lines are divided into
*periods*. A message may arrive in a period in which it may be sent, in one next to that, and
wherever it does in the run. This is an assumption, which the report states. After its last line in
the run, a node may receive any message.
"""

from bisect import bisect_right
from collections import defaultdict

from paxiom.model_check.logs.graph import Point
from paxiom.model_check.logs.order import Positions
from paxiom.model_check.semantics.declarations import Envelope


class Periods:
    """The periods of ``length`` lines in the run that ends at ``end``."""

    def __init__(self, end: Point, nodes: int, length: int) -> None:
        self._length = length
        self.all = range(end.level // length + 1)
        self._end = end.level
        self._by_log: list[list[int]] = [[0] for _ in end.positions]  # the level at each position
        self._by_node: list[list[int]] = [[] for _ in range(nodes)]  # the levels of its lines
        self._arrivals: dict[Envelope, list[int]] = defaultdict(list)  # the periods, in the run
        for point in end.run():
            if point.previous and point.move and point.move.taken:
                self._arrivals[point.move.taken].append(point.previous.level // length)
            if point.move and point.lines:
                self._by_node[point.move.source.position].append(point.level)
                for levels, position in zip(self._by_log, point.positions, strict=True):
                    levels.extend([point.level] * (position + 1 - len(levels)))

    def receiving(self, node: int, positions: Positions) -> range:
        """Return the periods whose messages a node may receive, after its lines up to there."""
        first, last = self._span(node, positions)
        return self.all if last is None else self.all[first : last + 1]

    def arriving(self, node: int, positions: Positions, envelope: Envelope) -> list[int]:
        """Return the periods in which a message that it sends then may arrive."""
        first, last = self._span(node, positions)
        near = self.all[max(first - 1, 0) : None if last is None else last + 2]
        return [*near, *self._arrivals.get(envelope, ())]

    def _span(self, node: int, positions: Positions) -> tuple[int, int | None]:
        """Return the periods of a node's last line, and of its next one if the run has that."""
        level = max(
            levels[position] if position < len(levels) else self._end
            for levels, position in zip(self._by_log, positions, strict=True)
        )
        own = self._by_node[node]
        following = bisect_right(own, level)
        last = own[following] // self._length if following < len(own) else None
        return level // self._length, last

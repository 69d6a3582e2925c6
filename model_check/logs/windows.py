"""Repairs a run by a plan, so that it explains one more line.

Suppose that n1 has logged that it follows n2, which takes a heartbeat, but the run has already let
n2 step down. n1's log is then *stuck*. The repair takes the *window* of the run around the last
line of that log, and looks for another way through the same lines that explains one more. It
searches each node by itself (relaxation.py), and lets Z3 combine their paths (planning.py).

The *reach* of a window is its number of lines on either side. It grows until a plan works.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice, takewhile
from typing import TYPE_CHECKING

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.logs.effort import Search
from paxiom.model_check.logs.graph import NodeGraph, Point
from paxiom.model_check.logs.nearby import Nearby
from paxiom.model_check.logs.order import Positions, covers
from paxiom.model_check.logs.relaxation import Edge, Relaxation
from paxiom.model_check.semantics.declarations import Notice

if TYPE_CHECKING:
    from paxiom.model_check.logs.planning import Plan

FIRST_REACH = 4
STATES = 128  # for a window, times the square of its reach: both its facts and its messages grow
SOLVING = 300  # states that take as long as a small formula does
PLANS = 3  # that are tried for one formula
DETOUR = 50  # the states in which the next step of a plan is looked for


def plans(nearby: Nearby, end: Point, stuck: Sequence[int]) -> Search[Point]:
    """Yield runs in which one of the logs ``stuck`` gets further than at ``end``."""
    graph = nearby.graph
    if not (stuck and isinstance(graph, NodeGraph)):
        return
    searches: list[Search[Point]] = []
    for level, reach in _windows(sorted(end.last_advance(log).level for log in stuck)):
        searches.append(_Window(nearby, graph, end, level, reach).search())
        # The smaller windows go on too, since they get through more rounds.
        for age, search in enumerate(reversed(searches)):
            yield from nearby.effort.limited(search, STATES * reach**2 >> age)


def _windows(levels: Sequence[int]) -> Iterator[tuple[int, int]]:
    """Yield the middle and the reach of ever larger windows around some levels."""
    reach = FIRST_REACH
    while True:
        covered = -1
        for level in levels:
            if level > covered:
                yield level, reach
                covered = level + reach // 2
        reach += reach // 2


class _Window:
    """The part of the run to ``end`` whose levels are within ``reach`` of ``level``."""

    def __init__(
        self, nearby: Nearby, graph: NodeGraph, end: Point, level: int, reach: int
    ) -> None:
        self._nearby = nearby
        self._graph = graph
        self._logs = logs = nearby.logs
        later = takewhile(lambda point: point.level >= level - reach, end.backwards())
        inside = [point for point in later if point.level <= level + reach]
        first, last = inside[-1], inside[0]
        self._positions = last.positions
        starts = [graph.mindful(first, 2 * reach)] if first.level else graph.starts(logs)
        # A log that the run goes on with stays as it is, or a plan could just take its next line.
        horizon = tuple(
            position + (1 + reach // 4 if position == final else 0)
            for position, final in zip(last.positions, end.positions, strict=True)
        )
        moves = (point.move for point in inside if point.move)
        self._relaxation = Relaxation(graph, logs, nearby.effort, starts, horizon, moves)

    def search(self) -> Search[Point]:
        """Yield the runs that follow a plan. Look for plans whenever the edges have doubled."""
        relaxation = self._relaxation
        tried = 0
        with suppress(UserError):  # the model's code need not be defined where no run gets
            for _ in relaxation.rounds():
                has_grown = len(relaxation.edges) >= 2 * tried or relaxation.is_complete
                if has_grown and self._is_further(relaxation.reached):
                    tried = len(relaxation.edges)
                    yield from map(self._follow, self._plans())
                yield None

    def _is_further(self, positions: Positions) -> bool:
        return positions != self._positions and covers(positions, self._positions)

    def _plans(self) -> Iterator[Plan]:
        from paxiom.model_check.logs.planning import Planner  # noqa: PLC0415 - Z3 loads slowly

        planner = Planner(self._relaxation, self._relaxation.edges)
        self._nearby.effort.spend(SOLVING + len(planner))
        return islice(planner.plans(self._positions), PLANS)

    def _follow(self, plan: Plan) -> Point | None:
        """Take the steps of a plan, and any silent steps that they need, if that is possible."""
        point = plan.start
        needed = {edge.move.taken for edge in plan.edges}
        for edge in plan.edges:
            for envelope in filter(needed.__contains__, edge.move.sent):
                point = self._reconnected(point, edge.move.source.position, Notice(envelope.to))
            further = self._after(point, edge)
            if edge.places and not further:
                return None
            point = further or point  # a silent step may have been taken on the way to another
        return point if self._is_further(point.positions) and not self._graph.owes(point) else None

    def _after(self, point: Point, edge: Edge) -> Point | None:
        due = self._logs.due(point.positions)
        logs = [log for log in due if (log, point.positions[log]) in edge.places[:1]]
        starts = self._nearby.around(point, DETOUR)
        ends = (self._nearby.after_same(start, edge.move, logs) for start in starts)
        return next(filter(None, ends), None)

    def _reconnected(self, point: Point, node: int, notice: Notice) -> Point:
        """Let a node notice that a connection has broken, or its next message would be lost."""
        for move in self._graph.moves_at(point.state, node, notice):
            if further := self._nearby.after_silent(point, move):
                return self._reconnected(further, node, notice)
        return point

"""Takes silent steps from the end of a run: to find a line, or to let the messages arrive.

Two silent steps of different nodes commute, unless one sends what the other receives. A line
usually needs one chain of steps that do not, such as a heartbeat, its arrival, and the arrival of
the reply. So a step is the cheaper the more it depends on the one before, and the cheapest runs
come first.
"""

from collections.abc import Iterator, Sequence
from functools import partial
from heapq import heappop, heappush
from itertools import count, islice

from paxiom.model_check.logs.effort import Effort
from paxiom.model_check.logs.entries import Entry
from paxiom.model_check.logs.graph import Graph, Point
from paxiom.model_check.logs.order import Logs
from paxiom.model_check.logs.steps import Move
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.semantics.declarations import Deliver, Notice

NEAR = 200  # the states around a point
MAX_SETTLING = 40  # steps; two nodes may answer each other forever
# The cost of a silent step, by its relation to the step before.
SAME_QUEUE = 1
DEPENDENT = 4
INDEPENDENT = 12


class Nearby:
    """The silent steps of a model.

    Attributes:
        raising: The first run that was found to raise an exception, if any.
        offered: The first entries of the moves that were tried on a line, unless a fault follows.
    """

    def __init__(self, graph: Graph, logs: Logs, effort: Effort) -> None:
        self.graph = graph
        self.logs = logs
        self.effort = effort
        self.raising: Point | None = None
        self.offered: set[Entry] = set()

    def around(self, start: Point, states: int = NEAR) -> Iterator[Point]:
        """Yield a point, and then the nearest ones to which silent steps lead."""
        self.effort.spend()
        yield start
        seen = {start.state}
        serial = count()
        heap: list[tuple[int, int, Point, Move]] = []
        cost = 0
        point = start
        for _ in range(states):
            last = None if point is start else point.move
            for move in self.graph.moves(point.state):
                if move.target is None:
                    self.raising = self.raising or point.raising(move)
                elif not (move.entries or move.is_interrupted):
                    heappush(heap, (cost + self._cost(last, move), next(serial), point, move))
            while heap and point.state in seen:
                cost, _, source, move = heappop(heap)
                point = self.after_silent(source, move) or point
            if point.state in seen:
                return
            seen.add(point.state)
            self.effort.spend()
            self.effort.note_move(move)
            yield point

    def after_silent(self, point: Point, move: Move) -> Point | None:
        """Take a move if it is silent and complete, and leaves no fault that can have no sign."""
        if move.entries or move.is_interrupted or not move.target:
            return None
        return next(self.graph.taking(point, move, self.logs, ()), None)

    def after_same(self, point: Point, move: Move, logs: Sequence[int]) -> Point | None:
        """Take the step that corresponds to one from another state, with a line of ``logs``."""
        self.effort.spend()
        for same in self.graph.moves_at(point.state, move.source.position, move.event):
            if same.target and same.entries == move.entries and _variant(same) == _variant(move):
                for further in self.graph.taking(point, same, self.logs, logs):
                    if further.state is not None:
                        return further
        return None

    def settled(self, point: Point) -> Point:
        """Let each new message arrive that can do so silently, and each closed connection end."""
        model = self.graph.model
        if model.has_shared_variables:
            return point
        duplicates = model.network.delivery is Delivery.DUPLICATING
        recent = islice(point.moves(), MAX_SETTLING if duplicates else 0)
        delivered = {move.taken for move in recent if move.taken}
        for _ in range(MAX_SETTLING):
            due = (
                move
                for move in reversed(list(self.graph.moves(point.state)))  # the oldest first
                if isinstance(move.event, Deliver | Notice) and move.taken not in delivered
            )
            further = next(filter(None, map(partial(self.after_silent, point), due)), None)
            if not further:
                break
            point = further
            if duplicates and point.move and point.move.taken:
                delivered.add(point.move.taken)
        return point

    def _cost(self, last: Move | None, move: Move) -> int:
        if last is None or move.taken in last.sent:
            return DEPENDENT
        is_queue = self.graph.model.network.delivery is Delivery.FIFO
        if is_queue and last.taken and move.taken and _channel(last) == _channel(move):
            return SAME_QUEUE
        has_changed = last.target is move.source and last.target is not last.source
        return DEPENDENT if has_changed else INDEPENDENT


def _variant(move: Move) -> object:
    """Return which of the outcomes of its event a move has."""
    outcome = move.outcome
    return outcome and (
        outcome.action,
        outcome.alternative,
        outcome.fault and outcome.executed_effects,
    )


def _channel(move: Move) -> object:
    return move.event.envelope.source, move.event.envelope.to

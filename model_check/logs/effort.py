"""Counts the work of all searches for an explanation, and ends them at its limit.

Each search is a generator that yields None after each small piece of work, and its result once it
has one. So the searches can take turns, and no verdict depends on the speed of the machine.
"""

from collections import Counter
from collections.abc import Callable, Iterator

from paxiom.model_check.base.layout import count
from paxiom.model_check.explore.limits import OutOfStates, Overdue
from paxiom.model_check.logs.graph import Point
from paxiom.model_check.logs.order import Logs, covers
from paxiom.model_check.logs.steps import Move

type Search[Result] = Iterator[Result | None]


class Effort:
    """The states that the searches have visited.

    Attributes:
        records: For each log, the most lines that any run has explained in it.
        record_runs: For each log, the first run that has explained that many.
        in_vain: The states since one of those numbers last grew.
        silent: How many of those each silent action has led to.
        impulses: Those of them that have changed a node without a message or a fault.
    """

    def __init__(self, logs: Logs, limit: float, poll: Callable[[], None]) -> None:
        self.states = 0
        self.records = logs.start
        self.record_runs: list[Point | None] = [None] * len(logs.lines)
        self.in_vain = 0
        self.silent: Counter[str] = Counter()
        self.impulses: set[str] = set()
        self._limit = limit
        self._poll = poll

    def spend(self, states: int = 1) -> None:
        """Count some states; raise Overdue if a limit is reached."""
        if self.in_vain >= self._limit:
            raise Overdue(OutOfStates(f"searched {count(self.in_vain, 'state')} in vain"))
        self._poll()
        self.states += states
        self.in_vain += states

    def note_move(self, move: Move) -> None:
        """Note the move that has led to a new state."""
        if not move.entries:
            self.silent[move.action] += 1
            if move.is_impulse:
                self.impulses.add(move.action)

    def note_run(self, point: Point) -> None:
        """Note how far a run gets. All its faults must have their signs."""
        if not covers(self.records, point.positions):
            for log, position in enumerate(point.positions):
                if position > self.records[log]:
                    self.record_runs[log] = point
            self.records = tuple(map(max, self.records, point.positions))
            self.in_vain = 0
            self.silent.clear()

    def limited[Result](self, search: Search[Result], states: int) -> Search[Result]:
        """End a search once it has itself visited about this many states."""
        spent = 0
        resumed_at = self.states
        for result in search:
            spent += self.states - resumed_at
            yield result
            if spent >= states:
                break
            resumed_at = self.states

    def result[Result](self, search: Search[Result], states: int) -> Result | None:
        """Go on with a search for about this many states, and return its result if it gets one."""
        end = self.states + states
        for result in search:
            if result is not None or self.states >= end:
                return result
        return None

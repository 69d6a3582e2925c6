"""Decides whether a model explains some logs.

The explainer (explainer.py) alone gets through most lines of a correct log. Where it is stuck,
these searches take turns, until one of them explains a further line or refutes the logs:

1. The full search (search.py) tries every run. It decides all small cases.
2. *Repairs* change the end of the run: by repeating an action (repeating.py), by a plan
   (windows.py), and at random (retries.py).
3. The refuter (refuting.py) looks for a proof that no run exists.

The explainer and the repairs only propose runs, which the reference semantics then repeats. The
verdict that there is no run rests on the full search and on the refuter.
"""

from collections.abc import Iterator
from itertools import count

from paxiom.model_check.logs.effort import Effort, Search
from paxiom.model_check.logs.explainer import Explainer
from paxiom.model_check.logs.graph import Graph, Point
from paxiom.model_check.logs.nearby import Nearby
from paxiom.model_check.logs.order import Logs, covers
from paxiom.model_check.logs.refuting import Refutation, Refuter
from paxiom.model_check.logs.repeating import repetitions
from paxiom.model_check.logs.retries import retries
from paxiom.model_check.logs.search import FullSearch
from paxiom.model_check.logs.windows import plans

# The states of a search in one turn. Most repairs are small, so the first gets a long turn. Most
# refutations take fewer than 200 states for each line, so the refuter has long turns until then.
FULL_TURN = 200
TURN = 500
FIRST_TURN = 2_000
REFUTING_TURN = 4_000
REFUTING_STATES = 20_000
REFUTING_STATES_PER_LINE = 200
STATES_PER_DELAY = 480  # of min_states, for each line by which a message may be late
STATES_PER_REPETITION = 100  # of min_states, for each time that a silent action is repeated
WAIT = 6  # lines for each log; a log that has not advanced during these may be stuck


class Decision:
    """The searches of one check, and what they have found.

    Args:
        min_states: The states that are searched in vain before a tentative refutation counts.
    """

    def __init__(self, graph: Graph, logs: Logs, effort: Effort, min_states: int) -> None:
        self.graph = graph
        self.logs = logs
        self.effort = effort
        self.explainer = Explainer(Nearby(graph, logs, effort), graph.starts(logs)[0])
        self.refutation: Refutation | None = None
        self._min_states = min_states
        self._full = FullSearch(graph, logs, effort)
        self._further = self._runs_of_full_search()
        self._repairs = [plans, retries]  # the one that has worked last comes first
        self._refuter: Refuter | None = None
        self._has_repeated = False  # whether repeating.py is through with the stuck run
        self._last_look = self.explainer.point  # for logs that do not advance
        self._idle: list[int] = []

    @property
    def raising(self) -> Point | None:
        """A run that raises an exception, if one was found."""
        return self.explainer.nearby.raising or self._full.raising

    @property
    def furthest(self) -> Point:
        """A run that explains the most lines. Its faults have signs, unless all runs were tried."""
        own = self.explainer.furthest
        is_beaten = self._full.is_exhausted and self._full.furthest.level > own.level
        return self._full.furthest if is_beaten else own

    def run(self) -> None:
        """Search until the logs are explained or refuted, or the effort reaches a limit."""
        self._extend()
        while not (self.explainer.is_done or self.refutation):
            self._overcome()

    def accept_tentative(self) -> None:
        """Accept a tentative refutation, if there is one, and the repairs have had their chance."""
        is_time = self._has_repeated and self.effort.in_vain >= self._min_states
        if self._refuter and is_time and not self.refutation:
            self.refutation = self._refuter.tentative(self.explainer.nearby.offered)

    def _extend(self) -> None:
        """Extend the run, and try one small repair for each log that stops advancing.

        Otherwise the other logs might run to their ends, and each repair would undo all that.
        """
        explainer = self.explainer
        while explainer.extend(self._last_look.level + WAIT * len(self.logs.lines)):
            point = explainer.point
            due = self.logs.due(point.positions)
            idle = [log for log in due if point.positions[log] == self._last_look.positions[log]]
            search = plans(explainer.nearby, point, [log for log in idle if log not in self._idle])
            explainer.adopt(self.effort.result(search, FIRST_TURN) or point)
            self._last_look = explainer.point
            self._idle = idle

    def _overcome(self) -> None:
        """Get further than the run that is stuck, or find a refutation."""
        stuck = self.explainer.point
        due = self.logs.due(stuck.positions)
        delay = self._min_states // STATES_PER_DELAY
        self._refuter = refuter = Refuter(self.graph, self.logs, self.effort, stuck, delay)
        first, second = (repair(self.explainer.nearby, stuck, due) for repair in self._repairs)
        self._has_repeated = False
        repeated = self._repetitions(stuck)
        for turn in count():
            if self._finds_better(self._further, FULL_TURN, stuck):
                break
            if self._full.is_exhausted:
                self.refutation = Refutation.ending_at(self._full.ends())
                break
            if self._finds_better(first, TURN if turn else FIRST_TURN, stuck):
                break
            if self._finds_better(second, TURN, stuck):
                self._repairs.reverse()
                break
            states = REFUTING_TURN if refuter.has_candidate else FULL_TURN  # which waits for this
            if self._finds_better(repeated, states, stuck):
                break
            self.refutation = next(filter(None, self._refutations(refuter, stuck)), None)
            self.accept_tentative()
            if self.refutation:
                break
        self._refuter = None

    def _repetitions(self, stuck: Point) -> Search[Point]:
        times = self._min_states // STATES_PER_REPETITION
        yield from repetitions(self.explainer.nearby, stuck, times)
        self._has_repeated = True

    def _refutations(self, refuter: Refuter, stuck: Point) -> Iterator[Refutation | None]:
        is_likely = self.effort.in_vain < REFUTING_STATES + REFUTING_STATES_PER_LINE * stuck.level
        states = (REFUTING_TURN if is_likely else TURN) // len(refuter.searches)
        return (self.effort.result(search, states) for search in refuter.searches)

    def _finds_better(self, search: Search[Point], states: int, stuck: Point) -> bool:
        """Give a search a turn. If it finds a run that leads further, go on with that one.

        A repair may undo later lines of other logs. So that two cannot undo each other forever,
        each must explain a new line, or else help the logs that lag most.
        """
        records = self.effort.records
        if not (point := self.effort.result(search, states)):
            return False
        self.explainer.adopt(point)
        self._extend()
        positions = self.explainer.point.positions
        is_new = self.explainer.is_done or not covers(records, positions)
        shares = self.logs.shares
        if is_new or sorted(shares(positions)) > sorted(shares(stuck.positions)):
            return True
        self.explainer.point = stuck
        return False

    def _runs_of_full_search(self) -> Search[Point]:
        """Yield those that get further than the explainer has, and whose faults have signs."""
        for point in self._full.search():
            if point and not self.graph.owes(point):
                self.effort.note_run(point)
                yield point if point.level > self.explainer.furthest.level else None
            else:
                yield None

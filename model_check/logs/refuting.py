"""Looks for a proof that no run explains some logs.

Each proof is about a system with more behaviours than the model, but with far fewer states: for
nodes, that of relaxation.py or of heartbeats.py. For shared variables, see sweep.py.

Silent timers or requests may change a node without end. No search can then try all runs, and the
relaxation goes on round by round. If a round changes nothing that the nodes can log, its refutation
is *tentative*: it assumes that further rounds would change nothing either. So is the refutation of
a long log, which assumes that no message is very late: see periods.py.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cache
from itertools import count
from typing import TYPE_CHECKING, NamedTuple

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.logs import sweep
from paxiom.model_check.logs.effort import Effort, Search
from paxiom.model_check.logs.entries import Entry
from paxiom.model_check.logs.graph import Graph, NodeGraph, Point, SystemGraph
from paxiom.model_check.logs.heartbeats import HeartbeatGraph, TooManyHeartbeatsError
from paxiom.model_check.logs.order import Logs, Positions, covers
from paxiom.model_check.logs.periods import Periods
from paxiom.model_check.logs.relaxation import Relaxation
from paxiom.model_check.logs.search import FullSearch
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.semantics.purity.calls import poll

if TYPE_CHECKING:
    from paxiom.model_check.logs.formula import Formula

FEW_PERIODS = 5  # a run with no more than these is searched as fast without them


class Refutation(NamedTuple):
    """A proof that no run explains all lines.

    Attributes:
        allows: False only for positions that no run reaches or passes.
        actions: If there are any, the proof covers only the runs with at most ``steps`` silent
            steps of these actions that change their node, apart from those of the run that was
            found.
        delay: If it is set, the proof assumes that no message is late by more lines than this.
    """

    allows: Callable[[Positions], bool]
    actions: Sequence[str] = ()
    steps: int = 0
    delay: int | None = None

    @classmethod
    def ending_at(cls, ends: Sequence[Positions]) -> Refutation:
        """Return the proof that each run stops at or before one of some positions."""
        return cls(lambda positions: any(covers(end, positions) for end in ends))


class Refuter:
    """The searches for a proof, once the run that ends at ``end`` is stuck.

    Args:
        delay: The lines of that run by which a message may be late in any case.

    Attributes:
        searches: Each yields a refutation that assumes nothing, if it finds one.
    """

    def __init__(self, graph: Graph, logs: Logs, effort: Effort, end: Point, delay: int) -> None:
        self._logs = logs
        self._effort = effort
        self._candidate: Refutation | None = None
        self._offered: set[Entry] = set()
        if isinstance(graph, NodeGraph):
            self.searches = [self._relaxed(graph, end, delay)]
            if graph.model.network.delivery is not Delivery.DUPLICATING:
                self.searches.append(self._with_heartbeats(graph))
        else:
            assert isinstance(graph, SystemGraph)
            self.searches = [
                (Refutation.ending_at(ends) if ends else None for ends in search)
                for search in sweep.sweeps(graph, logs, effort)
            ]

    @property
    def has_candidate(self) -> bool:
        """Whether there may be a new tentative refutation."""
        return self._candidate is not None

    def tentative(self, offered: set[Entry]) -> Refutation | None:
        """Return the tentative refutation from the last complete round, if it has one.

        It has none unless that round has met all the entries that real runs have ``offered``.
        """
        candidate = self._candidate
        self._candidate = None
        if candidate and offered <= self._offered and not candidate.allows(self._logs.end):
            return candidate
        return None

    def _with_heartbeats(self, graph: NodeGraph) -> Search[Refutation]:
        with suppress(UserError, TooManyHeartbeatsError):
            search = FullSearch(HeartbeatGraph(graph.steps), self._logs, self._effort)
            for point in search.search():
                if point and point.positions == self._logs.end:
                    return
                self._effort.spend(2 if point else 0)  # such a state takes three times as long
                yield None
            yield Refutation.ending_at(search.ends())

    def _relaxed(self, graph: NodeGraph, end: Point, delay: int) -> Search[Refutation]:
        logs = self._logs
        is_long = end.level > FEW_PERIODS * delay
        periods = Periods(end, len(graph.model.nodes), delay) if is_long else None
        starts = graph.starts(logs)
        relaxation = Relaxation(graph, logs, self._effort, starts, logs.end, end.moves(), periods)
        loggable = None
        actions: set[str] = set()
        for steps in count():
            try:
                yield from relaxation.round()
            except UserError:  # the model's code need not be defined where no run gets
                self._candidate = None
                return
            actions |= {edge.move.action for edge in relaxation.deferred}
            limited = sorted(actions) if relaxation.deferred else []
            found = Refutation(_allowed_by(relaxation), limited, steps, delay if is_long else None)
            if not (limited or is_long):
                self._candidate = None
                yield None if found.allows(logs.end) else found
                return
            before = loggable
            loggable = (relaxation.reached, len(relaxation.offered))
            is_stable = not limited or loggable == before
            self._candidate = found if is_stable else None
            if self._candidate and len(self._offered) < len(relaxation.offered):
                self._offered = set(relaxation.offered)
            if not limited:
                return


def _allowed_by(relaxation: Relaxation) -> Callable[[Positions], bool]:
    """Return the test of positions against the edges so far. It asks Z3 only if it must."""
    reached = relaxation.reached
    size = len(relaxation.edges)

    @cache
    def formula() -> Formula:
        from paxiom.model_check.logs.formula import Formula  # noqa: PLC0415 - Z3 loads slowly

        return Formula(relaxation, relaxation.edges[:size])

    def allows(positions: Positions) -> bool:
        poll()
        return covers(reached, positions) and formula().allows(positions)

    return allows

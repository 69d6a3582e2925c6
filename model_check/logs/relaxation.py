"""What each node could do on a network that keeps every message that any run may send.

Most steps of different nodes commute, so a search of global states meets each choice of one node
together with each choice of every other. Here each node is searched by itself. A *fact* is a local
of a node, with the positions after its own last lines. A node may receive any message of the
*pool*, which has all messages that any node has sent from any fact. It may explain a line if other
nodes explain the lines before it. Budgets and connections are ignored.

Each step of a real run is thus an *edge* between two facts, so a line that no edge explains is
explained by no run. The converse fails: a voter that may vote for either of two candidates puts
both votes into the pool. formula.py adds that each node takes one path.

A leader may accept silent requests without end, and each gives a new fact. So a silent timer or
request that changes its node is *deferred*, and the facts are found in *rounds*. Each round admits
the edges that the one before has deferred. After round n, there are the edges of each run that
takes at most n such steps.
"""

from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import filterfalse, islice, repeat
from typing import NamedTuple

from paxiom.model_check.logs.effort import Effort, Search
from paxiom.model_check.logs.entries import Entry
from paxiom.model_check.logs.graph import NodeGraph, Point
from paxiom.model_check.logs.order import Logs, Place, Positions, moved
from paxiom.model_check.logs.periods import Periods
from paxiom.model_check.logs.steps import Local, Move
from paxiom.model_check.semantics.channels import envelopes_of
from paxiom.model_check.semantics.declarations import Envelope

ALWAYS = range(1)  # the one period of a relaxation without periods


class Fact(NamedTuple):
    """A local, and for each log the position after the last line that its node has explained."""

    local: Local
    positions: Positions


class Edge(NamedTuple):
    """A move from a fact, with its lines. ``target`` is None if they are only its first ones."""

    source: Fact
    move: Move
    places: tuple[Place, ...]
    target: Fact | None

    @property
    def sent(self) -> Sequence[Envelope]:
        """The messages of the move, which count only once all of its lines are explained."""
        return self.move.sent if self.target else ()


class Relaxation:
    """The facts that follow from some points. No step begins at a line beyond ``horizon``.

    Args:
        free: The moves that are never deferred.
        periods: If they are given, the pool has a part for each.

    Attributes:
        edges: The edges so far, without those that change, log and send nothing.
        reached: In each log, the position after the last line that some edge explains.
        deferred: The edges that the next round admits.
        offered: The entries that were compared with the logs.
    """

    def __init__(
        self,
        graph: NodeGraph,
        logs: Logs,
        effort: Effort,
        starts: Sequence[Point],
        horizon: Positions,
        free: Iterable[Move],
        periods: Periods | None = None,
    ) -> None:
        self.graph = graph
        self.logs = logs
        self.starts = starts
        self.edges: list[Edge] = []
        self.reached = starts[0].positions
        self.deferred: list[Edge] = []
        self.offered: set[Entry] = set()
        self._effort = effort
        self._horizon = horizon
        self._free = set(map(_cause, free))
        self._periods = periods
        self._known: set[Fact | tuple[Envelope, int]] = set()
        self._tried: set[tuple[Fact, Envelope | None]] = set()
        self._facts: dict[tuple[int, int], list[Fact]] = defaultdict(list)  # by node and period
        self._pool: dict[tuple[int, int], list[Envelope]] = defaultdict(list)
        self._pairs: deque[Iterable[tuple[Fact, Envelope | None]]] = deque()  # still to be tried
        self._explainers: dict[Place, set[int]] = defaultdict(set)  # the nodes that explain a line
        # What goes on as soon as one more node explains a line.
        self._waiting: dict[Place, list[Callable[[], None]]] = defaultdict(list)
        self._woken: deque[Callable[[], None]] = deque()
        for start in starts:
            for fact in self.facts_of(start):
                self._add_fact(fact)
            for envelope in graph.newest_first(envelopes_of(graph.model, start.state.flight)):
                self._add_message(envelope, periods.all if periods else ALWAYS)

    def facts_of(self, start: Point) -> list[Fact]:
        """Return the fact of each node at one of ``starts``."""
        return [Fact(self._draining(local), start.positions) for local in start.state.locals]

    @property
    def is_complete(self) -> bool:
        """Whether no further round would find an edge."""
        return not (self._pairs or self.deferred)

    def rounds(self) -> Search[None]:
        """Go through all rounds, of which there may be no end."""
        while not self.is_complete:
            yield from self.round()
        yield None

    def round(self) -> Search[None]:
        """Admit the deferred edges, and find all that follows."""
        admitted, self.deferred = self.deferred, []
        for edge in admitted:
            self._add_edge(edge)
        while self._pairs:
            for fact, envelope in filterfalse(self._tried.__contains__, self._pairs[0]):
                self._tried.add((fact, envelope))
                self._effort.spend()
                for move in self._moves(fact.local, envelope):
                    if move.target:
                        self._explain(fact, move, (), fact.positions)
                while self._woken:
                    self._woken.popleft()()
                yield None
            self._pairs.popleft()

    def _moves(self, local: Local, envelope: Envelope | None) -> Iterator[Move]:
        steps = self.graph.steps
        if envelope is None:
            yield from steps.own(local)
            return
        yield from steps.received(local, envelope)
        if self.graph.model.network.resets is not None:  # its connection may be closed
            yield from steps.received(self._draining(local, envelope), envelope)

    def _draining(self, local: Local, envelope: Envelope | None = None) -> Local:
        """Return a local that has closed no connection, or only that of one message."""
        draining = frozenset([(envelope.source, 1)] if envelope else [])
        if local.state.draining == draining:
            return local
        state = replace(local.state, draining=draining)
        return self.graph.steps.local(local.position, state, local.left, local.owes)

    # --- lines ---------------------------------------------------------------------------------

    def _explain(
        self, fact: Fact, move: Move, places: tuple[Place, ...], positions: Positions
    ) -> None:
        """Go on with a move whose first entries explain the lines at ``places``."""
        assert move.target
        entries = move.entries[len(places) :]
        if move.target.owes and not self.logs.may_show(move.target.owes, positions):
            return
        if not entries:
            edge = Edge(fact, move, places, Fact(self._draining(move.target), positions))
            if self._is_deferred(move):
                self.deferred.append(edge)
            else:
                self._add_edge(edge)
            return
        if places:
            self._add_edge(Edge(fact, move, places, None))
        self.offered.add(entries[0])
        for log, last_match in enumerate(self.logs.last_matches(entries[0])):
            if any(log == other for other, _ in places):  # the lines of a step are adjacent
                last = min(last_match, positions[log])
            else:
                last = last_match if places else min(last_match, self._horizon[log] - 1)
            if positions[log] <= last:
                take = partial(self._take, fact, move, places, positions)
                self._scan(move.source.position, entries[0], take, (log, positions[log]), last)

    def _is_deferred(self, move: Move) -> bool:
        is_limited = move.action in move.source.left
        return move.is_impulse and not (is_limited or _cause(move) in self._free)

    def _scan(
        self, node: int, entry: Entry, take: Callable[[Place], None], first: Place, last: int
    ) -> None:
        """Take each line up to ``last`` that an entry matches, once others explain those before."""
        log, start = first
        for index in range(start, last + 1):
            if entry.matches(self.logs.lines[log][index].content):
                take((log, index))
            if index < last and not self._explainers[log, index] - {node}:
                rest = partial(self._scan, node, entry, take, (log, index + 1), last)
                self._await_other(node, (log, index), rest)
                return

    def _await_other(self, node: int, place: Place, then: Callable[[], None]) -> None:
        if self._explainers[place] - {node}:
            then()
        else:
            self._waiting[place].append(partial(self._await_other, node, place, then))

    def _take(
        self, fact: Fact, move: Move, places: tuple[Place, ...], positions: Positions, place: Place
    ) -> None:
        """Let the next entry of a move explain a line, once that is due."""
        if not places:  # only the first line of a step waits for older ones
            for log, index in self.logs.before(place):
                if self.reached[log] <= index:
                    again = partial(self._take, fact, move, places, positions, place)
                    self._waiting[log, index].append(again)
                    return
        log, index = place
        self._explain(fact, move, (*places, place), moved(positions, log, index + 1))

    # --- facts and messages --------------------------------------------------------------------

    def _add_edge(self, edge: Edge) -> None:
        move = edge.move
        if edge.target == edge.source and not move.sent:
            return
        self.edges.append(edge)
        for log, index in edge.places:
            self.reached = moved(self.reached, log, max(self.reached[log], index + 1))
            if move.source.position not in self._explainers[log, index]:
                self._explainers[log, index].add(move.source.position)
                self._woken += self._waiting.pop((log, index), ())
        if edge.target:
            if edge.target not in self._known:
                self._effort.note_move(move)
            self._add_fact(edge.target)
            source = move.source.position, edge.source.positions
            for envelope in self.graph.newest_first(move.sent):
                periods = self._periods.arriving(*source, envelope) if self._periods else ALWAYS
                self._add_message(envelope, periods)

    def _add_fact(self, fact: Fact) -> None:
        if fact not in self._known:
            self._known.add(fact)
            self._pairs.append([(fact, None)])
            node = fact.local.position
            for period in (
                self._periods.receiving(node, fact.positions) if self._periods else ALWAYS
            ):
                self._facts[node, period].append(fact)
                pool = self._pool[node, period]
                self._pairs.append(zip(repeat(fact), islice(pool, len(pool))))

    def _add_message(self, envelope: Envelope, periods: Iterable[int]) -> None:
        for period in periods:
            if (envelope, period) not in self._known:
                self._known.add((envelope, period))
                receiver = self.graph.model.nodes.index(envelope.to)
                self._pool[receiver, period].append(envelope)
                facts = self._facts[receiver, period]
                self._pairs.append(zip(islice(facts, len(facts)), repeat(envelope)))


def _cause(move: Move) -> tuple[object, ...]:
    """Return the node of a move, its state and the event, regardless of its connections."""
    return move.source.position, move.source.state.state, move.event

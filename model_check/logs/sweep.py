"""Finds how far the runs of a transition system get in some logs, with sets of states.

After the same lines, a system may be in any of many states, since most steps are silent. A search
of single states would visit each of them again at every line. But the same *sets* of states recur,
as in the subset construction of an automaton, so each line usually takes one lookup.

Several long logs without times have too many interleavings even for that. So each log is also swept
*alone*. A line that another log has may then occur at any time, and any number of times.
"""

from collections import defaultdict
from collections.abc import Callable, Generator, Iterable, Iterator
from dataclasses import dataclass
from itertools import count

from paxiom.model_check.logs.effort import Effort, Search
from paxiom.model_check.logs.entries import Entry
from paxiom.model_check.logs.graph import SystemGraph
from paxiom.model_check.logs.order import Logs, Positions, after, moved
from paxiom.model_check.logs.steps import Local, Move

REVISITS = 32  # of states whose moves are known take as long as one new state

Entries = tuple[Entry, ...]
Member = Local | tuple[Move, int]  # a state, or a step of which some entries are logged


@dataclass(eq=False)
class _Set:
    """The members that silent steps lead to, and for each entry those that it leads to next."""

    members: list[Member]
    beginning: dict[Entry, list[Member]]  # by the first entry of a step
    continuing: dict[Entry, list[Member]]

    def matches(self, logs: Logs, positions: Positions) -> Iterator[tuple[int, Entries, Entries]]:
        """Yield each log whose next line some entries match, with those of either kind."""
        due = logs.due(positions)
        for log, lines in enumerate(logs.lines):
            if positions[log] < len(lines):
                content = lines[positions[log]].content
                beginning = self.beginning if log in due else {}
                begun = tuple(entry for entry in beginning if entry.matches(content))
                continued = tuple(entry for entry in self.continuing if entry.matches(content))
                if begun or continued:
                    yield log, begun, continued


def sweeps(graph: SystemGraph, logs: Logs, effort: Effort) -> list[Search[list[Positions]]]:
    """Return searches that yield positions beyond which no run gets, unless one may get through."""
    several = range(len(logs.lines)) if len(logs.lines) > 1 else ()
    together = _Sweep(graph, effort, lambda _: False).ends(logs)
    return [together, *(_alone(graph, logs, effort, log) for log in several)]


def _alone(graph: SystemGraph, logs: Logs, effort: Effort, log: int) -> Search[list[Positions]]:
    def is_in_another(entry: Entry) -> bool:
        return max(moved(logs.last_matches(entry), log, -1)) >= 0

    for ends in _Sweep(graph, effort, is_in_another).ends(Logs([logs.lines[log]])):
        yield ends and [moved(logs.end, log, position) for (position,) in ends]


class _Sweep:
    def __init__(
        self, graph: SystemGraph, effort: Effort, is_free: Callable[[Entry], bool]
    ) -> None:
        self._graph = graph
        self._effort = effort
        self._is_free = is_free  # whether an entry needs no line
        self._visits = count()
        self._sets: dict[frozenset[Member], _Set] = {}
        self._known: dict[object, _Set] = {}

    def ends(self, logs: Logs) -> Search[list[Positions]]:
        layer = {logs.start: (yield from self._closed(self._graph.initial))}
        ends = []
        while layer and logs.end not in layer:
            following: dict[Positions, _Set] = {}
            for positions, before in layer.items():
                matches = list(before.matches(logs, positions))
                for log, begun, continued in matches:
                    further = after(positions, log)
                    others = following.get(further)
                    following[further] = yield from self._joined(others, before, begun, continued)
                if not matches:
                    ends.append(positions)
                self._effort.spend()
                yield None
            layer = following
        if not layer:
            yield ends

    def _joined(
        self, others: _Set | None, before: _Set, begun: Entries, continued: Entries
    ) -> Generator[None, None, _Set]:
        """Return the members of ``others``, and those after some entries of ``before``."""
        key = others, before, begun, continued
        if key not in self._known:
            members = list(others.members) if others else []
            members += (member for entry in begun for member in before.beginning[entry])
            members += (member for entry in continued for member in before.continuing[entry])
            self._known[key] = yield from self._closed(members)
        return self._known[key]

    def _closed(self, first: Iterable[Member]) -> Generator[None, None, _Set]:
        members = list(dict.fromkeys(first))
        seen = set(members)
        found = _Set(members, defaultdict(list), defaultdict(list))
        for member in members:  # the list grows
            is_new = isinstance(member, Local) and member.own is None
            if is_new or not next(self._visits) % REVISITS:
                self._effort.spend()
                yield None
            steps = (
                [(move, 0) for move in self._graph.moves(member)]
                if isinstance(member, Local)
                else [member]
            )
            for move, done in steps:
                if move.target is None:
                    continue
                further = (move, done + 1) if done + 1 < len(move.entries) else move.target
                if move.entries:
                    offers = found.continuing if done else found.beginning
                    offers[move.entries[done]].append(further)
                if further not in seen and (not move.entries or self._is_free(move.entries[done])):
                    self._effort.note_move(move)
                    seen.add(further)
                    members.append(further)
        return self._sets.setdefault(frozenset(seen), found)

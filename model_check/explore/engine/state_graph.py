"""All states of a finished search as one graph, and what its fair runs do."""

from collections.abc import Callable, Container, Iterator, Sequence
from copy import copy
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise
from typing import Any, NamedTuple, overload

import numpy as np
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.kernel import maps, scc
from paxiom.model_check.explore.engine.kernel.encoding import action_of, record_size
from paxiom.model_check.explore.engine.kernel.states import BATCH, SHARDS
from paxiom.model_check.explore.engine.memory import zeros
from paxiom.model_check.explore.engine.store import Store
from paxiom.model_check.explore.liveness.graph import Behaviour, Graph, GraphResult, Kind, shortest
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.semantics.fairness import Fairness

MOST_STATES = 1 << 29  # components have numbers of 28 bits, and at least two states
AT_ONCE = 1 << 17  # states visited before somebody may interrupt
GOAL, START, HITS, MISSES, STARTS_BEYOND = map(
    int, (scc.GOAL, scc.START, scc.HITS, scc.MISSES, scc.STARTS_BEYOND)
)
EXEMPT = 2 * int(scc.WAITING)  # a behaviour may stay here; the kernel ignores this bit
OUTSIDE, DONE = int(scc.OUTSIDE), int(scc.DONE)
TO_GOAL, BEYOND, FAIR = map(int, (scc.TO_GOAL, scc.BEYOND, scc.FAIR))
STRENGTH = {None: 0, Fairness.WEAK: int(scc.WEAK), Fairness.STRONG: int(scc.STRONG)}

Flags = NDArray[np.bool_]  # of each state, as are the following
Known = NDArray[np.uint8]  # GOAL, START ...
Marks = NDArray[np.uint32]
Path = tuple[tuple[int, Kind], ...]


class StoppedError(Exception):
    """Somebody has interrupted the search for loops."""


def graph_size(store: Store) -> int:
    """Return the bytes that are allocated at once to turn a visited set into a state graph."""
    per_state = 8 * store.width + 10  # the packed state, two marks and two bytes of flags
    return per_state * store.count + (4 << (2 * store.count).bit_length())  # and a hash table


class Space:
    """States numbered without gaps, those of the first shard first, and their steps.

    ``kinds`` names the kind of each action, and ``fairness`` says how fair runs treat it.
    ``transitions`` is how many steps there may be, and ``interrupted`` returns why to stop, if so.
    """

    def __init__(
        self,
        c: maps.Components,
        store: Store,
        kinds: Sequence[Kind],
        fairness: dict[Kind, Fairness],
        transitions: int,
        interrupted: Callable[[], str | None] = lambda: None,
    ) -> None:
        self.c, self.store, self.interrupted = c, store, interrupted
        self.first = np.cumsum([0, *(shard.count for shard in store.shards)])
        self.count, self.transitions = int(self.first[-1]), transitions
        if self.count > MOST_STATES:
            raise StoppedError(f"{self.count:,} states are too many to judge their runs")
        self.visited = self._joined()
        self.names = list(dict.fromkeys(kinds))
        numbers = {kind: number for number, kind in enumerate(self.names)}
        self.steps = self._scratch([numbers[kind] for kind in kinds])
        count = len(self.names)
        self.kinds = scc.Kinds(
            fair=np.array([STRENGTH[fairness.get(kind)] for kind in self.names], np.uint8),
            possible=np.zeros(count, np.uint32),
            last=np.zeros(count, np.uint32),
            taken=np.zeros(count, np.uint8),
            met=np.zeros(count, np.uint32),
        )
        self.graph = Graph(_Steps(self), fairness)
        self._has_fair_runs = False
        self._spread_by_any_step = self._spread  # stays bound to this space in without()

    def without(self, kinds: Container[Kind]) -> "Space":
        """Return the same states without the steps of ``kinds``, which only ``path_to`` takes."""
        dropped = np.array([kind in kinds for kind in self.names], np.bool_)[self.steps.kinds]
        if not dropped.any():
            return self
        restricted = copy(self)
        restricted.c = _without_actions(self.c, dropped)
        return restricted

    def _joined(self) -> scc.Visited:
        """Put the states of all shards into one array, and their numbers into a hash table."""
        store = self.store
        words = store.joined()
        table = zeros(1 << (2 * self.count).bit_length(), np.uint32)
        scc.enter_states(
            words,
            store.width,
            store.layout,
            store.slots,
            self.count,
            table,
            np.empty(store.slots, np.uint32),
            np.empty(BATCH, np.uint64),
        )
        return scc.Visited(words, table, self.first.astype(np.uint64))

    def _scratch(self, kinds: list[int]) -> scc.Steps:
        """Make room for the steps of any one state."""
        c, slots = self.c, self.store.slots
        built = _built(c)
        most = np.zeros(slots, np.int64)
        at = c.transition_at[built]
        np.maximum.at(most, built % slots, (c.transitions[at] - at) // 2)
        count = int(most.sum()) + 1
        return scc.Steps(
            to=np.empty(count, np.uint32),
            kind=np.empty(count, np.uint16),
            kinds=np.array(kinds, np.uint16),
            packed=np.empty(count * self.store.width, np.uint64),
            hashes=np.empty(count, np.uint64),
            ids=np.empty(slots, np.uint32),
        )

    @property
    def tables(self) -> tuple[Any, ...]:
        """The first arguments of the functions of the kernel."""
        store = self.store
        return self.c, store.slots, store.layout, store.width, self.visited

    def nearest(self, wanted: Flags) -> Iterator[NDArray[np.int64]]:
        """Yield the states that are ``wanted``, in order of their distance from the initial one."""
        for level in self.store.levels():
            for first, states in zip(self.first, level, strict=False):
                begin, end = first + states.start, first + states.stop
                yield begin + np.flatnonzero(wanted[begin:end])

    def number(self, state: int) -> int:
        """Return the number of a state in the store."""
        shard = int(np.searchsorted(self.first, state, "right")) - 1
        return (state - int(self.first[shard])) * SHARDS + shard

    def path_to(self, state: int) -> Path:
        """Return a shortest path from the initial state."""
        spreading = self._from_the_initial_state
        self._finish(lambda: spreading.before[state] != 0 or self._spread_by_any_step(spreading))
        return self.path(_back_from(state, spreading.before))

    @cached_property
    def initial(self) -> int:
        """The number of the initial state."""
        return _first(self, np.ones(self.count, np.bool_))

    @cached_property
    def _from_the_initial_state(self) -> "_Spreading":
        known = np.zeros(self.count, np.uint8)
        known[self.initial] = START
        return self._begin(known)

    def path(self, states: list[int]) -> Path:
        """Return the steps between ``states``."""
        return tuple(
            next((here, kind) for to, kind in self.graph.steps[here] if to == there)
            for here, there in pairwise(states)
        )

    # Walks through all states.

    def walk(self, known: Known, *, all_fair: bool = True) -> "Walked":
        """Look for fair loops from each START on that no GOAL interrupts; or only for one."""
        count, room = self.count + 1, self.transitions + 1
        walk = scc.Walk(
            io=np.zeros(8, np.int64),
            mark=zeros(count, np.uint32),
            again=zeros(count, np.uint32),
            state=zeros(count, np.uint32),
            parent=zeros(count, np.uint32),
            low=zeros(count, np.uint32),
            reach=zeros(count, np.uint32),
            begin=zeros(count, np.uint64),
            cursor=zeros(count, np.uint64),
            to=zeros(room, np.uint32),
            kind=zeros(room, np.uint16),
        )
        walk.mark[:-1][known & GOAL != 0] = OUTSIDE
        walk.io[scc.IO_ROOT] = max(shard.count for shard in self.store.shards) * SHARDS

        def work() -> bool:
            done = scc.find_loops(*self.tables, self.steps, self.kinds, known, walk, AT_ONCE)
            return bool(done or (walk.io[scc.IO_FAIR] and not all_fair))

        self._finish(work)
        self._has_fair_runs |= bool(walk.io[scc.IO_FAIR])
        marks = walk.mark[:-1]
        exempt = np.count_nonzero(marks[known & EXEMPT != 0])
        return Walked(marks, int(walk.io[scc.IO_OWED] - exempt))

    def enabled(self, kinds: Container[Kind]) -> Flags:
        """Tell which states are changed by a step of one of ``kinds``."""
        wanted = np.array([kind in kinds for kind in self.names], np.uint8)
        found = np.zeros(self.count, np.uint8)
        for at in range(0, self.count, AT_ONCE):
            if reason := self.interrupted():
                raise StoppedError(reason)
            scc.mark_enabled(*self.tables, self.steps, wanted, at, found[at : at + AT_ONCE])
        return found.view(np.bool_)

    def has_fair_runs(self) -> bool:
        """Whether any fair run stays within the bounds."""
        if not self._has_fair_runs:
            self.walk(np.full(self.count, START, np.uint8), all_fair=False)
        return self._has_fair_runs

    def spread(self, known: Known) -> tuple[Marks, Marks]:
        """Find the states to which paths without a GOAL lead from a START, nearest first.

        Also returns 1 + the state before each, or OUTSIDE where a path begins.
        """
        spreading = self._begin(known)
        self._finish(lambda: self._spread(spreading))
        return spreading.order[: spreading.io[1]], spreading.before

    def _begin(self, known: Known) -> "_Spreading":
        order, before = (zeros(self.count, np.uint32) for _ in range(2))
        begun = np.concatenate([*self.nearest(known & (GOAL | START) == START)])
        order[: len(begun)], before[begun] = begun, OUTSIDE
        return _Spreading(known, np.array([0, len(begun)]), order, before)

    def _spread(self, spreading: "_Spreading") -> bool:
        """Go on for a while; return whether nothing is left."""
        return bool(scc.spread(*self.tables, self.steps, *spreading, AT_ONCE))

    def _finish(self, work: Callable[[], bool]) -> None:
        while not work():
            if reason := self.interrupted():
                raise StoppedError(reason)


def _built(c: maps.Components) -> NDArray[np.uint32]:
    """Return the components whose steps are in the tables."""
    known = c.order[: c.sizes[maps.SIZE_COMPONENTS]]
    return known[np.flatnonzero(c.transition_at[known] != maps.NONE)]


def _without_actions(c: maps.Components, dropped: NDArray[np.bool_]) -> maps.Components:
    """Copy the tables, leaving out the rows of the actions that are ``dropped``."""
    built = _built(c)
    heads = c.transition_at[built]  # a head holds the end of the rows that follow it
    row, end = heads + 1, c.transitions[heads]
    edges = np.zeros(len(c.transitions) + 1, np.int8)  # 1 where a dropped row begins, -1 after it
    while (more := row < end).any():  # the next row of all components at once
        row, end = row[more], end[more]
        info = c.transitions[row + 1]
        following, drop = row + record_size(info), dropped[action_of(info)]
        edges[row[drop]] += 1
        edges[following[drop]] -= 1
        row = following
    kept = np.cumsum(edges, dtype=np.int8) == 0
    moved = np.cumsum(kept, dtype=np.uint32) - kept
    rows, transition_at = c.transitions[kept[:-1]], c.transition_at.copy()
    rows[moved[heads]], transition_at[built] = moved[c.transitions[heads]], moved[heads]
    return c._replace(transitions=rows, transition_at=transition_at)


class _Spreading(NamedTuple):
    """States to which paths lead, nearest first, as far as they are found."""

    known: Known
    io: NDArray[np.int64]  # how many were visited, and how many are found
    order: Marks
    before: Marks  # 1 + the state before each, or OUTSIDE where a path begins


class _Steps(Sequence[list[tuple[int, Kind]]]):
    """The steps of each state, found when they are asked for."""

    def __init__(self, space: Space) -> None:
        self._space = space
        self._known: dict[int, list[tuple[int, Kind]]] = {}

    def __len__(self) -> int:
        return self._space.count

    @overload
    def __getitem__(self, state: int) -> list[tuple[int, Kind]]: ...
    @overload
    def __getitem__(self, state: slice) -> Sequence[list[tuple[int, Kind]]]: ...
    def __getitem__(self, state: int | slice) -> Any:
        if isinstance(state, slice):
            return [self[each] for each in range(len(self))[state]]
        if state not in self._known:
            space, steps = self._space, self._space.steps
            count = scc.steps_of(*space.tables, state, steps)
            kinds = [space.names[kind] for kind in steps.kind[:count].tolist()]
            self._known[state] = list(zip(steps.to[:count].tolist(), kinds, strict=True))
        return self._known[state]


@dataclass(frozen=True)
class Walked:
    """What a walk has found."""

    marks: Marks
    pending: int  # states visited that are not EXEMPT

    def having(self, bits: int) -> Flags:
        """Tell which of the states visited have any of these marks."""
        found: Flags = (self.marks & bits != 0) & (self.marks != OUTSIDE)
        return found


@dataclass(frozen=True)
class _Component:
    """The states of the component of ``state``."""

    marks: Marks
    state: int

    def __contains__(self, state: object) -> bool:
        mark = int(self.marks[self.state])
        has_several = (mark & ~DONE) >> int(scc.NUMBER)
        return state == self.state or (
            isinstance(state, int)
            and state != OUTSIDE
            and has_several > 0
            and bool(self.marks[state] == mark)
        )


# --- properties --------------------------------------------------------------------------------


def leads_to(space: Space, known: Known) -> GraphResult:
    """Check that after each START, every fair behaviour reaches a GOAL or stays EXEMPT.

    A run that leaves the bounds ends OUTSIDE; the kind of its last step is still to be chosen.
    """
    walked = space.walk(known)
    if (lasting := walked.having(FAIR) & (known & EXEMPT == 0)).any():
        return GraphResult(Verdict.VIOLATED, walked.pending, _loop(space, known, walked, lasting))
    if (exits := known & STARTS_BEYOND != 0).any():
        return GraphResult(Verdict.INCONCLUSIVE, walked.pending, _exit(space, exits))
    if (exits := walked.having(DONE) & (known & MISSES != 0)).any():
        region = _Region(space, known)
        state = next(region.nearest(exits))
        run = Behaviour((*region.path_to(state), (state, None)), None, OUTSIDE)
        return GraphResult(Verdict.INCONCLUSIVE, walked.pending, run)
    return GraphResult(Verdict.HOLDS, walked.pending)


def eventually_always(space: Space, known: Known) -> GraphResult:
    """Answer whether every fair run stays within GOAL from some state on."""
    owing = known & (GOAL | EXEMPT) == 0
    owed = int(np.count_nonzero(owing))
    everywhere = np.full(space.count, START, np.uint8)
    walked = space.walk(everywhere)
    if (lasting := walked.having(FAIR) & owing).any():
        return GraphResult(Verdict.VIOLATED, owed, _loop(space, everywhere, walked, lasting))
    if (exits := known & (HITS | MISSES) != 0).any():
        return GraphResult(Verdict.INCONCLUSIVE, owed, _exit(space, exits))
    return GraphResult(Verdict.HOLDS, owed)


def stays_reachable(space: Space, known: Known) -> GraphResult:
    """Check that a GOAL is reachable from every START."""
    walked = space.walk(known)
    sure, perhaps = walked.having(TO_GOAL), walked.having(TO_GOAL | BEYOND)
    for verdict, leading in ((Verdict.VIOLATED, perhaps), (Verdict.INCONCLUSIVE, sure)):
        if (stuck := (known & (GOAL | START) == START) & ~leading).any():
            state = _first(space, stuck)
            run = Behaviour(space.path_to(state), None, state)
            if verdict is Verdict.INCONCLUSIVE and (exits := known & STARTS_BEYOND != 0).any():
                run = min(run, _exit(space, exits), key=len)
            return GraphResult(verdict, walked.pending, run)
    if (exits := known & STARTS_BEYOND != 0).any():
        return GraphResult(Verdict.INCONCLUSIVE, walked.pending, _exit(space, exits))
    return GraphResult(Verdict.HOLDS, walked.pending)


def at_terminal_states(space: Space, known: Known, terminal: Flags) -> GraphResult:
    """Check that every ``terminal`` state is a GOAL or EXEMPT."""
    count = int(np.count_nonzero(terminal))
    if (deadlocks := terminal & (known & (GOAL | EXEMPT) == 0)).any():
        state = _first(space, deadlocks)
        return GraphResult(Verdict.VIOLATED, count, Behaviour(space.path_to(state), (), state))
    return GraphResult(Verdict.HOLDS, count)


def _back_from(state: int, before: Marks) -> list[int]:
    """Return the path to a state that :meth:`Space.spread` has found."""
    states = [state]
    while (previous := int(before[states[-1]])) != OUTSIDE:
        states.append(previous - 1)
    return states[::-1]


def _first(space: Space, wanted: Flags) -> int:
    """Return the ``wanted`` state that is nearest to the initial one."""
    return next(int(states[0]) for states in space.nearest(wanted) if len(states))


def _exit(space: Space, exits: Flags) -> Behaviour:
    """Return a shortest run that leaves the bounds from one of ``exits``."""
    state = _first(space, exits)
    return Behaviour((*space.path_to(state), (state, None)), None, OUTSIDE)


class _Region:
    """The states to which paths without a GOAL lead from a START."""

    def __init__(self, space: Space, known: Known) -> None:
        self._space, self._order, self._before = space, None, None
        if not (known & START).all():
            self._order, self._before = space.spread(known)

    def nearest(self, wanted: Flags) -> Iterator[int]:
        """Yield the ``wanted`` states of the region, nearest first."""
        if self._order is None:
            for states in self._space.nearest(wanted):
                yield from states.tolist()
        else:
            yield from self._order[wanted[self._order]].tolist()

    def path_to(self, state: int) -> Path:
        """Return a path from the initial state whose last steps lie in the region."""
        if self._before is None:
            return self._space.path_to(state)
        states = _back_from(state, self._before)
        return self._space.path_to(states[0]) + self._space.path(states)


def _loop(space: Space, known: Known, walked: Walked, lasting: Flags) -> Behaviour:
    """Return a short run that ends in a fair loop from a state that is ``lasting``."""
    region = _Region(space, known)
    starts: Iterator[tuple[int, Container[int]]] = (
        (state, _Component(walked.marks, state)) for state in region.nearest(lasting)
    )
    run = shortest(space.graph, starts, region.path_to)
    assert run is not None
    return run

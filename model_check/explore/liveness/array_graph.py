"""A state graph whose edges are NumPy arrays, and whose searches run in SciPy.

:mod:`.graph` states the logic of temporal properties. This module only replaces the searches that
may visit every edge. Each finds what the plain search finds, and in the same order, so that the
counterexample is the same too. That relies on SciPy's breadth-first search following the entries of
a row in their stored order, which a test confirms.

A lasso needs many short searches inside an SCC. Each begins in Python, and is left to SciPy only if
its target is not near.
"""

import itertools
from bisect import bisect_right
from collections.abc import Callable, Collection, Container, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from functools import cached_property, lru_cache
from operator import itemgetter
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from paxiom.impl.protocol import Fairness
from paxiom.model_check.explore.limits import Limit, Overdue
from paxiom.model_check.explore.liveness.graph import Action, Graph, Paths, Steps, paths

MIN_SIZE = 20_000  # with fewer states and edges, a plain check takes less than importing SciPy
MAX_INDEX = 2**31 - 1  # SciPy numbers the states with int32, and so do the arrays here
NEAR = 0.001  # the share of the states that a local search visits before SciPy searches them all
CACHED_STATES = 10_000  # how many keep their enabled actions, which a lasso asks for repeatedly

Numbers = NDArray[np.integer[Any]]
Mask = NDArray[np.bool_]


def array_graph(
    count: int,
    sources: Numbers,
    targets: Numbers,
    actions: Numbers,
    fairness: Mapping[Action, Fairness],
    beyond: frozenset[int] = frozenset(),
    initial: tuple[int, ...] = (0,),
    poll: Callable[[], None] = lambda: None,
) -> Graph:
    """Return the graph of ``count`` states, including ``beyond``, with edges sorted by source."""
    _require_numberable(count, len(sources))
    edges = _Edges(*(np.asarray(column, np.int32) for column in (sources, targets, actions)))
    steps = _Steps(count, edges)
    if count + len(sources) < MIN_SIZE:
        return Graph(list(steps), fairness, beyond, initial, poll=poll)
    return _ArrayGraph(steps, fairness, beyond, initial, poll)


def states_on_cycles(steps: Sequence[Sequence[tuple[int, Action]]]) -> set[int]:
    """Return the states of a plain graph to which a path can return from another state."""
    degrees = list(map(len, steps))
    _require_numberable(len(steps), sum(degrees))
    sources = np.repeat(np.arange(len(steps), dtype=np.int32), degrees)
    targets = np.fromiter(map(itemgetter(0), itertools.chain.from_iterable(steps)), np.int32)
    scc_of = _scc_numbers(len(steps), _Edges(sources, targets, targets))  # it reads no action
    return set(np.flatnonzero(np.bincount(scc_of)[scc_of] > 1).tolist())


def _require_numberable(states: int, edges: int) -> None:
    """Raise Overdue if a number could overflow, which NumPy's casts would not report.

    A search adds one state, with an edge to each source. Those are at most one per state or edge.
    """
    if edges + max(states, edges) >= MAX_INDEX:
        size = f"{states:,} states and {edges:,} transitions"
        raise Overdue(Limit(f"{size} are too many for liveness checking"))


class _Edges(NamedTuple):
    sources: Numbers
    targets: Numbers
    actions: Numbers

    def where(self, mask: Mask) -> _Edges:
        return self if mask.all() else _Edges(*(column[mask] for column in self))

    def within(self, states: Mask) -> _Edges:
        return self.where(states[self.sources] & states[self.targets])


class _Steps(Sequence[Sequence[tuple[int, Action]]]):
    """The steps of each state, read from the arrays on demand."""

    def __init__(self, count: int, edges: _Edges) -> None:
        self.edges = edges
        self._offsets = _offsets(count, edges.sources)

    def __len__(self) -> int:
        return len(self._offsets) - 1

    def __getitem__(self, state: int) -> list[tuple[int, Action]]:  # type: ignore[override]
        row = slice(self._offsets[state], self._offsets[state + 1])
        _, targets, actions = self.edges
        return list(zip(targets[row].tolist(), actions[row].tolist(), strict=True))


class _ArrayGraph(Graph):
    """A graph without passive, setup or postponed actions, in which every self-loop stutters."""

    def __init__(
        self,
        steps: _Steps,
        fairness: Mapping[Action, Fairness],
        beyond: frozenset[int],
        initial: tuple[int, ...],
        poll: Callable[[], None],
    ) -> None:
        super().__init__(steps, fairness, beyond, initial, poll=poll)
        self._count = len(steps)
        self._edges = steps.edges.where(steps.edges.sources != steps.edges.targets)
        self._actions = range(self._edges.actions.max(initial=0) + 1)
        self._is_fair = np.array([action in fairness for action in self._actions])
        self._is_weak = np.array(
            [fairness.get(action) is Fairness.WEAK for action in self._actions]
        )
        self._enabled = lru_cache(CACHED_STATES)(super().enabled)
        # These take an SCC as fair_sccs yields it: a frozenset, which remembers its hash.
        self._backwards_in: Callable[..., tuple[Numbers, Numbers]] = lru_cache(4)(self._backwards)
        self._distances_to_relief: Callable[..., Numbers] = lru_cache(16)(self._relief_distances)
        self._distances_to_start: dict[tuple[Container[int], int], Numbers] = {}  # only the last

    def enabled(self, state: int) -> set[Action]:
        return self._enabled(state)

    @cached_property
    def reached(self) -> Paths:
        return self._paths(list(dict.fromkeys(self.initial)), self._edges)

    def paths_within(self, sources: Sequence[int], region: AbstractSet[int]) -> Paths:
        return self._paths(sources, self._edges.within(self._mask(region)))

    def _paths(self, sources: Sequence[int], edges: _Edges) -> Paths:
        self.poll()
        order, parents = _breadth_first(
            _offsets(self._count, edges.sources), edges.targets, sources
        )
        self.poll()
        tree = edges.where(parents[edges.targets] == edges.sources)
        _, first = np.unique(tree.targets, return_index=True)  # of parallel edges
        actions = np.empty(self._count, np.int32)
        actions[tree.targets[first]] = tree.actions[first]
        others = order[len(sources) :]
        steps = zip(parents[others].tolist(), actions[others].tolist(), strict=True)
        found: dict[int, tuple[int, Action] | None] = dict.fromkeys(sources)
        found.update(zip(others.tolist(), steps, strict=True))
        return found

    def states_reaching(self, goal: AbstractSet[int]) -> set[int]:
        order, _ = _breadth_first(*self._backwards(self.reached), list(goal))
        return set(order.tolist())

    def terminal_states(self) -> list[int]:
        self.poll()
        is_terminal = ~self._mask(self.beyond)
        is_terminal[self._edges.sources] = False
        order = np.fromiter(self.reached, np.int32)
        return list(order[is_terminal[order]].tolist())

    def fair_sccs(self, region: AbstractSet[int]) -> Iterator[AbstractSet[int]]:
        """Decompose all SCCs at once, again and again, without the states that starve an action."""
        remaining = self._mask(region) & ~self._mask(self.beyond)
        edges = self._edges
        while remaining.any():
            self.poll()
            edges = edges.where(remaining[edges.sources])
            scc_of = _scc_numbers(self._count, edges)  # a state without edges is alone in its SCC
            self.poll()
            starving = self._starving_states(edges.where(self._is_fair[edges.actions]), scc_of)
            is_unfair = np.isin(scc_of, scc_of[starving], kind="table")
            yield from _groups(np.flatnonzero(remaining & ~is_unfair), scc_of)
            remaining &= is_unfair
            remaining[starving] = False

    def _starving_states(self, fair: _Edges, scc_of: Numbers) -> Numbers:
        """Return the states that enable an action which every cycle in their SCC starves."""

        def pairs(numbers: Numbers, actions: Numbers) -> Numbers:
            return numbers.astype(np.int64) * len(self._actions) + actions

        sizes = np.bincount(scc_of)
        is_alone = (sizes == 1)[scc_of][fair.sources]
        alone = fair.sources[is_alone]
        fair = fair.where(~is_alone)
        sccs = scc_of[fair.sources]
        in_scc = pairs(sccs, fair.actions)
        is_untaken = sccs != scc_of[fair.targets]
        is_untaken[is_untaken] = ~np.isin(in_scc[is_untaken], in_scc[~is_untaken])
        untaken = fair.where(is_untaken)
        _, first = np.unique(pairs(untaken.sources, untaken.actions), return_index=True)
        states, actions = untaken.sources[first], untaken.actions[first]
        _, pair, enabling = np.unique(
            pairs(scc_of[states], actions), return_inverse=True, return_counts=True
        )
        is_excused = self._is_weak[actions] & (enabling[pair] < sizes[scc_of[states]])
        return np.concatenate([alone, states[~is_excused]])

    def way_back(self, source: int, scc: Container[int], start: int, limit: float) -> Steps | None:
        if (scc, start) not in self._distances_to_start:
            if self._is_near(source, scc, start.__eq__):
                return super().way_back(source, scc, start, limit)
            self._distances_to_start = {(scc, start): _distances(*self._backwards_in(scc), [start])}
        distances = self._distances_to_start[scc, start]
        return self._descend(source, distances)[0] if distances[source] < limit else None

    def way_to_relief(
        self, source: int, scc: Container[int], starved: AbstractSet[Action]
    ) -> tuple[Steps, int]:
        if self._is_near(source, scc, lambda state: any(self.relieving_steps(state, scc, starved))):
            return super().way_to_relief(source, scc, starved)
        return self._descend(source, self._distances_to_relief(scc, frozenset(starved)))

    def _relief_distances(self, scc: frozenset[int], starved: frozenset[Action]) -> Numbers:
        """Return how far each state is from one with a relieving step."""
        is_starved = np.array([action in starved for action in self._actions])
        is_excusing = np.zeros(self._count, np.bool_)
        for action in np.flatnonzero(is_starved & self._is_weak):
            self.poll()
            enabling = self._edges.sources[self._edges.actions == action]
            is_excusing |= np.bincount(enabling, minlength=self._count) == 0
        edges = self._edges.where(
            is_starved[self._edges.actions] | is_excusing[self._edges.targets]
        )
        return _distances(*self._backwards_in(scc), edges.within(self._mask(scc)).sources)

    def _is_near(self, source: int, scc: Container[int], is_wanted: Callable[[int], bool]) -> bool:
        """Whether a plain search soon finds a state that is wanted."""
        most = NEAR * self._count
        misses = itertools.count()
        paths(self, [source], scc, lambda state: is_wanted(state) or next(misses) >= most)
        return next(misses) <= most

    def _descend(self, state: int, distances: Numbers) -> tuple[Steps, int]:
        """Return the path to distance 0 that a breadth-first search would find, and its end.

        Among the shortest paths, that is the one which always takes the earliest step.
        """
        steps = []
        for distance in reversed(range(distances[state])):
            to, action = next(step for step in self.steps[state] if distances[step[0]] == distance)
            steps.append((state, action))
            state = to
        return tuple(steps), state

    def _backwards(self, region: Collection[int]) -> tuple[Numbers, Numbers]:
        """Return the reversed edges within ``region``, as offsets and neighbours."""
        self.poll()
        edges = self._edges.within(self._mask(region))
        columns = _matrix(_offsets(self._count, edges.sources), edges.targets).tocsc()
        return columns.indptr, columns.indices

    def _mask(self, states: Collection[int]) -> Mask:
        mask = np.zeros(self._count, np.bool_)
        mask[np.fromiter(states, np.int32, len(states))] = True
        return mask


def _offsets(count: int, sources: Numbers) -> Numbers:
    """Return where the edges of each state begin, and where the last ones end."""
    return np.searchsorted(sources, np.arange(count + 1, dtype=np.int32)).astype(np.int32)


def _matrix(offsets: Numbers, neighbours: Numbers) -> Any:
    """Return an adjacency matrix. SciPy would sort the rows if the weights were not floats."""
    from scipy.sparse import csr_array  # noqa: PLC0415 - slow to import

    weights = np.broadcast_to(1.0, len(neighbours))  # takes no memory
    return csr_array((weights, neighbours, offsets), shape=(len(offsets) - 1,) * 2)


def _breadth_first(
    offsets: Numbers, neighbours: Numbers, sources: Sequence[int] | Numbers
) -> tuple[Numbers, Numbers]:
    """Return the states in the order of their discovery, and the parent of each state.

    SciPy searches from one state, so a further state is added as the parent of the sources.
    """
    from scipy.sparse.csgraph import breadth_first_order  # noqa: PLC0415 - slow to import

    root = len(offsets) - 1
    neighbours = np.append(neighbours, np.asarray(sources, np.int32))
    order, parents = breadth_first_order(
        _matrix(np.append(offsets, np.int32(len(neighbours))), neighbours), root
    )
    return order[1:], parents


def _distances(offsets: Numbers, neighbours: Numbers, sources: Sequence[int] | Numbers) -> Numbers:
    """Return the distance of each state from ``sources``, or -1 if there is no path."""
    order, parents = _breadth_first(offsets, neighbours, sources)
    positions = np.zeros(len(offsets), np.int32)  # in the order, after the parent of the sources
    positions[order] = np.arange(1, len(order) + 1, dtype=np.int32)
    parent_positions = positions.take(parents.take(order))  # ascending
    level_ends = [0]
    while level_ends[-1] < len(order):
        level_ends.append(bisect_right(parent_positions.data, level_ends[-1]))
    distances = np.full(len(offsets), -1, np.int32)
    distances[order] = np.repeat(np.arange(len(level_ends) - 1), np.diff(level_ends))
    return distances


def _scc_numbers(count: int, edges: _Edges) -> Numbers:
    """Return the number of the SCC of each state."""
    from scipy.sparse.csgraph import connected_components  # noqa: PLC0415 - slow to import

    matrix = _matrix(_offsets(count, edges.sources), edges.targets).copy()
    matrix.sum_duplicates()  # with parallel edges, SciPy's search for SCCs may never end
    numbers: Numbers = connected_components(matrix, connection="strong")[1]
    return numbers


def _groups(states: Numbers, scc_of: Numbers) -> Iterator[frozenset[int]]:
    """Yield ``states``, grouped by their SCCs."""
    members = iter(states[np.argsort(scc_of[states], kind="stable")].tolist())
    sizes = np.bincount(scc_of[states])
    return (frozenset(itertools.islice(members, size)) for size in sizes[sizes > 0].tolist())

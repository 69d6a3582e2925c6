"""Infinite runs through a finite graph of states: which are fair, and what they do.

A step that changes nothing is none: it neither makes its kind possible nor counts as taken. A run
may stay in a state for ever, which is fair only if no step of a fair kind is possible there.
"""

from collections import deque
from collections.abc import Callable, Container, Hashable, Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from functools import cached_property
from itertools import islice

from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.semantics.fairness import Fairness

Kind = Hashable  # of a step: what happens at which node
MAX_STARTS = 100  # of loops, nearest to the initial states, from which the shortest run is chosen


@dataclass(frozen=True)
class Graph:
    """States by number, and the steps that change them.

    Steps from the states in ``beyond`` are not known: they lie outside the bounds. ``raising`` are
    steps (state, kind) that change the rounds alone, so that they lead back to their state.
    """

    steps: Sequence[Sequence[tuple[int, Kind]]]  # of each state: (next state, kind)
    fairness: Mapping[Kind, Fairness]
    beyond: frozenset[int] = frozenset()
    initial: tuple[int, ...] = (0,)
    raising: AbstractSet[tuple[int, Kind]] = frozenset()
    passive: AbstractSet[Kind] = frozenset()  # do not rule out a deadlock: faults, for example
    setup: AbstractSet[Kind] = frozenset()  # precede a behaviour: they choose the Byzantine nodes

    def changes(self, state: int) -> Iterator[tuple[int, Kind]]:
        """Yield the steps that change something."""
        return (
            (to, kind)
            for to, kind in self.steps[state]
            if to != state or (state, kind) in self.raising
        )

    def possible(self, state: int) -> set[Kind]:
        """Return the fair kinds of step that are possible in ``state``."""
        return {kind for _, kind in self.changes(state) if kind in self.fairness}

    @cached_property
    def reached(self) -> "Paths":
        """Shortest paths from the initial states."""
        return paths(self, self.initial)

    @cached_property
    def starts(self) -> AbstractSet[int]:
        """The first states of behaviours: those after any number of ``setup`` steps."""
        return paths(self, self.initial, follows=self.setup.__contains__).keys()


@dataclass(frozen=True)
class Behaviour:
    """An infinite run: a stem, and a loop that is repeated for ever.

    Each step is (state before, kind). With an empty loop, the run stays in ``end``.
    """

    stem: tuple[tuple[int, Kind], ...]
    cycle: tuple[tuple[int, Kind], ...] | None  # None: the run leaves the bounds instead
    end: int  # the state after the last step

    def __len__(self) -> int:
        return len(self.stem) + len(self.cycle or ())


@dataclass(frozen=True)
class GraphResult:
    """What the runs of a graph say about a property."""

    verdict: Verdict
    pending: int  # states within the bounds that do not satisfy it yet
    run: Behaviour | None = (
        None  # that violates the property, or leaves the bounds before it is satisfied
    )


# --- paths -------------------------------------------------------------------------------------

Paths = Mapping[int, tuple[int, Kind] | None]  # each state in the order found -> the step before it


def paths(
    graph: Graph,
    sources: Iterable[int],
    within: Container[int] | None = None,
    until: Callable[[int], object] = lambda _: False,
    follows: Callable[[Kind], bool] = lambda _: True,
) -> Paths:
    """Find shortest paths from ``sources``, through states of ``within`` if given.

    The search takes the steps that it ``follows``, up to the nearest state where ``until`` is true.
    """
    before: dict[int, tuple[int, Kind] | None] = {
        state: None for state in sources if within is None or state in within
    }
    waiting = deque(before)
    while waiting and not until(state := waiting.popleft()):
        for to, kind in graph.changes(state):
            if to not in before and follows(kind) and (within is None or to in within):
                before[to] = state, kind
                waiting.append(to)
    return before


def path(before: Paths, state: int) -> tuple[tuple[int, Kind], ...]:
    """Return the steps that lead to ``state``."""
    steps = []
    while (step := before[state]) is not None:
        steps.append(step)
        state = step[0]
    return tuple(reversed(steps))


# --- fair runs ---------------------------------------------------------------------------------


def sccs(graph: Graph, region: AbstractSet[int]) -> Iterator[set[int]]:
    """Yield the strongly connected components of ``region``."""
    import networkx as nx  # noqa: PLC0415 - slow to import

    edges = ((state, to) for state in region for to, _ in graph.changes(state) if to in region)
    subgraph = nx.DiGraph()
    subgraph.add_nodes_from(region)
    subgraph.add_edges_from(edges)
    yield from nx.strongly_connected_components(subgraph)


def fair_sccs(graph: Graph, region: AbstractSet[int]) -> Iterator[set[int]]:
    """Yield the sets of states within ``region`` that a fair run can visit again and again.

    If a fair kind is possible everywhere in a component and never taken within it, no part of the
    component can do better. If a strongly fair kind is possible somewhere and never taken, a fair
    run avoids the states where it is possible; the rest is examined again.
    """
    waiting = [set(region) - graph.beyond]
    while waiting:
        for component in sccs(graph, waiting.pop()):
            possible = {state: graph.possible(state) for state in component}
            taken = {kind for s in component for to, kind in graph.changes(s) if to in component}
            if set.intersection(*possible.values()) - taken:
                continue
            starved = {
                kind
                for kind in set.union(*possible.values()) - taken
                if graph.fairness[kind] is Fairness.STRONG
            }
            if starved:
                waiting.append({s for s in component if not possible[s] & starved})
            else:
                yield component


# --- properties --------------------------------------------------------------------------------


def leads_to(
    graph: Graph,
    start: AbstractSet[int],
    goal: AbstractSet[int],
    exempt: AbstractSet[int] = frozenset(),
) -> GraphResult:
    """Check that after ``start``, every fair behaviour reaches ``goal`` or stays in ``exempt``."""
    rest = graph.reached.keys() - goal
    owing = paths(graph, sorted(rest & start), rest, follows=lambda kind: kind not in graph.setup)
    return _judged(graph, owing, owing.keys() - exempt, fair_sccs(graph, owing.keys()))


def eventually_always(graph: Graph, goal: AbstractSet[int]) -> GraphResult:
    """Answer whether every fair run stays within ``goal`` from some state on."""
    owing = graph.reached.keys() - goal
    lasting = fair_sccs(graph, graph.reached.keys())
    return _judged(graph, graph.reached, owing, lasting)


def stays_reachable(
    graph: Graph, goal: AbstractSet[int], exempt: AbstractSet[int] = frozenset()
) -> GraphResult:
    """Check that ``goal`` is reachable without passive steps from every state not ``exempt``."""
    owing = graph.reached.keys() - goal - graph.beyond - exempt
    surely = leading_to(graph, goal & graph.reached.keys(), graph.passive)
    perhaps = leading_to(graph, surely | (graph.beyond & graph.reached.keys()), graph.passive)
    for verdict, leading in ((Verdict.VIOLATED, perhaps), (Verdict.INCONCLUSIVE, surely)):
        for state in graph.reached:
            if state not in leading and state not in exempt:
                run = Behaviour(path(graph.reached, state), None, state)
                return GraphResult(verdict, len(owing), run)
    return GraphResult(Verdict.HOLDS, len(owing))


def leading_to(graph: Graph, goal: AbstractSet[int], without: Container[Kind] = ()) -> set[int]:
    """Return the reachable states from which a path ``without`` some steps leads to ``goal``."""
    before: dict[int, list[int]] = {state: [] for state in graph.reached}
    for state in graph.reached:
        for to, kind in graph.changes(state):
            if kind not in without:
                before[to].append(state)
    found, waiting = set(goal), list(goal)
    while waiting:
        for state in before[waiting.pop()]:
            if state not in found:
                found.add(state)
                waiting.append(state)
    return found


def at_terminal_states(graph: Graph, goal: AbstractSet[int]) -> GraphResult:
    """Check that every state whose only steps are passive is in ``goal``."""
    ends = [
        s
        for s in graph.reached
        if s not in graph.beyond and all(kind in graph.passive for _, kind in graph.changes(s))
    ]
    for state in ends:
        if state not in goal:
            return GraphResult(
                Verdict.VIOLATED, len(ends), Behaviour(path(graph.reached, state), (), state)
            )
    return GraphResult(Verdict.HOLDS, len(ends))


def _judged(
    graph: Graph, region: Paths, owing: AbstractSet[int], lasting: Iterable[set[int]]
) -> GraphResult:
    """Return the answer, which is no if a fair run comes back to a state of ``owing`` for ever.

    It then does so within one of the ``lasting`` components of ``region``.
    """
    run = _shortest(graph, region, owing, lasting)
    if run is not None:
        return GraphResult(Verdict.VIOLATED, len(owing - graph.beyond), run)
    for state in region:
        if state in graph.beyond:
            run = Behaviour(_stem(graph, region, state), None, state)
            return GraphResult(Verdict.INCONCLUSIVE, len(owing - graph.beyond), run)
    return GraphResult(Verdict.HOLDS, len(owing))


# --- the run that is shown ---------------------------------------------------------------------


def _stem(graph: Graph, region: Paths, state: int) -> tuple[tuple[int, Kind], ...]:
    """Return the steps to ``state``, of which the last ones lie in ``region``."""
    inside = path(region, state)
    return path(graph.reached, inside[0][0] if inside else state) + inside


def _shortest(
    graph: Graph, region: Paths, owing: AbstractSet[int], lasting: Iterable[set[int]]
) -> Behaviour | None:
    """Return a short run that ends in a fair loop from a state of ``owing``, if there is one."""
    places = {state: component for component in lasting for state in component & owing}
    starts = ((state, places[state]) for state in region if state in places)
    return shortest(graph, starts, lambda state: _stem(graph, region, state))


def shortest(
    graph: Graph,
    starts: Iterable[tuple[int, Container[int]]],
    stem: Callable[[int], tuple[tuple[int, Kind], ...]],
) -> Behaviour | None:
    """Return a short run that ends in a fair loop, given where loops may start, nearest first.

    With each state comes its component.
    """
    runs = (
        Behaviour(stem(state), fair_cycle(graph, component, state), state)
        for state, component in islice(starts, MAX_STARTS)
    )
    return min(runs, key=len, default=None)


@dataclass
class _Walk:
    """A closed walk through a component, from ``start`` to ``far`` and back."""

    graph: Graph
    component: Container[int]
    start: int
    out: tuple[tuple[int, Kind], ...] = ()
    far: int = field(init=False)

    def __post_init__(self) -> None:
        self.far = self.start

    @property
    def steps(self) -> tuple[tuple[int, Kind], ...]:
        back = paths(self.graph, [self.far], self.component, self.start.__eq__)
        return self.out + path(back, self.start)

    def extend(self, is_wanted: Callable[[Kind, int], bool]) -> None:
        """Go on to the nearest wanted step, (kind, next state), and take it."""

        def wanted(state: int) -> Iterator[tuple[int, Kind]]:
            for to, kind in self.graph.changes(state):
                if to in self.component and is_wanted(kind, to):
                    yield to, kind

        before = paths(self.graph, [self.far], self.component, lambda state: any(wanted(state)))
        state = next(state for state in before if any(wanted(state)))
        to, kind = next(wanted(state))
        self.out, self.far = (*self.out, *path(before, state), (state, kind)), to


def fair_cycle(graph: Graph, component: Container[int], start: int) -> tuple[tuple[int, Kind], ...]:
    """Return a short fair loop from ``start``: it takes detours until it owes no step."""
    walk = _Walk(graph, component, start)
    while True:
        steps = walk.steps
        states = [state for state, _ in steps] or [start]
        owed = _owed(graph, states, {kind for _, kind in steps})
        if not owed:
            return steps
        walk.extend(
            lambda kind, to, owed=owed: (  # type: ignore[misc]
                kind in owed
                or any(
                    graph.fairness[each] is Fairness.WEAK and each not in graph.possible(to)
                    for each in owed
                )
            )
        )


def _owed(graph: Graph, states: Sequence[int], taken: AbstractSet[Kind]) -> set[Kind]:
    """Return the fair kinds that a loop through ``states`` would have to take, and does not."""
    possible = [graph.possible(state) for state in states]
    return {
        kind
        for kind in set.union(*possible) - taken
        if graph.fairness[kind] is Fairness.STRONG or all(kind in each for each in possible)
    }

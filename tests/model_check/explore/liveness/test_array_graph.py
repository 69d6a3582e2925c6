"""The graph in arrays gives the results of the plain graph, with the very same behaviours."""

import random
import subprocess
import sys
from collections.abc import Callable
from dataclasses import replace

import numpy as np
import pytest

from paxiom import Verdict, eventually
from paxiom.impl.protocol import Fairness
from paxiom.model_check.explore.limits import Limit, Overdue
from paxiom.model_check.explore.liveness import array_graph as arrays
from paxiom.model_check.explore.liveness import graph as graphs
from paxiom.model_check.explore.liveness.check import check_states
from paxiom.model_check.explore.liveness.graph import Action, Behaviour, Graph
from paxiom.spec.property import Kind
from support.helpers.sample_sizes import thorough_but_first

KINDS = [kind for kind in Kind if kind.is_temporal]
SEEDS = [range(60), range(60, 600)]


@pytest.fixture
def no_graph_is_small(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(arrays, "MIN_SIZE", 0)


def random_graph(chance: random.Random) -> Graph:
    """Most steps lead to a close state, so there are self-loops, parallel edges and many SCCs."""
    size = chance.randint(1, 25)
    actions = range(chance.choice([2, 4, 12]))
    reach = chance.choice([1, 2, size])
    beyond = frozenset(range(size, size + chance.choice([0, 0, 2])))
    count = size + len(beyond)
    degrees = chance.choice([(0, 1, 2, 3), (2, 3), (3, 6)])
    steps = [
        [
            ((state + chance.randint(-reach, reach)) % count, chance.choice(actions))
            for _ in range(0 if state in beyond else chance.choice(degrees))
        ]
        for state in range(count)
    ]
    ways = chance.choice([list(Fairness), [Fairness.WEAK], [Fairness.STRONG]])
    fairness: dict[Action, Fairness] = {
        action: way for action in actions if (way := chance.choice(ways)) is not Fairness.NONE
    }
    return Graph(
        steps, fairness, beyond, tuple(chance.choices(range(size), k=chance.randint(1, 3)))
    )


def in_arrays(graph: Graph) -> Graph:
    edges = [(state, *step) for state, steps in enumerate(graph.steps) for step in steps]
    sources, targets, actions = np.array(edges, np.int64).reshape(-1, 3).T
    count = len(graph.steps)
    return arrays.array_graph(
        count, sources, targets, actions, graph.fairness, graph.beyond, graph.initial, graph.poll
    )


def some_states(chance: random.Random, graph: Graph, *shares: float) -> set[int]:
    share = chance.choice(shares)
    return {state for state in range(len(graph.steps)) if chance.random() < share}


@pytest.mark.usefixtures("no_graph_is_small")
@pytest.mark.parametrize("seeds", thorough_but_first(SEEDS), ids=str)
@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.value)
def test_random_graphs_get_the_results_of_the_plain_graph(
    kind: Kind, seeds: range, monkeypatch: pytest.MonkeyPatch
) -> None:
    prop = replace(eventually(bool), kind=kind, after=bool if kind is Kind.LEADS_TO else None)
    verdicts = set()
    for seed in seeds:
        chance = random.Random(f"{kind.value} {seed}")  # noqa: S311 - no secret
        monkeypatch.setattr(arrays, "NEAR", chance.choice([0, 0, 0.2]))
        plain = random_graph(chance)
        goal = some_states(chance, plain, 0, 0.1, 0.5, 0.9)
        start = some_states(chance, plain, 0.2, 1)
        down = some_states(chance, plain, 0, 0.2)
        expected = check_states(plain, prop, goal, start, down)
        verdicts.add(expected.verdict)

        assert check_states(in_arrays(plain), prop, goal, start, down) == expected, seed
    assert verdicts >= {Verdict.HOLDS, Verdict.VIOLATED}


@pytest.mark.usefixtures("no_graph_is_small")
@pytest.mark.parametrize("seeds", thorough_but_first(SEEDS), ids=str)
def test_random_graphs_have_the_same_paths_in_order_and_the_same_fair_sccs(seeds: range) -> None:
    for seed in seeds:
        chance = random.Random(seed)  # noqa: S311 - no secret
        plain = random_graph(chance)
        graph = in_arrays(plain)
        region = some_states(chance, plain, 0.8, 1)

        assert list(graph.steps) == plain.steps, seed
        assert list(graph.reached.items()) == list(plain.reached.items()), seed
        assert sorted(map(sorted, graph.fair_sccs(region))) == sorted(
            map(sorted, plain.fair_sccs(region))
        ), seed


@pytest.mark.usefixtures("no_graph_is_small")
@pytest.mark.parametrize("is_ring", [False, True], ids=["chain", "ring"])
def test_a_deep_graph_gets_its_whole_lasso(*, is_ring: bool) -> None:
    count = 1_200  # more than Python's limit of recursion
    sources = np.arange(count if is_ring else count - 1)
    graph = arrays.array_graph(
        count, sources, (sources + 1) % count, np.zeros_like(sources), {0: Fairness.WEAK}
    )
    steps = tuple((state, 0) for state in range(len(sources)))
    lasso = Behaviour((), steps, 0) if is_ring else Behaviour(steps, (), count - 1)

    assert graphs.leads_to(graph, {0}, set()).behaviour == lasso


@pytest.mark.usefixtures("no_graph_is_small")
@pytest.mark.parametrize(
    "search",
    [
        lambda graph: graph.reached,
        lambda graph: graph.paths_within([0], {0, 1}),
        lambda graph: list(graph.fair_sccs({0, 1})),
    ],
    ids=["reached", "paths_within", "fair_sccs"],
)
def test_a_limit_can_stop_a_search(search: Callable[[Graph], object]) -> None:
    def stop() -> None:
        raise TimeoutError

    graph = in_arrays(Graph([[(1, 0)], [(0, 0)]], {}, poll=stop))

    with pytest.raises(TimeoutError):
        search(graph)


@pytest.mark.parametrize(
    "use", [in_arrays, lambda graph: arrays.states_on_cycles(graph.steps)], ids=["graph", "cycles"]
)
@pytest.mark.parametrize(
    "steps",
    [[[]] * 10, [[(0, action) for action in range(5)]], [[(1, 0)], [(0, 0)], *[[]] * 6]],
    ids=["states", "edges", "both"],
)
def test_a_graph_whose_numbers_could_overflow_is_refused(use, steps, monkeypatch):
    monkeypatch.setattr(arrays, "MAX_INDEX", 11)
    use(Graph(steps, {}))

    monkeypatch.setattr(arrays, "MAX_INDEX", 10)
    with pytest.raises(Overdue) as caught:
        use(Graph(steps, {}))
    assert isinstance(caught.value.reason, Limit)


@pytest.mark.thorough
@pytest.mark.parametrize(("count", "is_imported"), [(10, False), (arrays.MIN_SIZE, True)])
def test_only_a_large_graph_imports_scipy(count: int, *, is_imported: bool) -> None:
    script = f"""
import sys, numpy
from paxiom.model_check.explore.liveness.array_graph import array_graph
states = numpy.arange({count})
assert array_graph({count}, states, states[::-1], states * 0, {{}}).on_fair_cycles
print("scipy.sparse" in sys.modules)
"""
    printed = subprocess.check_output([sys.executable, "-c", script], text=True)  # noqa: S603 - our script

    assert printed.strip() == str(is_imported)

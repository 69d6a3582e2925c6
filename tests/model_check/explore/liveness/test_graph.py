"""Fair cycles and temporal properties: small cases, and random graphs against the definition."""

import random
from typing import Any

import pytest

from paxiom.impl.protocol import Fairness
from paxiom.model_check.explore.liveness import graph as graphs
from paxiom.model_check.explore.liveness.graph import Action, Behaviour, Graph, GraphResult
from paxiom.model_check.explore.result import Verdict
from support.oracles.brute_force_liveness import (
    CASES,
    edges,
    graph_of,
    is_fair,
    is_violated,
    random_graph,
)


def ask(graph: Graph, question: str, after: set[int] | None, goal: set[int]) -> GraphResult:
    """Check the named temporal operator."""
    if question == "eventually_always":
        return graphs.eventually_always(graph, goal)
    return graphs.leads_to(graph, set(range(len(graph.steps))) if after is None else after, goal)


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
def test_cases_that_others_got_wrong(case: dict[str, Any]) -> None:
    graph = graph_of(case["steps"], case["fair"])
    after = None if case["after"] is None else set(map(int, case["after"]))
    question = case["property"], after, set(map(int, case["goal"]))

    assert ask(graph, *question).verdict.value.lower() == case["verdict"]
    assert is_violated(graph, *question) == (case["verdict"] == "violated")


def require_run(
    graph: Graph, question: str, after: set[int] | None, goal: set[int], run: Behaviour
) -> None:
    """Assert that the behaviour exists, is fair by definition, and violates the property."""
    assert run.cycle is not None
    taken = (*run.stem, *run.cycle)
    following = [*(state for state, _ in taken), run.end]
    assert following[0] == 0
    assert following[len(run.stem)] == run.end
    for (state, kind), to in zip(taken, following[1:], strict=True):
        assert (state, kind, to) in edges(graph)
    states = {state for state, _ in run.cycle} | {run.end}
    ends = following[len(run.stem) + 1 :]
    loop = [(state, kind, to) for (state, kind), to in zip(run.cycle, ends, strict=True)]
    assert is_fair(graph, states, loop)
    if question == "eventually_always":
        assert states - goal
        return
    assert not states & goal
    visited = [state for state, _ in run.stem] + [run.end]
    since = max((at + 1 for at, state in enumerate(visited) if state in goal), default=0)
    assert after is None or set(visited[since:]) & after or states & after


@pytest.mark.parametrize(
    ("seed", "count"), [(1, 300), pytest.param(2, 3_000, marks=pytest.mark.thorough)]
)
def test_random_graphs_agree_with_the_definition(seed: int, count: int) -> None:
    chance, verdicts = random.Random(seed), set()  # noqa: S311 - no secret
    for _ in range(count):
        graph = random_graph(chance)
        after, goal = (
            {state for state in range(len(graph.steps)) if chance.random() < 0.4} for _ in "ab"
        )
        for question, start in (
            ("leads_to", after),
            ("leads_to", None),
            ("eventually_always", None),
        ):
            answer = ask(graph, question, start, goal)
            violated = is_violated(graph, question, start, goal)
            assert (answer.verdict is Verdict.VIOLATED) == violated
            if violated:
                assert answer.behaviour is not None
                require_run(graph, question, start, goal, answer.behaviour)
            verdicts.add((question, answer.verdict))
    assert len(verdicts) == 6


def test_stays_reachable_and_terminal_states() -> None:
    """State 2 is a trap, and 3 lies outside the bounds."""
    graph = graph_of("0a1 1b0 1a2", "")
    assert graphs.stays_reachable(graph, {0}).verdict is Verdict.VIOLATED
    assert graphs.stays_reachable(graph, {2}).verdict is Verdict.HOLDS
    assert graphs.at_terminal_states(graph, {2}).verdict is Verdict.HOLDS
    ended = graphs.at_terminal_states(graph, {1})
    assert (ended.verdict, ended.pending) == (Verdict.VIOLATED, 1)
    assert ended.behaviour == Behaviour(((0, "a"), (1, "a")), (), 2)

    leaving = graph_of("0a1 1b0 1aX", "")
    assert graphs.stays_reachable(leaving, {0}).verdict is Verdict.INCOMPLETE
    assert graphs.at_terminal_states(leaving, set()).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("round_increases", "right"),
    [(frozenset({(0, "a")}), Verdict.VIOLATED), (frozenset(), Verdict.HOLDS)],
)
def test_a_step_that_only_starts_a_round_is_not_stuttering(
    round_increases: frozenset[tuple[int, Action]], right: Verdict
) -> None:
    """It is a self-loop after renumbering, but it counts as taken for fairness."""
    steps = [[(0, "a"), (1, "b")], [(0, "b"), (2, "a")], []]
    graph = Graph(
        steps, {"a": Fairness.STRONG, "b": Fairness.WEAK}, round_increases=round_increases
    )

    assert graphs.leads_to(graph, {0}, {2}).verdict is right

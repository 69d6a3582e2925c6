"""Liveness checking in the engine: on small graphs, and against the reference explorer."""

import random
import signal
from collections import defaultdict
from dataclasses import replace
from typing import Any

import numpy as np
import pytest
from hypothesis import assume, given

from paxiom.model_check.explore.engine import explore, state_graph, store
from paxiom.model_check.explore.engine.kernel import encoding
from paxiom.model_check.explore.engine.kernel.encoding import make_info
from paxiom.model_check.explore.engine.kernel.states import SHARDS
from paxiom.model_check.explore.engine.state_graph import (
    GOAL,
    PRUNED_TO_GOAL,
    PRUNED_TO_NON_GOAL,
    PRUNED_TO_START,
    START,
    StateGraph,
)
from paxiom.model_check.explore.engine.store import Store
from paxiom.model_check.explore.engine.tables.native import NativeTables
from paxiom.model_check.explore.limits import INTERRUPTED
from paxiom.model_check.explore.liveness import graph as graphs
from paxiom.model_check.explore.liveness.graph import Graph, GraphResult
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import Model
from paxiom.spec.property import Subject, always_eventually, stays_reachable
from support.helpers.watching import measure_always
from support.models.fault_free import paxos
from support.models.random.protocols import models_with_cycles
from support.oracles.brute_force_liveness import CASES, graph_of, is_fair_violation, random_graph
from support.oracles.compare_explorers import exhausted, summary

SLOTS = 3  # one node, whose local state is that of the graph; the history and the budgets


def state_graph_of(graph: Graph) -> tuple[StateGraph, dict[int, int]]:
    """Return ``graph`` as a StateGraph, and the engine's number for each reachable state."""
    kinds = sorted({str(kind) for steps in graph.steps for _, kind in steps})
    tables, store = NativeTables(SLOTS, 0, 1), Store(SLOTS)
    inside = [state for state in graph.reached if state not in graph.beyond]
    index = {state: tables.component(0, state, 0) for state in inside}
    others = [tables.component(slot, len(graph.steps) + slot, 0) for slot in (1, 2)]
    at = 1
    for state in inside:
        tables.arrays.transition_at[index[state] * SLOTS] = begin = at
        at += 1
        for to, kind in graph.steps[state]:
            pruned = to in graph.beyond
            flags = int(encoding.PRUNED) if pruned else 0
            tables.arrays.transitions[at : at + 2] = (
                0 if pruned else index[to],
                make_info(kinds.index(str(kind)), flags, 0),
            )
            at += 2
        tables.arrays.transitions[begin] = at

    store.relayout([max(len(inside), 2), 2, 2])
    depths, numbers = dict[int, int](), dict[int, int]()
    stored = defaultdict[int, list[np.ndarray]](list)
    for state in inside:
        step = graph.reached[state]
        depths[state] = 0 if step is None else depths[step[0]] + 1
        while len(store.shards[0].ends) < depths[state]:
            for number, shard in enumerate(store.shards):
                shard.ends.append(len(stored[number]))
        number, words = store.pack(np.array([index[state], *others], np.uint32))
        numbers[state] = len(stored[number]) * SHARDS + number
        stored[number].append(words)
    for number, shard in enumerate(store.shards):
        if stored[number]:
            store.restore(shard, np.concatenate(stored[number]))
    count = sum(map(len, graph.steps)) + 1
    state_graph = StateGraph(tables.arrays, store, kinds or [""], dict(graph.fairness), count)
    return state_graph, {
        state: int(state_graph.first[number % SHARDS]) + number // SHARDS
        for state, number in numbers.items()
    }


def labels_of(
    graph: Graph, numbers: dict[int, int], start: set[int], goal: set[int]
) -> np.ndarray[tuple[int], np.dtype[np.uint8]]:
    """Return the labels that the engine would compute for each state."""
    labels = np.zeros(len(numbers), np.uint8)
    for state, number in numbers.items():
        labels[number] = GOAL * (state in goal) | START * (state in start)
        for to in {to for to, _ in graph.steps[state]} & graph.beyond:
            labels[number] |= PRUNED_TO_GOAL if to in goal else PRUNED_TO_NON_GOAL
            labels[number] |= PRUNED_TO_START * (to in start - goal)
    return labels


def both(
    graph: Graph, operator: str, start: set[int], goal: set[int]
) -> tuple[GraphResult, GraphResult, bool]:
    """Return the engine's result, the reference's, and whether a fair behaviour exists."""
    native, numbers = state_graph_of(graph)
    ours = getattr(state_graph, operator)(native, labels_of(graph, numbers, start, goal))
    parts = (start, goal) if operator == "leads_to" else (goal,)
    return ours, getattr(graphs, operator)(graph, *parts), native.has_fair_behaviours()


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
def test_cases_that_other_checkers_got_wrong(case: dict[str, Any]) -> None:
    graph = graph_of(case["steps"], case["fair"])
    start = set(range(len(graph.steps)) if case["after"] is None else map(int, case["after"]))
    ours, theirs, _ = both(graph, case["property"], start, set(map(int, case["goal"])))

    assert ours.verdict.value.lower() == case["verdict"]
    assert ours.pending == theirs.pending


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("seed", "count"), [(1, 100), pytest.param(2, 1_000, marks=pytest.mark.slow)]
)
def test_random_graphs(seed: int, count: int) -> None:
    """The results agree, and finite counterexamples have the same length."""
    chance, verdicts = random.Random(seed), set()  # noqa: S311 - no secret
    for _ in range(count):
        graph = random_graph(chance)
        every = set(range(len(graph.steps)))
        some, goal = ({state for state in every if chance.random() < 0.4} for _ in "ab")
        lasting = any(True for _ in graphs.fair_sccs(graph, graph.reached.keys()))
        for operator, start in (
            ("leads_to", some),
            ("leads_to", every),
            ("eventually_always", every),
            ("stays_reachable", every),
        ):
            ours, theirs, fair = both(graph, operator, start, goal)
            assert (ours.verdict, ours.pending, fair) == (theirs.verdict, theirs.pending, lasting)
            if start == every and theirs.behaviour is not None and theirs.behaviour.cycle is None:
                assert ours.behaviour is not None
                assert len(ours.behaviour) == len(theirs.behaviour)
            verdicts.add((operator, ours.verdict))
    assert len(verdicts) == 9


@pytest.mark.thorough
@given(models_with_cycles())
def test_engine_and_reference_agree(model: Model) -> None:
    """Verdicts and pending counts agree; each lasso is fair and violates its property."""
    oracle = reference.explore(model)
    assume(exhausted(oracle))
    unreduced = Options(reduce=False)
    result = explore(model, unreduced)
    ours, theirs = summary(result), summary(oracle)
    if oracle.violation and oracle.violation.trace.cycle_start is not None:
        del ours["length"], theirs["length"]  # each may pick a different lasso

    assert ours == theirs
    assert (result.liveness is None) == (oracle.liveness is None)
    if result.liveness and oracle.liveness:
        assert result.liveness.properties == oracle.liveness.properties
        assert result.liveness.has_fair_behaviour == oracle.liveness.has_fair_behaviour
    for found in (result, oracle):
        if found.violation and found.violation.trace.cycle_start is not None:
            assert is_fair_violation(model, found.violation)


@pytest.mark.thorough
@given(models_with_cycles())
def test_dead_messages_change_no_verdict(model: Model) -> None:
    oracle = reference.explore(model)
    assume(exhausted(oracle))
    result = explore(model)

    assert result.verdict is oracle.verdict
    assert result.states <= oracle.states or result.violation
    if result.liveness and oracle.liveness:
        assert result.liveness.has_fair_behaviour == oracle.liveness.has_fair_behaviour
        for name, expected in oracle.liveness.properties.items():
            found = result.liveness.properties[name]
            assert (found.verdict, found.pending > 0) == (expected.verdict, expected.pending > 0)
    if result.violation and result.violation.trace.cycle_start is not None:
        assert is_fair_violation(model, result.violation)


@always_eventually(Subject.NODES)
def all_decide(decided: tuple[bool, ...]) -> bool:
    """Every node decides."""
    return all(decided)


PAXOS = paxos(nodes=2, ballots=2, value_count=1)
DECIDING = replace(
    PAXOS,
    properties=(*PAXOS.properties, all_decide),
    observe=lambda server: server.decided is not None,
)


@pytest.mark.thorough
def test_ctrl_c_during_the_liveness_check(monkeypatch: pytest.MonkeyPatch) -> None:
    """Safety results are kept; temporal properties get no verdict."""
    measure_always(monkeypatch)
    monkeypatch.setattr(state_graph, "POLL_STATES", 1)

    def on_progress(progress: Progress) -> None:
        if progress.phase == "liveness":
            signal.raise_signal(signal.SIGINT)

    complete, interrupted = explore(DECIDING), explore(DECIDING, Options(on_progress=on_progress))

    assert complete.verdict is Verdict.VIOLATED
    assert (interrupted.verdict, interrupted.stopped) == (Verdict.INCOMPLETE, INTERRUPTED)
    assert interrupted.states == complete.states
    assert interrupted.liveness is not None
    assert interrupted.liveness.properties["all decide"].verdict is Verdict.INCOMPLETE


@pytest.mark.thorough
def test_liveness_is_checked_after_a_search_that_spills_to_disk(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The states are back in memory by then, and progress reports do not release them."""

    @stays_reachable(Subject.HISTORY)
    def can_decide(decisions: frozenset[object]) -> bool:
        """Some value can still be decided."""
        return bool(decisions)

    model = paxos(nodes=2, ballots=2, value_count=1)
    model = replace(model, properties=(*model.properties, can_decide))
    expected = explore(model)
    monkeypatch.setattr(store, "SPILL_THRESHOLD", 16)
    monkeypatch.setattr(state_graph, "POLL_STATES", 10)
    measure_always(monkeypatch)

    assert expected.liveness is not None
    assert explore(model).liveness == expected.liveness

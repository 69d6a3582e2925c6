"""Convert an explicit graph to the engine's form: native tables, packed states and levels."""

from collections import defaultdict

import numpy as np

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
from paxiom.model_check.explore.liveness.graph import Graph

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
        tables.c.transition_at[index[state] * SLOTS] = begin = at
        at += 1
        for to, kind in graph.steps[state]:
            pruned = to in graph.beyond
            flags = int(encoding.PRUNED) if pruned else 0
            tables.c.transitions[at : at + 2] = (
                0 if pruned else index[to],
                make_info(kinds.index(str(kind)), flags, 0),
            )
            at += 2
        tables.c.transitions[begin] = at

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
    state_graph = StateGraph(tables.c, store, kinds or [""], dict(graph.fairness), count)
    return state_graph, {
        state: int(state_graph.first[number % SHARDS]) + number // SHARDS
        for state, number in numbers.items()
    }


def labels_of(
    graph: Graph, numbers: dict[int, int], start: set[int], goal: set[int]
) -> "np.ndarray[tuple[int], np.dtype[np.uint8]]":
    """Return the labels that the engine would compute for each state."""
    labels = np.zeros(len(numbers), np.uint8)
    for state, number in numbers.items():
        labels[number] = GOAL * (state in goal) | START * (state in start)
        for to in {to for to, _ in graph.steps[state]} & graph.beyond:
            labels[number] |= PRUNED_TO_GOAL if to in goal else PRUNED_TO_NON_GOAL
            labels[number] |= PRUNED_TO_START * (to in start - goal)
    return labels

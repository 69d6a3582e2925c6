"""A graph as the engine would have it after a search: native tables, packed states, levels."""

from collections import defaultdict

import numpy as np

from paxiom.model_check.explore.engine.kernel import encoding
from paxiom.model_check.explore.engine.kernel.encoding import make_info
from paxiom.model_check.explore.engine.kernel.states import SHARDS
from paxiom.model_check.explore.engine.state_graph import (
    GOAL,
    HITS,
    MISSES,
    START,
    STARTS_BEYOND,
    Space,
)
from paxiom.model_check.explore.engine.store import Store
from paxiom.model_check.explore.engine.tables.native import NativeTables
from paxiom.model_check.explore.liveness.graph import Graph

SLOTS = 3  # one node, whose local state is that of the graph; the history and the budgets


def space_of(graph: Graph) -> tuple[Space, dict[int, int]]:
    """Return what the engine would know of ``graph``, and its numbers of the states reached."""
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
            cut = to in graph.beyond
            flags = int(encoding.PRUNED) if cut else 0
            tables.c.transitions[at : at + 2] = (
                0 if cut else index[to],
                make_info(kinds.index(str(kind)), flags, 0),
            )
            at += 2
        tables.c.transitions[begin] = at

    store.relayout([max(len(inside), 2), 2, 2])
    depths, numbers = dict[int, int](), dict[int, int]()
    held = defaultdict[int, list[np.ndarray]](list)
    for state in inside:
        step = graph.reached[state]
        depths[state] = 0 if step is None else depths[step[0]] + 1
        while len(store.shards[0].ends) < depths[state]:
            for number, shard in enumerate(store.shards):
                shard.ends.append(len(held[number]))
        number, words = store.pack(np.array([index[state], *others], np.uint32))
        numbers[state] = len(held[number]) * SHARDS + number
        held[number].append(words)
    for number, shard in enumerate(store.shards):
        if held[number]:
            store.restore(shard, np.concatenate(held[number]))
    count = sum(map(len, graph.steps)) + 1
    space = Space(tables.c, store, kinds or [""], dict(graph.fairness), count)
    return space, {
        state: int(space.first[number % SHARDS]) + number // SHARDS
        for state, number in numbers.items()
    }


def known_of(
    graph: Graph, numbers: dict[int, int], start: set[int], goal: set[int]
) -> "np.ndarray[tuple[int], np.dtype[np.uint8]]":
    """Return what the engine would know of each state."""
    known = np.zeros(len(numbers), np.uint8)
    for state, number in numbers.items():
        known[number] = GOAL * (state in goal) | START * (state in start)
        for to in {to for to, _ in graph.steps[state]} & graph.beyond:
            known[number] |= HITS if to in goal else MISSES
            known[number] |= STARTS_BEYOND * (to in start - goal)
    return known

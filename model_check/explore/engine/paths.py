"""Paths to states, found without a record of where they came from."""

import numpy as np
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.kernel.states import SHARDS
from paxiom.model_check.explore.engine.kernel.visited import NOTICED
from paxiom.model_check.explore.engine.search import Search

AT_ONCE = 1 << 16  # states that are looked at
FEW = 1_000  # states: to expand them takes no longer than to look at them

Words = NDArray[np.uint64]  # packed states


def path_to(search: Search, state: int) -> list[int]:
    """Return the states on a shortest path from the initial one, after the search.

    The path is not stored: on each level, what may lead to the next state is expanded again.
    """
    counts = search.actions.copy(), search.pruned.copy()
    path, kinds = [state], search.tables.objects.local_orbits()
    while search.store.depth_of(path[-1]):
        path.append(_before(search, path[-1], kinds))
    search.actions[:], search.pruned[:] = counts
    return path[::-1]


def _before(search: Search, state: int, kinds: NDArray[np.int64]) -> int:
    """Return a state from which one run of steps leads to ``state``."""
    store, depth, goal = search.store, search.store.depth_of(state), Goal(search, state, kinds)
    found, tight = [-1] * SHARDS, set[int]()  # the first such state of each shard

    def task(shard: int) -> None:
        level = store.shards[shard].level(depth - search.length)
        every = store.shards[shard].words.reshape(-1, store.width)
        for begin in range(level.start, level.stop, AT_ONCE):
            if max(found[: shard + 1]) >= 0:
                return
            some = every[begin : min(begin + AT_ONCE, level.stop)]
            near = np.flatnonzero(goal.is_near(some)) if len(some) > FEW else np.arange(len(some))
            first = goal.first_before(shard, some[near].reshape(-1))
            if first is None:
                tight.add(shard)
                return
            if first < len(near):
                found[shard] = begin + int(near[first])

    for length in range(1, min(search.tables.native.longest, depth) + 1):
        search.length = length
        search.run(task, [*search.communicator.own], store.count)
        told = search.communicator.all_gather((bool(tight), found))
        if any(is_tight for is_tight, _ in told):
            # A state has more steps than were known when it was first expanded.
            search.widen()
            return _before(search, state, kinds)
        for shard in range(SHARDS):
            first = max(found[shard] for _, found in told)
            if first >= 0:
                return first * SHARDS + shard
    raise AssertionError(f"no step leads to state {state}")


class Goal:
    """A state, and which others lead there."""

    def __init__(self, search: Search, state: int, kinds: NDArray[np.int64]) -> None:
        """Under symmetry, ``kinds`` are the same for a local state and its images."""
        self._search, self._store, self._kinds = search, search.store, kinds
        self._shard, self._words = search.store.pack(search.ids(state))
        self._wanted = np.unique(self._kinds_in(self._words), return_counts=True)

    def _kinds_in(self, words: Words) -> NDArray[np.int64]:
        nodes = range(self._search.tables.history_slot)
        places = self._store.components(words, nodes) * self._store.slots + nodes
        kinds: NDArray[np.int64] = self._kinds[self._search.tables.c.local[places]]
        return kinds

    def is_near(self, words: Words) -> NDArray[np.bool_]:
        """Whether states have all local states but one in common with this one.

        Others cannot lead there: what a node does leaves the local states of all others alone.
        """
        here = self._kinds_in(words)
        common = [
            np.minimum((here == kind).sum(axis=1), count)
            for kind, count in zip(*self._wanted, strict=True)
        ]
        near: NDArray[np.bool_] = np.sum(common, axis=0) >= here.shape[1] - 1
        return near

    def first_before(self, shard: int, words: Words) -> int | None:
        """Return the first of some states that leads there; None if there is no room to tell.

        If none does, return how many there are.
        """
        begin, count = 0, len(words) // self._store.width
        while begin < count:
            is_there, end = self._leads_there(shard, words, begin, count)
            if end == begin:
                return None
            while is_there and end - begin > 1:
                middle = (begin + end) // 2
                is_before, _ = self._leads_there(shard, words, begin, middle)
                begin, end = (begin, middle) if is_before else (middle, end)
            if is_there:
                return begin
            begin = end
        return count

    def _leads_there(self, shard: int, words: Words, begin: int, end: int) -> tuple[bool, int]:
        """Expand some states; say whether one leads there, and how far there was room."""
        search, width = self._search, self._store.width
        search.filled[shard], search.work[shard].io[:] = 0, 0
        end = search.take_steps(shard, words, begin, end)
        reached = search.out[shard, self._shard, : int(search.filled[shard, self._shard]) * width]
        same = reached.reshape(-1, width) == self._words
        same[:, 0] = (reached[::width] & ~NOTICED) == self._words[0]
        return bool(same.all(axis=1).any()), end

"""Divides the set of visited states among several owners, as the engine does among its shards.

The hash of a code chooses its *owner*. Given the successors of a batch, each owner says which of
its share are new, and keeps those. On one machine, each owner has a thread, since NumPy lets other
threads run during its work on large arrays. On Ray, each machine has an owner.

The coordinator still numbers the new states, and appends them to its list, which it reads in order.
That list can move to disk at little cost, whereas a hash table is read at random. If an owner is
lost, the list has all that it knew.
"""

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import numpy as np

from paxiom.model_check.explore.transition_systems.code_arrays import Indices, Words, slots_of
from paxiom.model_check.explore.transition_systems.visited import Visited
from paxiom.model_check.explore.workers.processes import awaited

HASH_BITS = 16
HASH_SEED = 1  # with the hash of an owner's own table, its codes would crowd into a few slots
SENT_AT_ONCE = 1 << 20  # of the states that were visited before there were owners

Claim = Callable[[Words], Indices]


class Owner:
    """Some of the visited states. Beyond ``memory`` bytes, they are kept in files."""

    def __init__(self, memory: int) -> None:
        self._visited = Visited(memory)

    def __call__(self, codes: Words) -> Indices:
        """Add distinct codes, and return the positions of those that were new."""
        new = self._visited.missing(codes)
        self._visited.add(codes.take(new, axis=1), np.zeros_like(new))
        return new


class Owners:
    """All owners of a search, each as a function that may block."""

    def __init__(self, owners: Sequence[Claim]) -> None:
        self._owners = owners
        self._threads = ThreadPoolExecutor(len(owners))
        self._has_begun = False

    def close(self) -> None:
        """End the threads."""
        self._threads.shutdown(wait=False, cancel_futures=True)

    def new_among(self, codes: Words, visited: Visited) -> Indices:
        """Return the positions of the codes that no earlier call had, nor at first ``visited``."""
        if not self._has_begun:
            for start in range(0, visited.count, SENT_AT_ONCE):
                self._claim(visited.codes(start, start + SENT_AT_ONCE))
            self._has_begun = True
        return self._claim(codes)

    def _claim(self, codes: Words) -> Indices:
        numbers = slots_of(codes, HASH_BITS, HASH_SEED) * len(self._owners) >> HASH_BITS
        claim = partial(self._claim_share, codes, numbers)
        futures = [self._threads.submit(claim, number) for number in range(len(self._owners))]
        return np.concatenate([awaited(future) for future in futures])

    def _claim_share(self, codes: Words, numbers: Indices, number: int) -> Indices:
        share = np.flatnonzero(numbers == number)
        return share.take(self._owners[number](codes.take(share, axis=1)))

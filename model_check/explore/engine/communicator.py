"""A search in several parts, each with some of the shards: what they have to tell each other.

All parts take the same steps in the same order, and exchange what only one of them can know. So
each has the whole result in the end, the same as that of a search in one part.
"""

from collections.abc import Sequence
from itertools import product
from typing import Any, TypeVar

import numpy as np
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.kernel.states import SHARDS

Item = TypeVar("Item")


class PartitionError(OSError):
    """Another part cannot go on."""


class Communicator:
    """The parts of a search, as seen from one of them. Here, it is the only one."""

    def __init__(self, rank: int = 0, count: int = 1) -> None:
        self.rank, self.count = rank, count
        self.own = self.shards(rank)
        self.interrupted = False

    def shards(self, rank: int) -> range:
        """Return the shards of a part."""
        return range(SHARDS * rank // self.count, SHARDS * (rank + 1) // self.count)

    def swap(self, given: Sequence[Any]) -> Sequence[Any]:
        """Give one item to each part; return what each part gives to this one."""
        return given

    def exchange(self, given: Sequence[Item]) -> Sequence[Item]:
        """Do the same; raise PartitionError if a part has given up."""
        taken = self.swap(given)
        for each in taken:
            if isinstance(each, PartitionError):
                raise each
        return taken

    def all_gather(self, item: Item) -> Sequence[Item]:
        """Tell all parts the same; return what each tells."""
        return self.exchange([item] * self.count)

    def abort(self, error: OSError) -> None:
        """Tell the others, at whatever they exchange next, that this part cannot go on."""
        if not isinstance(error, PartitionError):
            self.swap([PartitionError(error.errno, error.strerror)] * self.count)

    def trade(self, out: NDArray[np.uint64], filled: NDArray[np.uint64], width: int) -> None:
        """Exchange the successors that belong to other parts.

        ``out`` has a buffer for each origin and target, and ``filled`` the number of states in it.
        """
        if self.count == 1:
            return

        def between(origins: range, targets: range) -> tuple[slice, slice]:
            return slice(origins.start, origins.stop), slice(targets.start, targets.stop)

        given = list[tuple[NDArray[np.uint64], NDArray[np.uint64]] | None]()
        for rank in range(self.count):
            theirs = self.shards(rank)
            if rank == self.rank:
                given.append(None)
                continue
            states = [out[at][: int(filled[at]) * width] for at in product(self.own, theirs)]
            given.append((filled[between(self.own, theirs)].copy(), np.concatenate(states)))
            filled[between(self.own, theirs)] = 0
        for rank, taken in enumerate(self.exchange(given)):
            if taken:
                filled[between(self.shards(rank), self.own)], successors = taken
                end = 0
                for at in product(self.shards(rank), self.own):
                    start, end = end, end + int(filled[at]) * width
                    out[at][: end - start] = successors[start:end]

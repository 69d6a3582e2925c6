"""Collective operations between the partitions of a distributed search.

Each partition owns a range of shards. All partitions run the same supersteps in lockstep and
exchange their local results, so each partition ends with the same result as an unpartitioned
search.
"""

from collections.abc import Sequence
from itertools import product
from typing import Any

import numpy as np
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.kernel.states import SHARDS


class PartitionError(OSError):
    """Another partition has failed."""


class Communicator:
    """One partition's connection to all partitions. In this base class, there is only one.

    ``attempt`` tells these partitions from those that ran before a machine was lost.
    """

    def __init__(self, rank: int = 0, count: int = 1, attempt: str = "") -> None:
        self.rank = rank
        self.count = count
        self.attempt = attempt
        self.owned_shards = self.shards(rank)

    def shards(self, rank: int) -> range:
        """Return the shards that partition ``rank`` owns."""
        return range(SHARDS * rank // self.count, SHARDS * (rank + 1) // self.count)

    def swap(self, outgoing: Sequence[Any]) -> Sequence[Any]:
        """Send one item to each partition and receive one from each; subclasses override this."""
        return outgoing

    def all_to_all[Item](self, outgoing: Sequence[Item]) -> Sequence[Item]:
        """Like :meth:`swap`, but raise PartitionError if a partition has aborted."""
        incoming = self.swap(outgoing)
        for item in incoming:
            if isinstance(item, PartitionError):
                raise item
        return incoming

    def all_gather[Item](self, item: Item) -> Sequence[Item]:
        """Send the same item to all partitions; return each partition's item, in rank order."""
        return self.all_to_all([item] * self.count)

    def abort(self, error: OSError) -> None:
        """Make the next collective operation of the other partitions raise PartitionError."""
        if not isinstance(error, PartitionError):
            self.swap([PartitionError(error.errno, error.strerror)] * self.count)

    def exchange_successors(
        self, out: NDArray[np.uint64], filled: NDArray[np.uint64], width: int
    ) -> None:
        """Send successors to the partitions that own them, and receive those owned by this one.

        ``out[origin, target]`` holds the ``filled[origin, target]`` states that shard ``origin``
        has generated for shard ``target``. Both arrays are mutated.
        """
        if self.count == 1:
            return

        def between(origins: range, targets: range) -> tuple[slice, slice]:
            return slice(origins.start, origins.stop), slice(targets.start, targets.stop)

        outgoing: list[tuple[NDArray[np.uint64], NDArray[np.uint64]] | None] = []
        for rank in range(self.count):
            remote = self.shards(rank)
            if rank == self.rank:
                outgoing.append(None)
                continue
            states = [
                out[route][: int(filled[route]) * width]
                for route in product(self.owned_shards, remote)
            ]
            outgoing.append(
                (filled[between(self.owned_shards, remote)].copy(), np.concatenate(states))
            )
            filled[between(self.owned_shards, remote)] = 0
        for rank, incoming in enumerate(self.all_to_all(outgoing)):
            if incoming:
                counts, successors = incoming
                filled[between(self.shards(rank), self.owned_shards)] = counts
                end = 0
                for route in product(self.shards(rank), self.owned_shards):
                    start = end
                    end += int(filled[route]) * width
                    out[route][: end - start] = successors[start:end]

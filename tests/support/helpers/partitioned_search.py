"""Run a partitioned search with one thread per partition."""

import pickle
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from threading import Barrier
from typing import Any

from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.engine.communicator import Communicator
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.model import Model


class ThreadCommunicator(Communicator):
    """A communicator that exchanges items through a shared table."""

    def __init__(
        self, rank: int, table: list[Sequence[Any]], barrier: Barrier, attempt: str
    ) -> None:
        super().__init__(rank, len(table), attempt)
        self.table, self.barrier = table, barrier

    def swap(self, given: Sequence[Any]) -> Sequence[Any]:
        self.table[self.rank] = [pickle.dumps(each) for each in given]  # the others get copies
        self.barrier.wait(timeout=600)
        taken = [pickle.loads(each[self.rank]) for each in self.table]  # noqa: S301 - our own
        self.barrier.wait(timeout=600)
        return taken


def explore_partitioned(model: Model, parts: int, attempt: str = "", **how: Any) -> list[Result]:
    """Return each partition's result."""
    table: list[Sequence[Any]] = [[]] * parts
    barrier = Barrier(parts)

    def explore_part(rank: int) -> Result:
        communicator = ThreadCommunicator(rank, table, barrier, attempt)
        try:
            return explore(model, Options(workers=1, **how), communicator=communicator)
        except BaseException:
            barrier.abort()  # release the other partitions
            raise

    with ThreadPoolExecutor(parts) as pool:
        return [*pool.map(explore_part, range(parts))]


def comparable(result: Result) -> Result:
    """Clear the fields that depend on the number of partitions or on timing."""
    return replace(result, machines=1, workers=1, seconds=0, compile_seconds=0, evaluations=0)

"""Takes the next series of side walks in a worker, while the search goes on.

A series depends only on the model and its number. The search takes the worker's word only that all
walks of a series have passed. If one has not, or if the worker is late or has failed, the search
takes that series itself. So the result does not depend on the worker, and nobody waits for it.
"""

from collections.abc import Callable
from concurrent.futures import Future
from contextlib import ExitStack, suppress
from functools import partial

from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.result import MissedGoal
from paxiom.model_check.explore.walks import simulate
from paxiom.model_check.explore.watch import Watch, WatchOptions
from paxiom.model_check.explore.workers.loading import NotSentError, Parcel
from paxiom.model_check.explore.workers.processes import (
    WORKER_BYTES,
    affordable,
    in_worker,
    local_tasks,
)
from paxiom.model_check.model.model import Model


class WalksAhead:
    """The worker of one search. It is ended well before the search would need its memory."""

    def __init__(self, model: Model, options: Options) -> None:
        assert options.max_memory
        self._watch = Watch(WatchOptions(max_memory=max(options.max_memory - WORKER_BYTES, 1)))
        self._stack = ExitStack()
        self._submit: Callable[[int, int], Future[int]] | None = None
        self._futures: dict[int, Future[int]] = {}  # by series
        with suppress(NotSentError):
            if affordable(options.workers, Watch(options)) > 1:
                parcel = Parcel.of(model)
                submit = self._stack.enter_context(local_tasks(_take, 1, self._watch))
                self._submit = partial(submit, parcel, options.max_memory)

    def close(self) -> None:
        """End the worker."""
        self._submit = None
        self._stack.close()

    def request(self, series: int, work: int) -> None:
        """Have a series taken, unless that has been asked before."""
        if self._submit and self._watch.check():
            self.close()
        if self._submit and series not in self._futures:
            try:
                self._futures[series] = self._submit(series, work)
            except NotSentError:
                self.close()

    def passed(self, series: int) -> int:
        """Return the number of walks in a series if all are known to pass, and otherwise 0."""
        future = self._futures.get(series)
        if future is None or future.cancel() or not future.done() or future.exception():
            return 0
        return future.result()


def _take(parcel: Parcel, max_memory: int, series: int, work: int) -> int:
    with in_worker(), parcel.opened() as model:
        result = simulate.sample(model, work, series, Options(max_memory=max_memory))
    has_ended = result.stopped is None or isinstance(result.stopped, MissedGoal)
    return result.walks if has_ended and not result.violation else 0

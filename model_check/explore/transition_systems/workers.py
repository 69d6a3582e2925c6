"""Expands batches in other processes, on this machine or on Ray.

The *coordinator* is the process that runs the search. It sends a worker each batch with the
*lessons*, from which the worker learns to encode states in the same way; see :mod:`.batches`.
"""

import pickle
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future
from contextlib import ExitStack
from functools import lru_cache, partial
from uuid import uuid4

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.json_values import to_json
from paxiom.model_check.explore.limits import infrequent_gc
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.transition_systems.actions import EXCEPTION
from paxiom.model_check.explore.transition_systems.batches import Batch, Expander, Expansion
from paxiom.model_check.explore.transition_systems.codes import OTHER_NUMBERING
from paxiom.model_check.explore.watch import Watch
from paxiom.model_check.explore.workers import require_ray
from paxiom.model_check.explore.workers.loading import NotSentError, Parcel
from paxiom.model_check.explore.workers.processes import affordable, awaited, in_worker, local_tasks
from paxiom.model_check.semantics.purity.calls import CallLog, with_log
from paxiom.model_check.semantics.purity.hidden_state import requiring_statelessness

WORKER_BYTES = 200_000_000  # a worker needs no engine, and stores no states
BATCHES_PER_WORKER = 3  # this many are under way, so that no worker waits for the coordinator


class Workers:
    """The workers of one search. If local workers fail, this process does their work.

    Attributes:
        count: The number of processes that expand batches.
        failure: Why this process works alone, although more were wanted.
    """

    def __init__(self, expander: Expander, options: Options, watch: Watch) -> None:
        """Start the workers; raise UserError if a Ray cluster cannot be used."""
        self.count = 1
        self.machines = 1
        self.failure = ""
        self._expander = expander
        self._is_on_ray = options.ray is not None
        self._submit: Callable[..., Future[Expansion]] | None = None
        self._stack = ExitStack()
        try:
            if self._is_on_ray:
                self._start_on_ray(options)
            else:
                self._start_here(affordable(options.workers, watch, WORKER_BYTES), watch)
        except NotSentError as error:
            self._give_up(str(error))

    def _start_here(self, count: int, watch: Watch) -> None:
        if count > 1:
            content = self._pack()
            submit = self._stack.enter_context(local_tasks(_work, count, watch))
            self._submit = partial(submit, content)
            self.count = count

    def _start_on_ray(self, options: Options) -> None:
        require_ray()
        from paxiom.model_check.explore.workers import ray_cluster  # noqa: PLC0415 - an extra

        content = self._pack()
        cores, submit = self._stack.enter_context(ray_cluster.tasks(_work, options.ray or None))
        self._submit = partial(submit, content)
        self.count = sum(cores)
        self.machines = len(cores)

    def _pack(self) -> bytes:
        """Pack the model. A unique name keeps a worker from using the lessons of another search."""
        expander = self._expander
        value = expander.model, bool(expander.group), to_json(expander.actions.events)
        return pickle.dumps((uuid4(), Parcel.of(value)))

    def close(self) -> None:
        """End the workers."""
        self._submit = None
        self._stack.close()

    def _give_up(self, reason: str) -> None:
        if self._is_on_ray:
            raise UserError(f"{self._expander.model.name} cannot be searched on Ray: {reason}")
        self.close()
        self.count = 1
        self.failure = reason

    def expand(self, batches: Iterable[Batch]) -> Iterator[tuple[Batch, Expansion]]:
        """Yield each batch with its expansion, while the workers expand the next ones."""
        running = deque[tuple[Batch, Future[Expansion] | None]]()
        for batch in batches:
            running.append((batch, self._send(batch)))
            if len(running) >= BATCHES_PER_WORKER * self.count:
                yield self._receive(*running.popleft())
        while running:
            yield self._receive(*running.popleft())

    def _send(self, batch: Batch) -> Future[Expansion] | None:
        if self._submit is None:
            return None
        try:
            return self._submit(tuple(self._expander.lessons), self._expander.codes.digest, batch)
        except NotSentError as error:
            self._give_up(str(error))
            return None

    def _receive(self, batch: Batch, future: Future[Expansion] | None) -> tuple[Batch, Expansion]:
        if future is None or self.failure:
            return batch, self._expander.expand(batch)
        try:
            expansion = awaited(future)
        except NotSentError as error:
            failure = str(error)
        else:
            raises = any(index == EXCEPTION for index, _ in expansion.bad_steps)
            # Perhaps the action raises only in a worker.
            return batch, self._expander.expand(batch) if raises else expansion
        # If the model is at fault, this raises the same error, with its traceback.
        expansion = self._expander.expand(batch)
        self._expander.actions.require_unchanged_variables()
        self._give_up(failure)
        return batch, expansion


# --- in a worker -------------------------------------------------------------------------------


def _work(content: bytes, lessons: tuple[bytes, ...], digest: bytes, batch: Batch) -> Expansion:
    """Expand a batch; raise NotSentError if this process cannot stand in for the coordinator."""
    with in_worker(), infrequent_gc():
        parcel, expander = _load(content)
        actions = expander.actions
        with (
            parcel.guarding_imports(),
            requiring_statelessness(expander.model, actions.dependencies),
        ):
            _catch_up(expander, lessons, digest)
            expansion = expander.expand(batch)
            actions.require_unchanged_variables()
    return expansion


@lru_cache(1)
def _load(content: bytes) -> tuple[Parcel, Expander]:
    _, parcel = pickle.loads(content)  # noqa: S301 - from the coordinator
    with parcel.opened() as (model, is_symmetric, events):
        expander = Expander(with_log(model, CallLog()), is_symmetric=is_symmetric)
    if to_json(expander.actions.events) != events:
        raise NotSentError("its actions have other parameters, or another order, in a worker")
    return parcel, expander


def _catch_up(expander: Expander, lessons: tuple[bytes, ...], digest: bytes) -> None:
    if not expander.repeat_lessons(lessons, digest):
        raise NotSentError(OTHER_NUMBERING)

"""Expands batches in other processes, on this machine or on Ray, and divides the visited states.

The *coordinator* is the process that runs the search. It sends a worker each batch with the
*lessons*, from which the worker learns to encode states in the same way; see :mod:`.batches`. On
one machine, the coordinator is one of the workers: it expands a batch whenever it would wait.
"""

import pickle
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import ExitStack, closing
from functools import lru_cache, partial
from typing import Any
from uuid import uuid4

from paxiom.model_check.base.errors import ModelError, UserError
from paxiom.model_check.base.json_values import to_json
from paxiom.model_check.explore.limits import infrequent_gc
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.transition_systems.actions import EXCEPTION
from paxiom.model_check.explore.transition_systems.batches import Batch, Expander, Expansion
from paxiom.model_check.explore.transition_systems.code_arrays import Indices, Words
from paxiom.model_check.explore.transition_systems.codes import OTHER_NUMBERING
from paxiom.model_check.explore.transition_systems.owners import Claim, Owner, Owners
from paxiom.model_check.explore.transition_systems.visited import Visited
from paxiom.model_check.explore.watch import Watch
from paxiom.model_check.explore.workers import require_ray
from paxiom.model_check.explore.workers.loading import NotSentError, Parcel
from paxiom.model_check.explore.workers.processes import affordable, awaited, in_worker, local_tasks
from paxiom.model_check.semantics.purity.calls import CallLog, with_log
from paxiom.model_check.semantics.purity.hidden_state import requiring_statelessness

WORKER_BYTES = 200_000_000  # a worker needs no engine, and stores no states
BATCHES_PER_WORKER = 2  # this many are under way, so that no worker waits for the coordinator
WORKERS_PER_OWNER = 2  # to expand a state takes about this much longer than to add its successors

Running = tuple[Batch, Future[Expansion] | None]


class Workers:
    """The workers of one search. If local workers fail, this process does their work.

    Attributes:
        count: The number of processes that expand batches.
        failure: Why this process works alone, although more were wanted.
    """

    def __init__(self, expander: Expander, options: Options, watch: Watch, memory: int) -> None:
        """Start the workers; raise UserError if a Ray cluster cannot be used.

        The owners on each machine may keep ``memory`` bytes of states, before they use its disk.
        """
        self.count = 1
        self.machines = 1
        self.failure = ""
        self._expander = expander
        self._is_on_ray = options.ray is not None
        self._submit: Callable[..., Future[Any]] | None = None
        self._started: Future[Any] | None = None
        self._owners: Owners | None = None
        self._stack = ExitStack()
        try:
            if self._is_on_ray:
                self._start_on_ray(options, memory)
            else:
                self._start_here(affordable(options.workers, watch, WORKER_BYTES), watch, memory)
        except NotSentError as error:
            self._give_up(str(error))

    def _start_here(self, count: int, watch: Watch, memory: int) -> None:
        if count > 1:
            content = self._pack()
            submit = self._stack.enter_context(local_tasks(_work, count - 1, watch))
            self._submit = partial(submit, content)
            self._started = self._submit(tuple(self._expander.lessons), self._digest, None)
            self.count = count
            owners = count // WORKERS_PER_OWNER
            self._divide([Owner(memory // owners) for _ in range(owners)])

    def _start_on_ray(self, options: Options, memory: int) -> None:
        require_ray()
        from paxiom.model_check.explore.workers import ray_cluster  # noqa: PLC0415 - an extra

        content = self._pack()
        cores, submit = self._stack.enter_context(ray_cluster.tasks(_work, options.ray or None))
        self._submit = partial(submit, content)
        self.count = sum(cores)
        self.machines = len(cores)
        self._divide(self._stack.enter_context(ray_cluster.actors(Owner, memory)))

    def _divide(self, owners: Sequence[Claim]) -> None:
        """Use these owners, unless the coordinator needs the number of each state for a graph."""
        if len(owners) > 1 and not self._expander.needs_graph:
            self._owners = self._stack.enter_context(closing(Owners(owners)))

    @property
    def _digest(self) -> bytes:
        return self._expander.codes.digest

    @property
    def are_ready(self) -> bool:
        """Whether a batch would no longer have to wait for the start of a process."""
        return self._started is None or self._started.done()

    def _pack(self) -> bytes:
        """Pack the model. A unique name keeps a worker from using the lessons of another search."""
        expander = self._expander
        value = expander.model, bool(expander.group), to_json(expander.actions.events)
        return pickle.dumps((uuid4(), Parcel.of(value)))

    def close(self) -> None:
        """End the workers."""
        self._submit = None
        self._owners = None
        self._stack.close()

    def _give_up(self, reason: str) -> None:
        if self._is_on_ray:
            raise UserError(f"{self._expander.model.name} cannot be searched on Ray: {reason}")
        self.close()
        self.count = 1
        self.failure = reason

    def new_among(self, codes: Words, visited: Visited) -> Indices:
        """Return the positions of the codes that are new. The caller must then visit those."""
        if self._owners:
            try:
                return self._owners.new_among(codes, visited)
            except NotSentError:  # a machine was lost
                self._owners = None
        return visited.missing(codes)

    def expand(self, batches: Iterator[Batch]) -> Iterator[tuple[Batch, Expansion]]:
        """Yield each batch with its expansion, while the workers expand the next ones."""
        others = self.count if self._is_on_ray else self.count - 1
        running: deque[Running] = deque()
        for batch in batches:
            if not self._submit or _count_unfinished(running) < BATCHES_PER_WORKER * others:
                running.append((batch, self._send(batch)))
            else:
                running.append((batch, self._expand_here(batch)))
            while running and self._is_next_due(running, others):
                yield self._receive(*running.popleft())
        while running:
            yield self._receive(*running.popleft())

    def _is_next_due(self, running: deque[Running], others: int) -> bool:
        """Whether to take the oldest batch now, even if that means to wait for it."""
        _, oldest = running[0]
        is_busy = _count_unfinished(running) >= BATCHES_PER_WORKER * others
        is_full = len(running) > 2 * BATCHES_PER_WORKER * self.count
        return is_full or oldest is None or (is_busy and (self._is_on_ray or oldest.done()))

    def _expand_here(self, batch: Batch) -> Future[Expansion]:
        """Expand a batch before its turn. An earlier violation would make its error irrelevant."""
        future: Future[Expansion] = Future()
        try:
            future.set_result(self._expander.expand(batch))
        except ModelError as error:
            future.set_exception(error)
        return future

    def _send(self, batch: Batch) -> Future[Expansion] | None:
        if self._submit is None:
            return None
        try:
            return self._submit(tuple(self._expander.lessons), self._digest, batch)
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


def _count_unfinished(running: Iterable[Running]) -> int:
    return sum(future is not None and not future.done() for _, future in running)


# --- in a worker -------------------------------------------------------------------------------


def _work(
    content: bytes, lessons: tuple[bytes, ...], digest: bytes, batch: Batch | None
) -> Expansion | None:
    """Load the model, and expand any batch; raise NotSentError if this process cannot do that."""
    with in_worker(), infrequent_gc():
        parcel, expander = _load(content)
        actions = expander.actions
        with (
            parcel.guarding_imports(),
            requiring_statelessness(expander.model, actions.dependencies),
        ):
            _catch_up(expander, lessons, digest)
            expansion = expander.expand(batch) if batch else None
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

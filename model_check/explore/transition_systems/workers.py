"""Does the tasks of a search in other processes, here or on Ray, and divides the visited states.

A *task* is a batch to expand, or a part of the audit of symmetry. The *coordinator* is the process
that runs the search. It sends a worker each task with the *lessons*, from which the worker learns
to encode states in the same way; see :mod:`.batches`. On one machine, the coordinator is one of the
workers: it does a task whenever it would wait.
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
from paxiom.model_check.explore.transition_systems.batches import Batch, Expander, Expansion, Task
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
TASKS_PER_WORKER = 2  # this many are under way, so that no worker waits for the coordinator
WORKERS_PER_OWNER = 2  # to expand a state takes about this much longer than to add its successors

Running = Sequence[tuple[Task, Future[Any] | None]]  # None if no worker has got the task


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
            self.count = count
            owners = count // WORKERS_PER_OWNER
            self._divide([Owner(memory // owners) for _ in range(owners)])
            self._started = self._send(None)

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

    def expand(self, batches: Iterator[Batch], end: int) -> Iterator[tuple[Batch, Expansion]]:
        """Yield each batch with its expansion. The level has the states before ``end``."""

        def has_many_after(batch: Batch) -> bool:
            return end - batch.first > self.count * batch.size

        for batch, expansion in self.run(batches, has_many_after):
            raises = any(index == EXCEPTION for index, _ in expansion.bad_steps)
            # Perhaps the action raises only in a worker.
            yield batch, batch(self._expander) if raises else expansion

    def run[AnyTask: Task](
        self, tasks: Iterable[AnyTask], has_many_after: Callable[[AnyTask], bool] = lambda _: False
    ) -> Iterator[tuple[AnyTask, Any]]:
        """Yield each task with its result, while the workers go on with the next ones.

        A worker gets a task in reserve, unless so few follow that another process could be idle.
        """
        others = self.count if self._is_on_ray else self.count - 1
        running: deque[tuple[AnyTask, Future[Any] | None]] = deque()
        for task in tasks:
            room = others * (TASKS_PER_WORKER if self._is_on_ray or has_many_after(task) else 1)
            while running and self._must_take_oldest(running, room):
                yield self._receive(*running.popleft())
            is_sent = not self._submit or _count_unfinished(running) < room
            running.append((task, self._send(task) if is_sent else self._run_here(task)))
        while running:
            yield self._receive(*running.popleft())

    def _must_take_oldest(self, running: Running, room: int) -> bool:
        """Whether to take a result before the next task begins, even if that means to wait."""
        _, oldest = running[0]
        if oldest is None or len(running) >= 2 * TASKS_PER_WORKER * self.count:
            return True
        return _count_unfinished(running) >= room and (self._is_on_ray or oldest.done())

    def _run_here(self, task: Task) -> Future[Any]:
        """Do a task before its turn. An earlier violation would make its error irrelevant."""
        future: Future[Any] = Future()
        try:
            future.set_result(task(self._expander))
        except ModelError as error:
            future.set_exception(error)
        return future

    def _send(self, task: Task | None) -> Future[Any] | None:
        if self._submit is None:
            return None
        try:
            return self._submit(tuple(self._expander.lessons), self._expander.codes.digest, task)
        except NotSentError as error:
            self._give_up(str(error))
            return None

    def _receive[AnyTask: Task](
        self, task: AnyTask, future: Future[Any] | None
    ) -> tuple[AnyTask, Any]:
        if future is None or self.failure:
            return task, task(self._expander)
        try:
            return task, awaited(future)
        except NotSentError as error:
            failure = str(error)
        # If the model is at fault, this raises the same error, with its traceback.
        result = task(self._expander)
        self._expander.actions.require_unchanged_variables()
        self._give_up(failure)
        return task, result


def _count_unfinished(running: Running) -> int:
    return sum(future is not None and not future.done() for _, future in running)


# --- in a worker -------------------------------------------------------------------------------


def _work(content: bytes, lessons: tuple[bytes, ...], digest: bytes, task: Task | None) -> Any:
    """Load the model, and do any task; raise NotSentError if this process cannot do that."""
    with in_worker(), infrequent_gc():
        parcel, expander = _load(content)
        actions = expander.actions
        with (
            parcel.guarding_imports(),
            requiring_statelessness(expander.model, actions.dependencies),
        ):
            _catch_up(expander, lessons, digest)
            result = task(expander) if task else None
            actions.require_unchanged_variables()
    return result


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

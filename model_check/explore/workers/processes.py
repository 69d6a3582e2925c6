"""Worker processes on this machine, which batches, random walks and the rows of a suite all use.

Workers only save time. They share the limit on memory with the process that has started them, and
they have one way to fail: NotSentError, whose text completes "it ran on one core, because". The
caller then does their work itself, and gets any error of the model with its traceback.
"""

import os
import sys
import threading
import time
import warnings
from collections.abc import Callable, Iterator
from concurrent.futures import BrokenExecutor, Future, wait
from contextlib import contextmanager, redirect_stdout, suppress
from multiprocessing import active_children, resource_tracker
from multiprocessing.process import BaseProcess

import psutil
from loky import ProcessPoolExecutor

from paxiom.impl.runtime.imports import safe_path_options
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.explore.interrupts import deferring_sigint, keeping_signals
from paxiom.model_check.explore.limits import usable_cores, used_memory
from paxiom.model_check.explore.watch import REPORT_SECONDS, Watch
from paxiom.model_check.explore.workers.loading import NotSentError
from paxiom.model_check.semantics.purity.calls import describe_error, poll

WORKER_BYTES = 400_000_000  # the memory that a worker with an engine needs to be useful
WORKER_DIED = "a worker process died, perhaps for lack of memory: set --max-memory"
SHORT_OF_MEMORY = "two workers would not fit in --max-memory"
SAFE_PATH = "PYTHONSAFEPATH"  # keeps the working directory off the path of a new interpreter


def affordable(wanted: int | None, watch: Watch, each: int = WORKER_BYTES) -> int:
    """Return how many workers to start: one per core by default, and fewer if memory is short.

    Raises:
        NotSentError: If several are wanted, but no two fit. One would be no faster than none.
    """
    wanted = wanted or usable_cores()
    count = min(wanted, spare_memory(watch) // each)
    if count <= 1 < wanted:
        raise NotSentError(SHORT_OF_MEMORY)
    return max(count, 1)


def spare_memory(watch: Watch) -> int:
    """Return the bytes that this process leaves to its workers."""
    assert watch.limits.max_memory
    return watch.limits.max_memory - used_memory()


@contextmanager
def local_tasks[Reply](
    function: Callable[..., Reply], count: int, watch: Watch
) -> Iterator[Callable[..., Future[Reply]]]:
    """Yield a function that runs ``function`` in one of ``count`` processes.

    The processes ignore Ctrl-C, and their memory counts against the limit of ``watch``. They are
    killed at the end of the block, or with this process.
    """
    others = set(active_children())
    with starting_workers():
        pool = _new_pool(count)

    def submit(*arguments: object) -> Future[Reply]:
        with starting_workers(), deferring_sigint():  # a submission may start the processes
            future: Future[Reply] = pool.submit(function, *arguments)
        return future

    watch.memory_of_workers = lambda: sum(map(_memory_of, set(active_children()) - others))
    try:
        yield submit
    finally:
        watch.memory_of_workers = lambda: 0
        pool.shutdown(kill_workers=True)


@contextmanager
def starting_workers() -> Iterator[None]:
    """Raise NotSentError if the system refuses what workers need, such as a lock in /dev/shm."""
    try:
        yield
    except BrokenExecutor:
        raise NotSentError(WORKER_DIED) from None
    except (OSError, RuntimeError) as error:
        raise NotSentError(f"no worker could be started ({describe_error(error)})") from error


def awaited[Reply](future: Future[Reply]) -> Reply:
    """Return the result of a task, and poll while it runs. Raise NotSentError if it has failed."""
    while not wait([future], REPORT_SECONDS).done:
        poll()
    try:
        return future.result()
    except BrokenExecutor:
        raise NotSentError(WORKER_DIED) from None


@contextmanager
def in_worker() -> Iterator[None]:
    """Keep what a task prints out of the report, and turn any of its errors into NotSentError."""
    try:
        with redirect_stdout(sys.stderr):
            yield
    except UserError as error:
        raise NotSentError(str(error)) from None
    except Exception as error:  # noqa: BLE001 - its class may not exist in the caller
        raise NotSentError(describe_error(error)) from None


def _memory_of(process: BaseProcess) -> int:
    with suppress(psutil.Error):  # it has just ended
        return used_memory(process.pid)
    return 0


def _new_pool(count: int) -> ProcessPoolExecutor:
    # loky replaces a worker that has grown, as one does in a large search, and suspects a leak.
    warnings.filterwarnings("ignore", "A worker (stopped|was restarted) while", module="loky")
    users_setting = os.environ.get(SAFE_PATH)
    variables = {SAFE_PATH: "1"} if safe_path_options("loky") else {}
    os.environ.update(variables)  # for the resource trackers of multiprocessing and of loky
    try:
        with keeping_signals():
            if os.name == "posix":
                resource_tracker.ensure_running()  # starting it later would unblock SIGINT
            return ProcessPoolExecutor(
                count,
                initializer=_start_worker,
                initargs=(os.getpid(), users_setting),
                env=variables,  # loky may replace a worker at any time
            )
    finally:
        _restore_safe_path(users_setting)


def _restore_safe_path(users_setting: str | None) -> None:
    """Undo our setting, so that a program which the user's code starts does not inherit it."""
    os.environ.pop(SAFE_PATH, None)
    if users_setting is not None:
        os.environ[SAFE_PATH] = users_setting


def _start_worker(parent: int, users_setting: str | None) -> None:
    """Make this worker exit if its parent is killed, even in the middle of a task."""
    _restore_safe_path(users_setting)

    def watch() -> None:
        with suppress(psutil.Error):
            process = psutil.Process(parent)
            while process.is_running() and process.status() != psutil.STATUS_ZOMBIE:
                time.sleep(REPORT_SECONDS)
        os._exit(1)

    threading.Thread(target=watch, daemon=True).start()

"""Worker processes on this machine."""

import os
import threading
import time
import warnings
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from multiprocessing import resource_tracker

import psutil
from loky import ProcessPoolExecutor, cpu_count

from paxiom.impl.runtime.imports import safe_path_options
from paxiom.model_check.explore.interrupts import deferring_sigint, keeping_signals
from paxiom.model_check.explore.limits import POLL_SECONDS, Reason, default_max_memory, used_memory

WORKER_BYTES = 400_000_000  # the memory that a worker needs to be useful
WORKER_DIED = Reason("a worker process died, perhaps for lack of memory: set --max-memory")
SAFE_PATH = "PYTHONSAFEPATH"  # keeps the working directory off the path of a new interpreter


@contextmanager
def local_tasks[Reply](
    function: Callable[..., Reply], count: int
) -> Iterator[Callable[..., Future[Reply]]]:
    """Yield a function that runs ``function`` in one of ``count`` processes.

    The processes ignore Ctrl-C. They are killed at the end of the block, or with this process.
    """
    # loky replaces a worker that has grown, as one does in a large search, and suspects a leak.
    warnings.filterwarnings("ignore", "A worker (stopped|was restarted) while", module="loky")
    users_setting = os.environ.get(SAFE_PATH)
    variables = {SAFE_PATH: "1"} if safe_path_options("loky") else {}
    os.environ.update(variables)  # for the resource trackers of multiprocessing and of loky
    try:
        with keeping_signals():
            if os.name == "posix":
                resource_tracker.ensure_running()  # starting it later would unblock SIGINT
            pool = ProcessPoolExecutor(
                count,
                initializer=_start_worker,
                initargs=(os.getpid(), users_setting),
                env=variables,  # loky may replace a worker at any time
            )
    finally:
        _restore_safe_path(users_setting)

    def submit(*arguments: object) -> Future[Reply]:
        with deferring_sigint():  # a submission may start worker processes
            future: Future[Reply] = pool.submit(function, *arguments)
        return future

    try:
        yield submit
    finally:
        pool.shutdown(kill_workers=True)


def worker_count(wanted: int | None, max_memory: int | None) -> int:
    """Return the number of local workers: one per core by default, and fewer if memory is short."""
    return max(1, min(wanted or cpu_count(), spare_memory(max_memory) // WORKER_BYTES))


def spare_memory(max_memory: int | None) -> int:
    """Return the bytes that this process leaves to its workers."""
    return (max_memory or default_max_memory()) - used_memory()


def resident_memory(*, with_workers: bool) -> int:
    """Return the bytes that this process occupies, perhaps with its child processes."""
    total = used_memory()
    if not with_workers:
        return total
    for child in psutil.Process().children():
        with suppress(psutil.Error):  # it has just ended
            total += used_memory(child.pid)
    return total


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
                time.sleep(POLL_SECONDS)
        os._exit(1)

    threading.Thread(target=watch, daemon=True).start()

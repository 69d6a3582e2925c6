"""Time limits and Ctrl-C.

A task runs in its own thread, while the calling thread watches the clock and receives signals. To
stop the task, the caller sets a flag and interrupts Z3. Python code polls the flag with
:func:`checkpoint`, and Numba code reads it directly. A task thus stops only at known points, where
its data is consistent, and the clock never influences what it computes.
"""

import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress

import numpy as np
from numpy.typing import NDArray

from paxiom.proofs.inference.result import StopReason
from paxiom.proofs.solving import interrupt_solvers

TICK_SECONDS = 0.1  # between two looks at the clock
INTERRUPT_SECONDS = 0.01  # between two interrupts of Z3, which a task may call again


class Cancelled(BaseException):
    """Unwinds a task that must stop. Like KeyboardInterrupt, it is not an error."""


class _Task(threading.local):
    def __init__(self) -> None:
        self.flag = np.zeros(1, np.int64)


_task = _Task()


def cancellation_flag() -> NDArray[np.int64]:
    """Return an array whose only element becomes 1 when the current task must stop."""
    return _task.flag


def checkpoint() -> None:
    """Raise Cancelled if the current task must stop."""
    if _task.flag[0]:
        raise Cancelled


def run_cancellable[T](
    task: Callable[[], T], seconds: float | None, on_tick: Callable[[], None]
) -> T | StopReason:
    """Return the result of ``task``, or the reason why it was stopped.

    ``on_tick`` is called in the calling thread: before the task starts, and then regularly.
    """
    end = time.monotonic() + (float("inf") if seconds is None else seconds)
    with ThreadPoolExecutor(max_workers=1) as thread:
        flag = thread.submit(cancellation_flag).result()
        future = None
        try:
            while (left := end - time.monotonic()) > 0:
                on_tick()
                future = future or thread.submit(task)
                if wait([future], min(left, TICK_SECONDS)).done:
                    return future.result()
        except KeyboardInterrupt:
            return StopReason.INTERRUPTED
        finally:
            flag[0] = 1
            while future and not future.done():
                with suppress(KeyboardInterrupt):  # or else Z3 would run on to its limit
                    interrupt_solvers()
                    wait([future], INTERRUPT_SECONDS)
    return StopReason.TIME_LIMIT

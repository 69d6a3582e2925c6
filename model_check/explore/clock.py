"""The clock of time limits: wall time, except in the trials of a sweep, which count CPU time."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar

import psutil

MAX_SLOWDOWN = 20  # a process that is blocked or starved is still charged 1 s in this many
CHILDREN_SECONDS = 0.25  # how often the child processes are measured; listing them is slow

_clock = ContextVar[Callable[[], float]]("clock", default=time.monotonic)
_uncounted = ContextVar[float]("uncounted", default=0.0)


def now() -> float:
    """Return the time in seconds, from an arbitrary start."""
    return _clock.get()() - _uncounted.get()


@contextmanager
def not_counted() -> Iterator[None]:
    """At the end of the block, set the clock back to the time at which the block began."""
    start = now()
    yield
    _uncounted.set(_uncounted.get() + now() - start)


@contextmanager
def counting_cpu() -> Iterator[None]:
    """Make :func:`now` count the CPU time of this process and its children, from 0."""
    start = time.monotonic()
    measured_at = start
    children = _children_seconds()
    cpu_at_start = time.process_time() + children

    def cpu_seconds() -> float:
        nonlocal measured_at, children
        wall = time.monotonic()
        if wall > measured_at + CHILDREN_SECONDS:
            measured_at = wall
            children = max(children, _children_seconds())
        return max(time.process_time() + children - cpu_at_start, (wall - start) / MAX_SLOWDOWN)

    token = _clock.set(cpu_seconds)
    uncounted = _uncounted.set(0.0)
    try:
        yield
    finally:
        _uncounted.reset(uncounted)
        _clock.reset(token)


def _children_seconds() -> float:
    process = psutil.Process()
    ended = process.cpu_times()
    seconds: float = ended.children_user + ended.children_system
    for child in process.children(recursive=True):
        with suppress(psutil.Error):  # it has just ended
            seconds += child.cpu_times().user + child.cpu_times().system
    return seconds

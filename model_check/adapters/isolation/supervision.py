"""Limit the time of an event, and keep interrupts from ending it halfway."""

import signal
from collections.abc import Iterator
from contextlib import contextmanager
from signal import signal as install  # a node gets a stand-in
from threading import get_ident, main_thread

from paxiom.model_check.adapters.running import (
    callers,
    culprit,
    fail,
    is_exempt,
    library_frame,
    module_name,
    now,
)
from paxiom.model_check.semantics.adapter import AdapterError
from paxiom.model_check.semantics.purity.calls import Interrupt, interrupted, polling

MAX_SECONDS = 10  # the time limit for one run of one event, with the replay before it
# The limit is counted in ticks. Unlike seconds, they do not pile up while the process is stopped.
TICKS = 100


class StuckError(AdapterError):
    """A node has run for too long."""


@contextmanager
def supervised() -> Iterator[None]:
    """Stop a node after MAX_SECONDS, Ctrl-C or an Interrupt; raise these two only at the end.

    An exception at an arbitrary point could be caught by the node, or leave its tasks, its
    directory or the patches behind. This needs the main thread, and POSIX signals. A nested block
    starts the time again.
    """
    now.ticks = 0
    thread = get_ident()
    can_use_alarm = thread == main_thread().ident and hasattr(signal, "setitimer")
    if now.is_supervised or not can_use_alarm:
        yield
        return
    interrupts = list[int]()
    is_ticking = False

    def tick(*_: object) -> None:
        nonlocal is_ticking
        if is_ticking:  # the running frames are those of a tick, perhaps in somebody's audit hook
            return
        try:
            is_ticking = True
            _count_tick(is_interrupted=bool(interrupts) or thread in interrupted)
        finally:
            is_ticking = False

    polling.add(thread)
    defers_ctrl_c = signal.getsignal(signal.SIGINT) is signal.default_int_handler
    if defers_ctrl_c:
        install(signal.SIGINT, lambda number, _: interrupts.append(number))
    outer_handler = install(signal.SIGALRM, tick)
    now.is_supervised = True
    outer_timer = signal.setitimer(signal.ITIMER_REAL, MAX_SECONDS / TICKS, MAX_SECONDS / TICKS)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        install(signal.SIGALRM, outer_handler or signal.SIG_DFL)
        signal.setitimer(signal.ITIMER_REAL, *outer_timer)
        now.is_supervised = False
        if defers_ctrl_c:
            install(signal.SIGINT, signal.default_int_handler)
        polling.discard(thread)
        if interrupts or thread in interrupted:
            raise (KeyboardInterrupt if interrupts else Interrupt) from None


def _count_tick(*, is_interrupted: bool) -> None:
    if is_exempt() or any(module_name(each) == "bdb" for each in callers()):
        return
    now.ticks += 1
    must_stop = now.ticks >= TICKS or is_interrupted
    if must_stop and now.node and library_frame():
        problem = (
            f"has not yielded for {MAX_SECONDS} s: let it await or sleep, and replace any real "
            "lock, queue or call that it waits for"
        )
        fail(StuckError(f"{culprit()} {problem}"))


@contextmanager
def unsupervised() -> Iterator[None]:
    """Leave signals alone within a block, as a debugger needs."""
    outer = now.is_supervised
    now.is_supervised = True
    try:
        yield
    finally:
        now.is_supervised = outer

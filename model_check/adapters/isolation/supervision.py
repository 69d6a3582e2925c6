"""Limit the time of an event, and keep interrupts from ending it halfway."""

import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from signal import signal as install  # a node gets a stand-in
from threading import get_ident, main_thread
from time import monotonic
from types import FrameType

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
AT_ONCE = 1e-6  # the shortest delay of an alarm, since 0 cancels it


class StuckError(AdapterError):
    """A node has run for too long."""


@contextmanager
def supervised() -> Iterator[None]:
    """Stop a node after MAX_SECONDS, Ctrl-C or an Interrupt; raise these two only at the end.

    An exception at an arbitrary point could be caught by the node, or leave its tasks, its
    directory or the patches behind. This needs the main thread, and POSIX signals. A nested block
    starts the time again.

    A *tick* is a SIGALRM, ten times a second. A process has only one such alarm, so the ticks
    displace the caller's, such as that of pytest-timeout. A tick rings it, unless it is periodic.
    """
    now.ticks = 0
    thread = get_ident()
    can_use_alarm = thread == main_thread().ident and hasattr(signal, "setitimer")
    if now.is_supervised or not can_use_alarm:
        yield
        return
    delay, interval = signal.setitimer(signal.ITIMER_REAL, 0)  # the caller's alarm; 0 if none
    started = monotonic()
    ticked_seconds = 0.0  # a tick cannot read the clock, which is forbidden to a node
    interrupts: list[BaseException] = []
    is_ticking = False

    def tick(_: int, frame: FrameType | None) -> None:
        nonlocal is_ticking, ticked_seconds, delay
        if is_ticking:  # the running frames are those of a tick, perhaps in somebody's audit hook
            return
        try:
            is_ticking = True
            ticked_seconds += MAX_SECONDS / TICKS
            is_due = 0 < delay <= ticked_seconds and not interval
            if is_due and callable(outer_handler) and now.node and library_frame():
                delay = 0
                _ring(outer_handler, frame, interrupts)
            _count_tick(is_interrupted=bool(interrupts) or thread in interrupted)
        finally:
            is_ticking = False

    polling.add(thread)
    defers_ctrl_c = signal.getsignal(signal.SIGINT) is signal.default_int_handler
    if defers_ctrl_c:
        install(signal.SIGINT, lambda *_: interrupts.append(KeyboardInterrupt()))
    outer_handler = install(signal.SIGALRM, tick)
    now.is_supervised = True
    signal.setitimer(signal.ITIMER_REAL, MAX_SECONDS / TICKS, MAX_SECONDS / TICKS)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        install(signal.SIGALRM, outer_handler or signal.SIG_DFL)
        now.is_supervised = False
        if defers_ctrl_c:
            install(signal.SIGINT, signal.default_int_handler)
        polling.discard(thread)
        if delay:
            remaining = delay - (monotonic() - started)
            signal.setitimer(signal.ITIMER_REAL, max(remaining, AT_ONCE), interval)
        if interrupts or thread in interrupted:
            raise (interrupts[0] if interrupts else Interrupt) from None


def _ring(
    handler: Callable[..., object], frame: FrameType | None, interrupts: list[BaseException]
) -> None:
    """Call the handler of the caller's alarm, free of the restrictions on a node."""
    node = now.node
    profile = sys.getprofile()
    is_own_profile = callable(profile)  # that of cProfile could not be installed again
    try:
        now.node = None
        if is_own_profile:
            sys.setprofile(None)
        handler(signal.SIGALRM, frame)
    except BaseException as error:
        interrupts.append(error)  # the node may catch it
        raise  # from here, so that its traceback shows where the node was
    finally:
        now.node = node
        if is_own_profile:
            sys.setprofile(profile)


def _count_tick(*, is_interrupted: bool) -> None:
    if is_exempt() or any(module_name(frame) == "bdb" for frame in callers()):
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

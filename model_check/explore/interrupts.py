"""What Ctrl-C does during a search."""

import signal
import threading
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from types import SimpleNamespace
from typing import Protocol


class Interruptible(Protocol):
    """An object that polls its ``interrupted`` flag."""

    interrupted: bool


@contextmanager
def interruptible(target: Interruptible, *, force: bool = False) -> Iterator[None]:
    """Make Ctrl-C stop the search after this superstep; a second Ctrl-C stops it at once.

    If the caller has installed its own handler for Ctrl-C, it stays unless ``force`` is true.
    """
    is_main = threading.current_thread() is threading.main_thread()
    is_default = signal.getsignal(signal.SIGINT) is signal.default_int_handler
    may_install = is_main and (force or is_default)
    if target.interrupted or not may_install:
        yield
        return

    def interrupt(number: int, frame: object) -> None:  # noqa: ARG001 - required by signal
        target.interrupted = True
        signal.signal(signal.SIGINT, previous)

    previous = signal.signal(signal.SIGINT, interrupt)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, previous)


def despite_one_interrupt() -> AbstractContextManager[None]:
    """Let a block that leads to a counterexample finish after Ctrl-C; a second one stops it."""
    return interruptible(SimpleNamespace(interrupted=False))


@contextmanager
def deferring_sigint() -> Iterator[None]:
    """Defer Ctrl-C until the block ends. Processes that the block starts never receive it.

    Those processes inherit the signal mask, so they are protected even during Python's startup.
    """
    deferred = SimpleNamespace(interrupted=False)
    with interruptible(deferred, force=True), ExitStack() as stack:
        if hasattr(signal, "pthread_sigmask"):  # not on Windows
            mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
            stack.callback(signal.pthread_sigmask, signal.SIG_SETMASK, mask)
        yield
    if deferred.interrupted:
        raise KeyboardInterrupt

"""What Ctrl-C and SIGTERM do during a search."""

import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from types import FrameType


def treat_sigterm_as_ctrl_c() -> None:
    """Let the first SIGTERM do whatever Ctrl-C would do at that moment, and ignore the others.

    ``timeout`` sends the signal twice, and a second Ctrl-C would give up the checkpoint.
    """

    def interrupt(_number: int, frame: FrameType | None) -> None:
        signal.signal(signal.SIGTERM, lambda *_: None)  # a child would inherit SIG_IGN
        handler = signal.getsignal(signal.SIGINT)
        if not callable(handler):
            raise KeyboardInterrupt
        handler(signal.SIGINT, frame)

    # A shell starts a job in the background with SIGINT ignored. A search would then not install
    # its handler, so block the signal instead.
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN and hasattr(signal, "pthread_sigmask"):
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
        signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, interrupt)


@contextmanager
def keeping_signals() -> Iterator[None]:
    """Undo what a library does to our signals in the block.

    ``ray.init`` installs its own handler of SIGTERM, and a resource tracker unblocks SIGINT.
    """
    with ExitStack() as stack:
        handler = signal.getsignal(signal.SIGTERM)
        if callable(handler) and threading.current_thread() is threading.main_thread():
            stack.callback(signal.signal, signal.SIGTERM, handler)
        if hasattr(signal, "pthread_sigmask"):  # not on Windows
            mask = signal.pthread_sigmask(signal.SIG_BLOCK, ())
            stack.callback(signal.pthread_sigmask, signal.SIG_SETMASK, mask)
        yield


@contextmanager
def interruptible(on_interrupt: Callable[[], None], *, force: bool = False) -> Iterator[None]:
    """Within the block, let the first Ctrl-C call ``on_interrupt``; a second one acts as usual.

    If the caller has installed its own handler for Ctrl-C, it stays unless ``force`` is true.
    """
    is_main = threading.current_thread() is threading.main_thread()
    is_default = signal.getsignal(signal.SIGINT) is signal.default_int_handler
    if not (is_main and (force or is_default)):
        yield
        return

    def interrupt(number: int, frame: object) -> None:  # noqa: ARG001 - required by signal
        signal.signal(signal.SIGINT, previous)
        on_interrupt()

    previous = signal.signal(signal.SIGINT, interrupt)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, previous)


def despite_one_interrupt() -> AbstractContextManager[None]:
    """Let a block that leads to a counterexample finish after Ctrl-C; a second one stops it."""
    return interruptible(lambda: None)


@contextmanager
def deferring_sigint() -> Iterator[None]:
    """Defer Ctrl-C until the block ends. Processes that it starts ignore that, and SIGTERM.

    Those processes inherit the signal mask, so they are protected even during Python's startup.
    """
    deferred = threading.Event()
    with interruptible(deferred.set, force=True), ExitStack() as stack:
        if hasattr(signal, "pthread_sigmask"):  # not on Windows
            mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT, signal.SIGTERM})
            stack.callback(signal.pthread_sigmask, signal.SIG_SETMASK, mask)
        yield
    if deferred.is_set():
        raise KeyboardInterrupt

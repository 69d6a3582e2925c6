"""A time limit for speculative calls.

A handler need not terminate on a message that cannot arrive in that state. A thread therefore
interrupts a speculative call that takes too long. The search then assumes nothing about its result.
"""

import ctypes
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from paxiom.impl.interruptions import reraise_interruption
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.semantics.purity.calls import Interrupt, interrupted, polling, without_gc

MAX_SECONDS = 1.0  # the CPU time that one call may take
MAX_TIMEOUTS = 8  # after this many, every speculative call fails at once


class SpeculationTimeoutError(ModelError):
    """A speculative call was interrupted."""


class Speculator:
    """Makes the speculative calls of one search."""

    def __init__(self) -> None:
        self.timeouts = 0
        self._calls = 0
        self._interrupted = 0  # the number of the last call that was interrupted
        # The thread of the current call, by the call's number. Whoever removes it ends the call.
        self._running: dict[int, int] = {}

    def call(self, function: Callable[..., Any], *arguments: Any) -> Any:
        """Call ``function``; raise SpeculationTimeoutError if it takes too long."""
        if self.timeouts < MAX_TIMEOUTS:
            self._calls += 1
            outer = sys.exception()
            with without_gc():  # a finalizer would swallow the interrupt
                try:
                    self._running[self._calls] = threading.get_ident()
                    try:
                        return function(*arguments)
                    finally:
                        if not self._running.pop(self._calls, None):
                            self._await_interrupt()
                except Interrupt as interrupt:
                    interrupted.discard(threading.get_ident())
                    replaced = interrupt.__context__  # the call may have been ending already
                    if replaced is not outer and not isinstance(replaced, Interrupt):
                        reraise_interruption(replaced)
                    self.timeouts += 1
        raise SpeculationTimeoutError("a handler takes too long on a message that may never arrive")

    def _await_interrupt(self) -> None:
        """Receive an interrupt that is under way, or repeat one that the call has caught."""
        while self._interrupted != self._calls:
            time.sleep(0)
        time.sleep(0)
        raise Interrupt

    @contextmanager
    def watched(self) -> Iterator[None]:
        """Enforce the limit within the block."""
        is_done = threading.Event()
        thread = threading.Thread(target=self._watch, args=(is_done,), daemon=True)
        thread.start()
        try:
            yield
        finally:
            is_done.set()
            thread.join()

    def _watch(self, is_done: threading.Event) -> None:
        call = 0
        since = 0.0
        while not is_done.wait(MAX_SECONDS / 4):
            now = time.process_time()
            if call != self._calls:
                call = self._calls
                since = now
            elif now - since >= MAX_SECONDS and (thread := self._running.pop(call, None)):
                interrupted.add(thread)
                if thread not in polling:
                    ctypes.pythonapi.PyThreadState_SetAsyncExc(
                        ctypes.c_ulong(thread), ctypes.py_object(Interrupt)
                    )
                self._interrupted = call

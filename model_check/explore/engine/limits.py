"""Resource limits and progress reports of a search."""

from collections.abc import Callable
from dataclasses import dataclass, replace

import psutil

from paxiom.model_check.explore.clock import now
from paxiom.model_check.explore.engine.search import Search
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.result import INTERRUPTED

POLL_SECONDS = 0.15


@dataclass(frozen=True, slots=True, kw_only=True)
class SearchLimits:
    """The limits at which a search stops; None means unlimited."""

    states: int | None = None
    seconds: float | None = None
    memory: int | None = None  # bytes resident


class Watchdog:
    """Enforces the limits and reports progress, between supersteps."""

    def __init__(
        self,
        search: Search,
        limits: SearchLimits,
        on_progress: Callable[[Progress], None] | None,
    ) -> None:
        """Start the clock."""
        self.search, self.limits, self.on_progress = search, limits, on_progress
        self.start_time = now()
        self.interrupted, self.phase = False, "exploring"
        self._last_poll = 0.0
        self._process = psutil.Process()

    @property
    def seconds(self) -> float:
        """The elapsed time."""
        return now() - self.start_time

    @property
    def out_of_memory(self) -> str:
        """The reason to stop at the memory limit."""
        return f"reached {(self.limits.memory or 0) / 1e9:.2f} GB of memory"

    def __call__(self, covering: Progress | None = None) -> str | None:
        """Report progress if it is due, and return the reason to stop, if there is one.

        The covering search passes its own progress, and watches its memory itself.
        """
        limits, states = self.limits, covering.states if covering else self.search.store.count
        if self.interrupted or self.search.communicator.interrupted:
            return INTERRUPTED
        if limits.states and states >= limits.states:
            return f"reached {limits.states:,} states"
        if limits.seconds and self.seconds > limits.seconds:
            return f"reached {limits.seconds:g} seconds"
        if self.seconds - self._last_poll < POLL_SECONDS:
            return None
        self._last_poll = self.seconds
        if self.on_progress:
            progress = covering or self.progress(self.phase)
            self.on_progress(replace(progress, memory=self._resident()))
        return None if covering else self.over_memory()

    def has_room(self, size: int) -> bool:
        """Whether ``size`` more bytes would stay within the memory limit."""
        return not self.limits.memory or self._resident() + size <= self.limits.memory

    def over_memory(self, size: int = 0) -> str | None:
        """Return the reason to stop if ``size`` more bytes would exceed the memory limit.

        Before giving up, this method moves the visited set to disk and checks the limit again.
        """
        if self.has_room(size):
            return None
        if self.search.store.on_disk:
            return self.out_of_memory
        self.search.store.move_to_disk()
        return self.over_memory(size)

    def _resident(self) -> int:
        """Return the resident set size, after releasing the pages that are backed by files."""
        self.search.store.release()
        return int(self._process.memory_info().rss)

    def progress(self, phase: str) -> Progress:
        """Return the current progress."""
        search = self.search
        return Progress(
            phase=phase,
            states=search.store.count,
            depth=search.deepest,
            frontier=search.frontier,
            memory=self._process.memory_info().rss,
        )

"""Keeps the limits, the interrupts and the progress of a check.

A check has many *stages*: the initial states, a first attempt in plain Python, the search, its side
walks, the search after GST, the audits. Whichever is running must end soon after ``--max-seconds``
or Ctrl-C, and must show its progress. So each stage runs under a :class:`Watch`::

    watch = Watch(options, lambda: Progress("exploring", len(visited)))
    with watch.guarding():
        while frontier and not watch.stopped:
            expand(frontier.popleft())
            watch.stopped = watch.check(len(visited))

``check`` lets the stage stop cleanly, between two of its steps. But one step may call the model's
code very often. Each of those calls, and each long loop, therefore *polls* the watch
(:func:`~paxiom.model_check.semantics.purity.calls.poll`). If the stage is *overdue*, which means
well past a limit, the poll raises :class:`~.limits.Overdue`. ``guarding`` ends the block there, and
records the reason in ``stopped``, as it does for Ctrl-C and if the machine runs out of something.

The watches of one check share a :class:`Clock`, which the options pass from stage to stage. So a
limit on time counts from the start of the check, and Ctrl-C ends all later stages too.
"""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from dataclasses import dataclass, replace
from math import inf
from time import monotonic
from types import MethodType
from typing import Self, cast
from weakref import proxy

from paxiom.model_check.explore.interrupts import interruptible
from paxiom.model_check.explore.limits import (
    INTERRUPTED,
    OutOfTime,
    Overdue,
    Reason,
    ResourceLimits,
    default_max_memory,
    reason_for,
    used_memory,
)
from paxiom.model_check.explore.progress import Progress, ProgressCallback
from paxiom.model_check.semantics.purity.calls import polling_with

MEASURE_SECONDS = 0.01  # between two measurements of memory, which may grow by 1 GB in a second
REPORT_SECONDS = 0.15  # between two reports of progress
# A stage is overdue once it is this long past its limit on time, or past Ctrl-C, or has this many
# times the memory that it may use. Until then it can reach a point at which it stops cleanly.
OVERDUE_SECONDS = 1.0
OVERDUE_MEMORY = 1.15
GRACE_SECONDS = 2  # the most that Watch.with_grace adds to the limit on time
DIAGNOSTIC_SECONDS = 1.0  # the most that one diagnostic may take


class Clock:
    """The time that a check has taken. Loading or compiling the kernel does not count.

    Attributes:
        interrupted_at: The time of Ctrl-C, or infinity.
    """

    def __init__(self, seconds: float = 0.0) -> None:
        """Start at ``seconds``, which the check has already spent in another process."""
        self.compile_seconds = 0.0
        self.interrupted_at = inf
        self._start = monotonic() - seconds
        self._is_compiling = False

    @property
    def seconds(self) -> float:
        """The time so far."""
        return monotonic() - self._start - self.compile_seconds

    def interrupt(self) -> None:
        """Note Ctrl-C. A compiler would not look at that for a minute, so it is ended at once."""
        self.interrupted_at = min(self.interrupted_at, self.seconds)
        if self._is_compiling:
            raise KeyboardInterrupt

    @contextmanager
    def compiling(self) -> Iterator[None]:
        """Count the time of a block as ``compile_seconds``."""
        before = self.seconds
        self._is_compiling = True
        try:
            yield
        finally:
            self._is_compiling = False
            self.compile_seconds += self.seconds - before


@dataclass(frozen=True, kw_only=True)
class WatchOptions(ResourceLimits):
    """The limits of a stage, who is told of its progress, and the clock if the check has begun."""

    on_progress: ProgressCallback | None = None
    clock: Clock | None = None

    def started(self) -> Self:
        """Return options whose stages share a clock, and have a limit on memory in any case."""
        if self.clock and self.max_memory:
            return self
        max_memory = self.max_memory or default_max_memory()
        return replace(self, clock=self.clock or Clock(), max_memory=max_memory)


class Watch:
    """Tells one stage of a check when to stop, and reports its progress.

    Args:
        options: The limits. The one on time applies to all stages together.
        progress: Returns the counts so far. Without it, only announcements are reported.
        look: A diagnostic, which :meth:`check` calls with the time after each report of progress.

    Attributes:
        stopped: Why the stage has ended early, if it has.
        phase: If it is set, the reports name this phase in place of that of ``progress``.
        memory_of_workers: Returns the bytes of the stage's workers, which count against its limit.
    """

    def __init__(
        self,
        options: WatchOptions,
        progress: Callable[[], Progress] | None = None,
        look: Callable[[float], None] | None = None,
    ) -> None:
        options = options.started()
        assert options.clock
        self.clock = options.clock
        self.limits: ResourceLimits = options
        self.on_progress = options.on_progress
        self.stopped: Reason | None = None
        self.phase = ""
        self.memory_of_workers: Callable[[], int] = lambda: 0
        self._progress = progress and _weakly(progress)
        self._look = look and _weakly(look)
        self._must_look = False
        self._memory = 0  # as last measured
        self._workers_memory = 0
        self._measure_at = self._report_at = self._require_at = -inf

    @classmethod
    def starting(cls, options: WatchOptions) -> AbstractContextManager[None]:
        """Watch a block that prepares a stage. It has no result yet, so Overdue is not caught."""
        watch = cls(options, lambda: Progress("starting"))
        watch._report_at = monotonic() + REPORT_SECONDS
        return watch.enforcing()

    @property
    def seconds(self) -> float:
        """The time since the check began."""
        return self.clock.seconds

    @property
    def interrupted(self) -> bool:
        """Whether any stage of the check has noted Ctrl-C."""
        return self.clock.interrupted_at < inf

    # --- limits --------------------------------------------------------------------------------

    def check(self, states: int = 0) -> Reason | None:
        """Return the reason to stop, if there is one. Call it wherever the stage can stop."""
        if monotonic() >= self._measure_at:
            self._measure()
        if self.interrupted:
            return INTERRUPTED
        if self._must_look and self._look:
            self._must_look = False
            with diagnosing():
                self._look(self.seconds)
        return self.limits.reached(states=states, seconds=self.seconds, memory=self._memory)

    def require(self) -> None:
        """Raise Overdue if the stage must stop. This is cheap enough for an inner loop."""
        if monotonic() >= self._require_at:
            self._require_at = monotonic() + MEASURE_SECONDS
            if reason := self.check():
                raise Overdue(reason)

    def lack_of_room(self, size: int) -> Reason | None:
        """Return the reason to stop if ``size`` more bytes would exceed the limit on memory."""
        return self.limits.reached(memory=used_memory() + self._workers_memory + size)

    def movable_memory(self) -> int:
        """Return the bytes that the stage would move to disk, before it stops for lack of room."""
        return 0

    def _measure(self) -> None:
        now = monotonic()
        self._measure_at = now + MEASURE_SECONDS
        if now >= self._report_at:
            self._report_at = now + REPORT_SECONDS
            self._must_look = True
            self._workers_memory = self.memory_of_workers()
            if self._progress:
                self._report()
        self._memory = used_memory() + self._workers_memory

    def _overdue(self) -> Reason | None:
        earlier = self.seconds - OVERDUE_SECONDS
        if self.clock.interrupted_at < earlier:
            return INTERRUPTED
        memory = round((self._memory - self.movable_memory()) / OVERDUE_MEMORY)
        return self.limits.reached(seconds=earlier, memory=memory)

    # --- blocks --------------------------------------------------------------------------------

    def enforcing(
        self, may_abandon: Callable[[Reason], bool] = lambda _: True
    ) -> AbstractContextManager[None]:
        """Within the block, let a poll raise Overdue, if ``may_abandon`` accepts its reason."""

        def poll() -> None:
            if monotonic() >= self._measure_at:
                self._measure()
                if (reason := self._overdue()) and may_abandon(reason):
                    raise Overdue(reason)

        return polling_with(poll)

    @contextmanager
    def guarding(self, may_abandon: Callable[[Reason], bool] = lambda _: True) -> Iterator[None]:
        """End the block if it is overdue, at Ctrl-C, or if the machine runs out; set ``stopped``.

        The stage thus keeps its counts, and any violation that it has found.
        """
        try:
            with self.enforcing(may_abandon):
                yield
        except BaseException as error:  # noqa: BLE001 - any other is raised again
            self.stopped = reason_for(error)
            if self.stopped == INTERRUPTED:
                self.clock.interrupt()

    def deferring_interrupt(self) -> AbstractContextManager[None]:
        """Within the block, let the first Ctrl-C act like a limit, so that a step can be finished.

        Otherwise Ctrl-C raises KeyboardInterrupt at once, which also ends a call that hangs.
        """
        return nullcontext() if self.interrupted else interruptible(self.clock.interrupt)

    @contextmanager
    def with_grace(self) -> Iterator[None]:
        """Give a block that looks for a violation a little time beyond the limits, and then end it.

        This sets no ``stopped``, since the stage notices a limit itself.
        """
        limits = self.limits
        seconds = limits.max_seconds and limits.max_seconds + min(limits.max_seconds, GRACE_SECONDS)
        self.limits = replace(limits, max_states=None, max_seconds=seconds)
        try:
            with suppress(Overdue), polling_with(self.require):
                yield
        finally:
            self.limits = limits

    # --- progress ------------------------------------------------------------------------------

    def announce(self, phase: str) -> None:
        """Report at once that another phase has begun."""
        self.phase = phase
        self._report()

    def _report(self) -> None:
        if self.on_progress:
            counts = self._progress() if self._progress else Progress(self.phase)
            memory = used_memory() + self._workers_memory
            self.on_progress(replace(counts, phase=self.phase or counts.phase, memory=memory))


def _weakly[**Arguments, Result](
    function: Callable[Arguments, Result],
) -> Callable[Arguments, Result]:
    """Hold a method of a stage weakly. In a cycle with its watch, its states would outlive it."""
    if not isinstance(function, MethodType):
        return function
    return cast(
        "Callable[Arguments, Result]", MethodType(function.__func__, proxy(function.__self__))
    )


def unwatched() -> AbstractContextManager[None]:
    """Let no limit of this stage end a block, which may be building a counterexample."""
    return polling_with(None)


@contextmanager
def diagnosing() -> Iterator[None]:
    """Abandon a block that only describes a search, if it takes too long."""
    deadline = monotonic() + DIAGNOSTIC_SECONDS

    def poll() -> None:
        if monotonic() > deadline:
            raise Overdue(OutOfTime())

    with suppress(Overdue), polling_with(poll):
        yield

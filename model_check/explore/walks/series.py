"""The runs in phases of a simulation, in order. Workers make later runs in advance.

A run depends only on the model, the seed and its number. A worker reports only the runs that pass,
and this process repeats any other run. So the result does not depend on the number of workers.
"""

from collections import Counter, deque
from collections.abc import Callable, Generator, Iterator
from dataclasses import dataclass, field
from itertools import count, takewhile, tee
from random import Random

from paxiom.model_check.explore.limits import infrequent_gc
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.explore.walks.phases import Phases, without_needless_phases
from paxiom.model_check.explore.walks.walk import Walk
from paxiom.model_check.explore.watch import Watch
from paxiom.model_check.explore.workers.loading import NotSentError, Parcel
from paxiom.model_check.explore.workers.processes import affordable, awaited, in_worker, local_tasks
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.adapter import adapters
from paxiom.model_check.semantics.purity.calls import CallLog, Sample, log_of, with_log
from paxiom.model_check.semantics.purity.hidden_state import requiring_purity

SERIAL_SECONDS = 3.0  # a simulation that ends within this time starts no processes
BATCH = 20  # the runs in one task of a worker
MAX_CACHED = 200_000  # the entries in a model's caches, beyond which they are emptied


@dataclass
class WalkCounts:
    """What some walks have done. ``work`` is described in :class:`.walk.Walk`."""

    walks: int = 0
    work: int = 0
    longest: int = 0
    actions: Counter[str] = field(default_factory=Counter)
    reached: set[str] = field(default_factory=set)
    violation: Violation | None = None  # of the last walk

    @classmethod
    def of(cls, walk: Walk) -> WalkCounts:
        """Count one walk."""
        steps = walk.cursor.trace.steps
        actions = Counter(step.outcome.action for step in steps)
        return cls(1, walk.work, len(steps), actions, walk.reached, walk.violation)

    def add(self, other: WalkCounts) -> None:
        """Count further walks."""
        self.walks += other.walks
        self.work += other.work
        self.longest = max(self.longest, other.longest)
        self.actions += other.actions
        self.reached |= other.reached
        self.violation = other.violation


@dataclass
class Series:
    """Numbered runs in phases, each of at most ``depth`` steps."""

    model: Model
    seed: int
    depth: int
    worker_failure: str = ""

    def run(self, number: int) -> WalkCounts:
        """Make one run."""
        if self.model.cached_entries > MAX_CACHED:
            self.model = self.model.without_caches()
        rng = Random(f"{self.seed} {number}")  # noqa: S311 - no secrets
        run = Phases.draw(self.model, rng, self.depth).finish()
        return WalkCounts.of(without_needless_phases(run))

    def runs(
        self, workers: int | None, watch: Watch, must_stay: Callable[[], bool] = lambda: False
    ) -> Generator[WalkCounts]:
        """Yield all runs in order. Closing the generator ends the workers.

        As long as ``must_stay()`` is true, the runs stay in this process, which observes them.
        """
        number = 0
        while watch.seconds < SERIAL_SECONDS or must_stay():
            yield self.run(number)
            number += 1
        try:
            for counts in self._from_workers(number, affordable(workers, watch), watch):
                yield counts
                number += 1
        except NotSentError as error:
            self.worker_failure = str(error)
        yield from map(self.run, count(number))

    def _from_workers(self, first: int, workers: int, watch: Watch) -> Iterator[WalkCounts]:
        if workers == 1:
            return
        if adapters(self.model):
            raise NotSentError("existing code cannot be copied to a worker")
        parcel = Parcel.of(Series(self.model, self.seed, self.depth))
        with local_tasks(_run_batch, workers, watch) as submit:
            batches, unsent = tee(range(start, start + BATCH) for start in count(first, BATCH))
            ahead = deque(submit(parcel, next(unsent)) for _ in range(2 * workers))
            for numbers in batches:
                passed = awaited(ahead.popleft())
                ahead.append(submit(parcel, next(unsent)))
                yield from passed
                yield from map(self.run, numbers[len(passed) :])


def _run_batch(parcel: Parcel, numbers: range) -> list[WalkCounts]:
    """In a worker, return the runs of a batch up to the first violation."""
    with in_worker(), parcel.opened() as series, infrequent_gc():
        if not log_of(series.model):  # the worker keeps the series for its later batches
            series.model = with_log(series.model, CallLog(sample=Sample()))
        with requiring_purity(series.model):
            return list(takewhile(lambda counts: not counts.violation, map(series.run, numbers)))

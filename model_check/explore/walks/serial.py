"""What the simulations in plain Python share: they take one walk after another, on one core."""

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from paxiom.model_check.explore.clock import now
from paxiom.model_check.explore.limits import Overdue, Reason, stopping_when_overdue, used_memory
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.result import INTERRUPTED, Violation
from paxiom.model_check.explore.walks.result import (
    RandomWalkResult,
    StateCount,
    Walks,
    missing_examples,
)
from paxiom.model_check.model.model import Model
from paxiom.spec.property import Kind

MAX_FINGERPRINTS = 500_000  # distinct states are counted up to this number, which takes 35 MB


class SerialWalker(ABC):
    """A simulation in progress. A subclass takes the walks, and updates the attributes.

    Attributes:
        stopped: The limit that has ended the walks early, if any.
        work: The effort so far, in the unit of ``Walk.work``.
        reached: The ``@reachable`` properties that some state has satisfied.
        actions: How often each action was taken.
    """

    def __init__(self, model: Model, limits: Walks, options: Options) -> None:
        self.model = model
        self.limits = limits
        self.options = options.with_default_memory()
        self.violation: Violation | None = None
        self.stopped: Reason | None = None
        self.walks = 0
        self.steps = 0
        self.longest = 0
        self.work = 0
        self.reached: set[str] = set()
        self.actions: Counter[str] = Counter()
        self._fingerprints: set[int] = set()
        self._start_time = now()

    @abstractmethod
    def take_walks(self) -> Iterator[None]:
        """Take walks without end, and yield after each."""

    @contextmanager
    def stopping_at_limits(self) -> Iterator[None]:
        """End the block at Ctrl-C, or if it overruns a limit, and note the reason."""
        try:
            with stopping_when_overdue(self.check_limits):
                yield
        except Overdue as overdue:
            self.stopped = overdue.reason
        except KeyboardInterrupt:
            self.stopped = INTERRUPTED

    def run(self) -> None:
        """Walk until all walks are done, one finds a violation, or a limit is reached."""
        for _ in self.take_walks():
            self.walks += 1
            if self.violation or self.limits.are_complete(self.walks, self.work):
                return
            self.stopped = self.check_limits()
            if self.stopped:
                return

    def count_state(self, fingerprint: int) -> bool:
        """Count a state by its hash, and return False if it is known to have been seen before."""
        if fingerprint in self._fingerprints:
            return False
        if len(self._fingerprints) < MAX_FINGERPRINTS:
            self._fingerprints.add(fingerprint)
        return True

    def reason_to_stop(self) -> Reason | None:
        """Return the limit that has been reached, if any."""
        seconds = now() - self._start_time
        memory = used_memory()
        return self.limits.must_stop() or self.options.reached(seconds=seconds, memory=memory)

    def check_limits(self) -> Reason | None:
        """Report progress, and return the reason to stop, if any."""
        if on_progress := self.options.on_progress:
            memory = used_memory()
            on_progress(
                Progress(
                    "walking", walks=self.walks, steps=self.steps, depth=self.longest, memory=memory
                )
            )
        return self.reason_to_stop()

    def announce_violation(self) -> None:
        """Tell the user that a walk has failed, since its trace may take a while to prepare."""
        if self.options.on_progress:
            self.options.on_progress(Progress("found"))

    def counts(self, explorer: str) -> RandomWalkResult:
        """Return the part of the result that every subclass has."""
        goals = (prop.name for prop in self.model.all_properties if prop.kind is Kind.REACHABLE)
        examples = {name: name in self.reached for name in goals}
        return RandomWalkResult(
            model=self.model.name,
            explorer=explorer,
            violation=self.violation,
            stopped=None if self.violation else self.stopped or missing_examples(examples),
            states=max(len(self._fingerprints), 1),
            state_count=StateCount.LOWER_BOUND,
            transitions=self.steps,
            depth=self.longest,
            walks=self.walks,
            limit=self.limits.depth,
            seed=self.limits.seed,
            examples=examples,
            actions=dict(self.actions),
            seconds=now() - self._start_time,
        )

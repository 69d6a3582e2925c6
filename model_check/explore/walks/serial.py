"""What the simulations in plain Python share: they take one walk after another, on one core."""

from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterator

from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.explore.walks.result import (
    RandomWalkResult,
    StateCount,
    Walks,
    missing_examples,
)
from paxiom.model_check.explore.watch import Watch
from paxiom.model_check.model.model import Model
from paxiom.spec.property import Kind

MAX_FINGERPRINTS = 500_000  # distinct states are counted up to this number, which takes 35 MB


class SerialWalker(ABC):
    """A simulation in progress. A subclass takes the walks, and updates the attributes.

    Attributes:
        work: The effort so far, in the unit of ``Walk.work``.
        reached: The ``@reachable`` properties that some state has satisfied.
        actions: How often each action was taken.
    """

    def __init__(self, model: Model, limits: Walks, options: Options) -> None:
        self.model = model
        self.limits = limits
        self.watch = Watch(options, self._progress)
        self.violation: Violation | None = None
        self.walks = 0
        self.steps = 0
        self.longest = 0
        self.work = 0
        self.reached: set[str] = set()
        self.actions: Counter[str] = Counter()
        self._fingerprints: set[int] = set()

    @abstractmethod
    def take_walks(self) -> Iterator[None]:
        """Take walks without end, and yield after each."""

    def run(self) -> None:
        """Walk until all walks are done, one finds a violation, or a limit is reached."""
        for _ in self.take_walks():
            self.walks += 1
            if self.violation or self.limits.are_complete(self.walks, self.work):
                return
            self.watch.stopped = self.watch.check()
            if self.watch.stopped:
                return

    def count_state(self, fingerprint: int) -> bool:
        """Count a state by its hash, and return False if it is known to have been seen before."""
        if fingerprint in self._fingerprints:
            return False
        if len(self._fingerprints) < MAX_FINGERPRINTS:
            self._fingerprints.add(fingerprint)
        return True

    def _progress(self) -> Progress:
        return Progress("walking", walks=self.walks, steps=self.steps, depth=self.longest)

    def counts(self, explorer: str) -> RandomWalkResult:
        """Return the part of the result that every subclass has."""
        goals = (prop.name for prop in self.model.all_properties if prop.kind is Kind.REACHABLE)
        examples = {name: name in self.reached for name in goals}
        return RandomWalkResult(
            model=self.model.name,
            explorer=explorer,
            violation=self.violation,
            stopped=None if self.violation else self.watch.stopped or missing_examples(examples),
            states=max(len(self._fingerprints), 1),
            state_count=StateCount.LOWER_BOUND,
            transitions=self.steps,
            depth=self.longest,
            walks=self.walks,
            limit=self.limits.depth,
            seed=self.limits.seed,
            examples=examples,
            actions=dict(self.actions),
        )

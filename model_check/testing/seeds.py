"""Decides which seeds the rules ``burst``, ``phase`` and ``branch`` of a stateful test may use."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class _Failure:
    """How an example failed."""

    is_violation: bool  # whether it violated one of the model's properties
    branch_seed: int | None  # the seed of the call of ``branch`` in which it failed, if any


class Seeds:
    """The seeds that the examples of one test have used.

    Until an example fails, the test searches, and any new seed is welcome. From then on, Hypothesis
    shrinks and repeats that example, and only the seeds that may reproduce it are worth their cost.
    """

    def __init__(self) -> None:
        self._bursts: dict[int, set[tuple[int, int]]] = {}  # each start and length, by seed
        self._used_branch_seeds: set[int] = set()
        self._unfinished_branch_seed: int | None = None
        self._first_failure: _Failure | None = None

    @property
    def has_failure(self) -> bool:
        """Whether an example has failed."""
        return self._first_failure is not None

    def begin_example(self) -> None:
        """Start an example. After a failure, each example may use the failing seed again."""
        self._unfinished_branch_seed = None
        if self.has_failure:
            self._used_branch_seeds.clear()

    def record_failure(self, *, is_violation: bool) -> None:
        """Record that the current example has failed. Only the first failure counts."""
        if not self.has_failure:
            self._first_failure = _Failure(is_violation, self._unfinished_branch_seed)

    def may_burst(self, seed: int, start: int, length: int) -> bool:
        """Whether a burst or a phase of up to ``length`` steps may follow ``start`` steps."""
        if self._first_failure is None:
            return True
        if self._first_failure.is_violation:  # paxiom shrinks that trace, so Hypothesis need not
            return (start, length) in self._bursts.get(seed, ())
        return seed in self._bursts

    def record_burst(self, seed: int, start: int, length: int) -> None:
        """Record a burst that :meth:`may_burst` has allowed."""
        self._bursts.setdefault(seed, set()).add((start, length))

    def may_branch(self, seed: int) -> bool:
        """Allow each seed once, since most examples are mutations of earlier ones.

        After a failure, allow only the seed of the call that failed. That call was the first with
        its seed, so allowing the seed again changes the outcome of no earlier example.
        """
        if seed in self._used_branch_seeds:
            return False
        return self._first_failure is None or seed == self._first_failure.branch_seed

    @contextmanager
    def branching(self, seed: int) -> Iterator[None]:
        """Use up a seed. If the block raises, the failure is attributed to that seed."""
        self._used_branch_seeds.add(seed)
        self._unfinished_branch_seed = seed
        yield
        self._unfinished_branch_seed = None

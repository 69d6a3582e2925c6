"""Chooses the next configuration of a sweep.

Searches grow outwards from the first values of the ranges, one step at a time. The next is the one
that a bug is most likely to need, relative to its predicted cost. So a sweep soon reaches the usual
bounds, then changes one parameter at a time, and combines changes where that is cheap.

The planner is a heuristic. It decides what is searched, never what is reported.
"""

from collections import defaultdict
from collections.abc import Iterator
from heapq import heappop, heappush
from math import exp, log, prod, sqrt
from random import Random

from paxiom.model_check.model.ranges import NODES, REFINEMENT, UNSET, Axis, Point, Space, with_index

# Factors of the likelihood that a bug needs a configuration.
BELOW = 0.6  # applies per step by which a bound is below its usual value
ABOVE = 0.25  # applies per step by which a bound is above its usual value
OTHER_VALUE = {NODES: 0.2, REFINEMENT: 0.25}  # any value but the first of these parameters
FEWER_NODES = 0.5  # applies per node less than at first; many bugs survive that, at less cost
UNTRIED = 2  # no search has had one of its values
INERT = 0.5  # in none of its parents has every override differed from its base

COST_EXPONENT = 0.6  # below 1, since more bugs fit into a longer search
OVERHEAD = 0.06  # the seconds that any search takes
MIN_SECONDS = 0.01  # a shorter search counts as this long, so that ratios of time are defined
GROWTH = 3.0  # the first guess at how many times longer a higher value makes a search
GUESS_WEIGHT = 0.3  # the weight of that guess; a measurement weighs the square of its seconds
DRAWS = 100  # random configurations that may be invalid or exhausted, before all are tried in order

Value = tuple[int, int]  # the position of an axis, and an index on it


class Planner:
    """Proposes configurations for exhaustive searches and for random walks.

    A *parent* of a configuration has one value a step closer to the first of its range.
    """

    def __init__(self, space: Space) -> None:
        self.space = space
        self._rng = Random(0)  # noqa: S311 - no secrets
        self._likelihoods = [self._likelihoods_on(position) for position in range(len(space.axes))]
        self._parent_indexes = {
            (position, index): _parent_index(space.axes[position], index)
            for position, index in space.values
            if index
        }
        self._seconds: dict[Point, float] = {}  # what each search took, or may have needed
        self._slow: list[Point] = []  # those that took over a second
        self._done = set[Point]()
        self._active = set[Point]()
        self._tried = set[Value]()
        # For each value, the weighted sum of the log ratios of time that it caused, and the weight.
        self._log_ratios = defaultdict[Value, float](float)
        self._weights = defaultdict[Value, float](float)
        self._queue = [(0.0, space.origin)]  # a heap; its priorities may be out of date

    def searches(self) -> Iterator[Point]:
        """Yield configurations to search: the best first, and eventually all.

        To ask the iterator for another is to say that the last one cannot be searched.
        """
        while self._queue:
            queued_priority, point = heappop(self._queue)
            if point in self._done:
                continue
            if (priority := self._priority(point)) > queued_priority:
                heappush(self._queue, (priority, point))
                continue
            yield point
            self._seconds[point] = self.seconds(point)
            self._done.add(point)
            self._enqueue_around(point)
        yield from self.space.by_size()

    def walks(self, *, for_fair_runs: bool = False) -> Iterator[Point]:
        """Yield configurations for random walks: random ones, and eventually all."""
        samples = [*self.space.samples]
        for position, default in enumerate(self.space.default):
            # Two integers are often a switch and no bound, and fair runs get few trials.
            is_switch = len(self.space.axes[position].numbers) == 2  # noqa: PLR2004
            if for_fair_runs and is_switch and default != UNSET:
                samples[position] = [0, 1, default, default]
        for _ in range(DRAWS):
            yield tuple(map(self._rng.choice, samples))
        yield from self.space.by_size()

    def seconds(self, point: Point) -> float:
        """Predict the duration of a search, from its parents and the slow ones that it exceeds."""
        estimates = [
            self._seconds[parent] * self._ratio(value) for parent, value in self._parents(point)
        ]
        estimates += (2 * self._seconds[slow] for slow in self._slow if self._exceeds(point, slow))
        return self._seconds.get(point) or max(estimates, default=OVERHEAD)

    def record_search(
        self, point: Point, seconds: float, *, is_exhausted: bool, is_active: bool
    ) -> None:
        """Record a search. It is active if every override differed from its base."""
        if not self.space.is_in_ranges(point):
            return
        needed = max(seconds if is_exhausted else seconds * GROWTH, MIN_SECONDS)
        self._seconds[point] = needed
        self._tried.update(enumerate(point))
        if needed > 1:
            self._slow.append(point)
        if is_exhausted:
            self._done.add(point)
        if is_active:
            self._active.add(point)
        for parent, value in self._parents(point):
            weight = self._seconds[parent] ** 2  # short searches are mostly fixed costs
            self._log_ratios[value] += weight * log(needed / self._seconds[parent])
            self._weights[value] += weight
        self._enqueue_around(point)

    def _enqueue_around(self, point: Point) -> None:
        candidates = {point}
        for (position, index), parent_index in self._parent_indexes.items():
            if point[position] == parent_index:
                candidates.add(with_index(point, position, index))
        for candidate in candidates - self._done:
            heappush(self._queue, (self._priority(candidate), candidate))

    def _parents(self, point: Point) -> Iterator[tuple[Point, Value]]:
        """Yield the parents whose cost is known, each with the value that it lacks."""
        for position, index in enumerate(point):
            value = position, index
            if value in self._parent_indexes:
                parent = with_index(point, position, self._parent_indexes[value])
                if parent in self._seconds:
                    yield parent, value

    def _exceeds(self, point: Point, other: Point) -> bool:
        """Whether two configurations differ only in numbers that are higher in the first."""
        return all(
            high == low or (axis.numbers and axis.numbers[high] > axis.numbers[low])
            for axis, high, low in zip(self.space.axes, point, other, strict=True)
        )

    def _ratio(self, value: Value) -> float:
        """Return how many times longer a search takes with a value than its parent does."""
        position, index = value
        is_higher = self._parent_indexes[value] in self.space.axes[position].smaller(index)
        guess = log(GROWTH if is_higher else 1 / GROWTH)
        total = GUESS_WEIGHT * guess + self._log_ratios[value]
        return exp(total / (GUESS_WEIGHT + self._weights[value]))

    def _priority(self, point: Point) -> float:
        """Return the cost per chance of a find: the lower, the sooner."""
        likelihood = prod(
            self._likelihoods[position][index] for position, index in enumerate(point)
        )
        if not self._tried.issuperset(enumerate(point)):
            likelihood *= UNTRIED
        if self._active.isdisjoint([point, *(parent for parent, _ in self._parents(point))]):
            likelihood *= INERT
        return float((self.seconds(point) + OVERHEAD) ** COST_EXPONENT) / max(likelihood, 1e-300)

    def _likelihoods_on(self, position: int) -> list[float]:
        """Return a factor for each value of an axis.

        The usual value of a bound is its default, but at least the second of a long range such as
        1 to 4 terms. A range that starts at 0 counts something optional, such as crashes, which
        most bugs do not need. The more variants a model has, the less likely each of them is.
        """
        axis = self.space.axes[position]
        indexes = range(len(axis.settings))
        if axis.is_ordered:
            is_long = len(indexes) > 2  # noqa: PLR2004
            least_usual = 1 if is_long else 0
            usual = max(least_usual, self.space.default[position]) if axis.numbers[0] else 0
            return [
                BELOW ** max(usual - index, 0) * ABOVE ** max(index - usual, 0) for index in indexes
            ]
        variants = (
            other
            for other in self.space.axes
            if not (other.is_ordered or other.name in OTHER_VALUE)
        )
        variant_factor = ABOVE / sqrt(1 + sum(len(other.settings) - 1 for other in variants))
        factors = [OTHER_VALUE.get(axis.name, variant_factor) if index else 1 for index in indexes]
        if axis.name == NODES:
            for steps, index in enumerate(reversed(axis.smaller(0)), start=1):
                factors[index] = FEWER_NODES**steps
        return factors


def _parent_index(axis: Axis, index: int) -> int:
    """Return the index of the next integer towards the first value, or else of the first value."""
    if not axis.numbers:
        return 0
    ascending = sorted(range(len(axis.numbers)), key=axis.numbers.__getitem__)
    rank = ascending.index(index)
    return ascending[rank - 1 if rank > ascending.index(0) else rank + 1]

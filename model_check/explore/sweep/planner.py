"""Chooses the next configuration of a sweep.

Most bugs need particular values of a few parameters and do not depend on the others. Combinatorial
testing calls such a condition an *interaction*. The planner samples many interactions and covers
them greedily, as AETG builds a covering array (Cohen et al., IEEE TSE 23(7), 1997): among random
candidates, it chooses the one that covers the most new interactions per predicted second.

The planner is a heuristic. It decides what is searched, never what is reported.
"""

from collections.abc import Callable, Iterator
from itertools import chain, product
from math import log

import numpy as np
from numpy.typing import NDArray

from paxiom.model_check.model.ranges import REFINEMENT, Axis, Point, Space

INTERACTIONS, CANDIDATES, CLIMBS = 2000, 200, 3  # numbers of samples, and steps of hill climbing

# The distribution of interactions, as probabilities. `_highest_usual` defines the usual values.
UNUSUAL = (0.25, 0.35, 0.3, 0.1)  # a bug needs 0, 1, 2 or 3 unusual values
DECAY = 0.5  # a bug that needs an unusual value needs an even later one
SECOND_VALUE = 0.65  # a bug needs the higher of two usual values
INTERCHANGEABLE = 0.45  # the next value of an unordered axis also exposes a bug
EXACT_BOUND = 0.02  # a higher value on an ordered axis hides a bug
NEEDS_REFINEMENT = 0.2  # only refinement checking exposes a bug; equally, only the properties do

SAMPLED = 0.6  # the share of an interaction's weight that remains after an incomplete search
WALK_PENALTY = 0.1  # random walks count as less effective by this power of the cost of a search
OVERHEAD = 0.05  # the share of its time limit that is added to the cost of every search

BASE_SECONDS, GROWTH = 0.1, 3.0  # the initial guess: the least cost, and a factor per higher value
NOISE = 0.1  # the variance of a measured log cost
CAUTION = 0.3  # the number of standard deviations that are added to a predicted log cost

Points = NDArray[np.int64]  # shape (configurations, axes)
Floats = NDArray[np.float64]


class CostModel:
    """Predicts the duration of an exhaustive search from earlier ones.

    This is Gaussian process regression on log seconds. The kernel is quadratic, because parameters
    interact: one more term costs more if there are more nodes.
    """

    def __init__(self, space: Space) -> None:
        self.space = space
        self.seconds: dict[Point, float] = {}

    def predict(self, points: Points) -> Floats:
        """Return the seconds that each configuration may take; uncertainty raises the estimate."""
        known = np.array([*self.seconds], np.int64).reshape(-1, points.shape[1])
        features, basis = self._features(points), self._features(known)
        # Unlike the @ operator, einsum starts no BLAS threads.
        gram = _kernel(np.einsum("ik,jk->ij", basis, basis)) + NOISE * np.eye(len(known))
        covariance = _kernel(np.einsum("ik,jk->ij", features, basis))
        weights = np.einsum("ik,kj->ij", covariance, np.linalg.inv(gram))
        residuals = np.log([*self.seconds.values()]) - self._prior(known)
        mean = self._prior(points) + (weights * residuals).sum(axis=1)
        variance = _kernel(features.sum(axis=1)) - (weights * covariance).sum(axis=1)
        estimate = mean + CAUTION * np.sqrt(variance.clip(0))
        seconds: Floats = np.exp(estimate.clip(log(BASE_SECONDS), 30))
        return seconds

    def _prior(self, points: Points) -> Floats:
        steps = np.where([axis.is_ordered for axis in self.space.axes], points, 0)
        prior: Floats = log(BASE_SECONDS) + log(GROWTH) * steps.sum(axis=1)
        return prior

    def _features(self, points: Points) -> Floats:
        """Encode values as thresholds on an ordered axis, and one-hot on any other."""
        columns = [
            column >= index if axis.is_ordered else column == index
            for axis, column in zip(self.space.axes, points.T, strict=True)
            for index in range(1, len(axis.settings))
        ]
        return np.array(columns, float).reshape(len(columns), len(points)).T


def _kernel(shared: Floats) -> Floats:
    """Return the covariance of two log costs, given the number of features that they share."""
    return 1 + 0.5 * shared + 0.2 * shared**2


def _highest_usual(axis: Axis) -> int:
    """Return the index of the last value that many bugs are expected to need.

    That is the first value, except for a long range of a bound, such as 1 to 4 terms. A range that
    starts at 0 counts something optional, such as crashes. A higher default is usual too: the
    model's author chose it to expose bugs.
    """
    is_long_bound = len(axis.numbers) > 2 and axis.numbers[0] > 0  # noqa: PLR2004
    default = [at for at, each in enumerate(axis.numbers) if each == axis.default]
    return max([int(is_long_bound), *default]) if axis.is_ordered else 0


class Planner:
    """Proposes configurations for exhaustive searches and for random walks."""

    def __init__(self, space: Space) -> None:
        self.space, self.costs = space, CostModel(space)
        self.rng = np.random.default_rng(0)
        self.exhausted: list[Point] = []
        self.low, self.high = self._interactions()
        self.search_weights, self.walk_weights = np.ones(INTERACTIONS), np.ones(INTERACTIONS)

    def searches(self, max_seconds: float) -> Iterator[Point]:
        """Yield configurations to search within ``max_seconds``: the best first, eventually all."""

        def cost(seconds: Floats) -> Floats:
            risk_of_timeout = np.maximum(2 * seconds / max_seconds, 1) ** 2
            costs: Floats = (OVERHEAD * max_seconds + seconds) * risk_of_timeout
            return costs

        return self._ranked(self.search_weights, cost)

    def walks(self, *, is_cached: bool) -> Iterator[Point]:
        """Yield configurations for random walks: the best first, and eventually all.

        Walks that are fast only once the handlers' results are cached need smaller configurations.
        """
        exponent = WALK_PENALTY * (3 if is_cached else 1)
        return self._ranked(self.walk_weights, lambda seconds: seconds**exponent)

    def seconds(self, point: Point) -> float:
        """Return the predicted duration of an exhaustive search."""
        return float(self.costs.predict(np.array([point]))[0])

    def started(self, point: Point, *, is_walk: bool) -> None:
        """Discount the interactions of a configuration, so that other workers choose others."""
        weights = self.walk_weights if is_walk else self.search_weights
        weights[self._covers(np.array([point]))[0]] *= SAMPLED

    def searched(self, point: Point, seconds: float, *, is_exhausted: bool) -> None:
        """Record the duration of an exhaustive search, which may have stopped at a limit."""
        self.costs.seconds[point] = seconds if is_exhausted else seconds * GROWTH
        if is_exhausted:
            self.exhausted.append(point)
            covered = self._covers(np.array([point]))[0]
            self.search_weights[covered] = self.walk_weights[covered] = 0

    def _interactions(self) -> tuple[Points, Points]:
        """Sample interactions: for each axis, the lowest and highest index that satisfies each."""
        rng, last = self.rng, np.array(self.space.shape) - 1
        size = (INTERACTIONS, len(last))
        is_ordered = np.array([axis.is_ordered for axis in self.space.axes])
        usual = np.array([_highest_usual(axis) for axis in self.space.axes])
        is_number = np.array([bool(axis.numbers) for axis in self.space.axes])
        rates = np.where(is_number, 3, 1) * (last + 1e-9)  # a longer range matters more often
        ranks = (rng.exponential(size=size) / rates).argsort().argsort()
        is_unusual = ranks < rng.choice(len(UNUSUAL), (INTERACTIONS, 1), p=UNUSUAL)
        higher = usual + 1 + (rng.geometric(DECAY, size) - 1) % np.maximum(last - usual, 1)
        lower = np.where(rng.random(size) < SECOND_VALUE, usual, 0)
        needed = np.where(is_unusual, np.minimum(higher, last), lower)
        is_exact = np.where(is_ordered, rng.random(size) < EXACT_BOUND, is_unusual)
        highest = np.where(is_ordered, last, rng.geometric(1 - INTERCHANGEABLE, size) - 1)
        highest = np.where(is_exact, needed, highest)
        for position, axis in enumerate(self.space.axes):
            if axis.name == REFINEMENT and axis.labels == ["False", "True"]:
                # A refinement check finds most bugs, and many of them in fewer steps.
                kind = rng.random(INTERACTIONS)
                needed[:, position] = kind < NEEDS_REFINEMENT
                highest[:, position] = kind < 1 - NEEDS_REFINEMENT
        return needed, highest

    def _covers(self, points: Points) -> NDArray[np.bool_]:
        """Return whether each configuration (row) satisfies each interaction (column)."""
        covers = np.ones((len(points), INTERACTIONS), bool)
        for values, low, high in zip(points.T, self.low.T, self.high.T, strict=True):
            covers &= (low <= values[:, None]) & (values[:, None] <= high)
        return covers

    def _candidates(self, weights: Floats) -> Points:
        """Draw configurations: known ones, each changed just enough to cover some interactions."""
        rng, known = self.rng, np.array([self.space.origin, *self.exhausted])
        points = known[rng.integers(len(known), size=CANDIDATES)]
        points[::3] = 0
        is_redrawn = rng.random(points.shape) < 1 / points.shape[1]
        points = np.where(is_redrawn, rng.integers(self.space.shape, size=points.shape), points)
        probabilities = (weights + 1e-9) / (weights + 1e-9).sum()
        for count in (CANDIDATES, CANDIDATES // 3, CANDIDATES // 9):
            chosen = rng.choice(INTERACTIONS, count, p=probabilities)
            points[:count] = points[:count].clip(self.low[chosen], self.high[chosen])
        return points

    def _neighbours(self, points: Points) -> Points:
        """Return the configurations that differ from one of ``points`` on one axis."""
        positions = np.arange(points.shape[1])
        return np.concatenate(
            [
                np.where(positions == position, index, points)
                for position, size in enumerate(self.space.shape)
                for index in range(size)
            ]
        )

    def _ranked(self, weights: Floats, cost: Callable[[Floats], Floats]) -> Iterator[Point]:
        """Rank random candidates by gain per cost, and improve the best ones by hill climbing."""
        scores: dict[Point, float] = {}
        points, ranking = self._candidates(weights), list[Point]()
        for _ in range(CLIMBS + 1):
            gains = np.einsum("ij,j->i", self._covers(points), weights) + 1e-9
            scores |= zip(
                map(tuple, points.tolist()), gains / cost(self.costs.predict(points)), strict=True
            )
            valid = (each for each in scores if each not in self.space.rejected)
            ranking = sorted(valid, key=lambda each: -scores[each])
            points = self._neighbours(np.array(ranking[:2] or [self.space.origin]))
        return chain(ranking, product(*map(range, self.space.shape)))

"""Chooses the next configuration of a sweep.

Most bugs need particular values of a few parameters and do not depend on the others. Combinatorial
testing calls such a condition an *interaction*. The planner samples many interactions and covers
them greedily, as AETG builds a covering array (Cohen et al., IEEE TSE 23(7), 1997): among random
candidates, it chooses the one that covers the most new interactions per predicted second.

The planner is a heuristic. It decides what is searched, never what is reported.
"""

from collections.abc import Iterator
from itertools import chain, product
from math import log

import numpy as np
from numpy.typing import NDArray

from paxiom.model_check.model.ranges import Point, Space

INTERACTIONS, CANDIDATES = 2000, 300
# The prior over interactions. A value is *usual* if it is the first of its range or, on an ordered
# axis, at most the default.
UNUSUAL = (0.3, 0.35, 0.25, 0.1)  # the probability that a bug needs 0, 1, 2 or 3 unusual values
DECAY = 0.5  # each unusual value is needed this many times as often as the one before it
EXACT = 0.4  # the probability that a bug needs the highest usual value of an axis
EXACT_BOUND = 0.02  # the probability that a higher value on an ordered axis hides a bug
SAMPLED = 0.6  # the share of an interaction's weight that remains after an incomplete search
WALK_PENALTY = 0.3  # the exponent with which the size of a configuration dilutes random walks
BASE_SECONDS, GROWTH = 0.1, 3.0  # prior: the cost of the origin, and its factor per step of a bound

Points = NDArray[np.int64]  # shape (configurations, axes)


class CostModel:
    """Predicts the duration of an exhaustive search from earlier ones.

    This is kernel ridge regression on log seconds. The kernel is quadratic, because the effects of
    two parameters are not independent: another term costs more with more nodes.
    """

    def __init__(self, space: Space) -> None:
        self.space = space
        self.seconds: dict[Point, float] = {}

    def predict(self, points: Points) -> NDArray[np.float64]:
        """Return the predicted seconds of each configuration."""
        features = self._features(points)
        prediction = self._prior(points)
        if self.seconds:
            known = np.array([*self.seconds])
            residuals = np.log([*self.seconds.values()]) - self._prior(known)
            basis = self._features(known)
            gram = self._kernel(basis, basis) + 0.1 * np.eye(len(known))
            prediction += (self._kernel(features, basis) * np.linalg.solve(gram, residuals)).sum(
                axis=1
            )
        seconds: NDArray[np.float64] = np.exp(prediction.clip(log(BASE_SECONDS), 30))
        return seconds

    def _prior(self, points: Points) -> NDArray[np.float64]:
        steps = np.where([axis.is_ordered for axis in self.space.axes], points, (points > 0) / 2)
        prior: NDArray[np.float64] = log(BASE_SECONDS) + log(GROWTH) * steps.sum(axis=1)
        return prior

    def _features(self, points: Points) -> NDArray[np.float64]:
        """Encode values as thresholds on an ordered axis, and one-hot on any other."""
        columns = [
            column >= index if axis.is_ordered else column == index
            for axis, column in zip(self.space.axes, points.T, strict=True)
            for index in range(1, len(axis.settings))
        ]
        return np.array(columns, float).reshape(-1, len(points)).T

    @staticmethod
    def _kernel(left: NDArray[np.float64], right: NDArray[np.float64]) -> NDArray[np.float64]:
        # Unlike the @ operator, einsum starts no BLAS threads.
        shared: NDArray[np.float64] = np.einsum("ik,jk->ij", left, right)
        return 1 + shared + 0.1 * shared**2


class Planner:
    """Proposes configurations for exhaustive searches and for random walks."""

    def __init__(self, space: Space) -> None:
        self.space, self.costs = space, CostModel(space)
        self.rng = np.random.default_rng(0)
        self.exhausted: list[Point] = []
        self.low, self.high = self._interactions()
        self.search_weights, self.walk_weights = np.ones(INTERACTIONS), np.ones(INTERACTIONS)

    def searches(self, overhead: float) -> Iterator[Point]:
        """Yield configurations to search exhaustively: the best first, and eventually all.

        ``overhead`` seconds are added to each cost, so a higher value favours larger searches.
        """
        points = self._candidates(self.search_weights)
        gains = (self._covers(points) * self.search_weights).sum(axis=1)
        return self._ranked(points, gains / (overhead + self.costs.predict(points)))

    def walks(self) -> Iterator[Point]:
        """Yield configurations for random walks: the best first, and eventually all."""
        points = self._candidates(self.walk_weights)
        gains = (self._covers(points) * self.walk_weights).sum(axis=1)
        return self._ranked(points, gains / self.costs.predict(points) ** WALK_PENALTY)

    def seconds(self, point: Point) -> float:
        """Return the predicted duration of an exhaustive search."""
        return float(self.costs.predict(np.array([point]))[0])

    def started(self, point: Point, *, is_walk: bool) -> None:
        """Discount the interactions of a configuration, so that other workers choose others."""
        weights = self.walk_weights if is_walk else self.search_weights
        weights[self._covers(np.array([point]))[0]] *= SAMPLED

    def searched(self, point: Point, seconds: float, *, is_exhausted: bool) -> None:
        """Record the duration of an exhaustive search, which may have stopped at a limit."""
        self.costs.seconds[point] = seconds if is_exhausted else seconds * GROWTH**2
        if is_exhausted:
            self.exhausted.append(point)
            covered = self._covers(np.array([point]))[0]
            self.search_weights[covered] = self.walk_weights[covered] = 0

    def _interactions(self) -> tuple[Points, Points]:
        """Sample interactions: for each axis, the lowest and highest index that satisfies each."""
        rng, last = self.rng, np.array(self.space.shape) - 1
        size = (INTERACTIONS, len(last))
        is_ordered = np.array([axis.is_ordered for axis in self.space.axes])
        usual = np.array([axis.default if axis.is_ordered else 0 for axis in self.space.axes])
        ranks = (rng.exponential(size=size) / np.where(is_ordered, 2, 1)).argsort().argsort()
        is_unusual = ranks < rng.choice(len(UNUSUAL), (INTERACTIONS, 1), p=UNUSUAL)
        higher = usual + 1 + (rng.geometric(DECAY, size) - 1) % np.maximum(last - usual, 1)
        lower = np.where(rng.random(size) < EXACT, usual, rng.integers(usual + 1, size=size))
        needed = np.where(is_unusual, np.minimum(higher, last), lower)
        is_exact = np.where(
            is_ordered, rng.random(size) < EXACT_BOUND, is_unusual | (rng.random(size) < EXACT)
        )
        return needed, np.where(is_exact, needed, last)

    def _covers(self, points: Points) -> NDArray[np.bool_]:
        """Return whether each configuration (row) satisfies each interaction (column)."""
        covers = np.ones((len(points), INTERACTIONS), bool)
        for values, low, high in zip(points.T, self.low.T, self.high.T, strict=True):
            covers &= (low <= values[:, None]) & (values[:, None] <= high)
        return covers

    def _candidates(self, weights: NDArray[np.float64]) -> Points:
        """Draw configurations: known ones, each changed just enough to cover some interactions."""
        rng, known = self.rng, np.array([self.space.origin, *self.exhausted])
        points = known[rng.integers(len(known), size=CANDIDATES)]
        points[::2] = 0
        probabilities = (weights + 1e-9) / (weights + 1e-9).sum()
        for count in (CANDIDATES, CANDIDATES // 3, CANDIDATES // 9):
            chosen = rng.choice(INTERACTIONS, count, p=probabilities)
            points[:count] = points[:count].clip(self.low[chosen], self.high[chosen])
        return points

    def _ranked(self, points: Points, scores: NDArray[np.float64]) -> Iterator[Point]:
        order = np.lexsort((self.costs.predict(points), -scores))
        return chain(map(tuple, points[order].tolist()), product(*map(range, self.space.shape)))

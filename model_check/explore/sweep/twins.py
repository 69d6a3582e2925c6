"""Recognizes twins: configurations that differ only in options that have no effect."""

from collections.abc import Hashable, Iterable
from contextlib import suppress
from dataclasses import replace
from hashlib import sha256

from paxiom.model_check.explore.distributed.loading import pickled
from paxiom.model_check.model.model import Faults
from paxiom.model_check.model.ranges import Point, Space, with_index
from paxiom.model_check.semantics.adapter import adapters


class Twins:
    """Compares models by their pickles, which include closures and the user's global variables.

    Equal models may have different pickles. That only costs a trial.
    """

    def __init__(self, space: Space) -> None:
        self.space = space
        self._keys: dict[Point, Hashable] = {}

    def key(self, point: Point) -> Hashable:
        """Return a value that two configurations share only if they are twins."""
        if point not in self._keys:
            self._keys[point], model = point, self.space.model(point)
            if model and not adapters(model):  # a harness may configure its library by patching it
                faults = model.faults if model.faults.limits else Faults()
                with suppress(Exception):  # pickling fails in many ways
                    self._keys[point] = sha256(pickled(replace(model, faults=faults))).digest()
        return self._keys[point]

    def has_value(self, points: Iterable[Point], position: int, index: int) -> bool:
        """Whether one of ``points`` has this value, and would differ with its range's first."""
        return any(
            not index or self.key(point) != self.key(with_index(point, position, 0))
            for point in points
            if point[position] == index
        )

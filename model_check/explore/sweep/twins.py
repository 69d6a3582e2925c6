"""Recognizes twins: configurations that differ only in options that have no effect."""

from collections.abc import Hashable, Iterable
from contextlib import suppress
from dataclasses import replace
from functools import cache
from hashlib import sha256
from itertools import islice

from paxiom.model_check.explore.distributed.loading import pickled
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.model.ranges import Point, Space, with_index
from paxiom.model_check.semantics.adapter import adapters

MAX_COMPARED = 50  # the small configurations in which an option gets the chance to show


class Twins:
    """Compares models by their pickles, which include closures and the user's global variables.

    Equal models may have different pickles. That only costs a trial. An option that shows in no
    pickle may act in another way, such as by patching a library, so its values are never twins.
    """

    def __init__(self, space: Space) -> None:
        self.space = space
        self._digest = cache(self._digest_of)
        self._shows = cache(self._ever_shows)

    def key(self, point: Point) -> Hashable:
        """Return a value that two configurations share only if they are twins."""
        if len(point) > len(self.space.axes):  # a row of the suite
            return point
        hidden = (
            (position, index)
            for position, index in enumerate(point)
            if index and not self._shows(position, index)
        )
        return self._digest(point), *hidden

    def _digest_of(self, point: Point) -> Hashable:
        model = self.space.model(point)
        if model and not adapters(model):  # a harness may configure its library by patching it
            faults = model.faults if model.faults.kinds else Faults()
            with suppress(Exception):  # pickling fails in many ways
                return sha256(pickled(replace(model, faults=faults))).digest()
        return point

    def _ever_shows(self, position: int, index: int) -> bool:
        """Whether this value and its range's first give different pickles in some configuration."""
        for point in islice(self.space.by_size(), MAX_COMPARED):
            first = self._digest(with_index(point, position, 0))
            other = self._digest(with_index(point, position, index))
            if isinstance(first, bytes) and isinstance(other, bytes) and first != other:
                return True
        return False

    def has_value(self, points: Iterable[Point], position: int, index: int) -> bool:
        """Whether one of ``points`` has this value, and would differ with its range's first."""
        return any(
            not index or self.key(point) != self.key(with_index(point, position, 0))
            for point in points
            if point[position] == index
        )

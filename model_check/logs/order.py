"""The lines of all logs, and the orders in which a run may explain them.

The *positions* of a run are the numbers of lines that it has explained in each log. The lines of
one log keep their order. Between two logs there is no order, unless the lines have times: a line is
then *due* only once all lines that are more than the *skew* older are explained. With a skew of 2::

    n1.jsonl    times 10, 20
    n2.jsonl    times 11, 15

Either first line may come first, but 15 must follow 10, and 20 must follow 15.

A step happens at one instant, although it may take a while to log its lines. So only its first line
must be due.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Sequence
from decimal import Decimal
from functools import cached_property
from itertools import accumulate
from operator import le
from typing import Any

from paxiom.model_check.logs.entries import Entry, KeyPath, leaves
from paxiom.model_check.logs.reading import Line

Positions = tuple[int, ...]
Place = tuple[int, int]  # the index of a log, and that of a line in it
Sign = tuple[Entry, ...]  # the entries of which any one would show a fault: see steps.py

NEVER = Decimal("Infinity")


class Logs:
    """Some logs, each as a sequence of lines. If there is a ``skew``, each line has a time.

    Attributes:
        start: The positions before the first line.
        end: The positions after the last line.
    """

    def __init__(self, lines: Sequence[Sequence[Line]], skew: Decimal | None = None) -> None:
        self.lines = lines
        self.skew = skew
        self.start = (0,) * len(lines)
        self.end = tuple(map(len, lines))
        self._last_matches: dict[Entry, Positions] = {}
        self._indexes: dict[tuple[KeyPath, ...], dict[Any, list[Place]]] = {}

    @cached_property
    def _earliest(self) -> list[list[Decimal]]:
        """For each log and position, the earliest time of the lines from there on."""
        backwards = ((line.time for line in reversed(log)) for log in self.lines)
        return [list(accumulate(times, min, initial=NEVER))[::-1] for times in backwards]

    def due(self, positions: Positions) -> list[int]:
        """Return the logs whose next line is due. The one that is probably next comes first."""
        logs = [log for log, position in enumerate(positions) if position < self.end[log]]
        if self.skew is None:
            return sorted(logs, key=self.shares(positions).__getitem__)
        latest = min(map(list.__getitem__, self._earliest, positions)) + self.skew
        times = sorted((self.lines[log][positions[log]].time, log) for log in logs)
        return [log for time, log in times if time <= latest]

    def shares(self, positions: Positions) -> list[float]:
        """Return which part of each log is explained. Without times, that tells which logs lag."""
        return [
            done / lines if lines else 1 for done, lines in zip(positions, self.end, strict=True)
        ]

    def before(self, place: Place) -> list[Place]:
        """Return the last line of each other log that must be explained before a line is due."""
        if self.skew is None:
            return []
        own, index = place
        limit = self.lines[own][index].time - self.skew
        counts = enumerate(bisect_left(earliest, limit) for earliest in self._earliest)
        return [(log, count - 1) for log, count in counts if count and log != own]

    def explained_by(
        self, entries: Sequence[Entry], positions: Positions, logs: Sequence[int]
    ) -> Iterator[tuple[Positions, tuple[Line, ...]]]:
        """Yield each way to explain the next lines by the entries of a step, or by the first ones.

        The first line must be in one of ``logs``. Each way is the new positions, and the lines.
        """
        for log in logs:
            position = positions[log]
            if position < self.end[log]:
                line = self.lines[log][position]
                if entries[0].matches(line.content):
                    further = after(positions, log)
                    yield further, (line,)
                    if rest := entries[1:]:
                        for end, lines in self.explained_by(rest, further, range(len(positions))):
                            yield end, (line, *lines)

    def may_show(self, sign: Sign, positions: Positions) -> bool:
        """Whether some line that is not yet explained matches an entry of a sign."""
        return any(any(map(le, positions, self.last_matches(entry))) for entry in sign)

    def last_matches(self, entry: Entry) -> Positions:
        """Return the index of the last line of each log that an entry matches, or else -1."""
        if entry not in self._last_matches:
            values = dict(leaves(entry.value))
            found = [-1] * len(self.lines)
            for log, index in reversed(self._index(tuple(values)).get(tuple(values.values()), ())):
                if found[log] < 0 and entry.matches(self.lines[log][index].content):
                    found[log] = index
            self._last_matches[entry] = tuple(found)
        return self._last_matches[entry]

    def _index(self, paths: tuple[KeyPath, ...]) -> dict[Any, list[Place]]:
        """Group the lines by their values at some keys, so that no entry is compared with all."""
        if paths not in self._indexes:
            index: dict[Any, list[Place]] = defaultdict(list)
            for log, lines in enumerate(self.lines):
                for position, line in enumerate(lines):
                    index[tuple(map(dict(leaves(line.content)).get, paths))].append((log, position))
            self._indexes[paths] = index
        return self._indexes[paths]


def after(positions: Positions, log: int) -> Positions:
    """Return the positions after one more line of a log."""
    return moved(positions, log, positions[log] + 1)


def moved(positions: Positions, log: int, position: int) -> Positions:
    """Return the positions with another one for a log."""
    return (*positions[:log], position, *positions[log + 1 :])


def covers(positions: Positions, others: Positions) -> bool:
    """Whether a run at ``positions`` has explained all that one at ``others`` has."""
    return all(map(le, others, positions))

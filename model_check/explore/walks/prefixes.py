"""Chooses the prefixes of fair runs by novelty, much as a coverage-guided fuzzer chooses inputs.

A *feature* is a field of a node's state, with its value or length. A state is novel if few of the
states chosen before have its features, so a brief phase of a protocol gets its share of the runs.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from functools import lru_cache
from math import fsum

from paxiom.model_check.base.json_values import Json, to_json
from paxiom.model_check.semantics.cursor import Cursor

MAX_WAITING = 100  # the less novel prefixes are dropped


class Prefixes:
    """The prefixes that wait for a fair run: at most one for each combination of local states."""

    def __init__(self) -> None:
        self._waiting: list[tuple[Cursor, set[Hashable]]] = []
        self._seen: set[Hashable] = set()
        self._chosen = Counter[Hashable]()
        self._features_of_node = lru_cache(4096)(lambda local: set(_features(to_json(local.state))))

    def add(self, cursors: Iterable[Cursor]) -> None:
        """Offer the prefixes of a walk."""
        for cursor in cursors:
            nodes = cursor.state.locals
            if nodes not in self._seen:
                self._seen.add(nodes)
                self._waiting.append((cursor, set().union(*map(self._features_of_node, nodes))))

    def pop(self) -> Cursor | None:
        """Remove the most novel prefix and return it, if any is waiting."""
        if not self._waiting:
            return None
        self._waiting.sort(key=self._novelty)
        del self._waiting[:-MAX_WAITING]
        cursor, features = self._waiting.pop()
        self._chosen.update(features)
        return cursor

    def _novelty(self, prefix: tuple[Cursor, set[Hashable]]) -> float:
        _, features = prefix
        return fsum((1 + self._chosen[feature]) ** -2 for feature in features)


def _features(value: Json, path: str = "") -> Iterator[Hashable]:
    if isinstance(value, dict):
        for name, field in value.items():
            yield from _features(field, f"{path}.{name}")
    else:
        yield path, len(value) if isinstance(value, list) else value

"""Symmetry reduction for a group that is too large to list its permutations.

The search keeps the first state that it finds in each orbit, so its traces are real behaviours. To
recognize an orbit, it renames a state so that the labels of each symmetry set are sorted by their
*signatures*, as Murphi sorts a scalarset (Ip and Dill, "Better verification through symmetry",
1996). The signature of a label is a hash of the state in which that label is marked, and the others
are anonymous. A poor signature only costs time: whatever is stored is a renaming of a real state.
"""

from collections.abc import Callable, Hashable, Iterable
from functools import lru_cache
from typing import Any

from paxiom.impl.names import Label
from paxiom.model_check.explore.reduction.renaming import (
    Shape,
    cached_by_identity,
    key,
    shape,
)
from paxiom.model_check.explore.reduction.symmetry import Symmetry
from paxiom.model_check.semantics.values import field_names

MAX_RENAMINGS = 1024  # how many are cached, each with the values that it has renamed

Signatures = tuple[int, ...]  # one for each interchangeable label


class Orbits:
    """A set of states up to symmetry."""

    def __init__(self, group: Symmetry) -> None:
        self.labels = group.labels
        self._keys = [*map(key, self.labels)]
        self._set_of = [number for number, each in enumerate(group.sets) for _ in each]
        self._sorted_states = set[Hashable]()  # several for an orbit in which signatures tie
        self._renaming = lru_cache(MAX_RENAMINGS)(group.sorting)
        self._by_class: dict[type, Callable[[Any], Signatures]] = {}

    def add(self, state: Hashable) -> bool:
        """Add the orbit of a state, and return whether it is new."""
        ranked = sorted(zip(self._set_of, self._signatures(state), self.labels, strict=True))
        first = self._renaming(*(label for _, _, label in ranked))(state)
        if first in self._sorted_states:
            return False
        # Add every other way to break the ties. A swap within a tie often changes nothing.
        tied = (at for at in range(1, len(ranked)) if ranked[at - 1][:2] == ranked[at][:2])
        labels = self.labels
        swaps = [
            self._renaming(*labels[: at - 1], labels[at], labels[at - 1], *labels[at + 1 :])
            for at in tied
        ]
        self._sorted_states.add(first)
        queue = [first]
        for member in queue:
            for swap in swaps:
                image = swap(member)
                if image is not member and image not in self._sorted_states:
                    self._sorted_states.add(image)
                    queue.append(image)
        return True

    # --- signatures ----------------------------------------------------------------------------

    def _signatures(self, value: Any) -> Signatures:
        kind = type(value)
        if (function := self._by_class.get(kind)) is None:
            function = self._by_class[kind] = self._for_class(kind)
        return function(value)

    def _for_class(self, kind: type) -> Callable[[Any], Signatures]:
        def of_label(label: Label) -> Signatures:
            if key(label) not in self._keys:
                return of_atom(label)
            own = self._keys.index(key(label))
            return tuple(hash((self._set_of[own], at == own)) for at in range(len(self.labels)))

        def of_atom(value: Hashable) -> Signatures:
            return (hash(value),) * len(self.labels)

        def of_sequence(parts: Iterable[Any]) -> Signatures:
            return tuple(map(hash, zip(*map(self._signatures, parts), strict=True))) or of_atom(0)

        def of_set(members: Iterable[Signatures]) -> Signatures:
            return tuple(map(sum, zip(*members, strict=True))) or of_atom(0)

        names = field_names(kind)
        functions: dict[Shape, Callable[[Any], Signatures]] = {
            Shape.TUPLE: of_sequence,
            Shape.RECORD: lambda record: of_sequence([getattr(record, name) for name in names]),
            Shape.SET: lambda members: of_set(map(self._signatures, members)),
            Shape.MAPPING: lambda mapping: of_set(map(of_sequence, mapping.items())),
        }
        if hasattr(kind, "__post_init__"):  # it may reorder the labels that a renaming puts in
            return lambda _: of_atom(0)
        if shape(kind) in functions:
            return cached_by_identity(functions[shape(kind)])
        return lru_cache(None)(of_label) if shape(kind) is Shape.LABEL else of_atom

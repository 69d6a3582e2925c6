"""Results of properties, each evaluated once per distinct arguments."""

from typing import Any

from paxiom.model_check.explore.engine.tables.interning import Interned
from paxiom.model_check.explore.symmetry import walk
from paxiom.model_check.semantics.global_state import evaluate_property
from paxiom.spec.property import Kind, Subject


class Evaluations:
    """Caches the results of properties.

    The arguments of a property are given as numbers of observations: a number, None, or a tuple
    with one of these for each node.
    """

    def __init__(self, objects: Interned) -> None:
        self._objects, self._properties = objects, objects.model.properties
        self.count = 0
        self._steps = [
            (rank, prop.subject)
            for rank, prop in enumerate(self._properties)
            if prop.kind is Kind.STEP
        ]
        slots = range(objects.history_slot)
        self._sources = [sorted(slots, key=to.__getitem__) for to in objects.slot_images]
        self._known: list[dict[tuple[Any, ...], bool]] = [{} for _ in self._properties]

    def evaluate(self, rank: int, arguments: tuple[Any, ...]) -> bool:
        """Evaluate a property; under symmetry, for all renamings of the arguments."""
        known = self._known[rank]
        if arguments in known:
            return known[arguments]
        objects, orbit = self._objects, dict[tuple[Any, ...], bool]()
        for generator, here, expected, got in walk(
            arguments,
            orbit,
            lambda arguments: self._evaluated(rank, arguments),
            self._renamed,
            len(objects.generators),
        ):
            if expected != got:
                assert objects.symmetry
                observed = ", ".join(repr(self._value(each)) for each in here)
                objects.symmetry.refuse(
                    f"the property {self._properties[rank].name!r} of {observed}",
                    objects.generators[generator],
                    expected=expected,
                    got=got,
                )
        known.update(orbit)
        return known[arguments]

    def _evaluated(self, rank: int, arguments: tuple[Any, ...]) -> bool:
        self.count += 1
        return evaluate_property(self._properties[rank], *map(self._value, arguments))

    def violated_by_step(self, subject: Subject, before: int, after: int) -> list[int]:
        """Return the ranks of the step properties that two observations violate."""
        return [
            rank
            for rank, wanted in self._steps
            if wanted is subject and not self.evaluate(rank, (before, after))
        ]

    def _value(self, part: Any) -> Any:
        seen = self._objects.observations
        if isinstance(part, tuple):
            return tuple([None if each is None else seen[each] for each in part])
        return None if part is None else seen[part]

    def _renamed(self, generator: int, arguments: tuple[Any, ...]) -> tuple[Any, ...]:
        images, sources = self._objects.observation_images[generator], self._sources[generator]
        return tuple(
            [
                tuple([images[part[at]] for at in sources])
                if isinstance(part, tuple)
                else images[part]
                for part in arguments
            ]
        )

"""Memoized evaluation of properties."""

from functools import partial
from typing import Any

from paxiom.model_check.explore.engine.tables.interning import Interner, Observation
from paxiom.model_check.explore.engine.tables.reduction import Reduction
from paxiom.model_check.explore.symmetry import walk_orbit
from paxiom.model_check.semantics.global_state import evaluate_property, step_group
from paxiom.model_check.semantics.purity.calls import UserCodeError
from paxiom.spec.property import Kind, Role, Subject


class Evaluations:
    """Caches the results of properties.

    A property is identified by its *rank*, which is its index in the model's list of properties.
    Each argument of a property is the number of an observation, None for a node that is down, or a
    tuple with one such value per node.
    """

    def __init__(self, objects: Interner, reduction: Reduction) -> None:
        self._model, self._reduction = objects.model, reduction
        self._objects, self._properties = objects, objects.model.properties
        self.count = 0
        self._action_properties = [
            (rank, prop) for rank, prop in enumerate(self._properties) if prop.kind is Kind.STEP
        ]
        # For each role and generator, where each item of a renamed tuple of nodes comes from.
        self._sources = dict[Role, list[list[int]]]()
        for role in (None, *(prop.role for prop in self._properties)):
            slots = sorted(map(objects.slot_of.__getitem__, self._model.select(role)))
            self._sources[role] = [
                [slots.index(at) for at in sorted(slots, key=to.__getitem__)]
                for to in objects.slot_images
            ]
        self._cache: list[dict[tuple[Any, ...], bool]] = [{} for _ in self._properties]

    def evaluate(self, rank: int, arguments: tuple[Any, ...]) -> bool:
        """Evaluate a property; under symmetry, do so for the whole orbit of its arguments."""
        cache = self._cache[rank]
        if arguments in cache:
            return cache[arguments]
        objects, orbit = self._objects, dict[tuple[Any, ...], bool]()
        for generator, preimage, expected, got in walk_orbit(
            arguments,
            orbit,
            lambda arguments: self._compute(rank, arguments),
            partial(self.renamed, role=self._properties[rank].role),
            len(objects.generators),
        ):
            if expected != got:
                assert objects.symmetry
                observed = ", ".join(repr(self._value(each)) for each in preimage)
                objects.symmetry.reject(
                    f"the property {self._properties[rank].name!r} of {observed}",
                    objects.generators[generator],
                    expected=expected,
                    got=got,
                )
        cache.update(orbit)
        return cache[arguments]

    def _compute(self, rank: int, arguments: tuple[Any, ...]) -> bool:
        self.count += 1
        return evaluate_property(self._model, self._properties[rank], *map(self._value, arguments))

    def violated_by_step(self, slot: int, before: int, after: int) -> list[int]:
        """Return the ranks of the action properties that two observations of a slot violate."""
        subject = Subject.HISTORY if slot == self._objects.history_slot else Subject.NODE
        return [
            rank
            for rank, prop in self._action_properties
            if prop.subject is subject
            and step_group(self._model, prop, slot) is not None
            and not self.evaluate(rank, (before, after))
        ]

    def violates(self, slot: int, before: int, after: int) -> bool:
        """Whether a step between two observations of a slot violates an action property.

        If an invisible step violates an action property, partial-order reduction is unsound, and
        the search must restart without reduction.
        """
        if self._objects.observations[after] is Observation.UNDEFINED:
            return True
        try:
            ranks = self.violated_by_step(slot, before, after)
            violated_name = repr(self._properties[ranks[0]].name) if ranks else ""
        except UserCodeError:  # the error is raised again if the search ever takes this step
            violated_name = "an action property that raises"
        if violated_name and before == after and self._reduction.enabled:
            self._reduction.unreduced_reason = f"an invisible step can violate {violated_name}"
            self._reduction.misspeculated = True
        return bool(violated_name)

    def _value(self, part: Any) -> Any:
        observations = self._objects.observations
        if isinstance(part, tuple):
            return tuple([None if each is None else observations[each] for each in part])
        return None if part is None else observations[part]

    def renamed(
        self, generator: int, arguments: tuple[Any, ...], role: Role = None
    ) -> tuple[Any, ...]:
        """Return the image under a generator of the arguments of a property of ``role``."""
        images = self._objects.observation_images[generator]
        sources = self._sources[role][generator]
        return tuple(
            [
                tuple([images[part[at]] for at in sources])
                if isinstance(part, tuple)
                else images[part]
                for part in arguments
            ]
        )

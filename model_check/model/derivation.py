"""How a model was derived: who built it, what it refines, and which of its bounds were lifted.

A user never sets these records. paxiom adds them with the functions here, and reads them as
``model.provenance``, ``model.refinement`` and ``model.lifting``. Like any field, they pass on to
each copy that :func:`dataclasses.replace` makes. A field that changes no search and no verdict
takes no part in the equality of models.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from operator import is_
from typing import TYPE_CHECKING, Any, NamedTuple

from paxiom.impl.names import NodeId
from paxiom.model_check.model.builders import Builder
from paxiom.model_check.model.caveats import Finding
from paxiom.model_check.model.events import Monitor
from paxiom.spec.property import Kind, Property

if TYPE_CHECKING:
    from paxiom.model_check.model.model import Model, Observe
    from paxiom.spec.logic.structure import Scope

OWN = " (own)"  # ends the name of a model's own property if its refinement has one of that name


class Vacuous(NamedTuple):
    """A property that the bounds of a built-in model leave nothing to check."""

    name: str
    remedy: str  # the model and the options that would give it something to check
    setting: tuple[object, ...]  # the claim is made only of a model with this ``setting_of``


def setting_of(model: Model) -> tuple[object, ...]:
    """Return the parts of a model that decide what its properties have to check.

    A user may derive a model with other bounds from a built-in one. A report repeats a claim of
    :class:`Vacuous` only if these parts are unchanged.
    """
    return model.protocol, model.network, model.requests, model.bound_names


@dataclass(frozen=True)
class Provenance:
    """Where a model comes from.

    Attributes:
        findings: The findings about how the model was made, such as those of its spec.
        builders: The user's functions and files that have built it.
        origin: How to rebuild it: see ``Origin`` in traces/format.py.
        off: The model function's options that are zero or off. A coverage warning suggests them.
        vacuous: The properties of a built-in model that its bounds leave nothing to check.
    """

    findings: tuple[Finding, ...] = ()
    builders: tuple[Builder, ...] = field(default=(), repr=False, compare=False)
    origin: Mapping[str, Any] | None = field(default=None, repr=False, compare=False)
    off: tuple[str, ...] = field(default=(), repr=False, compare=False)
    vacuous: tuple[Vacuous, ...] = field(default=(), repr=False, compare=False)


def noted(model: Model, **changes: Any) -> Model:
    """Return the model with these changes to its :class:`Provenance`."""
    return replace(model, _provenance=replace(model.provenance, **changes))


class Unrefined(NamedTuple):
    """The parts of a model before ``refined``, so that ``Model.unrefined`` can put them back."""

    monitor: Monitor
    observe: Observe | Mapping[str, Observe]
    properties: tuple[Property, ...]
    has_history_after_gst: bool


@dataclass(frozen=True)
class Refined:
    """What ``refined`` has done to a model.

    Attributes:
        scope: The instance of the spec that the model is checked against.
        original: The model's own parts, as they were without the refinement.
        derive: Returns the properties of the refinement, which depend on a model's initial states.
            It raises StartError unless those are initial states of the spec.
        properties: The properties that the refinement has added.
        derived_from: The parts of the model that gave ``derive`` its initial states.
        own: The names of the model's own properties. Any other property that reads the history
            gets the facts, also if it was added later.
        mapping: For a transition system, the user's function from a state to its facts.
        state_of: Returns the state of the spec that facts define, or raises ModelError.
    """

    scope: Scope
    original: Unrefined
    derive: Callable[[Model], tuple[Property, ...]] = field(repr=False, compare=False)
    properties: tuple[Property, ...] = field(default=(), repr=False)
    derived_from: tuple[object, ...] = field(default=(), repr=False, compare=False)
    own: frozenset[str] = field(default=frozenset(), repr=False)
    mapping: Callable[[Any], Iterable[Hashable]] | None = field(default=None, repr=False)
    state_of: Callable[[Any], object] = field(default=bool, repr=False, compare=False)

    @cached_property
    def names(self) -> frozenset[str]:
        """The names of the properties that the refinement has added."""
        return frozenset(prop.name for prop in self.properties)

    @property
    def goals(self) -> list[str]:
        """The names of those that guard against a mapping which forgets a relation."""
        return [prop.name for prop in self.properties if prop.kind is Kind.REACHABLE]

    def of(self, model: Model) -> Refined:
        """Return the record with the properties for the initial states of ``model``."""
        parts = model.protocol, model.monitor, model.observe
        if self.derived_from and all(map(is_, parts, self.derived_from)):
            return self
        return replace(self, properties=self.derive(model), derived_from=parts)


def as_refined(model: Model, refinement: Refined, **changes: Any) -> Model:
    """Return the model with a refinement, and by default with only the properties of that."""
    changes = {"properties": refinement.properties} | changes
    return replace(model, _refinement=refinement, **changes)


@dataclass(frozen=True)
class Lifting:
    """What a replay or a walk has changed in a model, to take steps beyond its bounds.

    Attributes:
        bounded: The model that still has the bounds, if they were lifted.
        unlimited: The nodes whose limit on requests was lifted. A request there rules out no
            deadlock.
        shows_discards: Whether the arrival of an ignored message is a step in any case, so that a
            trace keeps its steps.
    """

    bounded: Model | None = field(default=None, repr=False, compare=False)
    unlimited: frozenset[NodeId] = field(default=frozenset(), repr=False, compare=False)
    shows_discards: bool = False


def with_lifted_bounds(model: Model, unlimited: set[NodeId], **changes: Any) -> Model:
    """Apply ``changes`` that lift bounds, among them the limits on requests to ``unlimited``."""
    before = model.lifting
    lifting = Lifting(before.bounded or model, before.unlimited | unlimited, before.shows_discards)
    return replace(model, _lifting=lifting, **changes)


def with_discards(model: Model, **changes: Any) -> Model:
    """Return a model in which the arrival of a message is a step, even if the node ignores it."""
    return replace(model, _lifting=replace(model.lifting, shows_discards=True), **changes)

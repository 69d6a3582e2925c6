"""Refinement between specs: each concrete step maps to an abstract step or stutters.

Safety properties of the abstract spec then hold of the concrete one. The converse, that the
concrete spec can do everything the abstract one can, is not claimed.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field

from paxiom.spec.logic.formulas import (
    Formula,
    LogicError,
    Sort,
    Terms,
    Update,
    conjunction,
    disjunction,
    iff,
)
from paxiom.spec.logic.rewriting import rewritten
from paxiom.spec.logic.system import Action, System, closed

Step = tuple[str, Terms]  # an action and its arguments


@dataclass(frozen=True, eq=False)
class Abstraction:
    """A refinement mapping to the spec ``abstract``.

    ``relations`` defines each relation of ``abstract`` in terms of the concrete spec. ``steps``
    maps a concrete action and its parameters to the abstract step that it implements, unless it
    stutters. Unlisted actions must stutter. ``sorts`` renames sorts of ``abstract``.
    """

    abstract: System
    relations: tuple[Update, ...]
    steps: Mapping[str, Callable[..., Step]]
    sorts: Mapping[type[Sort], type[Sort]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        """Reject a mapping that does not define every relation."""
        given, needed = {each.relation for each in self.relations}, set(self.abstract.relations)
        if given != needed:
            raise LogicError(
                f"{self.abstract.name}: define the relations {sorted(needed)}, not {sorted(given)}"
            )

    def translate(
        self, formula: Formula, substitution: Mapping[Sort, Sort] | None = None
    ) -> Formula:
        """Translate a formula of ``abstract`` into the vocabulary of the concrete spec."""
        updates = {each.relation: each for each in self.relations}
        return rewritten(formula, terms=substitution, updates=updates, sorts=self.sorts)

    def initiation(self) -> Formula:
        """Return the formula "the initial state maps to the initial state of ``abstract``"."""
        return conjunction(
            *(
                closed(
                    variables,
                    iff(definition, self._after(self.abstract.initial[name], {}, variables)),
                )
                for name, variables, definition in self._relations()
            )
        )

    def simulation(self, action: Action) -> Formula:
        """Return the formula "``action`` maps to a step of ``abstract``, or stutters"."""
        relations = list(self._relations())
        unchanged = {
            name: closed(variables, iff(action.after(definition), definition))
            for name, variables, definition in relations
        }
        stutters = conjunction(*unchanged.values())
        if action.name not in self.steps:
            return stutters
        name, terms = self.steps[action.name](*action.parameters)
        abstract_action = self.abstract.actions[name]
        substitution = dict(zip(abstract_action.parameters, terms, strict=True))
        guards = (self.translate(guard, substitution) for guard in abstract_action.guards)
        changes = (
            closed(
                variables,
                iff(
                    action.after(definition),
                    self._after(abstract_action.updates[name], substitution, variables),
                ),
            )
            if name in abstract_action.updates
            else unchanged[name]
            for name, variables, definition in relations
        )
        return disjunction(stutters, conjunction(*guards, *changes))

    def _relations(self) -> Iterator[tuple[str, Terms, Formula]]:
        """Yield each relation of ``abstract`` with the formula that defines it."""
        for each in self.relations:
            variables = tuple(type(variable)(variable.name) for variable in each.variables)
            terms = dict(zip(each.variables, variables, strict=True))
            yield each.relation, variables, rewritten(each.body, terms=terms)

    def _after(
        self, update: Update, substitution: Mapping[Sort, Sort], variables: Terms
    ) -> Formula:
        """Translate an update of ``abstract``, applied to ``variables``."""
        return self.translate(
            update.body, {**substitution, **dict(zip(update.variables, variables, strict=True))}
        )

"""Refinement between specs: each step of one is a step of another, or a stuttering step.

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
    gives, for actions of the concrete spec and their parameters, the step of ``abstract`` that they
    may be; all other actions must be stuttering steps. ``sorts`` renames sorts of ``abstract``.
    """

    abstract: System
    relations: tuple[Update, ...]
    steps: Mapping[str, Callable[..., Step]]
    sorts: Mapping[type[Sort], type[Sort]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        """Reject a mapping that does not define every relation."""
        given, wanted = {each.relation for each in self.relations}, set(self.abstract.relations)
        if given != wanted:
            raise LogicError(
                f"{self.abstract.name}: define the relations {sorted(wanted)}, not {sorted(given)}"
            )

    def translate(self, formula: Formula, meant: Mapping[Sort, Sort] | None = None) -> Formula:
        """Translate a formula on ``abstract`` into the concrete spec."""
        updates = {each.relation: each for each in self.relations}
        return rewritten(formula, terms=meant, updates=updates, sorts=self.sorts)

    def begins(self) -> Formula:
        """Return the formula "the initial state maps to the initial state of ``abstract``"."""
        return conjunction(
            *(
                closed(at, iff(now, self._after(self.abstract.initial[name], {}, at)))
                for name, at, now in self._relations()
            )
        )

    def explains(self, action: Action) -> Formula:
        """Return the formula "``action`` maps to a step of ``abstract``, or stutters"."""
        relations = list(self._relations())
        kept = {name: closed(at, iff(action.after(now), now)) for name, at, now in relations}
        nothing = conjunction(*kept.values())
        if action.name not in self.steps:
            return nothing
        name, terms = self.steps[action.name](*action.parameters)
        taken = self.abstract.actions[name]
        meant = dict(zip(taken.parameters, terms, strict=True))
        guards = (self.translate(guard, meant) for guard in taken.guards)
        changes = (
            closed(at, iff(action.after(now), self._after(taken.updates[name], meant, at)))
            if name in taken.updates
            else kept[name]
            for name, at, now in relations
        )
        return disjunction(nothing, conjunction(*guards, *changes))

    def _relations(self) -> Iterator[tuple[str, Terms, Formula]]:
        """Yield each relation of ``abstract`` with the formula that defines it."""
        for each in self.relations:
            at = tuple(type(variable)(variable.name) for variable in each.variables)
            terms = dict(zip(each.variables, at, strict=True))
            yield each.relation, at, rewritten(each.body, terms=terms)

    def _after(self, update: Update, meant: Mapping[Sort, Sort], at: Terms) -> Formula:
        """Translate an update of ``abstract``, applied to ``at``."""
        return self.translate(
            update.body, {**meant, **dict(zip(update.variables, at, strict=True))}
        )

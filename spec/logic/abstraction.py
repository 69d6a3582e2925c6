"""Refinement between specs: each concrete step maps to an abstract step or stutters.

Safety properties of the abstract spec then hold of the concrete one. The converse, that the
concrete spec can do everything the abstract one can, is not claimed.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from itertools import zip_longest

from paxiom.spec.logic.formulas import (
    LE,
    Formula,
    Havoc,
    LogicError,
    Sort,
    Terms,
    Update,
    conjunction,
    defined,
    disjunction,
    iff,
    order_of,
    own_name,
)
from paxiom.spec.logic.rewriting import rewritten, rewritten_update
from paxiom.spec.logic.system import INITIALLY, Action, System, closed, immutable_copy

# The inputs of an action: a term for each parameter, then a definition for each symbol.
Arguments = tuple[Sort | Callable[..., object], ...]
Step = tuple[str, Arguments]  # an action and its inputs


@dataclass(frozen=True, eq=False)
class Abstraction:
    """A refinement mapping to the spec ``abstract``.

    ``relations`` defines each relation and variable of ``abstract`` in terms of the concrete spec.
    ``steps`` maps a concrete action and its inputs to the abstract step that it implements, unless
    it stutters. Unlisted actions must stutter. ``sorts`` renames sorts of ``abstract``.

    If the abstract action takes a relation or function, the step defines it by a lambda or by a
    symbol of the concrete spec. Arbitrary updates need no definition. If the abstract initial state
    has parameters, ``steps`` gives them under the name "initially".
    """

    abstract: System
    relations: tuple[Update, ...]
    steps: Mapping[str, Callable[..., Step]]
    sorts: Mapping[type[Sort], type[Sort]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        """Reject a mapping that does not define every relation and variable."""
        given = {update.relation for update in self.relations}
        needed = set(self.abstract.state)
        if given != needed:
            raise LogicError(
                f"{self.abstract.name}: define the relations {sorted(needed)}, not {sorted(given)}"
            )
        for update in self.relations:
            is_variable = update.relation in self.abstract.variables
            if isinstance(update, Havoc) or is_variable != (update.value is not None):
                raise LogicError(
                    f"{self.abstract.name}: define {update.relation} with its becomes()"
                )

    def translate(self, formula: Formula) -> Formula:
        """Translate a formula of ``abstract`` into the vocabulary of the concrete spec."""
        return rewritten(formula, updates=self._definitions, sorts=self.sorts)

    def initiation(self, initial: Action) -> Formula:
        """Return the formula "this state, created by ``initial``, maps to an initial state".

        It includes the abstract axioms, on which the safety of the abstract spec depends.
        """
        step = self.steps.get(INITIALLY)
        name, inputs = step(*initial.inputs) if step else (INITIALLY, ())
        if name != INITIALLY:
            raise LogicError(f"{self.abstract.name}: {INITIALLY} must map to itself, not to {name}")
        axioms = map(self.translate, self.abstract.axioms.values())
        return conjunction(*axioms, self._is_step(self.abstract.initial, inputs, self._definitions))

    def require_immutable_in(self, concrete: System) -> None:
        """Raise LogicError unless ``concrete`` has each immutable symbol of ``abstract``."""
        for needed, given in (
            (self.abstract.rigid, concrete.rigid),
            (self.abstract.functions, concrete.functions),
        ):
            for name, symbol in needed.items():
                columns = tuple(self.sorts.get(sort, sort) for sort in symbol.columns)
                own = order_of(columns[0]).name if name.endswith(LE) else name
                if own not in given or given[own].columns != columns:
                    raise LogicError(
                        f"{name} is immutable in {self.abstract.name}, so {concrete.name} must "
                        "declare it as immutable too, with the corresponding sorts"
                    )

    def step_refines(self, action: Action) -> Formula:
        """Return the formula "``action`` maps to a step of ``abstract``, or stutters"."""
        after = {
            update.relation: rewritten_update(update, updates=action.updates)
            for update in self.relations
        }
        stutters = self._is_step(Action(()), (), after)
        if action.name not in self.steps:
            return stutters
        name, inputs = self.steps[action.name](*action.inputs)
        return disjunction(stutters, self._is_step(self.abstract.actions[name], inputs, after))

    @property
    def _definitions(self) -> dict[str, Update]:
        return {update.relation: update for update in self.relations}

    def _is_step(self, action: Action, inputs: Arguments, after: Mapping[str, Update]) -> Formula:
        """Return the formula "the abstract ``action`` leads to the abstract state ``after``"."""
        terms, symbols = self._bound(action, inputs, after)
        updates = self._definitions | symbols
        translate = partial(rewritten, terms=terms, updates=updates, sorts=self.sorts)
        parts = list(map(translate, action.guards))
        for name, before in self._definitions.items():
            row = tuple(type(variable)(variable.name) for variable in before.variables)
            if name in action.updates:
                update = action.updates[name]
                expected = translate(update.body, terms=terms | _at(update, row))
            else:
                expected = rewritten(before.body, terms=_at(before, row))
            actual = rewritten(after[name].body, terms=_at(after[name], row))
            parts.append(closed(row, iff(actual, expected)))
        return conjunction(*parts)

    def _bound(
        self, action: Action, inputs: Arguments, after: Mapping[str, Update]
    ) -> tuple[dict[Sort, Sort], dict[str, Update]]:
        """Return the term for each parameter of ``action``, and the definition of each symbol."""
        terms: dict[Sort, Sort] = {}
        symbols: dict[str, Update] = {}
        where = f"{self.abstract.name}: a step of {action.name}"
        if len(inputs) > len(action.inputs):
            raise LogicError(f"{where} has too many arguments")
        for parameter, given in zip_longest(action.inputs, inputs):
            name = own_name(parameter)
            if isinstance(parameter, Sort):
                sort = self.sorts.get(type(parameter), type(parameter))
                if not isinstance(given, Sort) or type(given) is not sort:
                    raise LogicError(f"{where} needs a term of sort {sort.__name__} for {name}")
                terms[parameter] = given
            elif callable(given):
                symbols[parameter.name] = defined(
                    immutable_copy(parameter, parameter.name, self.sorts), given
                )
            elif (
                given is None
                and name in after
                and self.abstract.state[name].columns == parameter.columns
            ):
                symbols[parameter.name] = after[name]  # an arbitrary update chose the next value
            else:
                raise LogicError(f"{where} needs a lambda or a symbol for {name}")
        return terms, symbols


def _at(update: Update, row: Terms) -> dict[Sort, Sort]:
    """Return the substitution that applies an update to a row."""
    return dict(zip(update.variables, row, strict=True))

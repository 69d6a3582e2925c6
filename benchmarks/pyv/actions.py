"""Convert two-state formulas to actions, which have guards and deterministic updates.

In a two-state formula, the symbol ``r'`` stands for the new value of ``r``. The conjuncts force
some tuples of ``r'`` to be true and some to be false. The update of ``r`` respects both, and takes
the remaining tuples from an input of the action. Functions are treated similarly.

The guards are the conjuncts, with the updates substituted for the primed symbols. The action has
exactly the steps of the formula: the guards admit no other step, and every step of the formula
arises when the inputs are the new values themselves. This holds however little is found to be
forced. Finding more only spares a random sampler from guessing inputs that the guards reject.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from paxiom.proofs.solving import SatResult, SolverLimits, satisfiable
from paxiom.spec.logic.formulas import (
    And,
    Conditional,
    Equal,
    Exists,
    ForAll,
    Formula,
    Function,
    Holds,
    Iff,
    Implies,
    Not,
    Or,
    Relation,
    Rigid,
    Sort,
    Terms,
    Update,
    Value,
    Variable,
    assigned,
    conjunction,
    disjunction,
)
from paxiom.spec.logic.rewriting import (
    free_variables,
    rewritten,
    rewritten_update,
    subformulas,
    vocabulary,
    walk,
)
from paxiom.spec.logic.system import Action, System

PRIME = "'"
TRUE, FALSE = And(()), Or(())
SMALL_LIMITS = SolverLimits(resources=20_000)


def follows(
    system: System, formula: Formula, given: Sequence[Formula] = (), parameters: Terms = ()
) -> bool:
    """Return whether Z3 quickly proves ``formula`` from the axioms and ``given``."""
    formulas = (*system.axioms.values(), *given, ~formula)
    return satisfiable(system, formulas, parameters, SMALL_LIMITS).answer is SatResult.UNSAT


def symbols_in(formula: Formula) -> set[str]:
    """Return the names of the symbols in a formula."""
    return {each[0] for each in vocabulary(formula) if isinstance(each, tuple)}


def _primed(formula: Formula) -> set[str]:
    return {name for name in symbols_in(formula) if name.endswith(PRIME)}


def bind(kind: type[ForAll | Exists], variables: Terms, body: Formula) -> Formula:
    """Quantify over those of the variables that occur in ``body``."""
    free = set(free_variables(body)) if variables else set()
    used = tuple(each for each in variables if each in free)
    return kind(used, body) if used else body


# --- formulas ----------------------------------------------------------------------------------


def _conjuncts(formula: Formula) -> list[Formula]:
    """Split a formula; only a part with primes is split under a quantifier or an implication."""
    match formula:
        case And(parts):
            return [each for part in parts for each in _conjuncts(part)]
        case ForAll(variables, body) if _primed(body):
            return [bind(ForAll, variables, each) for each in _conjuncts(body)]
        case Implies(premise, conclusion) if _primed(conclusion):
            return [Implies(premise, each) for each in _conjuncts(conclusion)]
        case _:
            return [formula]


def alternatives(formula: Formula, parameters: Terms) -> Iterator[tuple[Formula, Terms]]:
    """Split a transition at each disjunction of updates, and yield each part and its parameters."""
    formula, parameters = _without_existentials(formula, parameters)
    parts = _conjuncts(formula)
    for at, part in enumerate(parts):
        if isinstance(part, Or) and all(map(_primed, part.parts)) and part.parts:
            for branch in part.parts:
                yield from alternatives(And((*parts[:at], branch, *parts[at + 1 :])), parameters)
            return
    yield formula, parameters


def _without_existentials(formula: Formula, parameters: Terms) -> tuple[Formula, Terms]:
    """Turn each outermost existential quantifier around a primed symbol into parameters."""
    parts = _conjuncts(formula)
    for at, part in enumerate(parts):
        if isinstance(part, Exists) and _primed(part):
            fresh: dict[Sort, Sort] = {}
            for each in part.variables:
                fresh[each] = _parameter(type(each), each.name, (*parameters, *fresh.values()))
            parts[at] = rewritten(part.body, terms=fresh)
            return _without_existentials(And(tuple(parts)), (*parameters, *fresh.values()))
    return formula, parameters


def _parameter(sort: type[Sort], name: str, others: Terms) -> Sort:
    """Return a variable whose name differs from the others', since the prover goes by names."""
    while any(each.name == name for each in others):
        name += "_"
    return sort(name)


def _folded(formula: Formula, atom: Formula = TRUE, value: Formula = TRUE) -> Formula:
    """Replace the subformula ``atom`` by ``value``, and fold the constants true and false."""
    if formula is atom:
        return value
    parts = [_folded(each, atom, value) for each in subformulas(formula)]
    match formula, parts:
        case And(), _:
            return _all(parts)
        case Or(), _:
            return _any(parts)
        case Not(), [body]:
            return _not(body)
        case Implies(), [premise, conclusion]:
            return _any([_not(premise), conclusion])
        case Iff(), [left, right]:
            for constant, other in ((left, right), (right, left)):
                if constant is TRUE or constant is FALSE:
                    return other if constant is TRUE else _not(other)
            return Iff(left, right)
        case ((ForAll(variables) | Exists(variables)), [body]):
            return bind(type(formula), variables, body)
        case _:
            return formula


def _not(formula: Formula) -> Formula:
    return FALSE if formula is TRUE else TRUE if formula is FALSE else ~formula


def _all(parts: Sequence[Formula]) -> Formula:
    if any(each is FALSE for each in parts):
        return FALSE
    rest = [each for each in parts if each is not TRUE]
    return conjunction(*rest) if rest else TRUE


def _any(parts: Sequence[Formula]) -> Formula:
    if any(each is TRUE for each in parts):
        return TRUE
    rest = [each for each in parts if each is not FALSE]
    return disjunction(*rest) if rest else FALSE


# --- actions -----------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class _Rule:
    """A conjunct, as "for all ``variables``, if ``condition`` then ``conclusion``"."""

    variables: Terms
    condition: Formula
    conclusion: Formula

    @staticmethod
    def of(formula: Formula) -> _Rule:
        match formula:
            case ForAll(variables, body):
                rule = _Rule.of(body)
                return replace(rule, variables=(*variables, *rule.variables))
            case Implies(premise, conclusion) if not _primed(premise) or _primed(conclusion):
                rule = _Rule.of(conclusion)
                return replace(rule, condition=_all([premise, rule.condition]))
            case _:
                return _Rule((), TRUE, formula)

    def matched(self, arguments: Terms, row: Terms) -> tuple[dict[Sort, Sort], Formula]:
        """Return a substitution and a condition under which the rule applies at ``row``."""
        substitution: dict[Sort, Sort] = {}
        equations: list[Formula] = []
        for argument, position in zip(arguments, row, strict=True):
            if argument in set(self.variables) and argument not in substitution:
                substitution[argument] = position
            else:
                equations.append(position == argument)
        return substitution, _all([*equations, self.condition])


def to_action(
    system: System, name: str, formula: Formula, parameters: Terms, modifies: Sequence[str]
) -> Action:
    """Return an action with the steps of a two-state formula that primes only ``modifies``."""
    return _Conversion(system, name, *_without_existentials(formula, parameters)).action(modifies)


class _Conversion:
    def __init__(self, system: System, name: str, formula: Formula, parameters: Terms) -> None:
        self.system, self.name, self.parameters = system, name, parameters
        self.conjuncts = _conjuncts(formula)
        self.primed = {each: _primed(each) for each in self.conjuncts}
        self.symbols: list[Any] = []
        self.updates: dict[str, Update] = {}  # by primed name
        self.definitions: set[Formula] = set()  # the conjuncts that hold by construction

    def action(self, modifies: Sequence[str]) -> Action:
        pending = list(dict.fromkeys(modifies))
        while pending:
            # One new value may be defined by others, so take a symbol whose conjuncts are ready.
            name = min(pending, key=lambda each: not self.is_ready(each + PRIME))
            pending.remove(name)
            symbol = self.system.state[name]
            row = tuple(sort(f"x{at}") for at, sort in enumerate(symbol.sorts, 1))
            if isinstance(symbol, Variable):
                self.updates[name + PRIME] = self.function_update(symbol, row)
            else:
                self.updates[name + PRIME] = Update(name, row, self.relation_body(symbol, row))
        guards = tuple(self.guards())
        updates = {name: self.updates[name + PRIME] for name in modifies}
        return Action(guards, updates, self.name, self.parameters, symbols=tuple(self.symbols))

    def is_ready(self, name: str) -> bool:
        """Return whether some conjunct mentions ``name`` and otherwise only known new values."""
        return bool(self.rules(name))

    def rules(self, name: str) -> list[tuple[Formula, _Rule]]:
        return [
            (conjunct, _Rule.of(conjunct))
            for conjunct, primed in self.primed.items()
            if primed - set(self.updates) == {name}
        ]

    def guards(self) -> Iterator[Formula]:
        for conjunct, primed in self.primed.items():
            if not primed:
                yield conjunct
            elif conjunct not in self.definitions:
                guard = rewritten(conjunct, updates=self.updates)
                if not self.is_valid(guard):
                    yield guard

    def is_valid(self, formula: Formula, row: Terms = ()) -> bool:
        """Return whether ``formula`` follows from the axioms and the conjuncts without primes."""
        inputs = Action((), symbols=tuple(self.symbols))
        system = replace(self.system, actions={self.name: inputs}) if self.symbols else self.system
        given = [each for each, primed in self.primed.items() if not primed]
        return follows(system, bind(ForAll, row, formula), given, self.parameters)

    def instance(self, rule: _Rule, substitution: dict[Sort, Sort], formula: Formula) -> Formula:
        """Return "``formula`` holds for some values of the rule's remaining variables"."""
        known = rewritten(rewritten(formula, terms=substitution), updates=self.updates)
        return bind(Exists, rule.variables, _folded(known))

    def relation_body(self, relation: Relation[Any], row: Terms) -> Formula:
        name = relation.name + PRIME
        true: list[Formula] = []
        false: list[Formula] = []
        for conjunct, rule in self.rules(name):
            atoms = [x for x in walk(conjunct) if isinstance(x, Holds) and x.symbol.name == name]
            if len(atoms) != 1 or not _occurs_unquantified(atoms[0], rule.conclusion):
                continue
            substitution, applies = rule.matched(atoms[0].terms, row)
            # The tuple is forced to be true where the conclusion would fail otherwise.
            if_false, if_true = (_folded(rule.conclusion, atoms[0], x) for x in (FALSE, TRUE))
            true.append(self.instance(rule, substitution, _all([applies, _not(if_false)])))
            false.append(self.instance(rule, substitution, _all([applies, _not(if_true)])))
            if applies is TRUE and _defines(rule, atoms[0]):
                self.definitions.add(conjunct)
                return true[-1]
        must, may = _any(true), _not(_any(false))
        if true and self.is_valid(Implies(may, must), row):
            return must
        chosen: Rigid[*tuple[Any, ...]] = Rigid(f"{self.name}.{relation.name}", relation.sorts)
        self.symbols.append(chosen)
        return _any([must, _all([may, chosen(*row)])])

    def function_update(self, function: Variable[Any], row: Terms) -> Update:
        cases = list(self.cases(function.name + PRIME, row))
        if cases and self.is_valid(_any([condition for condition, _ in cases]), row):
            value = cases.pop()[1]
        elif row:
            name = f"{self.name}.{function.name}"
            chosen: Function[*tuple[Any, ...], Sort] = Function(
                name, function.sorts, function.result
            )
            self.symbols.append(chosen)
            value = chosen(*row)
        else:
            value = _parameter(function.result, f"new_{function.name}", self.parameters)
            self.parameters += (value,)
        for condition, term in reversed(cases):
            value = Conditional(condition, term, value)
        update = assigned(function, row, value)
        return rewritten_update(update, updates=self.updates)

    def cases(self, name: str, row: Terms) -> Iterator[tuple[Formula, Value]]:
        """Yield each value that an equation gives the function at ``row``, and its condition."""
        for _, rule in self.rules(name):
            if not isinstance(equation := rule.conclusion, Equal):
                continue
            for new, value in ((equation.left, equation.right), (equation.right, equation.left)):
                if new.name == name and new.arguments is not None:
                    substitution, applies = rule.matched(new.arguments, row)
                    reflexive = Equal(value, value)
                    if name not in _primed(applies & reflexive) and all(
                        each in substitution or each not in set(rule.variables)
                        for each in free_variables(reflexive)
                    ):
                        yield (
                            self.instance(rule, substitution, applies),
                            _substituted(value, substitution),
                        )


def _substituted(term: Sort, substitution: dict[Sort, Sort]) -> Sort:
    if term.arguments is None:
        return substitution.get(term, term)
    return type(term)(term.name, tuple(_substituted(x, substitution) for x in term.arguments))


def _occurs_unquantified(atom: Formula, formula: Formula) -> bool:
    if isinstance(formula, ForAll | Exists):
        return False
    return formula is atom or any(_occurs_unquantified(atom, x) for x in subformulas(formula))


def _defines(rule: _Rule, atom: Holds) -> bool:
    """Return whether the conclusion fixes the truth of ``atom``, given only its arguments."""
    sides = subformulas(rule.conclusion) if isinstance(rule.conclusion, Iff | Not) else ()
    fixed = rule.conclusion is atom or any(each is atom for each in sides)
    return fixed and set(rule.variables) <= set(atom.terms)

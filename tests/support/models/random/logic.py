"""Random formulas over random finite structures, with reference semantics.

``truth`` evaluates each connective by its definition and compiles nothing. It is the oracle for all
code that parses, rewrites, prints or lowers formulas. The generator often rebinds a variable within
its own scope, and gives distinct variables the same name.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from itertools import product
from typing import Any

from hypothesis import Phase, find, settings
from hypothesis import strategies as st
from hypothesis.errors import NoSuchExample

from paxiom.spec.logic.formulas import (
    LE,
    And,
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
    Ordered,
    Relation,
    Rigid,
    Sort,
    Symbol,
    Terms,
    Update,
    order_of,
)
from paxiom.spec.logic.rewriting import walk
from paxiom.spec.logic.structure import Row, Rows, Scope, State
from paxiom.spec.logic.system import INITIALLY, Action, System, total_order


class Red(Sort):
    """A sort."""


class Blue(Sort):
    """Another sort."""


class Rank(Ordered):
    """An ordered sort."""


SORTS: tuple[type[Sort], ...] = (Red, Blue, Rank)
NAMES = ("x", "y", "z")
Values = Mapping[int, int]  # of variables, by identity


@dataclass(frozen=True, eq=False)
class Case:
    """A formula with ``parameters`` bound to ``values``, and a state to evaluate it in."""

    scope: Scope
    state: State
    parameters: Terms
    values: Row
    formula: Formula

    def evaluated(self) -> bool:
        """Evaluate with the evaluator under test."""
        holds = self.scope.compiled(self.formula, self.parameters)
        return bool(holds(self.state, *self.values))

    def expected(self) -> bool:
        """Evaluate with the reference semantics."""
        numbers = dict(zip(map(id, self.parameters), self.values, strict=True))
        return truth(self.formula, self.scope, self.state, numbers)

    def expected_everywhere(self) -> list[Row]:
        """Evaluate with the reference semantics, under every assignment of the parameters."""
        every = self.scope.elements(self.parameters)
        return [row for row in every if replace(self, values=row).expected()]


# --- the definition ----------------------------------------------------------------------------


def truth(formula: Formula, scope: Scope, state: State, values: Values) -> bool:
    """Return whether ``formula`` is true."""

    def holds(part: Formula) -> bool:
        return truth(part, scope, state, values)

    match formula:
        case Holds(symbol, terms):
            row = tuple(value(each, scope, values) for each in terms)
            return row in holding(symbol.name, scope, state)
        case Equal(one, other):
            return value(one, scope, values) == value(other, scope, values)
        case Not(body):
            return not holds(body)
        case And(parts):
            return all(map(holds, parts))
        case Or(parts):
            return any(map(holds, parts))
        case Implies(one, other):
            return holds(other) or not holds(one)
        case Iff(one, other):
            return holds(one) is holds(other)
        case ForAll(variables, body) | Exists(variables, body):
            answers = {
                truth(
                    body,
                    scope,
                    state,
                    {**values, **dict(zip(map(id, variables), row, strict=True))},
                )
                for row in scope.elements(variables)
            }
            return False not in answers if isinstance(formula, ForAll) else True in answers
    raise AssertionError(formula)


def value(term: Sort, scope: Scope, values: Values) -> int:
    """Return the element that a term denotes."""
    if term.arguments is None:
        return values[id(term)]
    return scope.functions[term.name][tuple(value(each, scope, values) for each in term.arguments)]


def holding(name: str, scope: Scope, state: State) -> Rows:
    """Return the tuples for which a relation holds."""
    if name.endswith(LE):
        size = scope.sizes[Rank]
        return frozenset((one, other) for other in range(size) for one in range(other + 1))
    rows = dict(zip(scope.system.relations, state, strict=True))
    return rows[name] if name in rows else scope.rigid[name]


# --- drawing -----------------------------------------------------------------------------------


@st.composite
def systems(draw: st.DrawFn) -> System:
    """Draw a signature: mutable and rigid relations, functions, and the order on Rank."""

    def some(least: int, most: int) -> tuple[type[Sort], ...]:
        return tuple(draw(st.lists(st.sampled_from(SORTS), min_size=least, max_size=most)))

    relations: dict[str, Relation[Any]] = {
        name: Relation(name, some(0, 3)) for name in ("p", "q", "s")[: draw(st.integers(1, 3))]
    }
    rigid: dict[str, Rigid[Any]] = {name: Rigid(name, some(0, 2)) for name in ("m", "n")}
    functions: dict[str, Function[Any]] = {
        name: Function(name, some(0, 2), draw(st.sampled_from(SORTS))) for name in ("f", "g")
    }
    nothing = {
        name: Update(name, tuple(sort("v") for sort in each.sorts), Or(()))
        for name, each in relations.items()
    }
    return System(
        name="Random",
        doc="",
        sorts=SORTS,
        relations=relations,
        rigid={each.name: each for each in (*rigid.values(), order_of(Rank))},
        functions=functions,
        axioms={"Rank is ordered": total_order(Rank)},
        initial=Action((), nothing, INITIALLY),
        actions={},
        safety={},
        invariants={},
    )


@st.composite
def scopes(draw: st.DrawFn, most: int = 3) -> Scope:
    """Draw a signature, and a finite interpretation of its rigid symbols."""
    system = draw(systems())
    sizes = {sort: draw(st.sampled_from((2, 1, most))) for sort in SORTS}
    rigid = {
        name: draw(some_rows(each.sorts, sizes))
        for name, each in system.rigid.items()
        if not name.endswith(LE)
    }
    functions = {
        name: {row: draw(st.integers(0, sizes[each.result] - 1)) for row in rows(each.sorts, sizes)}
        for name, each in system.functions.items()
    }
    return Scope(system, sizes, rigid, functions)


def rows(sorts: tuple[type[Sort], ...], sizes: Mapping[type[Sort], int]) -> list[Row]:
    """List all tuples of elements of these sorts."""
    return list(product(*(range(sizes[sort]) for sort in sorts)))


def some_rows(
    sorts: tuple[type[Sort], ...], sizes: Mapping[type[Sort], int]
) -> st.SearchStrategy[Rows]:
    """Draw the tuples of a relation, uniformly."""
    every = rows(sorts, sizes)
    chosen = st.integers(0, 2 ** len(every) - 1)
    return chosen.map(lambda bits: frozenset(r for at, r in enumerate(every) if bits >> at & 1))


def states(scope: Scope) -> st.SearchStrategy[State]:
    """Draw a state."""
    each = scope.system.relations.values()
    return st.tuples(*(some_rows(one.sorts, scope.sizes) for one in each))


@st.composite
def cases(draw: st.DrawFn, most: int = 3, depth: int = 3) -> Case:
    """Draw a formula and a state to evaluate it in."""
    scope = draw(scopes(most))
    parameters = tuple(sort(name) for sort, name in zip(SORTS, NAMES, strict=True))
    return Case(
        scope,
        draw(states(scope)),
        parameters,
        draw(st.sampled_from(rows(SORTS, scope.sizes))),
        draw(formulas(scope.system, parameters, depth)),
    )


@st.composite
def shadowing_cases(draw: st.DrawFn) -> Case:
    """Draw two nested quantifiers, which bind two variables each and use the same two names.

    The body compares two variables of one name, so that it matters if one captures the other.
    """
    case = draw(cases(depth=0))
    sort = draw(st.sampled_from(SORTS))
    outer = sort("x"), sort("y")
    namesakes = sort("y"), sort("x")
    inner = tuple(draw(st.permutations(namesakes)))
    are_equal = draw(st.sampled_from([*map(Equal, reversed(outer), namesakes)]))
    rest = draw(formulas(case.scope.system, (*case.parameters, *outer, *inner), 1))
    one, other = draw(st.permutations((ForAll, Exists)))
    nested = other(inner, Iff(are_equal, rest))
    return replace(case, formula=one(outer, draw(st.sampled_from((nested, Not(nested))))))


def shadows_one_of_several(formula: Formula) -> bool:
    """Whether two nested quantifiers bind several variables each, and use a name twice."""

    def binding_several(within: Formula) -> list[ForAll | Exists]:
        return [x for x in walk(within) if isinstance(x, ForAll | Exists) and len(x.variables) > 1]

    return any(
        one is not other and (type(one), one.name) == (type(other), other.name)
        for outer in binding_several(formula)
        for inner in binding_several(outer.body)
        for one, other in product(outer.variables, inner.variables)
    )


@st.composite
def updates(draw: st.DrawFn, case: Case) -> dict[str, Update]:
    """Draw updates of some relations, which may mention the parameters."""
    made: dict[str, Update] = {}
    for name, each in case.scope.system.relations.items():
        if draw(st.booleans()):
            own = tuple(sort(draw(st.sampled_from(NAMES))) for sort in each.sorts)
            body = formulas(case.scope.system, (*case.parameters, *own), 2)
            made[name] = Update(name, own, draw(body))
    return made


@st.composite
def formulas(draw: st.DrawFn, system: System, known: Terms, depth: int) -> Formula:
    """Draw a formula over the ``known`` variables, which include one of each sort."""

    def part(more: Terms = ()) -> Formula:
        return draw(formulas(system, (*known, *more), depth - 1))

    kind = draw(st.sampled_from(KINDS if depth else LEAVES))
    if kind is Holds:
        symbols: list[Symbol] = [*system.relations.values(), *system.rigid.values()]
        symbol = draw(st.sampled_from(symbols))
        return Holds(symbol, tuple(draw(terms(system, known, sort, 1)) for sort in symbol.sorts))
    if kind is Equal:
        sort = draw(st.sampled_from(SORTS))
        return Equal(draw(terms(system, known, sort, 2)), draw(terms(system, known, sort, 2)))
    if kind is Not:
        return Not(part())
    if kind is And or kind is Or:
        return kind(tuple(part() for _ in range(draw(st.integers(0, 3)))))
    if kind is Implies or kind is Iff:
        return kind(part(), part())
    fresh = st.builds(lambda sort, name: sort(name), st.sampled_from(SORTS), st.sampled_from(NAMES))
    again = st.sampled_from(known)
    own = tuple(draw(st.lists(st.one_of(fresh, again), min_size=1, max_size=2, unique_by=id)))
    return Exists(own, part(own)) if kind is Exists else ForAll(own, part(own))


LEAVES = (Holds, Equal)
KINDS = (Holds, Not, And, Or, Implies, Iff, ForAll, Exists, ForAll, Exists)


@st.composite
def terms(draw: st.DrawFn, system: System, known: Terms, sort: type[Sort], depth: int) -> Sort:
    """Draw a term of a sort."""
    applied = [each for each in system.functions.values() if each.result is sort]
    apply = draw(st.booleans())
    if depth and applied and apply:
        function = draw(st.sampled_from(applied))
        inner = tuple(draw(terms(system, known, each, depth - 1)) for each in function.sorts)
        return sort(function.name, inner)
    return draw(st.sampled_from([each for each in known if type(each) is sort]))


# --- mutants -----------------------------------------------------------------------------------


def is_falsified[Drawn](drawing: st.SearchStrategy[Drawn], holds: Callable[[Drawn], bool]) -> bool:
    """Return whether random testing finds a counterexample, as it must for a mutant."""
    without_shrinking = settings(
        max_examples=3_000, phases=[Phase.generate], database=None, derandomize=True, deadline=None
    )
    try:
        find(drawing, lambda drawn: not holds(drawn), settings=without_shrinking)
    except NoSuchExample:
        return False
    return True

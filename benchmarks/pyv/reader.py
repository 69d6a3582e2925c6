"""Read a spec in mypyvy's format as a :class:`System`.

Definitions and derived relations are expanded. A relation whose axioms say exactly that it is a
total order makes its sort :class:`Ordered`. A transition that is a disjunction of updates becomes
several actions, named "step", "step.2" and so on. Theorems and traces are ignored. Integers and
Boolean arguments are not supported.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import combinations
from typing import Any

from paxiom.spec.logic.formulas import (
    AnySymbol,
    Conditional,
    Exists,
    ForAll,
    Formula,
    Function,
    Iff,
    Implies,
    Ordered,
    Relation,
    Rigid,
    Sort,
    Terms,
    Variable,
    conjunction,
    disjunction,
    order_of,
)
from paxiom.spec.logic.system import Action, System, total_order
from paxiom.spec.logic.wellformed import require_unique, require_well_formed
from pyv.actions import FALSE, PRIME, TRUE, alternatives, bind, follows, symbols_in, to_action
from pyv.syntax import (
    Apply,
    Declaration,
    Expression,
    Operation,
    Program,
    Quantified,
    UnsupportedError,
    Var,
    parse,
)

Meaning = Any  # a Formula, a term or a Conditional term


def read(text: str, name: str) -> System:
    """Translate the text of a .pyv file.

    If it has invariants but no safety property, the first invariant is taken as that property.

    Raises:
        UnsupportedError: If the text cannot be translated.
        LogicError: If the spec is not well formed.
    """
    program = parse(text)
    for keywords in (("safety", "invariant"), ("axiom",), ("transition",)):
        require_unique(name, "declarations called", [x.name for x in program.declared(*keywords)])
    _SortInference(program).run()
    system = _Reader(program, name, _Reader(program, name, {}).total_orders()).complete()
    require_well_formed(system)
    return system


class _SortInference:
    """Gives each variable the sort of a position in which it occurs, until nothing changes."""

    def __init__(self, program: Program) -> None:
        self.program = program
        self.definitions = {x.name: x for x in program.declared("definition")}
        self.changed = True

    def run(self) -> None:
        while self.changed:
            self.changed = False
            for each in self.program.declarations:
                if each.keyword != "theorem":
                    self.sort(each.body)

    def sort(self, expression: Expression, expected: str | None = None) -> str | None:
        """Return the sort of an expression, or None if it is a formula or not yet known."""
        match expression:
            case Var():
                if expected and not expression.sort:
                    expression.sort, self.changed = expected, True
                return expression.sort
            case Apply(name, arguments):
                symbol = self.program.symbols.get(name)
                if not symbol and name not in self.definitions:
                    raise UnsupportedError(f"{name} is neither a symbol nor a definition")
                sorts = (
                    symbol.arguments
                    if symbol
                    else [each.sort for each in self.definitions[name].parameters]
                )
                if len(sorts) != len(arguments):
                    raise UnsupportedError(f"{name} takes {len(sorts)} arguments")
                for argument, sort in zip(arguments, sorts, strict=True):
                    self.sort(argument, sort)
                return symbol.result if symbol else None
            case Quantified(_, _, body):
                return self.sort(body)
            case Operation("let", (variable, value, body)):
                self.common((variable, value))
                return self.sort(body, expected)
            case Operation("if", (condition, *branches)):
                self.sort(condition)
                return self.common(branches, expected)
            case Operation("new", operands):
                return self.common(operands, expected)
            case Operation(_, operands):
                self.common(operands)
                return None

    def common(self, expressions: Sequence[Expression], sort: str | None = None) -> str | None:
        """Infer the sort of expressions that must all have the same."""
        for each in expressions:
            sort = self.sort(each, sort) or sort
        for each in expressions:
            if isinstance(each, Var) or sort:
                self.sort(each, sort)
        return sort


@dataclass(frozen=True)
class _Context:
    """What is needed to translate an expression."""

    values: Mapping[Var, Meaning]
    modifies: Sequence[str] = ()
    new: bool = False  # whether symbols refer to the new state

    def extended(self, variables: Sequence[Var], values: Sequence[Meaning]) -> _Context:
        return replace(self, values={**self.values, **dict(zip(variables, values, strict=True))})


class _Reader:
    def __init__(self, program: Program, name: str, orders: Mapping[str, str]) -> None:
        """Declare the symbols; ``orders`` maps each ordered sort to its order relation."""
        self.program, self.orders = program, orders
        self.sorts: dict[str, type[Sort]] = {
            each: type(each, (Ordered if each in orders else Sort,), {}) for each in program.sorts
        }
        self.definitions = {x.name: x for x in program.declared("definition")}
        self.definitions |= {x.name: _as_definition(x) for x in program.declared("derived")}
        self.symbols = {x: self.symbol(x) for x in program.symbols if x not in self.definitions}
        self.system = System(
            name=name,
            doc="",
            sorts=tuple(self.sorts.values()),
            relations=self.symbols_of(Relation),
            variables=self.symbols_of(Variable),
            rigid=self.symbols_of(Rigid),
            functions=self.symbols_of(Function),
            axioms={},
            initial=Action(()),
            actions={},
            safety={},
            invariants={},
        )

    def sort(self, name: str | None) -> type[Sort]:
        if name not in self.sorts:
            raise UnsupportedError(f"there is no sort {name}" if name else "cannot infer a sort")
        return self.sorts[name]

    def symbol(self, name: str, suffix: str = "") -> Any:
        signature = self.program.symbols[name]
        sorts = tuple(map(self.sort, signature.arguments))
        if name in self.orders.values():
            return order_of(sorts[0])
        if signature.result is None:
            return (Relation if signature.mutable else Rigid)(name + suffix, sorts)
        kind = Variable if signature.mutable else Function
        return kind(name + suffix, sorts, self.sort(signature.result))

    def symbols_of(self, kind: type[AnySymbol]) -> dict[str, Any]:
        return {each.name: each for each in self.symbols.values() if type(each) is kind}

    # --- declarations --------------------------------------------------------------------------

    def formulas(self, keyword: str) -> dict[str, Formula]:
        return {x.name: self.meaning(x.body, _Context({})) for x in self.program.declared(keyword)}

    def total_orders(self) -> dict[str, str]:
        """Find the relations whose own axioms are equivalent to those of a total order."""
        axioms = self.formulas("axiom").values()
        orders: dict[str, str] = {}
        for name, relation in self.symbols_of(Rigid).items():
            own = [each for each in axioms if symbols_in(each) == {name}]
            if own and len(relation.sorts) == 2 and len(set(relation.sorts)) == 1:  # noqa: PLR2004 - binary
                (sort,) = set(relation.sorts)
                x, y, z = map(sort, "xyz")
                transitive = Implies(relation(x, y) & relation(y, z), relation(x, z))
                antisymmetric = Implies(relation(x, y) & relation(y, x), x == y)
                laws = transitive & antisymmetric & (relation(x, y) | relation(y, x))
                if follows(self.system, Iff(conjunction(*own), ForAll((x, y, z), laws))):
                    orders.setdefault(sort.__name__, name)
        return orders

    def complete(self) -> System:
        ordered = [each for each in self.sorts.values() if issubclass(each, Ordered)]
        replaced = [{order_of(each).name} for each in ordered]
        axioms = {f"{each.__name__} is ordered": total_order(each) for each in ordered}
        axioms |= {x: f for x, f in self.formulas("axiom").items() if symbols_in(f) not in replaced}
        safety, invariants = self.formulas("safety"), self.formulas("invariant")
        if invariants and not safety:
            first = next(iter(invariants))
            safety[first] = invariants.pop(first)
        self.system = replace(self.system, axioms=axioms)
        state = tuple(self.system.state)
        start = _Context({}, modifies=state, new=True)
        initial = conjunction(*(self.meaning(x.body, start) for x in self.program.declared("init")))
        actions = [x for each in self.program.declared("transition") for x in self.actions(each)]
        return replace(
            self.system,
            initial=to_action(self.system, "initially", initial, (), state),
            actions={each.name: each for each in actions},
            safety=safety,
            invariants=invariants,
        )

    def actions(self, transition: Declaration) -> list[Action]:
        if unknown := [each for each in transition.modifies if each not in self.system.state]:
            raise UnsupportedError(f"{transition.name} modifies {unknown[0]}, which is not mutable")
        parameters = self.variables(transition.parameters)
        context = _Context({}, transition.modifies).extended(transition.parameters, parameters)
        parts = alternatives(self.meaning(transition.body, context), parameters)
        return [
            to_action(
                self.system,
                transition.name + (f".{number}" if number > 1 else ""),
                *part,
                transition.modifies,
            )
            for number, part in enumerate(parts, 1)
        ]

    # --- expressions ---------------------------------------------------------------------------

    def variables(self, variables: Sequence[Var]) -> Terms:
        return tuple(self.sort(each.sort)(each.name) for each in variables)

    def meaning(self, expression: Expression, context: _Context) -> Meaning:
        match expression:
            case Var():
                return context.values[expression]
            case Quantified(quantifier, variables, body):
                bound = self.variables(variables)
                formula = self.meaning(body, context.extended(variables, bound))
                return bind(ForAll if quantifier == "forall" else Exists, bound, formula)
            case Apply(name, arguments, primed):
                values = [self.meaning(each, context) for each in arguments]
                return self.applied(name, values, replace(context, new=context.new or primed))
            case Operation("new", (operand,)):
                return self.meaning(operand, replace(context, new=True))
            case Operation("let", (Var() as variable, value, body)):
                inner = context.extended([variable], [self.meaning(value, context)])
                return self.meaning(body, inner)
            case Operation(operator, operands):
                return OPERATORS[operator](*(self.meaning(each, context) for each in operands))

    def applied(self, name: str, arguments: Sequence[Meaning], context: _Context) -> Meaning:
        if definition := self.definitions.get(name):
            return self.meaning(definition.body, context.extended(definition.parameters, arguments))
        changes = context.new and name in context.modifies
        return _by_cases(self.symbol(name, PRIME if changes else ""), *arguments)


def _as_definition(derived: Declaration) -> Declaration:
    """Convert a derived relation whose formula has the form ``r(X, Y) <-> body``."""
    formula: Expression = derived.body
    bound: set[Var] = set()
    while isinstance(formula, Quantified) and formula.quantifier == "forall":
        bound, formula = bound | set(formula.variables), formula.body
    match formula:
        case Operation("<->" | "=", (Apply(derived.name, arguments), body)):
            parameters = tuple(each for each in arguments if isinstance(each, Var))
            if len(arguments) == len(bound) and set(parameters) == bound:
                return replace(derived, parameters=parameters, body=Quantified("forall", (), body))
        case _:
            pass
    raise UnsupportedError(f"the derived relation {derived.name} is not defined by an equivalence")


def _if(condition: Formula, if_true: Meaning, if_false: Meaning) -> Meaning:
    if isinstance(if_true, Formula):
        return Implies(condition, if_true) & Implies(~condition, if_false)
    return Conditional(condition, if_true, if_false)


def _by_cases(apply: Callable[..., Meaning], *arguments: Meaning) -> Meaning:
    """Apply a symbol, and move the conditions in its arguments outwards."""
    for at, each in enumerate(arguments):
        if isinstance(each, Conditional):
            if_true, if_false = (
                _by_cases(apply, *arguments[:at], branch, *arguments[at + 1 :])
                for branch in (each.if_true, each.if_false)
            )
            return _if(each.condition, if_true, if_false)
    return apply(*arguments)


def _equal(left: Meaning, right: Meaning) -> Formula:
    if isinstance(left, Formula):
        return Iff(left, right)
    formula: Formula = _by_cases(Sort.__eq__, left, right)
    return formula


OPERATORS: Mapping[str, Callable[..., Meaning]] = {
    "true": lambda: TRUE,
    "false": lambda: FALSE,
    "!": Formula.__invert__,
    "&": conjunction,
    "|": disjunction,
    "->": Implies,
    "<->": Iff,
    "=": _equal,
    "!=": lambda left, right: ~_equal(left, right),
    "~=": lambda left, right: ~_equal(left, right),
    "if": _if,
    "distinct": lambda *terms: conjunction(*(~_equal(*x) for x in combinations(terms, 2))),
}

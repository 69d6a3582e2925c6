"""Formulas and specs in mathematical notation."""

from collections.abc import Callable, Iterator
from dataclasses import replace

from paxiom.spec.logic.compiling import Row, Rows
from paxiom.spec.logic.formulas import (
    LE,
    And,
    AnySymbol,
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
    Sort,
    Terms,
    Update,
    Value,
)
from paxiom.spec.logic.rewriting import free_variables, rewritten, rewritten_update
from paxiom.spec.logic.system import Action, System

# Precedence; a subformula of lower precedence is put in parentheses.
QUANTIFIER, IFF, IMPLIES, OR, AND, ATOM = range(6)
OR_SIGN = " \N{LOGICAL OR} "  # written by name, because the sign looks like the letter v


def text(formula: Formula) -> str:
    """Format a formula on one line, as in "∀ n: Node, r: Round. vote(n, r) → ¬left(n, r)"."""
    return _text(formula, QUANTIFIER)


def _text(formula: Formula, context: int) -> str:
    precedence, string = _format(formula)
    return f"({string})" if precedence < context else string


def _format(formula: Formula) -> tuple[int, str]:
    match formula:
        case Holds(symbol, (left, right)) if symbol.name.endswith(LE):
            return ATOM, f"{left!r} ≤ {right!r}"
        case Not(Holds(symbol, (left, right))) if symbol.name.endswith(LE):
            return ATOM, f"{right!r} < {left!r}"
        case Holds(symbol, terms):
            arguments = ", ".join(map(repr, terms))
            return ATOM, f"{symbol.name}({arguments})" if terms else symbol.name
        case Equal(left, right):
            return ATOM, f"{left!r} = {right!r}"
        case Not(Equal(left, right)):
            return ATOM, f"{left!r} ≠ {right!r}"
        case Not(body):
            return ATOM, f"¬{_text(body, ATOM)}"
        case And(parts):
            return AND, " ∧ ".join(_text(part, ATOM) for part in parts) or "true"
        case Or(parts):
            return OR, OR_SIGN.join(_text(part, AND) for part in parts) or "false"
        case Implies(left, right):
            return IMPLIES, f"{_text(left, OR)} → {_text(right, IMPLIES)}"
        case Iff(left, right):
            return IFF, f"{_text(left, OR)} ↔ {_text(right, OR)}"
        case ForAll(variables, body) | Exists(variables, body):
            renamed, renamed_body = _named_apart(variables, body)
            sign = "∀" if isinstance(formula, ForAll) else "∃"
            return QUANTIFIER, f"{sign} {_declared(renamed)}. {_text(renamed_body, QUANTIFIER)}"
        case _:
            return ATOM, repr(formula)


def _named_apart(variables: Terms, body: Formula) -> tuple[Terms, Formula]:
    """Add primes to bound variables whose names clash with free variables of ``body``."""
    taken = {variable.name for variable in free_variables(body, variables)}
    primed: dict[Sort, Sort] = {}
    for variable in variables:
        name = variable.name
        while name in taken:
            name += "'"
        taken.add(name)
        primed[variable] = type(variable)(name)
    return tuple(primed.values()), rewritten(body, terms=primed)


def _declared(variables: Terms) -> str:
    return ", ".join(f"{variable.name}: {type(variable).__name__}" for variable in variables)


def _declared_symbol(symbol: AnySymbol) -> str:
    kind = "Function" if isinstance(symbol, Function) else "Rigid"
    sorts = ", ".join(sort.__name__ for sort in symbol.columns)
    return f"{symbol.name}: {kind}[{sorts}]" if sorts else f"{symbol.name}: {kind}"


def element(sort: type[Sort], number: int) -> str:
    """Return the name of an element, such as "round0" or "phase1_0"."""
    name = sort.__name__.lower()
    return f"{name}_{number}" if name[-1].isdigit() else f"{name}{number}"


def input_text(
    parameter: Sort | AnySymbol, value: int | Rows, name: Callable[[type[Sort], int], str]
) -> str:
    """Format the value of an action's input; ``name`` gives the name of an element.

    A relation looks like "{(node0, node1)}", and a function like "{node0 ↦ term1}".
    """
    if isinstance(value, int):
        assert isinstance(parameter, Sort)
        return name(type(parameter), value)
    assert not isinstance(parameter, Sort)

    def entry(row: Row) -> str:
        names = list(map(name, parameter.columns, row))
        result = [names.pop()] if isinstance(parameter, Function) else []
        arguments = f"({', '.join(names)})" if len(names) > 1 else "".join(names)
        return " ↦ ".join(filter(None, (arguments, *result)))

    if not parameter.columns:
        return "true" if value else "false"
    entries = ", ".join(map(entry, sorted(value)))
    return f"{{{entries}}}" if parameter.sorts else entries


def action_lines(action: Action) -> Iterator[str]:
    """Yield the lines of an action: its signature, then one line for each guard and update."""
    inputs = _declared(action.parameters), *map(_declared_symbol, action.symbols)
    yield f"{action.name}({', '.join(filter(None, inputs))})"
    for guard in action.guards:
        yield f"  when  {text(guard)}"
    for update in action.updates.values():
        yield f"  then  {update_line(update)}"


def update_line(update: Update) -> str:
    """Format an update, as in "chosen(v) := ∃ r: Round. decision(r, v)"."""
    variables, body = _named_apart(update.variables, update.body)
    renamed = rewritten_update(update, terms=dict(zip(update.variables, variables, strict=True)))
    if renamed.value is None:
        return f"{update.relation}({', '.join(map(repr, variables))}) := {text(body)}"
    return f"{Sort(update.relation, variables[:-1])!r} := {_value_text(renamed.value)}"


def _value_text(value: Value) -> str:
    if not isinstance(value, Conditional):
        return repr(value)
    if_true = _value_text(value.if_true)
    if_false = _value_text(value.if_false)
    if isinstance(value.if_true, Conditional):
        if_true = f"({if_true})"
    return f"if {_text(value.condition, IFF)} then {if_true} else {if_false}"


def system_lines(system: System) -> Iterator[str]:
    """Yield the lines of a spec. Relations that start empty are left out of the initial state."""
    yield system.name
    for title, formulas in (
        ("axioms", system.axioms),
        ("safety", system.safety),
        ("invariants", system.invariants),
    ):
        yield ""
        yield title
        for name, formula in formulas.items():
            yield f"  {name}: {text(formula)}"
    updates = {
        name: update
        for name, update in system.initial.updates.items()
        if not system.starts_empty(name)
    }
    initial = [replace(system.initial, updates=updates)] if updates or system.initial.guards else []
    for action in (*initial, *system.actions.values()):
        yield ""
        yield from action_lines(action)

"""Well-formedness checks, which ensure that no part of a spec is ignored or misinterpreted."""

from collections import Counter
from collections.abc import Iterable
from typing import TYPE_CHECKING

from paxiom.spec.logic.formulas import (
    LE,
    AnySymbol,
    ForAll,
    Formula,
    LogicError,
    Sort,
    conjunction,
    fresh_variables,
    own_name,
)
from paxiom.spec.logic.rewriting import Signature, vocabulary

if TYPE_CHECKING:
    from paxiom.spec.logic.system import Action, System

Symbols = set[type[Sort] | Signature]


def require_unique(where: str, what: str, names: Iterable[str]) -> None:
    """Reject a duplicate name, because the second would replace the first."""
    if duplicates := [name for name, count in Counter(names).items() if count > 1]:
        raise LogicError(f"{where} has two {what} {duplicates[0]}: remove one")


def require_well_formed(system: System) -> None:
    """Reject a spec that has nothing to prove or uses undeclared symbols."""
    state = _signatures(system.state.values())
    immutable = _signatures((*system.rigid.values(), *system.functions.values()))
    declared: Symbols = {*system.sorts, *state, *immutable}
    for symbol in declared:
        if not _name(symbol).removesuffix(LE).isidentifier():
            raise LogicError(
                f"{system.name}: {_name(symbol)!r} cannot be the name of a sort or a symbol"
            )
    if system.initial.name in system.actions:
        raise LogicError(f"{system.name}: {system.initial.name!r} cannot be the name of an action")
    if "initial" in system.actions:
        raise LogicError(f"{system.name}.initial defines the initial states: remove its @action")
    for method, action in (("initial", system.initial), *system.actions.items()):
        _require_action(system, method, action, declared)
    goals = (scenario.goal for scenario in system.scenarios.values())
    for formula in (*system.axioms.values(), *system.inductive.values(), *goals):
        _require_declared(system, formula, declared)
    for name, axiom in system.axioms.items():
        remedy = "make it an @invariant, so that it is proved, or use a Rigid or a Function"
        _require_rigid(f"{system.name}: the axiom '{name}'", axiom, state, remedy)
    for name, update in system.initial.updates.items():
        where = f"{system.name}: the initial value of {name}"
        remedy = (
            "use rigid symbols and parameters only. In place of add, remove or set, give the whole "
            "value, as in becomes(lambda n: n == self.first), or with TRUE or FALSE as the formula"
        )
        _require_rigid(where, update.body, state, remedy)
    for decorator, methods in {"safety": system.safety, "action": system.actions}.items():
        if not methods:
            raise LogicError(f"{system.name} has nothing to prove: mark a method with @{decorator}")


def _signatures(symbols: Iterable[AnySymbol]) -> Symbols:
    return {(symbol.name, symbol.columns) for symbol in symbols}


def _require_rigid(where: str, formula: Formula, state: Symbols, remedy: str) -> None:
    if mutable := [symbol for symbol in vocabulary(formula) if symbol in state]:
        raise LogicError(
            f"{where} depends on {_name(mutable[0])}, which actions may change: {remedy}"
        )


def _require_action(system: System, method: str, action: Action, declared: Symbols) -> None:
    """Reject an action that updates or reads anything but its inputs and the spec's symbols."""
    where = f"{system.name}.{method}"
    require_unique(where, "parameters or arbitrary updates called", map(own_name, action.inputs))
    for symbol in action.symbols:
        if symbol.name.endswith(LE):
            raise LogicError(f"{where}: the name {LE[1:]} is reserved for orders: choose another")
        _require_declared(system, ForAll(fresh_variables(symbol.columns), conjunction()), declared)
    declared = declared | _signatures(action.symbols)
    for name, update in action.updates.items():
        targets = system.relations if update.value is None else system.variables
        if name not in targets or targets[name].columns != tuple(map(type, update.variables)):
            kind = "relations" if update.value is None else "variables"
            raise LogicError(f"{where} updates {name}, which is not one of its {kind}")
        _require_declared(system, ForAll(update.variables, update.body), declared)
    _require_declared(system, ForAll(action.parameters, conjunction(*action.guards)), declared)


def _require_declared(system: System, formula: Formula, declared: Symbols) -> None:
    """Reject sorts and symbols that no annotation declares."""
    for symbol in vocabulary(formula):
        if symbol not in declared:
            remedy = "" if isinstance(symbol, tuple) else ": give the spec a symbol of that sort"
            raise LogicError(
                f"{system.name} uses {_signature_text(symbol)}, which it does not declare{remedy}"
            )


def _name(symbol: type[Sort] | Signature) -> str:
    return symbol[0] if isinstance(symbol, tuple) else symbol.__name__


def _signature_text(symbol: type[Sort] | Signature) -> str:
    terms = ", ".join(sort.__name__ for sort in symbol[1]) if isinstance(symbol, tuple) else ""
    return f"{_name(symbol)}({terms})" if terms else _name(symbol)

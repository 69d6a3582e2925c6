"""Well-formedness checks, which ensure that no part of a spec is ignored or misinterpreted."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING

from paxiom.spec.logic.formulas import LE, ForAll, Formula, LogicError, Sort, Update, conjunction
from paxiom.spec.logic.rewriting import Signature, vocabulary

if TYPE_CHECKING:
    from paxiom.spec.logic.system import System

Symbols = set[type[Sort] | Signature]


def require_unique(where: str, what: str, names: Iterable[str]) -> None:
    """Reject a duplicate name, because the second would replace the first."""
    if duplicates := [name for name, count in Counter(names).items() if count > 1]:
        raise LogicError(f"{where} has two {what} {duplicates[0]}: remove one")


def require_well_formed(system: "System") -> None:
    """Reject a spec that has nothing to prove or uses undeclared symbols."""
    relations: Symbols = {(each.name, each.sorts) for each in system.relations.values()}
    rigid: Symbols = {(each.name, each.sorts) for each in system.rigid.values()}
    functions = {(f.name, (*f.sorts, f.result)) for f in system.functions.values()}
    _require_declared(system, relations, {*system.sorts, *relations, *rigid, *functions})
    for name, axiom in system.axioms.items():
        remedy = "make it an @invariant, so that it is proved, or declare the relation as Rigid"
        _require_rigid(f"{system.name}: the axiom '{name}'", axiom, relations, remedy)
    for name, update in system.initial.items():
        where, remedy = f"{system.name}: the initial value of {name}", "use rigid symbols only"
        _require_rigid(where, update.body, relations, remedy)
    for decorator, methods in {"safety": system.safety, "action": system.actions}.items():
        if not methods:
            raise LogicError(f"{system.name} has nothing to prove: mark a method with @{decorator}")


def _require_rigid(where: str, formula: Formula, relations: Symbols, remedy: str) -> None:
    if mutable := [each for each in vocabulary(formula) if each in relations]:
        raise LogicError(
            f"{where} depends on {_name(mutable[0])}, which actions may change: {remedy}"
        )


def _require_declared(system: "System", relations: Symbols, declared: Symbols) -> None:
    """Reject sorts and symbols that no annotation declares."""
    for each in declared:
        if not _name(each).removesuffix(LE).isidentifier():
            raise LogicError(
                f"{system.name}: {_name(each)!r} cannot be the name of a sort or a symbol"
            )
    all_updates = {
        "initial": system.initial,
        **{a.name: a.updates for a in system.actions.values()},
    }
    for method, updates in all_updates.items():
        for name, update in updates.items():
            if (name, tuple(map(type, update.variables))) not in relations:
                raise LogicError(
                    f"{system.name}.{method} updates {name}, which is not one of its relations"
                )
    for formula in _formulas(system, all_updates.values()):
        for each in vocabulary(formula):
            if each not in declared:
                raise LogicError(
                    f"{system.name} uses {_signature_text(each)}, which it does not declare"
                )


def _formulas(system: "System", all_updates: Iterable[Mapping[str, Update]]) -> Iterator[Formula]:
    yield from system.axioms.values()
    yield from system.inductive.values()
    yield from (scenario.goal for scenario in system.scenarios.values())
    for action in system.actions.values():
        yield ForAll(action.parameters, conjunction(*action.guards))
    for updates in all_updates:
        yield from (ForAll(each.variables, each.body) for each in updates.values())


def _name(each: type[Sort] | Signature) -> str:
    return each[0] if isinstance(each, tuple) else each.__name__


def _signature_text(each: type[Sort] | Signature) -> str:
    terms = ", ".join(sort.__name__ for sort in each[1]) if isinstance(each, tuple) else ""
    return f"{_name(each)}({terms})" if terms else _name(each)

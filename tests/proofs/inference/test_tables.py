"""Tables and circuits, against the definition of truth."""

from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given

from paxiom.proofs.inference.circuit import Circuit, values
from paxiom.proofs.inference.tables import (
    FALSE,
    TRUE,
    States,
    Tables,
    all_symbols,
    fitted,
    shape_of,
)
from paxiom.spec.logic.formulas import ForAll, conjunction
from support.models.broken_specs import Lock, Member
from support.models.random.logic import Case, cases


def test_an_instance_shrinks_until_its_tables_fit() -> None:
    lock, members = Lock(), tuple(Member(f"m{number}") for number in range(12))
    take = replace(lock.system.actions["take"], parameters=members[:9])
    with_parameters = replace(lock.system, actions={"take": take})
    everyone = ForAll(members, conjunction(*map(lock.holds, members)))
    with_variables = replace(lock.system, safety={"everyone": everyone})

    assert fitted(lock.system, {Member: 5}, {Member: 1}) == {Member: 5}
    assert fitted(with_parameters, {Member: 5}, {Member: 1}) == {Member: 3}  # 4 ** 9 > 250,000
    assert fitted(with_variables, {Member: 5}, {Member: 1}) == {Member: 3}  # 4 ** 12 > 4,000,000
    assert fitted(with_variables, {Member: 5}, {Member: 4}) is None


def tables_of(case: Case) -> Tables:
    scope = case.scope
    graphs = {name: {(*x, y) for x, y in each.items()} for name, each in scope.functions.items()}
    rows = {**dict(zip(scope.system.state, case.state, strict=True)), **scope.rigid, **graphs}
    tables: Tables = {}
    for name, symbol in all_symbols(scope.system).items():
        tables[name] = np.full((*shape_of(symbol, scope.sizes), 1), FALSE)
        for row in rows[name]:
            tables[name][row] = TRUE
    return tables


@pytest.mark.thorough
@given(cases())
def test_both_evaluators_agree_with_the_definition(case: Case) -> None:
    system, tables, expected = case.scope.system, tables_of(case), case.expected_everywhere()
    table = States(case.scope.sizes, tables, 1).table(case.formula, case.parameters)
    assert list(map(tuple, np.argwhere(table[..., 0]))) == expected

    circuit = Circuit(system, case.scope.sizes)
    circuit.tables |= circuit.declare(system.state.values())
    literals = circuit.table(case.formula, case.parameters)
    fixed = [np.where(tables[key], each, ~each).ravel() for key, each in circuit.tables.items()]
    assert circuit.solve(np.concatenate(fixed).tolist())
    assert list(map(tuple, np.argwhere(values(circuit.model(), literals)[..., 0]))) == expected

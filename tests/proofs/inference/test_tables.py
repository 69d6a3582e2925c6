"""Tables and circuits, against the definition of truth."""

import numpy as np
import pytest
from hypothesis import given

from paxiom.proofs.inference.circuit import Circuit, values
from paxiom.proofs.inference.tables import FALSE, TRUE, States, Tables, all_symbols, shape_of
from support.random.logic import Case, cases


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

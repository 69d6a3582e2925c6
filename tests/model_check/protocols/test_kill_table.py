"""The tables in docs/reference/zoo.md are generated, and agree with the mutants' records."""

import pytest

from paxiom.model_check.protocols.bug import Bug
from support.kill_table import TABLES, UNKNOWN, Table, parsed

HOW = "regenerate it: make kill-table"
IN_CI = {"R07", "R21", "P14c", "VR8"}  # a column takes one search per violated property


def number(of: Table | Bug) -> str:
    """Return the test ID."""
    return of.protocol if isinstance(of, Table) else of.number


@pytest.mark.parametrize("table", TABLES, ids=number)
def test_a_table_agrees_with_the_recorded_facts(table: Table) -> None:
    """The recorded property has the shortest counterexample of all."""
    written = parsed(table.written())

    assert list(written) == [bug.number for bug in table.bugs], HOW
    for bug in table.bugs:
        found = written[bug.number]
        assert found[bug.violates] == str(bug.length), HOW
        assert bug.length == min(int(length) for length in found.values() if length != UNKNOWN)


@pytest.mark.parametrize("table", TABLES, ids=number)
def test_a_table_has_the_generated_layout(table: Table) -> None:
    """The heading, the order of properties, and the list of those that kill no mutant."""
    assert table.written() == table.section(parsed(table.written())), HOW


@pytest.mark.thorough(after=1)
@pytest.mark.parametrize(
    ("table", "bug"),
    [
        pytest.param(
            table, bug, id=bug.number, marks=[] if bug.number in IN_CI else [pytest.mark.slow]
        )
        for table in TABLES
        for bug in table.bugs
    ],
)
def test_a_table_is_up_to_date(table: Table, bug: Bug) -> None:
    """Each property alone, until it is violated or the search is complete."""
    assert table.kills(bug) == parsed(table.written())[bug.number], HOW

"""The tables in docs/reference/zoo.md are generated, and agree with the mutants' records."""

import pytest

from support.kill_table import TABLES, UNKNOWN, Table, parsed
from support.mutants import KnownMutant

HOW = "regenerate it in tests/: python -m support.kill_table"
IN_CI = {
    "raft.ForgetsVote",
    "raft.CommitDecreases",
    "multi-paxos.AppliesPastGaps",
    "vr.CommitsAlone",
}  # a row takes one search per violated property


def id_of(of: Table | KnownMutant) -> str:
    """Return the test ID."""
    return of.protocol if isinstance(of, Table) else of.name


@pytest.mark.parametrize("table", TABLES, ids=id_of)
def test_a_table_agrees_with_the_recorded_facts(table: Table) -> None:
    """The recorded property has the shortest counterexample of all."""
    written = parsed(table.written())

    assert list(written) == [mutant.protocol.__name__ for mutant in table.mutants], HOW
    for mutant in table.mutants:
        found = written[mutant.protocol.__name__]
        assert found[mutant.violates] == str(mutant.length), HOW
        assert mutant.length == min(int(length) for length in found.values() if length != UNKNOWN)


@pytest.mark.parametrize("table", TABLES, ids=id_of)
def test_a_table_has_the_generated_layout(table: Table) -> None:
    """The heading, the order of properties, and the list of those that kill no mutant."""
    assert table.written() == table.section(parsed(table.written())), HOW


@pytest.mark.thorough(after=1)
@pytest.mark.parametrize(
    ("table", "mutant"),
    [
        pytest.param(
            table, mutant, id=mutant.name, marks=[] if mutant.name in IN_CI else [pytest.mark.slow]
        )
        for table in TABLES
        for mutant in table.mutants
    ],
)
def test_a_table_is_up_to_date(table: Table, mutant: KnownMutant) -> None:
    """Each property alone, until it is violated or the search is complete."""
    assert table.kills(mutant) == parsed(table.written())[mutant.protocol.__name__], HOW

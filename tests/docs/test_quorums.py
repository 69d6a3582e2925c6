"""examples/consensus/quorums.py: the table of quorum systems."""

import pytest

from support.helpers.command import script

pytestmark = pytest.mark.thorough


def row(name: str) -> list[str]:
    """Return the entries for 1 to 9 nodes."""
    lines = script("examples/consensus/quorums.py").out.splitlines()
    return next(line for line in lines if line.startswith(f"{name}  ")).split()[-9:]


def test_majorities_tolerate_fewer_crashes_than_half_of_the_nodes() -> None:
    assert row("majorities") == [str((n - 1) // 2) for n in range(1, 10)]


def test_half_of_an_even_number_of_nodes_is_no_quorum() -> None:
    assert row("half, rounded up")[:4] == ["0", "x", "1", "x"]
    assert (
        "half, rounded up, 2 nodes: {n1} and {n2}." in script("examples/consensus/quorums.py").out
    )


def test_a_grid_tolerates_any_crashes_that_leave_a_row_or_a_column() -> None:
    """The grids are 2 by 2, 2 by 3, 2 by 4 and 3 by 3."""
    entries = row("grid: read a row, write a column")

    assert entries == ["-", "-", "-", "1", "-", "1/2", "-", "1/3", "2"]

"""iceberg.py: a writer that deletes its file after a timeout breaks the table; the fix holds."""

import pytest

from support.helpers.checkout import SOURCE
from support.helpers.command import Run

ICEBERG = str(SOURCE / "examples" / "consensus" / "iceberg.py")


@pytest.mark.parametrize("on_timeout", ["delete", "look"])
def test_a_writer_deletes_a_committed_file(paxiom: Run, on_timeout: str) -> None:
    """That takes each of the six actions once."""
    ran = paxiom("check", ICEBERG, "--on-timeout", on_timeout)

    assert ran.code == 1
    assert ran.out.startswith("VIOLATED  Iceberg: table is readable, after 6 steps")


@pytest.mark.slow
def test_the_fix_holds(paxiom: Run) -> None:
    ran = paxiom("check", ICEBERG, "--suite", "--strict", "--workers=1")

    assert ran.code == 0
    assert ran.out.startswith("HOLDS")

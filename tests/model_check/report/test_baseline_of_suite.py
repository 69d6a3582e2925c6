"""A baseline of a suite depends on its rows, but not on their order or their marks."""

from pathlib import Path

import pytest

from support.helpers.command import Run, write

MODEL = """
from paxiom import suite
from paxiom.protocols import paxos

@suite({rows})
def model(*, nodes: int = 1, values: int = 1, liveness: bool = False):
    return paxos(nodes=nodes, ballots=1, value_count=values, liveness=liveness)
"""
RECORDED = '"", "--walks 9 --nodes 2", costly=["--nodes 2", "--values 2"]'


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("rows", "code"),
    [
        ('"--values 2", costly=["--nodes 2", "", "--walks 9 --nodes 2"]', 0),
        ('"--no-liveness", "--nodes 2", "--values 2", "--walks 9 --no-liveness --nodes 2"', 0),
        ('"", "--nodes 2", "--values 2"', 1),
    ],
    ids=["order", "marks", "fewer rows"],
)
def test_a_baseline_compares_the_set_of_rows(paxiom: Run, rows: str, code: int) -> None:
    command = "check", "mine.py", "--suite", "--workers=1", "--baseline=counts.json"
    write("mine.py", MODEL.format(rows=RECORDED))
    paxiom(*command, "--update-baseline")
    assert Path("counts.json").exists()

    write("mine.py", MODEL.format(rows=rows))

    assert paxiom(*command).code == code

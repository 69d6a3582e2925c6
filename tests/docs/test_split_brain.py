"""docs/explanation/split-brain.md: its tables agree with the checker."""

import re

import pytest

from paxiom.model_check.protocols import zoo
from support.checkout import SOURCE
from support.command import Run

PAGE = (SOURCE / "docs/explanation/split-brain.md").read_text()
MODEL = str(SOURCE / "examples" / "failover.py:model")
STRATEGIES = re.findall(r"^\| (?:none|`(--.*)`) \| (\w+) \| (\w+) \|$", PAGE, re.MULTILINE)
BUGS = re.findall(r"`paxiom bugs (\w+)`, (\d+) steps? \|$", PAGE, re.MULTILINE)


@pytest.mark.parametrize(("options", "primaries", "writes"), STRATEGIES)
def test_a_strategy_has_the_listed_verdicts(
    paxiom: Run, options: str, primaries: str, writes: str
) -> None:
    for option, steps in (("--primaries", primaries), ("--no-primaries", writes)):
        ran = paxiom("check", MODEL, *options.split(), option)

        assert ran.code == (steps != "never")
        assert steps == "never" or f", after {steps} step" in ran.out.splitlines()[0]


def test_counterexamples_have_the_listed_lengths() -> None:
    assert [(number, zoo.bug(number).length) for number, _ in BUGS] == [
        (number, int(steps)) for number, steps in BUGS
    ]


def test_both_tables_are_read() -> None:
    assert (len(STRATEGIES), len(BUGS)) == (7, 3)

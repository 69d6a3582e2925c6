"""docs/cases/split-brain.md: its tables agree with the checker."""

import re

import pytest

from support.helpers.checkout import SOURCE
from support.helpers.command import Run
from support.models.mutants import mutant_named

PAGE = (SOURCE / "docs/cases/split-brain.md").read_text()
MODEL = str(SOURCE / "examples" / "consensus" / "failover.py:model")
STRATEGIES = re.findall(r"^\| (?:none|`(--.*)`) \| (\w+) \| (\w+) \|$", PAGE, re.MULTILINE)
LISTED = re.findall(r"`paxiom check (\S+) --mutant (\w+)`, (\d+) steps? \|$", PAGE, re.MULTILINE)


@pytest.mark.parametrize(("options", "primaries", "writes"), STRATEGIES)
def test_a_strategy_has_the_listed_verdicts(
    paxiom: Run, options: str, primaries: str, writes: str
) -> None:
    for option, steps in (("--primaries", primaries), ("--no-primaries", writes)):
        ran = paxiom("check", MODEL, *options.split(), option)

        assert ran.code == (steps != "never")
        assert steps == "never" or f", after {steps} step" in ran.out.splitlines()[0]


def test_counterexamples_have_the_listed_lengths() -> None:
    for model, cls, steps in LISTED:
        assert mutant_named(f"{model}.{cls}").length == int(steps)


def test_both_tables_are_read() -> None:
    assert (len(STRATEGIES), len(LISTED)) == (7, 3)

"""safekeepers.py has the counts that its guide shows. test_readme.py finds its flaw."""

import re

import pytest

from support.helpers.checkout import SOURCE
from support.helpers.command import Run

EXAMPLE = str(SOURCE / "examples" / "consensus" / "safekeepers.py")
GUIDE = (SOURCE / "docs" / "checking" / "large-searches.md").read_text()
ROWS = re.findall(r"\| `(--.*)` \| ([\d,]+) \|", GUIDE)


@pytest.mark.slow
@pytest.mark.parametrize(("options", "states"), ROWS)
def test_the_design_holds(paxiom: Run, options: str, states: str) -> None:
    ran = paxiom("check", EXAMPLE, *options.split(), "--strict")

    assert ran.code == 0
    assert f" {states} distinct states" in ran.out


@pytest.mark.slow
def test_three_terms_do_not_expose_the_flaw(paxiom: Run) -> None:
    assert paxiom("check", EXAMPLE, "--terms", "3", "--counts-old-entries").code == 0

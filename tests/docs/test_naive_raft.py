"""docs/cases/naive-raft.md agrees with the example, and with the claims that run it."""

import re

import pytest

from claims.loader import topics
from naive_raft import MISTAKES, NaiveRaft
from paxiom.model_check.model.source import overridden
from support.helpers.checkout import SOURCE
from support.helpers.command import Run, refused

EXAMPLE = SOURCE / "examples" / "consensus" / "naive_raft.py"
PAGE = (SOURCE / "docs/cases/naive-raft.md").read_text()
ROWS = re.findall(r"^\| .* \| `--mistake (\w+)(.*)` \| (.*) \|$", PAGE, re.MULTILINE)
OUTPUT = {
    command: output
    for topic in topics()
    for claim in topic.claims
    for command, output in ((claim.run, claim.shows), (claim.control, claim.control_output))
}


def test_the_table_lists_every_mistake() -> None:
    assert [mistake for mistake, _, _ in ROWS] == list(MISTAKES)


@pytest.mark.parametrize(("mistake", "bounds", "fails"), ROWS)
def test_a_mistake_is_one_override_that_breaks_the_listed_property(
    mistake: str, bounds: str, fails: str
) -> None:
    (rule,) = overridden(MISTAKES[mistake])

    assert rule in vars(NaiveRaft)
    assert fails in OUTPUT[f"check examples/consensus/naive_raft.py --mistake {mistake}{bounds}"]


@pytest.mark.thorough
@pytest.mark.parametrize("bounds", sorted({bounds for _, bounds, _ in ROWS}))
def test_without_a_mistake_it_holds_without_warnings(paxiom: Run, bounds: str) -> None:
    assert paxiom("check", str(EXAMPLE), "--strict", *bounds.split()).code == 0


def test_the_code_on_the_page_is_in_the_example() -> None:
    assert PAGE.split("```python\n")[1].split("```")[0] in EXAMPLE.read_text()


def test_an_unknown_mistake_is_rejected_with_the_choices(paxiom: Run) -> None:
    assert "choose from AssumesVotes, " in refused(paxiom("check", str(EXAMPLE), "--mistake", "x"))

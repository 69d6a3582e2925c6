"""examples/consensus/two_phase_commit.py: a complete model in one file."""

from runpy import run_path

import pytest

from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import Model
from support.helpers.checkout import SOURCE
from support.helpers.explorers import Explore, both_explorers

SOURCE = SOURCE / "examples" / "consensus" / "two_phase_commit.py"


@pytest.fixture(scope="module")
def example() -> dict[str, object]:
    return run_path(str(SOURCE))


@both_explorers
def test_two_phase_commit_holds_and_can_commit(
    example: dict[str, object], explore: Explore
) -> None:
    model = example["model"]
    assert isinstance(model, Model)

    result = explore(model)

    assert result.verdict is Verdict.HOLDS
    assert all(result.examples.values())
    assert result.actions.keys() == {
        "fire begin",
        "fire timeout",
        "receive aborted",
        "receive committed",
        "receive prepare",
        "receive yes",
    }


@both_explorers
def test_a_voter_that_gives_up_after_a_yes_breaks_atomicity(
    example: dict[str, object], explore: Explore
) -> None:
    """It begins, three say yes, the coordinator hears them, and one gives up: 1 + 3 + 3 + 1 steps."""
    broken = example["broken"]
    assert isinstance(broken, Model)

    result = explore(broken)

    assert result.verdict is Verdict.VIOLATED
    assert result.violation is not None
    assert result.violation.name == "atomicity"
    assert len(result.violation.trace) == 8

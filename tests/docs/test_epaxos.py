"""epaxos.py: the flaw needs a secret commit, and the repair holds. test_readme.py runs check."""

import pytest

from support.helpers.checkout import SOURCE
from support.helpers.command import Run

EPAXOS = str(SOURCE / "examples" / "consensus" / "epaxos.py")

pytestmark = pytest.mark.thorough


@pytest.mark.slow
def test_walks_find_the_flaw_and_two_ballots_repair_it(paxiom: Run) -> None:
    """Without a pause after a commit, thousands of walks miss the flaw."""
    walks = "--walks", "1000", "--workers", "1"
    flawed = paxiom("simulate", EPAXOS, *walks, "--trace", "flaw.json")

    assert flawed.out.startswith("VIOLATED  EPaxos: agreement")
    assert paxiom("replay", "flaw.json", EPAXOS).code == 1
    assert paxiom("replay", "flaw.json", EPAXOS, "--two-ballots").code != 1
    assert paxiom("simulate", EPAXOS, "--two-ballots", *walks).code == 0


@pytest.mark.thorough
def test_the_repair_holds_for_one_command(paxiom: Run) -> None:
    assert paxiom("check", EPAXOS, "--two-ballots", "--commands", "1", "--strict").code == 0

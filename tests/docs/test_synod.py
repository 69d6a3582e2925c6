"""The two models of Paxos that from-tla.md compares, with the fewest ballots that can disagree."""

from inspect import getsource

import pytest
import synod
import synod_nodes

from paxiom import Verdict, check
from support.helpers.checkout import SOURCE


@pytest.mark.thorough
def test_shared_variables_have_the_states_of_lamports_spec() -> None:
    """The count is that of test_lamport_paxos.py."""
    report = check(synod.model(ballots=2), symmetry=False)

    assert report.verdict is Verdict.HOLDS
    assert " 3,921 distinct states" in str(report)


@pytest.mark.thorough
def test_nodes_choose_one_value() -> None:
    report = check(synod_nodes.model(ballots=2))

    assert report.verdict is Verdict.HOLDS
    assert not report.warnings


def test_the_guide_quotes_both_examples() -> None:
    guide = (SOURCE / "docs/models/from-tla.md").read_text()

    assert getsource(synod.Synod.propose) in guide
    assert getsource(synod_nodes.Leaders.receive) in guide

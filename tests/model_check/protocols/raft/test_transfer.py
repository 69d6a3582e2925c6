"""Leadership transfer completes without a timeout, and each of its rules is needed."""

import pytest

from paxiom.impl.raft.pre_vote import PreVoteRaft
from paxiom.impl.raft.transfer import TransferRaft
from paxiom.model_check.analyses.rules import rules
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.protocols.raft.extensions.transfer import raft_transfer
from paxiom.model_check.protocols.raft.mutants.transfer import bugs
from support.agreement import both_hold
from support.mutants import (
    assert_holds,
    each,
)


@pytest.mark.parametrize("bug", each(bugs.listed))
def test_a_mutant_removes_one_rule(bug: Bug) -> None:
    assert bug.rule in vars(TransferRaft)


def test_every_rule_has_a_mutant() -> None:
    ours, theirs = ({rule.name for rule in rules(of)} for of in (TransferRaft, PreVoteRaft))

    assert ours - theirs == {"may_resume", *(bug.rule for bug in bugs.listed)} - theirs


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_transfer(nodes=2, terms=1, max_log=0, noop=False))


@pytest.mark.thorough
def test_raft_with_transfers_refines_the_spec_of_raft() -> None:
    assert_holds(raft_transfer(nodes=2, refinement=True))

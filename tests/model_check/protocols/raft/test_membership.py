"""Membership changes in Raft: they hold, and each of their rules is needed."""

import pytest

from paxiom.impl.raft import Raft
from paxiom.impl.raft.membership import Membership
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.raft.extensions.membership import raft_membership
from support.agreement import both_hold
from support.mutants import assert_holds, killed, rules


def test_every_rule_has_a_mutant() -> None:
    ours, theirs = (rules(of) for of in (Membership, Raft))

    assert ours - theirs <= {mutant.rule for mutant in killed("raft-membership")} | {
        "applied_configuration"
    }


def test_engine_and_reference_agree() -> None:
    """One server replaces another: joint consensus, and a leader that removes itself."""
    both_hold(raft_membership(nodes=1, remove=1, terms=1, max_log=3))


@pytest.mark.thorough
def test_engine_and_reference_agree_on_a_server_that_is_removed() -> None:
    both_hold(raft_membership(nodes=2, spare=0, add=0, remove=1))


@pytest.mark.thorough
def test_a_server_is_added_though_another_crashes() -> None:
    assert_holds(raft_membership(nodes=2, faults=Faults(crashes=1), terms=1))


@pytest.mark.thorough
def test_a_server_may_begin_as_a_learner() -> None:
    assert_holds(raft_membership(nodes=2, learners=True, requests=2, terms=1, max_log=3))

"""Servers leave a cluster: they may return, or be lost permanently."""

from dataclasses import replace

import pytest

from paxiom import Subject, always, check
from paxiom.model_check.protocols.raft.extensions.membership import raft_membership
from paxiom.spec.properties.raft_members import MemberReplica
from paxiom.spec.properties.raft_recovery import RecoveryHistory
from paxiom.spec.properties.replicated_log import state_machine_safety


@always(Subject.NODE)
def no_voter_returns(replica: MemberReplica) -> bool:
    """In a cluster without spare servers, the number of voters never grows."""
    sizes = [len(each.voters[-1]) for each in replica.configurations]
    return sizes == sorted(sizes, reverse=True)


@pytest.mark.thorough
@pytest.mark.parametrize(("reversible", "verdict"), [(False, "HOLDS"), (True, "VIOLATED")])
def test_a_removed_voter_may_return(*, reversible: bool, verdict: str) -> None:
    model = raft_membership(
        nodes=2, spare=0, add=0, remove=1, terms=1, max_log=3, requests=2, reversible=reversible
    )

    assert check(replace(model, properties=(no_voter_returns,))).verdict.name == verdict


def test_the_loss_forgets_only_the_entries_that_the_survivor_lacks() -> None:
    history = RecoveryHistory().apply(1, "a", 1).apply(2, "b", 1).apply(3, "c", 1)
    assert isinstance(history, RecoveryHistory)

    after = history.lose_all_but("n1", ("a", "x"))

    assert not state_machine_safety(after.apply(1, "x", 3))
    assert state_machine_safety(after.apply(2, "x", 3).apply(3, "y", 3))

"""Two rules of Zab make each other redundant."""

import pytest

from paxiom.impl.zab import Server, Zab
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.protocols.zab.mutants import FollowsAnyLeader
from support.models.fault_free import zab
from support.models.mutants import mutant_named
from support.oracles.compare_explorers import no_violation


class AcceptsFromThePast(Zab):
    """A follower participates in an epoch after promising a later one."""

    def may_accept(self, server: Server, epoch: int) -> bool:
        return True


class AcceptsFromAnyLeader(FollowsAnyLeader):
    """It also accepts messages from any leader."""

    def may_accept(self, server: Server, epoch: int) -> bool:
        return True


@pytest.mark.thorough
def test_following_one_leader_or_checking_the_epoch_is_enough() -> None:
    """Either check alone keeps Zab safe, but removing both does not.

    A leader's messages arrive in order, so none of a lower epoch follows a promise.
    """
    neither = explore(zab(protocol=AcceptsFromAnyLeader)).violation
    past = explore(
        zab(protocol=AcceptsFromThePast, **mutant_named("zab.FollowsAnyLeader").arguments)
    )
    correct = explore(zab(**mutant_named("zab.FollowsAnyLeader").arguments))

    assert no_violation(past)
    assert no_violation(correct)
    assert (past.states, past.transitions) == (correct.states, correct.transitions)
    assert neither is not None
    assert (neither.name, len(neither.trace)) == ("leader completeness", 17)

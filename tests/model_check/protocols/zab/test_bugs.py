"""Every rule of Zab has a bug that removes it."""

import pytest

from paxiom.impl.zab import Server, Zab
from paxiom.model_check.analyses.rules import rules
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.protocols.zab.bugs import ONE_ELECTION, FollowsAnyLeader, bugs
from paxiom.model_check.protocols.zab.model import zab
from support.agreement import stands


class AcceptsFromThePast(Zab):
    """A follower participates in an epoch after promising a later one."""

    def may_accept(self, server: Server, epoch: int) -> bool:
        return True


class FollowsNobodyInParticular(FollowsAnyLeader):
    """It also accepts messages from any leader."""

    def may_accept(self, server: Server, epoch: int) -> bool:
        return True


@pytest.mark.thorough
def test_following_one_leader_or_checking_the_epoch_is_enough() -> None:
    """A leader's messages arrive in order, so that none of a lower epoch comes after a promise.

    Both together are not needed: without either of them Zab holds, without both it does not.
    """
    neither = explore(zab(protocol=FollowsNobodyInParticular)).violation
    past = explore(zab(protocol=AcceptsFromThePast, **ONE_ELECTION))
    correct = explore(zab(**ONE_ELECTION))

    assert stands(past)
    assert stands(correct)
    assert (past.states, past.transitions) == (correct.states, correct.transitions)
    assert neither is not None
    assert (neither.name, len(neither.trace)) == ("leader completeness", 17)


def test_every_rule_has_a_bug_that_removes_it() -> None:
    """Except the one that the test above removes."""
    names = {rule.name for rule in rules(Zab)}

    assert names == {bug.rule for bug in (*bugs.listed, *bugs.survivors)} | {"may_accept"}

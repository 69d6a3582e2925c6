"""What termination requires of a replicated log, and when it requires nothing."""

from dataclasses import replace

import pytest

from paxiom.spec.properties.raft import Entry, PeerProgress, RaftReplica
from paxiom.spec.properties.raft_members import ConfigEntry, MemberReplica
from paxiom.spec.properties.replicated_log import termination
from paxiom.spec.property import Observations

NOOP = Entry(1)
LEADER = RaftReplica(1, (NOOP,), 1, 1, progress=frozenset())
FOLLOWER = RaftReplica(1, (NOOP,), 1, 1)
BEHIND = RaftReplica(1, (NOOP,), 0, 0)
AHEAD = replace(FOLLOWER, term=2)


def holds(*replicas: RaftReplica | None, broken: str = "") -> bool:
    """Evaluate the predicate on nodes a, b, c and so on; ``broken`` lists links, such as "ab"."""
    attributes = {
        "_positions": {name: at for at, name in enumerate("abcde"[: len(replicas)])},
        "_partitioned": [tuple(link) for link in broken.split()],
    }
    return bool(termination(type("Nodes", (Observations,), attributes)(replicas)))


@pytest.mark.parametrize(
    ("replicas", "broken", "expected"),
    [
        pytest.param((LEADER, FOLLOWER, FOLLOWER), "", True, id="all have applied"),
        pytest.param((FOLLOWER, FOLLOWER, FOLLOWER), "", False, id="no leader"),
        pytest.param((LEADER, FOLLOWER, BEHIND), "", False, id="one is behind"),
        pytest.param((LEADER, FOLLOWER, replace(FOLLOWER, applied=0)), "", False, id="not applied"),
        pytest.param((replace(BEHIND, progress=frozenset()), BEHIND), "", False, id="uncommitted"),
        pytest.param((LEADER, AHEAD, AHEAD), "", False, id="a deposed leader"),
        pytest.param((LEADER, FOLLOWER, None), "", True, id="one has stopped"),
        pytest.param((None, FOLLOWER, FOLLOWER), "", False, id="the leader has stopped"),
        pytest.param((None, None, FOLLOWER), "", True, id="no quorum runs"),
        pytest.param((None, FOLLOWER), "", True, id="half is no quorum"),
        pytest.param((LEADER, FOLLOWER, BEHIND), "ac", True, id="one is out of reach"),
        pytest.param((LEADER, FOLLOWER, BEHIND), "bc", False, id="it reaches the leader"),
        pytest.param((LEADER, FOLLOWER, AHEAD), "ca", True, id="out of reach in a later term"),
        pytest.param((LEADER, FOLLOWER, FOLLOWER), "ab ac", False, id="the leader is cut off"),
        pytest.param((FOLLOWER, None, FOLLOWER), "ac", True, id="no quorum is connected"),
    ],
)
def test_fixed_members(
    replicas: tuple[RaftReplica | None, ...], broken: str, *, expected: bool
) -> None:
    assert holds(*replicas, broken=broken) is expected


def voters(*sets: str, learners: str = "") -> ConfigEntry:
    return ConfigEntry(1, voters=tuple(map(frozenset, sets)), learners=frozenset(learners))


def member(node: str, first: str, *log: Entry, leads: bool = False) -> MemberReplica:
    """Return a node that has applied its log, in a cluster whose initial voters are ``first``."""
    progress = frozenset[PeerProgress]() if leads else None
    return MemberReplica(1, log, len(log), len(log), progress, node, frozenset(first))


def uncommitted(replica: MemberReplica) -> MemberReplica:
    return replace(replica, commit=0, applied=0)


def test_nothing_is_required_of_a_server_that_is_not_a_member() -> None:
    assert holds(member("a", "ab", voters("a"), leads=True), member("b", "ab"), member("c", "ab"))


@pytest.mark.parametrize("change", [voters("abc"), voters("ab", learners="c")], ids=str)
def test_a_new_member_must_catch_up(change: ConfigEntry) -> None:
    old = member("a", "ab", change, leads=True), member("b", "ab", change)

    assert not holds(*old, member("c", "ab"))
    assert holds(*old, member("c", "ab", change))


@pytest.mark.parametrize(
    ("change", "expected"), [(voters("ab"), True), (voters("a", "ab"), False), (voters("b"), False)]
)
def test_a_leader_must_leave_joint_consensus_and_be_a_voter(
    change: ConfigEntry, *, expected: bool
) -> None:
    assert holds(member("a", "a", change, leads=True), member("b", "a", change)) is expected


def test_a_quorum_of_a_stale_configuration_requires_nothing() -> None:
    assert holds(member("a", "abc", voters("ab")), None, member("c", "abc"))


def test_a_stale_configuration_without_a_quorum_is_no_excuse() -> None:
    assert not holds(member("a", "ab", voters("abc")), None, member("c", "ab"))


def test_a_later_log_without_a_quorum_is_no_excuse_if_the_others_can_do_without_it() -> None:
    proposer = uncommitted(member("a", "abc", voters("abc", "ade")))

    assert not holds(proposer, member("b", "abc"), member("c", "abc"), None, None)


def test_a_server_must_campaign_until_its_removal_is_committed() -> None:
    assert not holds(uncommitted(member("a", "ab", voters("b"))), member("b", "ab"))


def test_a_learner_need_not_campaign() -> None:
    assert holds(member("a", "ab"), None, uncommitted(member("c", "ab", voters("a", learners="c"))))

"""Client sessions on Raft execute each request at most once, and each of their rules is needed."""

import pytest

from paxiom import check
from paxiom.model_check.protocols.raft.sessions import raft_sessions
from support.oracles.compare_explorers import both_hold


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_sessions(nodes=2, terms=1, requests=2, session_expiries=1))


def test_an_abandoned_request_may_follow_a_snapshot_of_a_later_one() -> None:
    assert check(raft_sessions(nodes=1, terms=1, requests=2, calls=2, snapshots=True))

"""Snapshots in Raft: they hold and refine the spec of Raft, and each of their rules is needed."""

import pytest

from paxiom.impl.raft import Raft
from paxiom.impl.raft.snapshots import SnapshotRaft
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.raft.extensions.snapshots import raft_snapshots
from paxiom.model_check.protocols.raft.sessions import raft_sessions
from support.agreement import both_hold
from support.mutants import assert_holds, killed, rules


def test_every_rule_has_a_mutant() -> None:
    ours, theirs = (rules(of) for of in (SnapshotRaft, Raft))
    removed = {mutant.rule for mutant in killed("raft-snapshots")}

    assert ours - theirs <= removed
    assert {"has_previous_entry", "merge", "after_restart"} <= removed


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_snapshots(nodes=2, max_log=1))


@pytest.mark.thorough
def test_engine_and_reference_agree_on_a_snapshot_that_is_installed() -> None:
    both_hold(raft_snapshots(terms=1, max_log=1))


@pytest.mark.thorough
@pytest.mark.parametrize("terms", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_snapshots_hold_though_some_entries_are_kept(terms: int) -> None:
    assert_holds(raft_snapshots(terms=terms, trailing_entries=1))


@pytest.mark.thorough
@pytest.mark.parametrize("terms", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_raft_with_snapshots_refines_the_spec_of_raft(terms: int) -> None:
    assert_holds(raft_snapshots(terms=terms, max_log=1, refinement=True))


@pytest.mark.slow
def test_sessions_and_snapshots_hold_together() -> None:
    """SnapshotWithoutResponses shows what a snapshot must contain."""
    assert_holds(raft_sessions(snapshots=True))


@pytest.mark.slow
def test_snapshots_hold_though_a_server_crashes() -> None:
    assert_holds(raft_snapshots(faults=Faults(crashes=1), terms=1, requests=1))

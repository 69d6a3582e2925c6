"""Multi-Paxos with snapshots is safe, and needs every snapshot rule."""

import pytest

from paxiom.impl.multi_paxos import MultiPaxos
from paxiom.impl.multi_paxos.snapshots import SnapshotPaxos
from paxiom.model_check.analyses.rules import rules
from paxiom.model_check.model.model import Faults
from paxiom.model_check.protocols.multi_paxos.snapshot_bugs import bugs
from paxiom.model_check.protocols.multi_paxos.snapshots import multi_paxos_snapshots
from support.agreement import both_hold
from support.mutants import assert_holds


def test_every_rule_has_a_mutant() -> None:
    own = {each.name for each in rules(SnapshotPaxos) if not hasattr(MultiPaxos, each.name)}
    assert own == {bug.rule for bug in bugs.listed}


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(multi_paxos_snapshots(nodes=2))


@pytest.mark.slow
def test_it_holds_with_three_nodes_and_crashes() -> None:
    assert_holds(multi_paxos_snapshots())
    assert_holds(multi_paxos_snapshots(nodes=2, slots=2, faults=Faults(crashes=1)))

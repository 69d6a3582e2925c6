"""ReadIndex and lease reads are linearizable, and each of their rules is needed."""

import pytest

from paxiom.impl.raft import Raft
from paxiom.impl.raft.lease import LeaseRaft, LeaseTransferRaft
from paxiom.impl.raft.reads import ReadIndexRaft
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.parameters import CAPACITY_ONE
from paxiom.model_check.protocols.raft.extensions.leases import raft_leases
from paxiom.model_check.protocols.raft.extensions.reads import raft_reads
from support.agreement import both_hold, no_violation
from support.mutants import assert_holds, explore, killed, rules


@pytest.mark.slow
@pytest.mark.parametrize(
    "model",
    [
        raft_leases(),
        raft_leases(
            requests=1, faults=Faults(crashes=1)
        ),  # with two, over a hundred million states
        raft_leases(protocol=LeaseTransferRaft, requests=3, skew=None),
    ],
    ids=["clocks", "a crash", "transfers"],
)
def test_reads_under_leases_are_linearizable(model: Model) -> None:
    assert no_violation(explore(model))


def test_every_rule_has_a_mutant() -> None:
    ours = rules(ReadIndexRaft) | rules(LeaseRaft)

    assert ours - rules(Raft) <= {mutant.rule for mutant in killed("raft-reads", "raft-leases")}


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_reads(nodes=2, max_log=1, noop=False, network=CAPACITY_ONE))
    both_hold(raft_leases(nodes=2, terms=1, requests=1))


@pytest.mark.thorough
@pytest.mark.parametrize("nodes", [2, pytest.param(3, marks=pytest.mark.slow)])
def test_reads_are_linearizable_with_no_op_entries(nodes: int) -> None:
    assert_holds(raft_reads(nodes=nodes))

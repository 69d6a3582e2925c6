"""Raft with witnesses is safe."""

import pytest

from paxiom.model_check.protocols.raft.extensions.witness import raft_witness
from support.agreement import both_hold
from support.mutants import assert_holds


@pytest.mark.thorough
def test_witnesses_hold() -> None:
    assert_holds(raft_witness())


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_witness(terms=1, max_log=1))

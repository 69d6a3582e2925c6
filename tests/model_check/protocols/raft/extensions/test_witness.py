"""Raft with witnesses is safe."""

import pytest

from paxiom.model_check.protocols.raft.extensions.witness import raft_witness
from support.oracles.compare_explorers import both_hold


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_witness(terms=1, max_log=1))

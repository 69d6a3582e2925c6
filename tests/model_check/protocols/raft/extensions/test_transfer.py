"""Leadership transfer completes without a timeout, and each of its rules is needed."""

import pytest

from paxiom import ModelError
from paxiom.impl.raft.transfer import TransferRaft
from paxiom.model_check.protocols.parameters import CAPACITY_ONE
from paxiom.model_check.protocols.raft.extensions.transfer import raft_transfer
from support.models.mutants import KnownMutant, each, killed
from support.oracles.compare_explorers import both_hold


@pytest.mark.parametrize("mutant", each(killed("raft-transfer")))
def test_a_mutant_removes_one_rule(mutant: KnownMutant) -> None:
    assert mutant.rule in vars(TransferRaft)


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_transfer(nodes=2, terms=1, max_log=0, noop=False, network=CAPACITY_ONE))


def test_liveness_with_refinement_is_rejected() -> None:
    with pytest.raises(ModelError, match="liveness and refinement separately"):
        raft_transfer(liveness=True, refinement=True)

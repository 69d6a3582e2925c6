"""Snapshots in Raft: they hold and refine the spec of Raft, and each of their rules is needed."""

from dataclasses import replace

import pytest

from paxiom import Bound
from paxiom.model_check.protocols.raft.extensions.snapshots import raft_snapshots
from support.oracles.compare_explorers import both_hold


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_snapshots(nodes=2, max_log=1))


@pytest.mark.thorough
def test_engine_and_reference_agree_on_a_snapshot_that_is_installed() -> None:
    model = raft_snapshots(terms=1, max_log=1)
    bound = Bound("only n1 campaigns", lambda node: node.server.stable.vote in (None, "n1"))

    both_hold(replace(model, bounds=(*model.bounds, bound), symmetry=()))

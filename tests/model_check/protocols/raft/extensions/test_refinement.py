"""Raft refines its spec with ReadIndex, leases and witnesses.

Refinement of the other extensions is tested in their own files.
"""

from dataclasses import replace
from typing import Any

import pytest

from paxiom.impl.names import NodeId
from paxiom.impl.raft import Stable
from paxiom.model_check.model.events import Monitor
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.parameters import CAPACITY_ONE
from paxiom.model_check.protocols.raft.extensions.leases import raft_leases
from paxiom.model_check.protocols.raft.extensions.reads import raft_reads
from paxiom.model_check.protocols.raft.extensions.snapshots import SnapshotMapping
from paxiom.model_check.protocols.raft.extensions.witness import raft_witness
from paxiom.model_check.protocols.raft.refinement import RaftMapping, log_of_term, refinement
from paxiom.model_check.refinement.facts import Facts
from paxiom.model_check.refinement.refinement import refined
from support.models.mutants import assert_holds


def refining(model: Model, log: Any, facts: Monitor, terms: int, length: int) -> Model:
    commands: Any = model.commands
    return refined(model, facts, refinement(log, commands, terms + 1, length + 1))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("model", "terms", "length"),
    [
        pytest.param(
            raft_reads(nodes=2, terms=1, max_log=2, network=CAPACITY_ONE), 1, 2, id="reads"
        ),
        pytest.param(
            raft_reads(nodes=3, terms=1, max_log=2, network=CAPACITY_ONE),
            1,
            2,
            id="reads of three",
            marks=pytest.mark.slow,
        ),
        pytest.param(raft_leases(nodes=2, terms=2, max_log=1), 2, 1, id="leases"),
    ],
)
def test_raft_refines_its_spec_while_it_reads(model: Model, terms: int, length: int) -> None:
    service: Any = model.protocol
    facts = SnapshotMapping(RaftMapping(service.log))

    assert_holds(refining(model, service.log, facts, terms, length).only_refinement())


class MappingWithData(RaftMapping):
    """Records a witness's log as if it contained the commands."""

    def __init__(self, protocol: Any) -> None:
        super().__init__(protocol)
        self.witnesses = protocol.witnesses

    def record_persist(self, facts: Facts, node: NodeId, stable: Stable) -> Facts:
        if node in self.witnesses:
            log = enumerate(stable.log, 1)
            full = tuple(log_of_term(facts, each.term).get(at, each) for at, each in log)
            stable = replace(stable, log=full)
        return super().record_persist(facts, node, stable)


@pytest.mark.thorough
def test_raft_refines_its_spec_with_a_witness() -> None:
    model = raft_witness(terms=1, max_log=2, network=CAPACITY_ONE)

    assert_holds(refining(model, model.protocol, MappingWithData(model.protocol), 1, 2))

"""Raft's extensions are correct in combination."""

from dataclasses import replace
from functools import partial
from typing import Any

import pytest

from paxiom.impl.quorum import majority
from paxiom.impl.raft.full import FullLeaseRaft, FullRaft
from paxiom.impl.raft.transfer import TransferLeadership
from paxiom.impl.requests import ConfChange
from paxiom.model_check.explore.walks.simulate import simulate
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.parameters import CAPACITY_ONE
from paxiom.model_check.protocols.raft.extensions.full import raft_full
from paxiom.model_check.protocols.raft.extensions.leases import raft_leases
from paxiom.model_check.protocols.raft.extensions.reads import raft_reads
from paxiom.model_check.protocols.raft.extensions.snapshots import observe_replica, raft_snapshots
from paxiom.spec.property import DOWN
from support.agreement import both_hold
from support.mutants import assert_holds


@pytest.mark.thorough
def test_a_server_joins_another() -> None:
    assert_holds(raft_full(nodes=1))


@pytest.mark.thorough
def test_a_server_joins_by_a_snapshot() -> None:
    assert_holds(raft_full(network=CAPACITY_ONE))


def with_reads(members: int, nodes: int, **bounds: Any) -> Any:
    """Return FullRaft with a register. Clients write, read, transfer and reconfigure."""
    full: Any = partial(FullRaft, snapshot_every=1, trailing_entries=0)
    made: Any = raft_reads(protocol=full, nodes=nodes, requests=2, network=CAPACITY_ONE, **bounds)
    first, new = made.nodes[:members], frozenset(made.nodes[members:])
    change = ConfChange(add=new) if new else ConfChange(remove=frozenset(first[-1:]))
    log = replace(made.protocol.log, quorum=majority(first))
    asked = replace(made.workloads[0], commands=(*made.commands, TransferLeadership(), change))
    return replace(made, protocol=replace(made.protocol, log=log), requests=asked, symmetry=())


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("members", "bounds"),
    [
        pytest.param(1, {"terms": 1, "max_log": 3}, id="one joins"),
        pytest.param(2, {"terms": 1, "max_log": 2}, id="one leaves", marks=pytest.mark.slow),
        pytest.param(
            1, {"terms": 2, "max_log": 3}, id="one joins and leads", marks=pytest.mark.slow
        ),
        pytest.param(2, {"terms": 2, "max_log": 2}, id="leader leaves", marks=pytest.mark.slow),
    ],
)
def test_reads_of_full_raft_are_linearizable(members: int, bounds: dict[str, Any]) -> None:
    assert_holds(with_reads(members, nodes=2, **bounds))


@pytest.mark.thorough
@pytest.mark.parametrize("walks", [10, pytest.param(3_000, marks=pytest.mark.slow)])
def test_nothing_is_found_at_random_beyond_these_bounds(walks: int) -> None:
    """Three servers, of which one may crash, and a fourth; several terms and snapshots."""
    large: dict[str, Any] = {"nodes": 3, "terms": 3, "max_log": 5, "requests": 2}
    for model in (
        raft_full(**large, faults=Faults(crashes=1), network=CAPACITY_ONE),
        with_reads(members=3, nodes=4, terms=3, max_log=5),
    ):
        found = simulate(model, walks=walks, depth=120)
        assert found.violation is None
        assert found.examples


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_full(nodes=1, max_log=3, network=CAPACITY_ONE))


@pytest.mark.thorough
@pytest.mark.parametrize(
    "model",
    [
        raft_reads(protocol=FullRaft, nodes=2, max_log=1, noop=False, network=CAPACITY_ONE),
        raft_leases(protocol=FullLeaseRaft, nodes=2, requests=1),
    ],
    ids=["ReadIndex", "leases"],
)
def test_reads_are_linearizable_at_leaders_and_followers(model: Model) -> None:
    assert_holds(model)


@pytest.mark.thorough
def test_full_raft_holds_with_a_witness() -> None:
    """Properties do not observe the witness, as in raft-witness."""
    plain = raft_snapshots(
        protocol=FullRaft, terms=2, max_log=1, requests=1, noop=False, network=CAPACITY_ONE
    )
    protocol: Any = plain.protocol
    *others, last = plain.nodes
    assert_holds(
        replace(
            plain,
            protocol=replace(protocol, log=replace(protocol.log, witnesses=(last,))),
            observe=lambda copy: DOWN if copy.server.id == last else observe_replica(copy),
            symmetry=(tuple(others), *plain.symmetry[1:]),
        )
    )


@pytest.mark.thorough
@pytest.mark.parametrize(("nodes", "terms"), [pytest.param(3, 1, marks=pytest.mark.slow), (2, 2)])
def test_full_raft_refines_the_raft_spec_with_a_fixed_configuration(nodes: int, terms: int) -> None:
    assert_holds(
        raft_snapshots(
            protocol=FullRaft,
            nodes=nodes,
            terms=terms,
            max_log=1,
            network=CAPACITY_ONE,
            refinement=True,
        )
    )


@pytest.mark.thorough
@pytest.mark.parametrize(
    "bounds",
    [
        pytest.param({"nodes": 1}, id="one joins another"),
        pytest.param({"nodes": 2}, id="one joins two", marks=pytest.mark.slow),
        pytest.param(
            {"nodes": 1, "terms": 2, "max_log": 3}, id="two terms", marks=pytest.mark.slow
        ),
    ],
)
def test_full_raft_refines_the_membership_spec(bounds: dict[str, Any]) -> None:
    assert_holds(raft_full(refinement=True, **bounds))


@pytest.mark.slow
def test_full_raft_holds_though_a_server_crashes() -> None:
    assert_holds(raft_full(terms=2, faults=Faults(crashes=1), network=CAPACITY_ONE))

"""Reads under leases are linearizable if the margin covers the clock skew."""

import pytest

from paxiom.impl.multi_paxos import Timer
from paxiom.impl.requests import Read, Write
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.walks.schedule import Move
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.protocols.multi_paxos.lease import multi_paxos_lease
from paxiom.model_check.protocols.multi_paxos.lease_mutants import PromisesDuringLease
from support.cluster.scripted_cluster import Cluster
from support.helpers.random_behaviours import sample
from support.models.single_faults import NONE_OR_ONE
from support.oracles.compare_explorers import both_hold, holds, summary

ONE_WAITS = Network(delivery=Delivery.DUPLICATING, lossy=True, capacity=1)


@pytest.mark.thorough
@pytest.mark.parametrize("faults", NONE_OR_ONE, ids=str)
@pytest.mark.parametrize("delivery", Delivery)
def test_engine_and_reference_agree(delivery: Delivery, faults: Faults) -> None:
    """Two nodes, one leader. With faults, at most one message is in flight per node."""
    network = Network(delivery=delivery, capacity=1)
    both_hold(multi_paxos_lease(nodes=2, ballots=1, network=network, faults=faults))


@pytest.mark.slow
def test_engine_and_reference_agree_on_two_leaders() -> None:
    model = multi_paxos_lease(nodes=2)

    assert summary(explore(model, Options(symmetry=False, reduce=False))) == summary(
        reference.explore(model)
    )


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("term", "margin", "skew"), [(2, 1, 1), pytest.param(4, 3, 2, marks=pytest.mark.slow)]
)
def test_a_smaller_margin_is_not_enough(term: int, margin: int, skew: int) -> None:
    """One tick less than twice the skew allows not only an early election, but a stale read."""
    model = multi_paxos_lease(lease_ticks=term, margin=margin, skew=skew)
    violation = explore(model).violation
    assert violation is not None
    assert violation.name == "no election during lease"

    # The read takes two writes, which are beyond the model's bounds.
    cluster = Cluster(model.protocol)
    n1, n2, n3 = model.nodes
    cluster.fire(n1, Timer.ELECTION)
    cluster.request(n1, Write("old"))
    for node in [n1] * (term - 2 * skew) + [n2, n3] * term:  # n1 was ahead, and falls behind
        cluster.take(node, cluster.protocol.tick(cluster.nodes[node]))
    with cluster.among(n2, n3):
        cluster.fire(n2, Timer.ELECTION)
        assert cluster.request(n2, Write("new"))
    assert cluster.request(n1, Read()) == ["old"]


@pytest.mark.slow
def test_broken_leases_still_refine_multi_paxos() -> None:
    """Decisions never depend on clocks: only reads do, and the spec has no reads."""
    model = multi_paxos_lease(protocol=PromisesDuringLease, network=ONE_WAITS, refinement=True)
    holds(model.only_refinement())


# --- at random, beyond bounds ---------------------------------------------------------------------


@pytest.mark.thorough
def test_random_traces_hold_and_make_progress() -> None:
    """All nodes may lead, with mid-step crashes, message loss, duplication and clock skew."""
    with_faults = multi_paxos_lease(
        leaders=3,
        requests=2,
        value_count=2,
        network=Network(delivery=Delivery.DUPLICATING, lossy=True),
        faults=Faults(crashes=1),
    )
    tally = sample(with_faults, runs=20, steps=100)

    assert tally.share("some value is read") > 0
    assert all(tally.moves[move] for move in ("crash", Move.DROP, Move.DUPLICATE))


# --- options --------------------------------------------------------------------------------------


@pytest.mark.parametrize("margin", [-1, 3])
def test_a_margin_must_be_shorter_than_the_lease(margin: int) -> None:
    complaint = f"margin must be 0 to 2, not {margin}"
    with pytest.raises(ModelError, match=complaint):
        multi_paxos_lease(lease_ticks=3, margin=margin)

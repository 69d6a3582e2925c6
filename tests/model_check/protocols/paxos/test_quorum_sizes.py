"""Quorum sizes in Paxos: it is safe exactly if phase 1 and phase 2 quorums intersect."""

from dataclasses import replace

import pytest

from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.model.environment import Delivery, Network
from paxiom.model_check.model.model import Model
from support.models.fault_free import paxos
from support.oracles.compare_explorers import no_violation

# Any sent message may arrive at any time, or never. This has fewer states than delivery once.
ANY = Network(delivery=Delivery.DUPLICATING)


def deciding(nodes: int, phase1: int, phase2: int, network: Network = Network()) -> Model:
    """Return a model with two ballots, in which the acceptors that do not propose are symmetric."""
    model = paxos(nodes=nodes, ballots=2, phase1=phase1, phase2=phase2, network=network)
    return replace(model, symmetry=(*model.symmetry, model.nodes[2:]))


@pytest.mark.thorough
# Omitted: (5, 1, 5), which has more than 52 million states up to symmetry.
@pytest.mark.parametrize(
    ("nodes", "phase1", "phase2", "network"),
    [
        (5, 5, 1, Network()),
        pytest.param(4, 2, 3, ANY, marks=pytest.mark.slow),
        pytest.param(5, 3, 3, ANY, marks=pytest.mark.slow),
    ],
)
def test_sizes_that_intersect_are_safe(
    nodes: int, phase1: int, phase2: int, network: Network
) -> None:
    """Phase 2 quorums need not intersect each other: in (5, 5, 1) they do not."""
    result = explore(deciding(nodes, phase1, phase2, network))

    assert no_violation(result)
    assert result.examples["some decision"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("nodes", "phase1", "phase2"),
    [
        (4, 3, 1),
        pytest.param(4, 1, 3, marks=pytest.mark.slow),
        pytest.param(5, 4, 1, marks=pytest.mark.slow),
    ],
)
def test_sizes_one_short_are_unsafe(nodes: int, phase1: int, phase2: int) -> None:
    """Two ballots decide. Each takes a request, and a round trip per member of each quorum."""
    result = explore(deciding(nodes, phase1, phase2))

    assert result.violation is not None
    assert result.violation.name == "agreement"
    assert len(result.violation.trace) == 2 * (1 + 2 * phase1 + 2 * phase2)


@pytest.mark.thorough
def test_a_row_and_any_node_are_unsafe() -> None:
    """Two ballots decide: a request, two promises and one vote each."""
    result = explore(paxos(nodes=4, ballots=2, grid_rows=2, phase2=1))

    assert result.violation is not None
    assert (result.violation.name, len(result.violation.trace)) == ("agreement", 14)


@pytest.mark.parametrize("rows", [0, 2, 4])
def test_a_grid_must_be_full(rows: int) -> None:
    with pytest.raises(ModelError, match=f"3 nodes cannot form a grid of {rows} rows"):
        paxos(nodes=3, grid_rows=rows)

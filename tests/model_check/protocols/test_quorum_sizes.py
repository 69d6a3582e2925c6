"""Sizes of quorums in Paxos: phase 1 and phase 2 must intersect, and that is enough."""

from dataclasses import replace

import pytest

from paxiom.model_check.explore.engine import explore
from paxiom.model_check.model.model import Delivery, Model, ModelError, Network
from paxiom.model_check.protocols.paxos.model import paxos
from support.agreement import stands

# What was ever sent may arrive at any time, or never: fewer states than if each arrives once.
ANY = Network(delivery=Delivery.DUPLICATING)


def deciding(nodes: int, phase1: int, phase2: int, network: Network = Network()) -> Model:
    """Two ballots; acceptors that do not propose may change places."""
    model = paxos(nodes=nodes, ballots=2, phase1=phase1, phase2=phase2, network=network)
    return replace(model, symmetry=(*model.symmetry, model.nodes[2:]))


@pytest.mark.thorough
# Not here: 1 of 5 for phase 1 and all for phase 2 has more than 52 million orbits.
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
    """Whether or not quorums of phase 2 meet each other: (5, 5, 1) has two that do not."""
    result = explore(deciding(nodes, phase1, phase2, network))

    assert stands(result)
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
    """Two ballots decide: each takes a request, and a message and its answer from each quorum."""
    result = explore(deciding(nodes, phase1, phase2))

    assert result.violation is not None
    assert result.violation.name == "agreement"
    assert len(result.violation.trace) == 2 * (1 + 2 * phase1 + 2 * phase2)


@pytest.mark.thorough
def test_a_row_and_a_column_are_safe() -> None:
    result = explore(paxos(nodes=4, ballots=2, grid_rows=2))

    assert stands(result)
    assert result.examples["some decision"]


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

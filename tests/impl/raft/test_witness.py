"""Two data centres, A and B, and a witness at a third place."""

import pytest

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.quorum import majority
from paxiom.impl.raft import Candidate, Leader, Timer
from paxiom.impl.raft.witness import WitnessedRaft
from support.cluster.scripted_cluster import Cluster

A1, A2, B1, B2, WITNESS = NODES = node_ids(5)


def cut_off(cluster: Cluster, *nodes: NodeId) -> None:
    """Drop messages to these nodes."""
    cluster.is_lost = lambda send: send.to in nodes


@pytest.fixture
def cluster() -> Cluster:
    """A1 leads."""
    made = Cluster(WitnessedRaft(nodes=NODES, quorum=majority(NODES), witnesses=(WITNESS,)))
    made.fire(A1, Timer.ELECTION)
    return made


def test_a_witness_stores_terms_and_no_commands(cluster: Cluster) -> None:
    cluster.request(A1, "x")

    assert [each.command for each in cluster.nodes[B1].log] == [None, "x"]
    assert [each.command for each in cluster.nodes[WITNESS].log] == [None, None]


def test_one_data_centre_stays_available_without_the_other(cluster: Cluster) -> None:
    cluster.request(A1, "x")
    cut_off(cluster, A1, A2)

    cluster.fire(B1, Timer.ELECTION)
    cluster.request(B1, "y")

    assert isinstance(cluster.nodes[B1].role, Leader)
    assert cluster.nodes[B1].commit == cluster.nodes[B1].last_index


def test_without_the_witness_neither_has_a_quorum(cluster: Cluster) -> None:
    cut_off(cluster, A1, A2, WITNESS)

    cluster.fire(B1, Timer.ELECTION)

    assert isinstance(cluster.nodes[B1].role, Candidate)


def test_a_witness_with_a_longer_log_blocks_elections(cluster: Cluster) -> None:
    """The price: "x" is only in data centre A, which is lost."""
    cut_off(cluster, B1, B2)
    cluster.request(A1, "x")
    assert cluster.nodes[A1].commit == cluster.nodes[A1].last_index
    cut_off(cluster, A1, A2)

    cluster.fire(B1, Timer.ELECTION)
    assert isinstance(cluster.nodes[B1].role, Candidate)

    cluster.is_lost = None
    cluster.fire(A2, Timer.ELECTION)  # until one of them is back
    cluster.fire(A2, Timer.ELECTION)
    assert isinstance(cluster.nodes[A2].role, Leader)

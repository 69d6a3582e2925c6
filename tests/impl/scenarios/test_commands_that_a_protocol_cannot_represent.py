"""A client sends a command that the protocol cannot store or decide."""

import pytest

from paxiom.impl.ben_or import BenOr
from paxiom.impl.multi_paxos.lease import LeasedMultiPaxos
from paxiom.impl.names import Value, node_ids
from paxiom.impl.quorum import majority
from paxiom.impl.requests import Write
from paxiom.impl.service import Replicated
from paxiom.impl.services.kv import KeyValueStore
from support.cluster.scripted_cluster import Cluster

N1, _, _ = NODES = node_ids(3)
QUORUM = majority(NODES)
REGISTER = LeasedMultiPaxos(nodes=NODES, phase1=QUORUM, phase2=QUORUM, lease_ticks=3, margin=2)


def test_ben_or_accepts_only_bits() -> None:
    """Otherwise all nodes could propose x, and decide the toss of a coin."""
    cluster = Cluster(BenOr(nodes=NODES, stops=1))

    cluster.request(N1, Value("x"))

    assert not cluster.effects


def test_the_leased_register_refuses_a_value_that_it_would_skip_as_a_no_op() -> None:
    with pytest.raises(ValueError, match="write another value"):
        Cluster(REGISTER).request(N1, Write(None))


def test_the_leased_register_refuses_another_service() -> None:
    with pytest.raises(TypeError, match="use it without Replicated"):
        Replicated(log=REGISTER, service=KeyValueStore())

"""A service runs on Zab. It must receive each command without the transaction around it."""

from paxiom.impl.names import node_ids
from paxiom.impl.quorum import majority
from paxiom.impl.service import Replicated
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from paxiom.impl.zab import Trust, Zab
from support.cluster.scripted_cluster import Cluster

NODES = N1, N2, N3 = node_ids(3)


def test_every_replica_reads_what_was_written() -> None:
    log = Zab(nodes=NODES, quorum=majority(NODES))
    cluster = Cluster(Replicated(log=log, service=KeyValueStore()))
    for node in NODES:
        cluster.fire(node, Trust(N1))

    cluster.request(N1, Put("x", "a"))

    assert cluster.request(N1, Get("x")) == ["a", "a", "a"]

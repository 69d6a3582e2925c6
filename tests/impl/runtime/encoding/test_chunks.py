"""A snapshot that is larger than a message."""

import pytest

from paxiom.impl.names import node_ids
from paxiom.impl.protocol import SNAPSHOT, Send
from paxiom.impl.raft import Timer
from paxiom.impl.raft.snapshots import InstallSnapshot
from paxiom.impl.requests import Client, Request
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.runtime.encoding import chunks
from paxiom.impl.service import Open
from paxiom.impl.services.kv import KeyValueStore, Put
from support.cluster.scripted_cluster import Cluster

N1, _, N3 = NODES = node_ids(3)
ENTRIES = 200  # more than a leader retains for lagging followers


def test_a_lagging_node_gets_a_large_snapshot(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(chunks, "CHUNK_BYTES", 1_000)
    store = Cluster(cluster(KeyValueStore(), "kv", NODES).replicated)
    store.is_lost = lambda send: send.to == N3
    store.fire(N1, Timer.ELECTION)
    store.request(N1, Request(Client("me"), 1, Open()))
    for number in range(1, ENTRIES):
        store.request(N1, Request(Client("me1"), number, Put(f"key {number}", "value")))
    store.fire(N1, SNAPSHOT)

    store.is_lost = None
    store.fire(N1, Timer.HEARTBEAT)

    sent = [each.message for _, each in store.effects if isinstance(each, Send)]
    parts = [each.chunk for each in sent if isinstance(each, InstallSnapshot) and each.chunk]
    assert len(parts) > 1
    assert max(map(len, parts)) == chunks.CHUNK_BYTES
    assert store.nodes[N3].machine == store.nodes[N1].machine
    assert len(store.nodes[N3].machine.machine) == ENTRIES - 1

"""A founder that is created again after the loss of its directory stops, and no other node does."""

import asyncio
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from paxiom.impl.names import node_ids
from paxiom.impl.runtime.client import connect
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy import presets
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.messages import Refusal
from paxiom.impl.runtime.network import frames
from paxiom.impl.runtime.node import Node, NodeConfig
from paxiom.impl.runtime.peers import RolledBackError
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from support.cluster.in_process import configs, new_node, running, until, with_short_timeouts

N1, N2, N3 = NODES = node_ids(3)
CLUSTER = with_short_timeouts(NODES)


@pytest.fixture(autouse=True)
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """No peer times out because the machine is busy."""
    monkeypatch.setattr(frames, "SILENCE", 600)


async def call(where: NodeConfig, operation: Any) -> Any:
    async with connect(KeyValueStore, where.listen, timeout=60) as store:
        return await store.call(operation)


async def meet(cluster: Cluster, *members: NodeConfig) -> None:
    """Run the nodes until all have met, and write x."""
    async with running(cluster, *members) as nodes:
        await until(lambda: all(len(n.directory.identity.known) == len(nodes) - 1 for n in nodes))
        await call(members[0], Put("x", "1"))


def emptied(config: NodeConfig) -> NodeConfig:
    return replace(config, data=config.data.with_suffix(".empty"))


def says(node: Node, text: str) -> bool:
    return any(text in problem.text for problem in node.status().problems)


@pytest.mark.thorough
@pytest.mark.parametrize(("protocol", "groups"), [("raft", 1), ("raft", 2), ("raft-leases", 1)])
def test_nodes_that_have_lost_their_directories_stop(
    tmp_path: Path, protocol: str, groups: int
) -> None:
    made = presets.cluster(KeyValueStore(), "test", NODES, protocol, groups=groups)
    cluster = replace(made, timing=with_short_timeouts(NODES, protocol=protocol).timing)
    survivor, *others = configs(tmp_path)

    async def run() -> None:
        await meet(cluster, survivor, *others)
        async with running(cluster, survivor) as (peer,):
            wiped = [new_node(cluster, emptied(each)) for each in others]
            ends = asyncio.gather(*(each.run() for each in wiped), return_exceptions=True)
            for error in await asyncio.wait_for(ends, 60):
                assert isinstance(error, RolledBackError)
                assert "n1 remembers another data directory" in str(error)
            assert says(peer, "n2 has lost its data directory")
            with pytest.raises(RefusedError, match=r"n2 has lost data.*its real data directory"):
                Node(cluster, emptied(others[0]))
            async with running(cluster, *others):  # the remedy
                assert await call(survivor, Get("x")) == "1"
                await until(lambda: not peer.status().problems)

    asyncio.run(run())


@pytest.mark.thorough
def test_a_loss_is_detected_only_once_a_peer_that_knew_the_node_is_up(tmp_path: Path) -> None:
    survivor, *others = configs(tmp_path)

    async def run() -> None:
        await meet(CLUSTER, survivor, *others)
        wiped = [new_node(CLUSTER, emptied(each)) for each in others]
        ends = asyncio.gather(*(each.run() for each in wiped), return_exceptions=True)
        assert await call(others[0], Get("x")) is None
        async with running(CLUSTER, survivor):
            assert {type(each) for each in await asyncio.wait_for(ends, 60)} == {RolledBackError}

    asyncio.run(run())


@pytest.mark.thorough
def test_a_node_of_a_twin_cluster_stops_nobody(tmp_path: Path) -> None:
    """The clusters have the same description and addresses, and each side accuses the other."""
    first, second, third = members = configs(tmp_path)
    twins = [emptied(each) for each in members]

    async def run() -> None:
        await meet(CLUSTER, *twins)
        await meet(CLUSTER, *members)
        async with running(CLUSTER, first, second, twins[2]) as nodes:
            links = [
                each.links[0].links[peer] for each, peer in zip(nodes, (N3, N3, N1), strict=True)
            ]
            await until(lambda: all("data directory" in link.failure for link in links))
            assert await call(first, Get("x")) == "1"
        async with running(CLUSTER, first, third):
            assert await call(third, Get("x")) == "1"

    asyncio.run(run())


@pytest.mark.thorough
def test_a_node_with_another_id_is_not_taken_for_a_peer_that_was_never_met(tmp_path: Path) -> None:
    """Otherwise n1 would accuse the real n2, which would believe it."""
    first, second, third = configs(tmp_path)
    _, stranger, _ = configs(tmp_path / "other")
    stranger = replace(stranger, peers={**stranger.peers, N1: first.listen})

    async def run() -> None:
        await meet(CLUSTER, second, third)
        async with running(CLUSTER, first) as (node,):
            async with running(CLUSTER, stranger) as (other,):
                await until(lambda: says(other, "n1 belongs to another cluster"))
            assert node.directory.identity.known == {}
            async with running(CLUSTER, second):
                await call(first, Put("x", "2"))

    asyncio.run(run())


def test_a_client_does_not_follow_a_sole_founder_that_has_lost_its_data(tmp_path: Path) -> None:
    (where,) = configs(tmp_path, 1)
    alone = with_short_timeouts()
    store = connect(KeyValueStore, where.listen, timeout=60)

    async def run() -> None:
        async with running(alone, where), store:
            await store.call(Put("x", "1"))
        async with running(alone, emptied(where)), store:
            with pytest.raises(ConnectionError, match="belongs to another cluster"):
                await store.welcome()
        async with running(alone, where), store:
            assert await store.call(Get("x")) == "1"

    asyncio.run(run())


@pytest.mark.parametrize(
    ("forgery", "is_believed"),
    [
        ({}, True),
        ({"node": None}, False),
        ({"node": N3}, False),
        ({"incarnation": "wiped"}, False),
        ({"cluster": "another"}, False),
        ({"cluster_id": "another"}, False),
        ({"code": "other"}, False),
        (None, False),
    ],
)
def test_only_a_peer_that_would_be_admitted_is_believed(
    tmp_path: Path, forgery: dict[str, Any] | None, *, is_believed: bool
) -> None:
    first, second, _ = configs(tmp_path)

    async def run() -> None:
        async with running(CLUSTER, first, second) as (one, other):
            await until(lambda: N2 in one.directory.identity.known)
            accuser = None if forgery is None else replace(other.hello, **forgery)
            refusal = Refusal("n1 has lost its data directory", accuser)
            vars(other.gateway)["refusal"] = lambda *_: refusal
            other.gateway.close()
            await until(lambda: one.failure or says(one, refusal.reason))

    if is_believed:
        with pytest.raises(RolledBackError):
            asyncio.run(run())
    else:
        asyncio.run(run())

"""Real processes: clients use every node during `member replace`, in which the leader is killed.

Each stage waits for an event, so a slow machine only makes the test take longer.
"""

import asyncio
import signal
import time
from collections import Counter
from itertools import count
from pathlib import Path

import pytest

from paxiom import connect
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.runtime.deploy import local
from paxiom.impl.runtime.deploy.founding import found
from paxiom.impl.runtime.deploy.local import Processes
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from paxiom.model_check.simulator.recorder import Recorder
from paxiom.spec.properties.histories import overlap
from support.cluster.in_process import free_addresses
from support.cluster.live.cluster import PRELUDE
from support.helpers.command import spawn

N1, N2, N3, N4 = NODES = node_ids(4)
TIMEOUT = 300  # seconds for the whole test
PAUSE = 0.02  # seconds between two calls of a client


class Clients:
    """Clients of one key, each of which sends its calls to its own node first."""

    def __init__(self, addresses: dict[NodeId, str]) -> None:
        self.addresses, self.recorder = addresses, Recorder(KeyValueStore())
        self.reads = Counter[str]()  # by the address that served them

    async def run(self, node: NodeId) -> None:
        async with connect(KeyValueStore, self.addresses[node], timeout=TIMEOUT) as client:
            core = client.channel(0).core
            for number in count():
                operation = Get("x") if number % 2 else Put("x", f"{node} {number}")
                core.preferred = self.addresses[node]
                call = self.recorder.call(NODES.index(node), operation, time.monotonic())
                self.recorder.complete(call, await client.call(operation), time.monotonic())
                if isinstance(operation, Get):
                    self.reads[core.preferred] += 1
                await asyncio.sleep(PAUSE)

    async def wait_for_reads(self, *nodes: NodeId) -> None:
        """Wait until each of these nodes has served ten more reads."""
        self.reads.clear()
        while any(self.reads[self.addresses[node]] < 10 for node in nodes):  # noqa: ASYNC110 - no event
            await asyncio.sleep(PAUSE)


def replace_member(addresses: dict[NodeId, str], cwd: Path) -> None:
    """Replace n1 by n4. If nodes are slow to respond, the leader refuses to begin."""
    command = f"cluster member replace {N1} {N4}={addresses[N4]} --endpoints {addresses[N2]}"
    for _ in range(10):
        ran = spawn(*command.split(), "--timeout", str(TIMEOUT), cwd=cwd)
        if "would lose its quorum" not in ran.err:
            assert ran.code == 0, ran.err
            return
    pytest.fail("the new voters never responded in time")


@pytest.mark.thorough
def test_the_history_is_linearizable_if_the_leader_dies_during_a_replacement(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    victim = tmp_path / "victim"
    fault = (
        f"from support.cluster.live import dying_leader; dying_leader.install({str(victim)!r}); "
    )
    monkeypatch.setattr(local, "MAIN", PRELUDE + fault + local.MAIN)
    addresses = dict(zip(NODES, free_addresses(4), strict=True))
    founders = Processes(["kv"], {node: addresses[node] for node in (N1, N2, N3)}, tmp_path)
    joiner = Processes(["kv", "--join", addresses[N2]], {N4: addresses[N4]}, tmp_path)
    clients = Clients(addresses)
    directories = {node: tmp_path / node for node in founders.addresses}
    found(cluster(KeyValueStore(), "kv", (N1, N2, N3)), founders.addresses, directories)

    async def scenario() -> None:
        async with asyncio.timeout(TIMEOUT), asyncio.TaskGroup() as group:
            tasks = [group.create_task(clients.run(node)) for node in NODES]
            await clients.wait_for_reads(N1, N2, N3)
            joiner.start(N4)
            await asyncio.to_thread(replace_member, addresses, tmp_path)
            killed = NodeId(victim.read_text())
            assert founders.running[killed].wait() == -signal.SIGKILL
            founders.start(killed)
            await clients.wait_for_reads(N2, N3, N4)
            async with connect(KeyValueStore, addresses[N4], timeout=TIMEOUT) as client:
                assert {*await client.status()} == {N2, N3, N4}
            for task in tasks:
                task.cancel()

    try:
        for node in founders.addresses:
            founders.start(node)
        asyncio.run(scenario())
    finally:
        founders.stop()
        joiner.stop()

    assert overlap(call for call in clients.recorder.calls.values() if call.result)
    clients.recorder.require_linearizable()
    assert clients.recorder.check(), "undecided"

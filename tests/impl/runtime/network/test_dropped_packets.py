"""A cluster on separate hosts. Unlike a dead process on loopback, a silent host refuses nothing."""

import sys
from contextlib import ExitStack
from pathlib import Path
from subprocess import PIPE

import pytest

from support.cluster.in_subprocesses import init
from support.cluster.namespaces import create_hosts, require_namespaces
from support.helpers.command import COMMAND

NODES = "n1", "n2", "n3"

# The client names its leader, and reads once that host is silent. By then it gives up no
# connection and no attempt, so only the timeout of a call can move it on.
CLIENT = """
import asyncio, contextlib
from paxiom import connect
from paxiom.impl.runtime import client_core
from paxiom.impl.runtime.network import frames
from paxiom.impl.services.kv import Get, KeyValueStore, Put

client_core.ATTEMPT = 600
frames.USER_TIMEOUT = 600_000

async def insist(client, operation):
    async with asyncio.timeout(120):
        while True:
            with contextlib.suppress(ConnectionError, client_core.UnknownOutcome):
                return await client.call(operation)

async def wait_until_healthy(client):
    async with asyncio.timeout(120):
        while not all(each and not each.problems for each in (await client.status()).values()):
            await asyncio.sleep(0.1)

async def main():
    async with connect(KeyValueStore, "n1:7001", timeout=1, insecure=True) as client:
        await insist(client, Get("x"))
        await wait_until_healthy(client)
        await insist(client, Put("x", "kept"))
        print(client.channel().core.preferred.removesuffix(":7001"), flush=True)
        input()
        frames.SILENCE = 600
        print(await insist(client, Get("x")))

asyncio.run(main())
"""


@pytest.mark.thorough
def test_a_cluster_copes_with_dropped_packets(tmp_path: Path) -> None:
    """A firewall drops TCP over IPv6 from the start. Later, the leader's host falls silent."""
    require_namespaces()
    peers = ",".join(f"{node}={node}:7001" for node in NODES)
    with ExitStack() as stack:
        hosts = create_hosts(stack, tmp_path, *NODES, "client")
        for node in NODES:
            hosts[node].drop("meta nfproto ipv6 meta l4proto tcp")
            words = "kv", "--name", node, "--peers", peers, "--data", str(tmp_path / node)
            init(tmp_path, *words)
            hosts[node].start(*COMMAND, "cluster", "start", *words, "--insecure")
        client = hosts["client"].start(sys.executable, "-c", CLIENT, stdin=PIPE, stdout=PIPE)
        assert client.stdout
        leader = client.stdout.readline().strip()
        assert leader in NODES, "the cluster has not formed"

        hosts[leader].drop()

        assert client.communicate("\n")[0] == "kept\n"

"""One silent address hides no other, on asyncio's event loop and on uvloop."""

import asyncio
import socket
import sys
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from importlib import import_module
from importlib.util import find_spec
from itertools import count
from pathlib import Path
from typing import Any

import psutil
import pytest

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.client import connect
from paxiom.impl.runtime.deploy.force_new_cluster import probe_nodes
from paxiom.impl.runtime.deploy.founding import find_cluster
from paxiom.impl.runtime.disk.data_dir import require_identity
from paxiom.impl.runtime.messages import Status
from paxiom.impl.runtime.network import frames
from paxiom.impl.runtime.network.addresses import parse
from paxiom.impl.services.kv import Get, KeyValueStore
from paxiom.model_check.cli.commands.cluster.call import Connection, call
from support.cluster.in_process import (
    N1,
    config,
    configs,
    free_addresses,
    issue_certificates,
    running,
    until,
    with_short_timeouts,
)
from support.helpers.tools import missing

pytestmark = [
    pytest.mark.thorough,
    pytest.mark.skipif(sys.platform != "linux", reason="a full backlog must drop packets"),
]

NAME = "node.invalid:7001"


@pytest.fixture(autouse=True)
def no_head_start(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(frames, "HEAD_START", 1e-9)


@pytest.fixture(params=["asyncio", "uvloop"])
def runner(request: pytest.FixtureRequest) -> Iterator[asyncio.Runner]:
    if not find_spec(request.param):
        missing(f"{request.param} is not installed")
    with asyncio.Runner(loop_factory=import_module(request.param).new_event_loop) as made:
        yield made
        assert not asyncio.all_tasks(made.get_loop())


@pytest.fixture
def silent() -> Iterator[str]:
    """An address that drops every attempt to connect, because its backlog is full."""
    with (
        socket.create_server(("127.0.0.1", 0), backlog=0) as server,
        socket.create_connection(server.getsockname()),
    ):
        yield address_of(server)


def address_of(server: socket.socket) -> str:
    return f"127.0.0.1:{server.getsockname()[1]}"


def resolve_name(runner: asyncio.Runner, *addresses: str) -> None:
    """Let NAME stand for ``addresses`` on the runner's loop."""

    async def resolve(*address: Any, **_: Any) -> list[Any]:
        found = map(parse, addresses) if address == parse(NAME) else [address]
        return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", each) for each in found]

    vars(runner.get_loop())["getaddrinfo"] = resolve


def open_sockets() -> set[Any]:
    return {each.laddr for each in psutil.Process().net_connections()}


@pytest.mark.parametrize("has_tls", [False, True])
def test_a_silent_address_of_a_name_hides_no_other(
    runner: asyncio.Runner, silent: str, tmp_path: Path, *, has_tls: bool
) -> None:
    """A client, a joining node and the check before a forced recovery all reach the node."""
    issue_certificates(tmp_path, "n1")
    tls = tmp_path / "n1" if has_tls else None
    address, refusing = free_addresses(2)
    n2 = NodeId("n2")
    other = replace(config(tmp_path / "other", refusing, tls), node=n2, peers={n2: refusing})
    resolve_name(runner, silent, refusing, address)

    async def run() -> None:
        async with running(with_short_timeouts(), config(tmp_path / "data", address, tls)):
            async with connect(KeyValueStore, NAME, certificates=tls, timeout=60) as client:
                assert await client.call(Get("x")) is None
            assert (await find_cluster(with_short_timeouts, other, [NAME])).log.nodes == (N1,)
            joining = require_identity(other.data, n2)
            statuses = await probe_nodes({N1: NAME}, other, joining.cluster_id, 0)
            assert isinstance(statuses[N1], Status)

    runner.run(run())


def test_a_dial_can_be_cancelled_at_every_step(runner: asyncio.Runner, silent: str) -> None:

    async def run() -> None:
        before = open_sockets()
        for steps in count():
            task = asyncio.create_task(frames.dial(parse(NAME), None))
            for _ in range(steps):
                await asyncio.sleep(0)
            if not task.cancel():
                task.result().close()
                break
            with pytest.raises(asyncio.CancelledError):
                await task
        await until(lambda: open_sockets() <= before)

    with socket.create_server(("127.0.0.1", 0)) as server:
        resolve_name(runner, silent, address_of(server))
        runner.run(run())


def test_a_silent_endpoint_hides_no_other(
    runner: asyncio.Runner, silent: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """One endpoint drops packets, and another accepts a connection but says nothing."""
    monkeypatch.setattr(frames, "SILENCE", 600)
    (where,) = configs(tmp_path, 1)

    async def run(mute: str) -> None:
        before = open_sockets()
        client = connect(KeyValueStore, silent, mute, where.listen, timeout=600)
        async with running(with_short_timeouts(), where), client, asyncio.timeout(60):
            await client.welcome()
            assert client.channel().core.preferred == where.listen
        await until(lambda: open_sockets() <= before)

    with socket.create_server(("127.0.0.1", 0)) as server:
        runner.run(run(address_of(server)))


def test_the_command_calls_the_endpoint_that_has_responded(
    silent: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its timeout is shorter than one attempt."""
    monkeypatch.setattr(frames, "SILENCE", 600)
    monkeypatch.setattr("paxiom.impl.runtime.client_core.ATTEMPT", 600)
    (where,) = configs(tmp_path, 1)
    connection = Connection(endpoints=f"{silent},{where.listen}", timeout=60)

    async def run() -> None:
        async with running(with_short_timeouts(), where):
            assert await asyncio.to_thread(call, "Get('x')", stale=True, connection=connection) == 0

    asyncio.run(run())


def test_a_cancelled_call_moves_the_client_on(runner: asyncio.Runner, silent: str) -> None:
    async def run() -> None:
        async with connect(KeyValueStore, silent, NAME) as client:
            with suppress(TimeoutError):
                async with asyncio.timeout(0):
                    await client.call(Get("x"))
            assert client.channel().core.preferred == NAME

    runner.run(run())

"""Nodes on real sockets and files, with arbitrary input and data directory contents."""

import asyncio
import struct
import zlib
from collections.abc import Callable, Coroutine
from contextlib import suppress
from dataclasses import replace
from errno import EIO
from functools import partial
from pathlib import Path
from random import Random, random
from typing import Any

import pytest

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.requests import Request
from paxiom.impl.runtime import digests
from paxiom.impl.runtime.client import OperationError, connect
from paxiom.impl.runtime.client_core import UnknownOutcome
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.digests import DivergedError
from paxiom.impl.runtime.disk import disk
from paxiom.impl.runtime.disk.data_dir import DataDirectory, RefusedError
from paxiom.impl.runtime.disk.journal import Journal
from paxiom.impl.runtime.messages import VERSION, Hello, Refusal
from paxiom.impl.runtime.network.addresses import Certificates, is_local, parse
from paxiom.impl.runtime.network.frames import Connection, dial
from paxiom.impl.runtime.network.links import Link
from paxiom.impl.runtime.network.same_user import Dialer
from paxiom.impl.runtime.node import Node, NodeConfig
from paxiom.impl.service import CLOCK
from paxiom.impl.services.kv import Cas, Get, KeyValueStore, Put
from support.cluster.in_process import (
    N1,
    config,
    free_addresses,
    init,
    issue_certificates,
    new_node,
    running,
    with_short_timeouts,
)

N2 = NodeId("n2")

Talk = Callable[[str], Coroutine[Any, Any, None]]


def with_a_node(directory: Path, talk: Talk, *, insecure: bool = False, **options: Any) -> None:
    """Run a node, and ``talk`` to its address."""

    async def run() -> None:
        (address,) = free_addresses(1)
        where = replace(config(directory / "data", address), insecure=insecure)
        async with running(with_short_timeouts(**options), where):
            await talk(address)

    asyncio.run(run())


def test_a_connection_that_is_closed_before_it_begins_does_not_stay() -> None:
    """As when a node stops just after accepting a connection."""

    async def run() -> bool:
        early = Connection()
        early.close()
        loop = asyncio.get_running_loop()
        server = await loop.create_server(lambda: early, "127.0.0.1", 0)
        async with server:
            reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname())
            ended = await reader.read() == b""
            writer.close()
        return ended

    assert asyncio.run(run())


@pytest.mark.thorough
def test_clients_call_the_service(tmp_path: Path) -> None:
    async def talk(address: str) -> None:
        async with connect(KeyValueStore, address) as store:
            assert await store.call(Put("x", "1")) is None
            many = [store.call(Cas("x", "1", str(number))) for number in range(2, 12)]
            assert sorted(await asyncio.gather(*many)) == [False] * 9 + [True]
            assert await store.call(Get("x"), stale=True) == await store.call(Get("x"))

    with_a_node(tmp_path, talk)
    with_a_node(tmp_path, talk)  # and finds its data


class Counter:
    """Counts."""

    initial = 0

    def apply(self, state: int, operation: int) -> tuple[int, int]:
        """Count."""
        return state + operation, state + operation


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("protocol", "end"),
    [
        ("raft", Node.stop),
        ("raft", Node.leave),
        ("raft-leases", Node.leave),
    ],
)
def test_each_call_counts_once_though_the_leader_stops(
    tmp_path: Path, protocol: str, end: Callable[[Node], None]
) -> None:
    names = node_ids(3)
    cluster = with_short_timeouts(names, Counter(), protocol)

    async def run() -> None:
        addresses = dict(zip(names, free_addresses(3), strict=True))
        configs = [
            NodeConfig(node=name, peers=addresses, listen=address, data=tmp_path / name)
            for name, address in addresses.items()
        ]
        async with (
            running(cluster, *configs) as nodes,
            connect(Counter, *addresses.values(), timeout=60) as counter,
        ):
            assert await counter.call(1) == 1
            calls = [asyncio.create_task(counter.call(1)) for _ in range(50)]
            await asyncio.wait(calls, return_when=asyncio.FIRST_COMPLETED)
            calls += [asyncio.create_task(counter.call(1)) for _ in range(50)]
            end(next(node for node in nodes if node.servers[0].leader == node.name))
            assert sorted(await asyncio.gather(*calls)) == list(range(2, 102))

    asyncio.run(run())


@pytest.mark.thorough
def test_a_lagging_node_gets_a_snapshot(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The others no longer have the entries that it missed."""
    monkeypatch.setattr(Journal, "min_size", 2_000)
    names = node_ids(3)
    cluster = with_short_timeouts(names)
    addresses = dict(zip(names, free_addresses(3), strict=True))
    *most, last = [
        NodeConfig(node=name, peers=addresses, listen=address, data=tmp_path / name)
        for name, address in addresses.items()
    ]

    async def run() -> None:
        async with (
            running(cluster, *most) as nodes,
            connect(KeyValueStore, *addresses.values(), timeout=60) as store,
        ):
            for number in range(100):
                await store.call(Put("x", str(number)))
            assert all(each.servers[0].driver.state.server.log.snapshot.index for each in nodes)
            async with running(cluster, last) as (node,):
                while node.servers[0].read_stale(Get("x")) != "99":  # noqa: ASYNC110 - a node
                    await asyncio.sleep(0.01)

    asyncio.run(run())


class Odd:
    """A service that raises exceptions, and returns what cannot be sent."""

    initial = 0

    def apply(self, state: int, operation: int) -> tuple[int, Any]:
        """Divide, and return a list."""
        return state + 1, [1 // operation]


def test_errors_of_the_service_go_to_the_client(tmp_path: Path) -> None:
    async def talk(address: str) -> None:
        async with connect(Odd, address) as service:
            with pytest.raises(OperationError, match=r"ZeroDivisionError: .* by zero"):
                await service.call(0)
            with pytest.raises(OperationError, match="UnsupportedTypeError: a value of type list"):
                await service.call(1)
            with pytest.raises(OperationError, match="TypeError: the service has no such oper"):
                await service.call("1")

    with_a_node(tmp_path, talk, service=Odd())


@pytest.mark.parametrize("insecure", [True, False], ids=["admitted", "in place of a proof"])
def test_a_malformed_frame_closes_only_its_connection(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, *, insecure: bool
) -> None:
    def framed(content: bytes) -> bytes:
        return struct.pack("<II", len(content), zlib.crc32(content)) + content

    codec = with_short_timeouts().codec_of_clients
    hello = framed(codec.encode(Hello()))
    time = framed(codec.encode(Request(CLOCK, 1)))
    bad = [b"GET / HTTP/1.1\r\n\r\n", framed(b"hello"), b"\xff" * 9, hello + b"\0" * 4 + b"\1" * 4]
    nested = b"\x91" * 200_000 + b"\0"  # lists, in MessagePack
    heads = b"\x94\xa7Request\xa1c\1", b"\x93\xa9StaleRead\1", b""
    bad += [hello + framed(head + nested) for head in heads]

    async def talk(address: str) -> None:
        async with connect(KeyValueStore, address) as store:
            await store.call(Put("x", "1"))
            for content in [*bad, hello + framed(b"\xc1"), hello + time]:
                reader, writer = await asyncio.open_connection(*parse(address))
                writer.write(content)
                with suppress(ConnectionResetError):
                    await reader.read()  # until the node ends the connection
                writer.close()
            assert await store.call(Get("x")) == "1"

    with_a_node(tmp_path, talk, insecure=insecure)
    assert "Traceback" not in caplog.text


def test_unknown_peers_are_rejected_with_a_reason(tmp_path: Path) -> None:
    cluster, (_, n2, n3) = with_short_timeouts(node_ids(2)), node_ids(3)
    name = str(cluster)
    ours = partial(Hello, VERSION, cluster_id="A")
    reasons = {
        Hello(VERSION + 1): f"n1 uses version {VERSION}",
        ours(n2, "lock on raft"): f"n1 runs {name}, and n2 runs lock on raft",
        Hello(
            VERSION, n2, name, cluster_id="B"
        ): f"n1 belongs to another cluster: {name}, with ID A",
        ours(n3, name, address="127.0.0.1:1"): "n1 has no peer called n3",
        ours(N1, name): "n1 has no peer called n1",
        ours(n2, name, "old", code="0"): "n1 runs another version of test",
        ours(n2, name, "new", code=cluster.code): "n2 has lost its data directory",
    }

    async def refusal(address: str, hello: Hello) -> str:
        answer: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()
        line = await dial(parse(address), None)
        Dialer(line, answer.set_result, needs_proof=True).greet(cluster.codec.encode(hello))
        reason: str = cluster.codec.decoder(Refusal)(await answer).reason
        line.close()
        return reason

    async def run() -> None:
        here, there = free_addresses(2)
        where = NodeConfig(node=N1, peers={N1: here, n2: there}, listen=here, data=tmp_path / "n1")
        init(cluster, where, "A")
        async with running(cluster, where) as (node,):
            assert node.gateway.directory.is_same_incarnation(n2, "old")
            for hello, reason in reasons.items():
                assert (await refusal(here, hello)).startswith(reason)

    asyncio.run(run())


@pytest.mark.thorough
def test_a_timeout_is_reported_as_an_unknown_outcome(tmp_path: Path) -> None:
    """One of two nodes cannot lead."""

    async def run() -> None:
        here, there = free_addresses(2)
        where = NodeConfig(node=N1, peers={N1: here, N2: there}, listen=here, data=tmp_path / "n1")
        async with running(with_short_timeouts(node_ids(2)), where):
            async with connect(KeyValueStore, here, timeout=0.1) as store:
                with pytest.raises(UnknownOutcome, match="no response within"):
                    await store.call(Put("x", "1"))
            async with connect(KeyValueStore, there, timeout=0.1) as store:
                with pytest.raises(ConnectionError, match="no node can be reached"):
                    await store.call(Put("x", "1"))

    asyncio.run(run())


def test_prometheus_finds_the_metrics(tmp_path: Path) -> None:
    async def get(address: str, path: str) -> str:
        reader, writer = await asyncio.open_connection(*parse(address))
        writer.write(f"GET {path} HTTP/1.1\r\n\r\n".encode())
        answer = await reader.read()
        writer.close()
        return answer.decode()

    async def run() -> None:
        here, there = free_addresses(2)
        async with running(with_short_timeouts(), replace(config(tmp_path, here), metrics=there)):
            async with connect(KeyValueStore, here) as store:
                await store.call(Put("x", "1"))
            answer = await get(there, "/metrics")
            assert answer.startswith("HTTP/1.1 200 OK\r\n")
            head, _, body = answer.partition("\r\n\r\n")
            assert f"Content-Length: {len(body)}\r\n" in head
            found = dict(line.rsplit(" ", 1) for line in body.splitlines() if line[0] != "#")
            assert found["paxiom_leads"] == "1"
            assert int(found["paxiom_completed_requests_total"]) >= 2, "a session, and Put"
            assert (
                found["paxiom_sync_seconds_count"] == found['paxiom_sync_seconds_bucket{le="+Inf"}']
            )
            assert (await get(there, "/")).startswith("HTTP/1.1 404")

    asyncio.run(run())


def test_a_node_exits_when_its_disk_fails(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(_: int, **_how: bool) -> None:
        raise OSError(EIO, "broken")

    async def talk(address: str) -> None:
        async with connect(KeyValueStore, address) as store:
            await store.call(Put("x", "1"))
            store.timeout = 0.1  # only for the call that must time out
            monkeypatch.setattr(disk, "sync", fail)
            with pytest.raises(UnknownOutcome):
                await store.call(Put("x", "2"))

    with pytest.raises(OSError, match="broken"):
        with_a_node(tmp_path, talk)


class Nondeterministic:
    """A service that answers differently on each node."""

    initial = 0

    def apply(self, state: int, operation: int) -> tuple[int, float]:
        """Return a random number."""
        return state, random()  # noqa: S311 - any will do


@pytest.mark.thorough
def test_a_service_that_is_not_deterministic_is_stopped(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(digests, "PERIOD", 4)
    names = node_ids(2)
    addresses = dict(zip(names, free_addresses(2), strict=True))
    configs = [
        NodeConfig(node=name, peers=addresses, listen=address, data=tmp_path / name)
        for name, address in addresses.items()
    ]

    async def run() -> None:
        async with (
            running(with_short_timeouts(names, Nondeterministic()), *configs),
            connect(Nondeterministic, *addresses.values(), timeout=3) as service,
        ):
            with suppress(UnknownOutcome, ConnectionError):
                while True:
                    await service.call(1)

    with pytest.raises(DivergedError, match="apply must use no clock, no random numbers"):
        asyncio.run(run())


# --- folders ------------------------------------------------------------------------------------


def refused(directory: Path, cluster: Cluster) -> str:
    """Return why a node cannot run with the data in ``directory``."""

    async def run() -> None:
        new_node(cluster, config(directory, "127.0.0.1:1"))

    with pytest.raises(RefusedError) as caught:
        asyncio.run(run())
    return str(caught.value)


async def nothing(_: str) -> None:
    """Send nothing."""


def test_a_data_directory_belongs_to_one_node(tmp_path: Path) -> None:
    with_a_node(tmp_path, nothing)
    data, cluster = tmp_path / "data", with_short_timeouts()

    other = replace(cluster, protocol="raft-leases")
    assert "has the data of another cluster: test on raft, nodes n1; this" in refused(data, other)
    bad = replace(cluster, mutant="Broken")
    assert "this one is test on raft with the mutant Broken, nodes n1" in refused(data, bad)
    held = DataDirectory(data, N1)
    assert refused(data, cluster) == f"{data} is in use: n1 seems to be running"
    held.close()

    (tmp_path / "home").mkdir()
    (tmp_path / "home" / "letter").touch()
    assert "has other files, such as letter; use an" in refused(tmp_path / "home", cluster)
    assert (tmp_path / "home" / "letter").exists()
    assert "cannot be used: Not a directory" in refused(tmp_path / "home" / "letter" / "x", cluster)


@pytest.mark.thorough
def test_a_damaged_journal_is_left_alone(tmp_path: Path) -> None:
    async def write(address: str) -> None:
        async with connect(KeyValueStore, address) as store:
            for _ in range(3):
                await store.call(Put("x", "1"))

    with_a_node(tmp_path, write)
    data, cluster = tmp_path / "data", with_short_timeouts()
    file = data / "journal"
    content = file.read_bytes()
    broken = content[:50] + bytes([content[50] ^ 1]) + content[51:]
    file.write_bytes(broken)
    assert "is corrupt. Do not repair it: n1 may have acknowledged the lost records" in refused(
        data, cluster
    )
    assert file.read_bytes() == broken
    file.unlink()
    assert "is damaged: it is missing" in refused(data, cluster)


@pytest.mark.thorough
def test_a_port_in_use(tmp_path: Path) -> None:
    async def talk(address: str) -> None:
        node = new_node(with_short_timeouts(), config(tmp_path / "other", address))
        with pytest.raises(RefusedError, match=rf"cannot listen on {address}: .*in use"):
            await node.run()

    with_a_node(tmp_path, talk)


# --- certificates -------------------------------------------------------------------------------


@pytest.fixture
def certificates(tmp_path: Path) -> Path:
    """Issue certificates to n1 and n2 from a new authority, each in a directory of that name."""
    issue_certificates(tmp_path, "n1", "n2")
    return tmp_path


def test_tls_rejects_a_client_without_a_certificate(tmp_path: Path, certificates: Path) -> None:
    own, other = certificates / "n1", certificates / "n2"

    async def run() -> None:
        (address,) = free_addresses(1)
        async with running(with_short_timeouts(), config(tmp_path / "data", address, own)):
            async with connect(KeyValueStore, address, certificates=other) as store:
                await store.call(Put("x", "1"))
            async with connect(KeyValueStore, address, timeout=0.2) as store:
                with pytest.raises(ConnectionError):
                    await store.call(Put("x", "1"))

    asyncio.run(run())


def test_nodes_have_the_names_in_their_certificates(tmp_path: Path, certificates: Path) -> None:
    """The certificate at the address is that of n1, so a node that expects n2 disconnects."""
    own, other = certificates / "n1", Certificates(certificates / "n2")

    async def run() -> None:
        (address,) = free_addresses(1)
        async with running(with_short_timeouts(), config(tmp_path / "data", address, own)):
            backoff = Random(1)  # noqa: S311 - any will do
            link = Link(N2, address, lambda _: b"", print, backoff, other, needs_proof=False)
            assert await link.connect() == "the certificate at that address is for n1"

    asyncio.run(run())


def test_a_directory_without_certificates_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(RefusedError, match=r"must have ca\.pem, cert\.pem, key\.pem: "):
        Certificates(tmp_path)


def test_addresses() -> None:
    assert parse("a.example:7001") == ("a.example", 7001)
    assert parse("[::1]:7001") == ("::1", 7001)
    no_texts = ["a:1"], ("a", 1), 7001
    for wrong in ("7001", "a:", "a:b", "a:99999", "::1:7001", "http://a:1", "", *no_texts):
        with pytest.raises(RefusedError, match="write HOST:PORT"):
            parse(wrong)
    assert [*map(is_local, ("127.0.0.1", "::1", "localhost"))] == [True] * 3
    assert [*map(is_local, ("0.0.0.0", "::", "10.0.0.1", "a.example"))] == [False] * 4  # noqa: S104

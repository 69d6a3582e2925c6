"""Authorization, and the limits that keep clients and unknown peers from crashing a node."""

import asyncio
import resource
import stat
from contextlib import ExitStack
from dataclasses import replace
from functools import reduce
from math import nan
from pathlib import Path
from socket import create_connection
from typing import Any

import psutil
import pytest
import trustme

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.requests import Client, ConfChange, Request
from paxiom.impl.runtime import server
from paxiom.impl.runtime.client import OperationError, connect
from paxiom.impl.runtime.cluster import codec_of_clients
from paxiom.impl.runtime.deploy.founding import find_cluster
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.messages import (
    MAX_OPERATION,
    MAX_RESULT,
    VERSION,
    Hello,
    Refusal,
    StaleRead,
)
from paxiom.impl.runtime.network import handlers, listener
from paxiom.impl.runtime.network.addresses import Certificates, parse
from paxiom.impl.runtime.network.frames import HEADER, Connection, dial, ignore
from paxiom.impl.runtime.network.same_user import Dialer
from paxiom.impl.runtime.node import NodeConfig
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from paxiom.model_check.targets.load import import_file
from support.cluster.in_process import (
    N1,
    configs,
    free_addresses,
    init,
    issue_certificates,
    running,
    state_of,
    until,
    with_short_timeouts,
)
from support.cluster.in_subprocesses import cluster as cluster_process
from support.cluster.in_subprocesses import port_of_three
from support.helpers.command import spawn

encode = codec_of_clients(Get).encode


async def raw_client(address: str) -> Connection:
    """Connect as a client that obeys no limits."""
    connection = await dial(parse(address), None)
    connection.expects_answers = False
    proved = asyncio.Event()
    Dialer(connection, ignore, needs_proof=True, on_private=proved.set).greet(encode(Hello()))
    await asyncio.wait_for(proved.wait(), 60)
    return connection


# --- authorization --------------------------------------------------------------------------------


def test_a_client_certificate_allows_client_operations_only(tmp_path: Path) -> None:
    issue_certificates(tls := tmp_path / "tls", "n1", "alice")
    (where,), cluster, alice = configs(tmp_path, 1), with_short_timeouts(), NodeId("alice")
    init(cluster, where, "known")
    add_alice = ConfChange(learners=frozenset({alice}), addresses=((alice, "127.0.0.1:1"),))

    async def refusal(name: NodeId) -> str:
        line, answers = await dial(parse(where.listen), Certificates(tls / "alice")), list[bytes]()
        line.receive = answers.append
        hello = Hello(VERSION, name, str(cluster), "m", "127.0.0.1:1", 0, cluster.code, "known")
        line.send(encode(hello))
        await until(lambda: line.is_closed)
        reason: str = cluster.codec.decoder(Refusal)(answers[0]).reason
        return reason

    async def run() -> None:
        async with running(cluster, replace(where, certificates=Certificates(tls / "n1"))) as (
            node,
        ):
            async with connect(KeyValueStore, where.listen, certificates=tls / "alice") as client:
                await client.call(Put("x", "1"))
                with pytest.raises(RefusedError, match="needs the certificate of a node"):
                    await client.change(add_alice)
            assert "has no peer called alice" in await refusal(alice)
            assert "the certificate is for alice, not for n1" in await refusal(N1)
            async with connect(KeyValueStore, where.listen, certificates=tls / "n1") as admin:
                await admin.change(add_alice)
            assert alice in node.addresses

    asyncio.run(run())


def test_a_client_that_may_sign_cannot_issue_itself_a_nodes_certificate(tmp_path: Path) -> None:
    (where,), root = configs(tmp_path, 1), trustme.CA()
    alice = root.create_child_ca()  # as from `openssl req -x509 -CA`, whose default is CA:TRUE
    for name, signer in (("n1", root), ("forged", alice)):
        (own := tmp_path / f"tls-{name}").mkdir()
        issued = signer.issue_cert("n1", common_name="n1")
        root.cert_pem.write_to_path(own / "ca.pem")
        (own / "cert.pem").write_bytes(b"".join(each.bytes() for each in issued.cert_chain_pems))
        issued.private_key_pem.write_to_path(own / "key.pem")

    async def run() -> None:
        async with (
            running(
                with_short_timeouts(),
                replace(where, certificates=Certificates(tmp_path / "tls-n1")),
            ),
            connect(KeyValueStore, where.listen, certificates=tmp_path / "tls-forged") as client,
        ):
            with pytest.raises(RefusedError, match="needs the certificate of a node"):
                await client.change(ConfChange(learners=frozenset({NodeId("alice")})))

    asyncio.run(run())


@pytest.mark.parametrize("is_volume", [False, True])
def test_data_is_private(tmp_path: Path, *, is_volume: bool) -> None:
    (where,) = configs(tmp_path, 1)
    if is_volume:
        (where.data / "lost+found").mkdir(parents=True)
        where.data.chmod(0o755)

    async def run() -> None:
        async with running(with_short_timeouts(), where):
            pass

    asyncio.run(run())
    modes = {each.name: stat.S_IMODE(each.stat().st_mode) for each in where.data.iterdir()}
    modes.pop("lost+found", None)
    assert modes == dict.fromkeys(["journal", "owner.json", "reserve", "secret"], 0o600)
    assert stat.S_IMODE(where.data.stat().st_mode) == 0o700


@pytest.mark.thorough
def test_a_node_that_missed_a_change_learns_of_the_new_member_and_its_move(tmp_path: Path) -> None:
    (first, second, third), cluster = configs(tmp_path), with_short_timeouts(node_ids(3))
    n4, (old, new) = NodeId("n4"), free_addresses(2)

    def fourth(at: str) -> NodeConfig:
        return NodeConfig(node=n4, peers={n4: at}, listen=at, data=tmp_path / n4)

    async def run() -> None:
        async with (
            running(cluster, first, second),
            connect(KeyValueStore, first.listen, timeout=60) as store,
        ):
            await find_cluster(lambda _: cluster, fourth(old), [first.listen])
            async with running(cluster, fourth(old)):
                await store.change(ConfChange(learners=frozenset({n4}), addresses=((n4, old),)))
            async with running(cluster, fourth(new), third) as (moved, late):
                await store.call(Put("x", "1"))
                await until(lambda: state_of(moved) == {"x": "1"} and late.addresses.get(n4) == new)

    asyncio.run(run())


def test_a_late_configuration_does_not_undo_the_move_of_a_new_member(tmp_path: Path) -> None:
    n4, (old, new) = NodeId("n4"), free_addresses(2)

    async def run() -> None:
        async with running(with_short_timeouts(node_ids(3)), configs(tmp_path)[0]) as (late,):
            late.learn_addresses({n4: new})
            late.on_members(0, ((n4, old),))
            assert late.addresses[n4] == new

    asyncio.run(run())


@pytest.mark.thorough
def test_a_node_that_missed_a_replacement_needs_the_new_member_in_its_peers(tmp_path: Path) -> None:
    """The remedy in docs/cluster/operations.md, for when no member that it knows is left."""
    (first, second, third, fourth), cluster = configs(tmp_path, 4), with_short_timeouts(node_ids(3))
    n4, founders = fourth.node, {node: first.peers[node] for node in node_ids(3)}
    first, second, unaware = (replace(each, peers=founders) for each in (first, second, third))
    for config in first, second, unaware, fourth:
        init(cluster, config, "known")

    async def run() -> None:
        async with running(cluster, fourth) as (new,):
            async with (
                running(cluster, first, second),
                connect(KeyValueStore, second.listen, timeout=60) as store,
            ):
                added = frozenset({n4})
                await store.change(ConfChange(learners=added, addresses=((n4, fourth.listen),)))
                await store.change(ConfChange(add=added, remove=frozenset({N1})))
                await store.call(Put("x", "1"))
            async with running(cluster, unaware):
                await until(lambda: "n3 has no peer called n4" in str(new.status().problems))
            async with (
                running(cluster, third),
                connect(KeyValueStore, third.listen, timeout=60) as store,
            ):
                assert await store.call(Get("x")) == "1"

    asyncio.run(run())


# --- requests -------------------------------------------------------------------------------------


class Echo:
    """Stores each operation; a number asks for an answer of that many bytes."""

    initial = ()

    def apply(self, state: Any, operation: Any) -> tuple[Any, Any]:
        return (*state, operation), bytes(operation) if isinstance(operation, int) else None


def nested(depth: int) -> Any:
    return reduce(lambda inner, _: (inner,), range(depth), tuple[Any, ...]())


@pytest.mark.thorough
def test_bad_requests_fail_at_once_and_change_nothing(tmp_path: Path) -> None:
    (where,) = configs(tmp_path, 1)
    bad = [bytes(MAX_OPERATION), MAX_RESULT, 2**62, nested(100), nested(5_000), nan, "\ud800", [1]]

    async def run() -> None:
        async with (
            running(with_short_timeouts(service=Echo()), where) as (node,),
            connect(Echo, where.listen, timeout=60) as client,
        ):
            for operation in bad:
                with pytest.raises(OperationError):
                    await client.call(operation)
            assert state_of(node) == ()
            for address in ("nowhere", "a:99999"):
                with pytest.raises(RefusedError, match="is not an address"):
                    await client.change(ConfChange(addresses=((N1, address),)))
            await client.call(bytes(MAX_OPERATION - 5))
            assert len(await client.call(MAX_RESULT - 5)) == MAX_RESULT - 5

    asyncio.run(run())


@pytest.mark.thorough
def test_closing_a_client_closes_its_sessions(tmp_path: Path) -> None:
    (where,) = configs(tmp_path, 1)

    async def run() -> None:
        async with running(with_short_timeouts(), where) as (node,):
            driver = node.servers[0].driver
            async with connect(KeyValueStore, where.listen) as store:
                await asyncio.gather(*(store.call(Put("x", "1")) for _ in range(300)))
                assert driver.state.machine.sessions
            await until(lambda: not driver.state.machine.sessions)

    asyncio.run(run())


@pytest.mark.parametrize("is_stale", [False, True])
def test_a_client_that_never_reads_holds_little_memory(tmp_path: Path, *, is_stale: bool) -> None:
    (where,) = configs(tmp_path, 1)

    async def run() -> None:
        async with (
            running(with_short_timeouts(), where) as (node,),
            connect(KeyValueStore, where.listen) as store,
        ):
            await store.call(Put("x", "v" * 1_000_000))
            session = Client(store.channel().core.idle_sessions[0].client)
            greedy = await raw_client(where.listen)
            greedy.pause()
            for number in range(2, 1_000):
                greedy.send(
                    encode(
                        StaleRead(number, Get("x"))
                        if is_stale
                        else Request(session, number, Get("x"))
                    )
                )
            await until(lambda: any(each.is_congested for each in node.gateway.clients))
            assert await store.call(Get("y")) is None
            assert sum(each.buffered for each in node.gateway.clients) < 3_000_000
            assert sum(len(each.outbox) for each in node.gateway.clients) <= handlers.WINDOW
            greedy.close()

    asyncio.run(run())


def test_requests_repeated_on_another_connection_do_not_block_the_first(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(handlers, "WINDOW", 2)
    (where,) = configs(tmp_path, 1)

    async def run() -> None:
        async with running(with_short_timeouts(), where) as (node,):
            lines = [await raw_client(where.listen) for _ in range(2)]
            await until(lambda: len(node.gateway.clients) == 2 and node.status().leader)
            for line in lines:
                for number in (1, 2):
                    line.send(encode(Request(Client("twice"), number, Get("x"))))
            await until(lambda: node.status().completed_requests >= 2)
            for line in lines:
                line.close()
            await asyncio.wait_for(until(lambda: not node.gateway.clients), 10)

    asyncio.run(run())


def test_a_full_server_takes_no_large_request_from_any_connection(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(server, "MAX_WAITING_BYTES", 10_000)
    (where,), seen = configs(tmp_path, 1), list[int]()

    async def run() -> None:
        async with running(with_short_timeouts(), where) as (node,):
            (own,), lines = node.servers, [await raw_client(where.listen) for _ in range(8)]
            await until(lambda: len(node.gateway.clients) == 8 and own.leader)
            for number, line in enumerate(lines):
                line.send(encode(Request(Client("large"), number, Get("x" * 10_000))))
            submit = own.submit

            def measured() -> None:
                seen.append(len(own.waiting))
                submit()

            monkeypatch.setattr(own, "submit", measured)
            await until(lambda: own.completed_requests == 8)

    asyncio.run(run())
    assert max(seen) == 1


def test_unfinished_requests_share_a_budget(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(handlers, "MAX_BUFFERED", 2_000_000)
    (where,) = configs(tmp_path, 1)

    async def run() -> None:
        async with running(with_short_timeouts(), where):
            slow = [await raw_client(where.listen) for _ in range(5)]
            for each in slow:
                each.flush()
                each.transport.write(HEADER.pack(1_000_000, 0) + bytes(900_000))
            await until(lambda: sum(each.is_closed for each in slow) >= 3)
            for each in slow:
                each.close()

    asyncio.run(run())


# --- connections ----------------------------------------------------------------------------------


@pytest.mark.parametrize("port", ["plain", "tls", "metrics"])
def test_idle_connections_hold_a_bounded_number_of_descriptors(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, port: str
) -> None:
    monkeypatch.setattr(resource, "getrlimit", lambda _: (64, 64))
    issue_certificates(tmp_path / "tls", "n1")
    tls = tmp_path / "tls" / "n1" if port == "tls" else None
    listen, metrics = free_addresses(2)
    where = NodeConfig(
        node=N1, peers={N1: listen}, listen=listen, data=tmp_path / N1, metrics=metrics
    )
    where = replace(where, certificates=Certificates(tls) if tls else None)
    descriptors = psutil.Process().num_fds

    async def run() -> None:
        async with running(with_short_timeouts(), where) as (node,):
            before = descriptors()
            with ExitStack() as opened:
                for _ in range(100):
                    opened.enter_context(
                        create_connection(parse(metrics if port == "metrics" else listen))
                    )
                for _ in range(200):
                    await asyncio.sleep(0)
                    assert descriptors() <= before + 100 + 64 // 4
                assert len(node.listener.pending) == 64 // 8
                async with connect(KeyValueStore, listen, certificates=tls, timeout=60) as store:
                    await store.call(Put("x", "1"))

    asyncio.run(run())


def test_a_connection_without_a_hello_is_closed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(listener, "HANDSHAKE", 0.01)
    (where,) = configs(tmp_path, 1)

    async def run() -> None:
        async with running(with_short_timeouts(), where):
            silent = await dial(parse(where.listen), None)
            await until(lambda: silent.is_closed)

    asyncio.run(run())


def test_clients_beyond_the_limit_are_rejected_with_the_reason(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(handlers, "MAX_CLIENTS", 1)
    (where,) = configs(tmp_path, 1)

    async def run() -> None:
        async with (
            running(with_short_timeouts(), where),
            connect(KeyValueStore, where.listen) as first,
        ):
            await first.call(Put("x", "1"))
            async with connect(KeyValueStore, where.listen) as second:
                with pytest.raises(ConnectionError, match="client limit of 1"):
                    await second.welcome()

    asyncio.run(run())


# --- snapshots ------------------------------------------------------------------------------------

AT_THE_LIMIT = """
from dataclasses import dataclass

from paxiom import Map


@dataclass(frozen=True)
class Row:
    number: int
    text: str


class Full:
    initial = Map({f"k{number}": Row(number, "v" * 290) for number in range(50_000)})

    def apply(self, state: Map[str, Row], padding: bytes) -> tuple[Map[str, Row], None]:
        return state, None
"""


@pytest.mark.slow  # it depends on the machine being idle
def test_snapshots_within_the_limit_cause_no_election(tmp_path: Path) -> None:
    """The state has 200,000 values and 16 MB; with 200 MB of log, each node takes several."""
    (tmp_path / "full.py").write_text(AT_THE_LIMIT)
    service, port = import_file(tmp_path / "full.py").Full, port_of_three()

    async def run() -> None:
        async with connect(service, f"127.0.0.1:{port}", timeout=60) as client:
            await client.call(b"")
            before = await client.status()
            for _ in range(800):
                await client.call(bytes(250_000))
            after = await client.status()
        terms = [{each and each.term for each in found.values()} - {0} for found in (before, after)]
        assert terms[0] == terms[1]

    assert spawn("cluster", "init", "full.py:Full", "--port", str(port), cwd=tmp_path).code == 0
    with cluster_process(tmp_path, "full.py:Full", "--port", str(port)):
        asyncio.run(run())
    assert 15e6 < (tmp_path / "Full-data" / "n1" / "journal").stat().st_size < 17e6

"""Failover of clients, forged certificates and the recoveries of operations.md, on real processes."""

import asyncio
import os
import re
import shutil
import socket
import ssl
import subprocess
import time
import zlib
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
import trustme

from paxiom import UnknownOutcome, connect
from paxiom.impl.names import NodeId
from paxiom.impl.requests import ConfChange
from paxiom.impl.runtime.client import AsyncClient
from paxiom.impl.runtime.cluster import codec_of_clients
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.messages import Greeting, Hello, Refusal, Welcome
from paxiom.impl.runtime.network.addresses import Certificates, parse
from paxiom.impl.runtime.network.frames import HEADER
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from support.cluster.in_process import free_addresses, issue_certificates
from support.cluster.in_subprocesses import in_a_child
from support.helpers.command import COMMAND, CommandResult, spawn

pytestmark = pytest.mark.thorough

FOUNDERS = "n1", "n2", "n3"
TIMEOUT = 60  # seconds; only a failing test waits this long


class Nodes:
    """Nodes of the key-value store, with their data directories in one folder."""

    def __init__(self, folder: Path) -> None:
        folder.mkdir(exist_ok=True)
        self.folder = folder
        self.tls: Path | None = None  # has a directory of certificates for each node
        self.addresses = dict(zip(FOUNDERS, free_addresses(3), strict=True))
        self.running = dict[str, subprocess.Popen[bytes]]()

    def peers(self, *names: str) -> str:
        return "--peers=" + ",".join(f"{name}={self.addresses[name]}" for name in names)

    def words(self, verb: str, name: str, *options: str) -> list[str]:
        return [
            "cluster",
            verb,
            "kv",
            f"--name={name}",
            f"--data={name}",
            *self.keys(name),
            *options,
        ]

    def keys(self, name: str) -> list[str]:
        return [f"--certificates={self.tls / name}"] if self.tls else []

    def client(self, name: str) -> AsyncClient:
        keys = self.tls / name if self.tls else None
        return connect(KeyValueStore, self.addresses[name], timeout=TIMEOUT, certificates=keys)

    def member(self, *change: str, through: str) -> CommandResult:
        options = f"--endpoints={self.addresses[through]}", f"--timeout={TIMEOUT}"
        return spawn("cluster", "member", *change, *options, *self.keys(through), cwd=self.folder)

    def run(self, verb: str, name: str, *options: str) -> CommandResult:
        return spawn(*self.words(verb, name, *options), cwd=self.folder)

    def start(self, name: str, *options: str) -> None:
        """Start a node, and wait until it listens. Unless it has data or joins, it is a founder."""
        if not (self.folder / name).exists() and not any("--join" in word for word in options):
            assert self.run("init", name, *options).code == 0
        command = [*COMMAND, *self.words("start", name, *options)]
        self.running[name] = subprocess.Popen(command, cwd=self.folder)  # noqa: S603 - ours
        while self.running[name].poll() is None:
            with suppress(OSError), socket.create_connection(parse(self.addresses[name])):
                return
            time.sleep(0.05)
        pytest.fail(f"{name} has exited")

    def start_cluster(self, *names: str) -> None:
        for name in names:
            self.start(name, self.peers(*names))

    def join(self, name: str, *change: str, through: str = "n1") -> None:
        """Start a node, and make it a member."""
        endpoint = self.addresses[through]
        address = self.addresses[name]
        self.start(name, f"--join={endpoint}", f"--listen={address}")
        assert self.member(*change, f"{name}={address}", through=through).code == 0

    def kill(self, *names: str) -> None:
        for name in names:
            self.running[name].kill()
            self.running[name].wait()

    def call(self, operation: Any, at: str = "n1") -> Any:
        with self.client(at) as store:
            return store.call(operation)


@pytest.fixture
def nodes(tmp_path: Path) -> Iterator[Nodes]:
    started = Nodes(tmp_path)
    yield started
    started.kill(*started.running)


# --- addresses ---------------------------------------------------------------------------------


@pytest.mark.slow
def test_threads_forks_and_event_loops_know_the_other_nodes(nodes: Nodes) -> None:
    nodes.start_cluster(*FOUNDERS)
    client = connect(KeyValueStore, nodes.addresses["n1"], timeout=TIMEOUT)

    async def read() -> Any:
        async with client:
            return await client.call(Get("x"))

    with client as store:
        store.call(Put("x", "kept"))
        nodes.kill("n1")

        in_a_child(lambda: store.call(Put("child", "done")))
        assert asyncio.run(read()) == "kept"
        with ThreadPoolExecutor(4) as threads:
            assert [*threads.map(store.call, [Get("child")] * 4)] == ["done"] * 4


@pytest.mark.slow
def test_busy_and_idle_clients_learn_of_members_that_join_later(nodes: Nodes) -> None:
    nodes.start_cluster("n1")
    with (
        connect(KeyValueStore, nodes.addresses["n1"], timeout=TIMEOUT) as busy,
        connect(KeyValueStore, nodes.addresses["n1"], timeout=TIMEOUT) as idle,
    ):
        idle.call(Put("x", "old"))
        for name in ("n2", "n3"):
            busy.call(Get("x"))
            nodes.join(name, "add")
        busy.call(Put("x", "new"))
        nodes.kill("n1")

        assert busy.call(Get("x")) == "new"
        assert idle.call(Get("x")) == "new"


@pytest.mark.slow
def test_a_new_event_loop_avoids_a_removed_node_that_still_runs(nodes: Nodes) -> None:
    nodes.start_cluster("n1")
    client = connect(KeyValueStore, nodes.addresses["n1"], timeout=TIMEOUT)

    async def members() -> set[NodeId]:
        async with client:
            return {*await client.status()}

    with client as store:
        store.call(Put("x", "old"))
        nodes.join("n2", "replace", "n1")
        nodes.join("n3", "add", through="n2")
        store.call(Put("x", "new"))

        assert asyncio.run(members()) == {"n2", "n3"}


@pytest.mark.slow
def test_a_node_at_the_address_of_an_absent_founder_keeps_its_links(nodes: Nodes) -> None:
    for name in ("n1", "n2"):
        nodes.start(name, nodes.peers(*FOUNDERS))
    nodes.addresses["n4"] = nodes.addresses["n3"]
    nodes.join("n4", "replace", "n3")

    async def wait_for_steady_links() -> None:
        """Links that close each other are broken in more than half of the looks."""
        good_looks = 0
        async with asyncio.timeout(TIMEOUT), connect(KeyValueStore, nodes.addresses["n1"]) as store:
            while good_looks < 30:
                await asyncio.sleep(0.1)
                statuses = (await store.status()).values()
                is_good = all(each and not each.problems for each in statuses)
                good_looks = good_looks + 1 if is_good else 0

    asyncio.run(wait_for_steady_links())


@pytest.mark.slow
def test_a_node_cannot_replace_itself_but_can_move(nodes: Nodes) -> None:
    nodes.start_cluster("n1", "n2")
    with nodes.client("n1") as store:
        store.call(Put("x", "kept"))
        nodes.kill("n2")
        (nodes.addresses["n2"],) = free_addresses(1)
        nodes.start("n2", nodes.peers("n1", "n2"))
        nodes.kill("n1")
        nodes.start("n1", nodes.peers("n1", "n2"))
        moved = f"n2={nodes.addresses['n2']}"

        refused = nodes.member("replace", "n2", moved, through="n1")

        assert refused.code == 2
        assert f"paxiom cluster member add {moved}" in " ".join(refused.err.split())
        assert store.call(Get("x")) == "kept"  # so both nodes have kept the cluster's ID


# --- other clusters ----------------------------------------------------------------------------


@pytest.fixture
def others(tmp_path: Path) -> Iterator[Nodes]:
    started = Nodes(tmp_path / "others")
    yield started
    started.kill(*started.running)


@pytest.mark.parametrize("uses_tls", [False, True])
@pytest.mark.parametrize("is_removed", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_no_write_goes_to_another_cluster_at_a_freed_address(
    nodes: Nodes, others: Nodes, tmp_path: Path, *, is_removed: bool, uses_tls: bool
) -> None:
    """The other cluster has the same service, the name of the node, and the same authority."""
    if uses_tls:
        nodes.tls = others.tls = tmp_path / "tls"
        issue_certificates(nodes.tls, "n1", "n2")
    nodes.start_cluster("n1", "n2")
    client = nodes.client("n2")

    async def write(value: str) -> None:
        async with client:
            await client.call(Put("x", value))

    with client as store:
        store.call(Put("x", "kept"))
        if is_removed:
            assert nodes.member("remove", "n2", through="n1").code == 0
        nodes.kill("n1", "n2")
        others.addresses["n2"] = nodes.addresses["n2"]
        others.start_cluster("n2")
        assert others.call(Get("x"), at="n2") is None

        def is_refused(action: Callable[[], object]) -> None:
            with pytest.raises((ConnectionError, UnknownOutcome)):
                action()

        client.timeout = 1
        asyncio.run(until_another_cluster_is_seen(client, others.addresses["n2"]))
        is_refused(lambda: asyncio.run(write("lost")))
        in_a_child(lambda: is_refused(lambda: store.call(Put("x", "lost"))))
        is_refused(lambda: store.call(Put("y", "may take effect later")))

        client.timeout = TIMEOUT
        nodes.start("n1", nodes.peers("n1", "n2"))
        if is_removed:
            assert store.call(Get("x")) == "kept"
        assert [others.call(Get(key), at="n2") for key in "xy"] == [None, None]


async def until_another_cluster_is_seen(client: AsyncClient, address: str) -> None:
    async with asyncio.timeout(TIMEOUT), client:
        while "belongs to another cluster" not in str(await client.status_at(address)):  # noqa: ASYNC110 - polls a process
            await asyncio.sleep(0.05)


# --- certificates ------------------------------------------------------------------------------


def authority(parent: trustme.CA | None, path_length: int) -> trustme.CA:
    """All these authorities have the same subject."""
    return trustme.CA(parent, path_length, organization_name="ca", organization_unit_name="ca")


def issue(directory: Path, name: str, signer: trustme.CA, root: trustme.CA) -> Path:
    directory.mkdir()
    issued = signer.issue_cert(name, common_name=name)
    root.cert_pem.write_to_path(directory / "ca.pem")
    (directory / "cert.pem").write_bytes(b"".join(pem.bytes() for pem in issued.cert_chain_pems))
    issued.private_key_pem.write_to_path(directory / "key.pem")
    return directory


def greet(
    address: str, context: ssl.SSLContext, hello: Hello, session: ssl.SSLSession | None = None
) -> tuple[Greeting, ssl.SSLSession | None]:
    """Return a node's answer to a Hello, and the TLS session."""
    codec = codec_of_clients()
    payload = codec.encode(hello)
    with (
        socket.create_connection(parse(address), TIMEOUT) as plain,
        context.wrap_socket(plain, session=session) as line,
        line.makefile("rb") as reader,
    ):
        line.sendall(HEADER.pack(len(payload), zlib.crc32(payload)) + payload)
        length, _ = HEADER.unpack(reader.read(HEADER.size))
        return codec.decoder(Greeting)(reader.read(length)), line.session


def test_no_certificate_that_a_client_signs_counts_as_a_nodes(nodes: Nodes, tmp_path: Path) -> None:
    root = authority(None, 9)
    alice = root.create_child_ca()
    twin = authority(alice, 5)
    real = issue(tmp_path / "real", "n1", root, root)
    forged = issue(tmp_path / "forged", "n1", twin, root)
    nodes.start("n1", nodes.peers("n1"), f"--certificates={real}")
    nodes.start("n2", nodes.peers("n2"), f"--certificates={forged}")

    async def run() -> None:
        async with connect(KeyValueStore, nodes.addresses["n1"], certificates=forged) as store:
            with pytest.raises(RefusedError, match="needs the certificate of a node"):
                await store.change(ConfChange(learners=frozenset({NodeId("alice")})))
        async with connect(KeyValueStore, nodes.addresses["n2"], certificates=real) as store:
            with pytest.raises(ConnectionError, match="issued by a CA that is not in"):
                await store.status()

    asyncio.run(run())
    as_a_peer = Hello(node=NodeId("n1"))
    answer, _ = greet(nodes.addresses["n1"], Certificates(forged).client_context, as_a_peer)
    assert isinstance(answer, Refusal)
    assert "issued by a CA that is not in" in answer.reason


def test_a_resumed_session_is_refused(nodes: Nodes, tmp_path: Path) -> None:
    issue_certificates(tmp_path / "tls", "n1")
    nodes.start("n1", nodes.peers("n1"), "--certificates=tls/n1")
    context = Certificates(tmp_path / "tls/n1").client_context

    first, session = greet(nodes.addresses["n1"], context, Hello())
    second, _ = greet(nodes.addresses["n1"], context, Hello(), session)

    assert isinstance(first, Welcome)
    assert isinstance(second, Refusal)
    assert "chain cannot be read" in second.reason


# --- recoveries --------------------------------------------------------------------------------


@pytest.mark.slow
def test_a_backup_becomes_a_new_cluster_without_later_writes(nodes: Nodes, tmp_path: Path) -> None:
    nodes.start_cluster("n1", "n2")  # of two nodes, each stores every acknowledged write
    nodes.call(Put("x", "in the backup"))
    nodes.kill("n1")
    shutil.copytree(tmp_path / "n1", tmp_path / "backup")
    nodes.start("n1", nodes.peers("n1", "n2"))
    nodes.call(Put("x", "lost"))
    nodes.kill("n1", "n2")
    shutil.rmtree(tmp_path / "n1")

    shutil.copytree(tmp_path / "backup", tmp_path / "n1")
    assert nodes.run("recover", "n1", f"--listen={nodes.addresses['n1']}").code == 0
    nodes.start_cluster("n1")

    assert nodes.call(Get("x")) == "in the backup"


@pytest.mark.slow
def test_a_backup_at_a_new_address_keeps_its_id_and_accepts_nodes(
    nodes: Nodes, others: Nodes
) -> None:
    nodes.start_cluster("n1")
    nodes.join("n2", "add")
    with nodes.client("n1") as store:
        store.call(Put("x", "kept"))
        nodes.running["n2"].terminate()  # it leaves a snapshot, which has its old address
        nodes.running["n2"].wait()
        nodes.kill("n1")
        others.addresses["n1"] = nodes.addresses["n1"]
        others.start_cluster("n1")  # recover must not take it for a survivor
        nodes.addresses["n3"] = nodes.addresses["n2"]  # which the client knows
        (nodes.addresses["n2"],) = free_addresses(1)

        assert nodes.run("recover", "n2", f"--listen={nodes.addresses['n2']}").code == 0
        nodes.start_cluster("n2")
        nodes.join("n3", "add", through="n2")

        assert store.call(Get("x")) == "kept"


@pytest.mark.slow
def test_recover_refuses_a_shorter_log_than_that_of_a_restarted_node(nodes: Nodes) -> None:
    """A node that restarts without a quorum has applied nothing."""
    names = (*FOUNDERS, "n4")
    (nodes.addresses["n4"],) = free_addresses(1)
    nodes.start_cluster(*names)
    nodes.call(Put("x", "old"), at="n4")
    nodes.kill("n4")
    nodes.call(Put("x", "only on the others"))  # three of four must store it
    nodes.kill(*FOUNDERS)
    nodes.start("n1", nodes.peers(*names))

    refused = nodes.run("recover", "n4", nodes.peers(*names))

    assert refused.code == 2
    assert "Recover from n1 instead" in " ".join(refused.err.split())
    nodes.kill("n1")
    nodes.start("n4", nodes.peers(*names))
    assert nodes.run("recover", "n1", nodes.peers(*names)).code == 0
    nodes.start_cluster("n1")
    assert nodes.call(Get("x")) == "only on the others"


@pytest.mark.slow
def test_journals_that_end_in_zeros_can_be_truncated(nodes: Nodes, tmp_path: Path) -> None:
    names = "n1", "n2"
    nodes.start_cluster(*names)
    nodes.call(Put("x", "kept"))
    nodes.kill(*names)

    for name in names:
        journal = tmp_path / name / "journal"
        journal.write_bytes(journal.read_bytes() + bytes(4096))
        refused = nodes.run("start", name, nodes.peers(*names))
        message = " ".join(refused.err.split())
        assert refused.code == 2
        assert "If every journal is damaged" in message
        (position,) = re.findall(r"at byte (\d+)", message)
        os.truncate(journal, int(position))
    nodes.start_cluster(*names)

    assert nodes.call(Get("x")) == "kept"

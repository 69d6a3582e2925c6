"""An unhealthy node says why, in its status and in its log; a healthy one says nothing."""

import asyncio
import logging
import os
import shutil
from contextvars import ContextVar
from dataclasses import replace
from errno import ENOSPC
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import trustme
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.requests import ConfChange
from paxiom.impl.runtime import digests
from paxiom.impl.runtime import node as node_module
from paxiom.impl.runtime.client import connect
from paxiom.impl.runtime.digests import Digest, DivergedError
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.disk.disk import FileDisk
from paxiom.impl.runtime.network.addresses import Certificates
from paxiom.impl.runtime.node import Node
from paxiom.impl.services.kv import KeyValueStore, Put
from support.cluster.in_process import (
    configs,
    issue_certificates,
    new_node,
    running,
    until,
    with_short_timeouts,
)

N1, N2, N3 = NODES = node_ids(3)
FLAW = ContextVar("flaw", default="")


def about(name: NodeId, node: Node) -> str:
    """Return what ``node`` reports about ``name``."""
    return "\n".join(each.text for each in node.status().problems if each.node == name)


def test_a_node_without_peers_says_what_is_missing(tmp_path: Path) -> None:
    first, second, _ = configs(tmp_path)
    where = replace(first, peers={N1: first.listen, N2: second.listen})

    async def run() -> None:
        async with running(with_short_timeouts(NODES), where) as (node,):
            await until(lambda: "no answer yet" not in about(N2, node))
            assert about(N1, node) == "n1 knows of no leader"
            assert about(N2, node).startswith(f"n1 cannot reach n2 at {second.listen}: Connect")
            assert about(N3, node) == "n1 has no address for n3: give it with --peers"

    asyncio.run(run())


def test_a_divergence_is_a_problem(tmp_path: Path) -> None:
    async def run() -> None:
        async with running(with_short_timeouts(NODES), configs(tmp_path)[0]) as (node,):
            node.servers[0].digests.compare(N1, Digest(64, 1))
            node.servers[0].digests.compare(N2, Digest(64, 2))
            assert "n1: after entry 64 it has diverged from n2" in about(N1, node)

    asyncio.run(run())


class Adder:
    """Adds numbers, and gives a wrong state or a wrong response if it has such a ``FLAW``."""

    initial = 0

    def apply(self, total: int, number: int) -> tuple[int, int]:
        flaw = FLAW.get()
        return total + number + (flaw == "state"), total + (flaw == "response")


@pytest.mark.parametrize("flaw", ["state", "response"])
def test_an_outvoted_replica_stays_stopped_and_shows_in_the_status(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, flaw: str
) -> None:
    monkeypatch.setattr(digests, "PERIOD", 4)
    first, second, third = configs(tmp_path)
    cluster = with_short_timeouts(NODES, Adder())
    advice = "Use `paxiom cluster member` to replace the node"

    async def run_flawed() -> None:
        FLAW.set(flaw)  # for this task, and for the callbacks that it schedules
        await new_node(cluster, third).run()

    async def run() -> None:
        async with (
            running(cluster, first, second) as healthy,
            connect(Adder, first.listen, timeout=60) as adder,
        ):
            flawed = asyncio.create_task(run_flawed())
            await until(lambda: not any(node.status().problems for node in healthy))
            async with asyncio.timeout(60):
                while not flawed.done():
                    await adder.call(1)
            with pytest.raises(DivergedError, match=advice):
                await flawed
            await until(lambda: any("n3 has diverged" in about(N3, node) for node in healthy))
            assert any(advice in about(N3, node) for node in healthy)

        for upgrade in False, True:
            with pytest.raises(RefusedError, match=f"n3 may not run again: .*diverged.*{advice}"):
                new_node(cluster, third, upgrade=upgrade)
        async with running(cluster, first, second):
            pass

    asyncio.run(run())


def test_a_full_disk_is_a_problem_until_there_is_space(tmp_path: Path) -> None:
    """Small writes still fit, so the node goes on."""
    (where,), append = configs(tmp_path, 1), FileDisk.append_now

    def append_if_small(disk: FileDisk, content: bytes) -> None:
        if len(content) > 5_000:
            raise OSError(ENOSPC, os.strerror(ENOSPC))
        append(disk, content)

    async def run() -> None:
        async with (
            running(with_short_timeouts(), where) as (node,),
            connect(KeyValueStore, where.listen, timeout=60) as store,
        ):
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr(FileDisk, "append_now", append_if_small)
                patch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=5_000))
                await store.call(Put("x", "1"))
                assert "full" not in about(N1, node)
                write = asyncio.create_task(store.call(Put("x", "v" * 10_000)))
                await until(lambda: f"full disk: free space in {where.data}" in about(N1, node))
            await write
            await until(lambda: not node.status().problems)

    asyncio.run(run())


@pytest.mark.thorough
def test_a_certificate_for_servers_only_is_a_problem(tmp_path: Path) -> None:
    authority, members = trustme.CA(), configs(tmp_path, 2)
    for name in (N1, N2):
        (own := tmp_path / "tls" / name).mkdir(parents=True)
        issued = authority.issue_cert(name, common_name=name)
        authority.cert_pem.write_to_path(own / "ca.pem")
        issued.cert_chain_pems[0].write_to_path(own / "cert.pem")
        issued.private_key_pem.write_to_path(own / "key.pem")
    own = tmp_path / "tls" / N2
    old = x509.load_pem_x509_certificate((own / "cert.pem").read_bytes())
    builder = x509.CertificateBuilder(
        old.issuer,
        old.subject,
        old.public_key(),
        1,
        old.not_valid_before_utc,
        old.not_valid_after_utc,
    ).add_extension(x509.ExtendedKeyUsage([x509.OID_SERVER_AUTH]), critical=False)
    key: Any = serialization.load_pem_private_key(authority.private_key_pem.bytes(), None)
    new = builder.sign(key, hashes.SHA256())
    (own / "cert.pem").write_bytes(new.public_bytes(serialization.Encoding.PEM))
    members = [
        replace(each, certificates=Certificates(tmp_path / "tls" / each.node)) for each in members
    ]

    async def run() -> None:
        async with running(with_short_timeouts((N1, N2)), *members) as (one, _):
            await until(lambda: "certificate purpose" in about(N2, one))

    asyncio.run(run())


@pytest.mark.thorough
def test_an_outsider_is_logged_once_and_is_no_problem(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    issue_certificates(tls := tmp_path / "tls", N1, N2)
    issue_certificates(tmp_path / "other", N2)
    shutil.copy(tls / N1 / "ca.pem", outsider := tmp_path / "other" / N2)
    members = [
        replace(each, certificates=Certificates(tls / each.node)) for each in configs(tmp_path, 2)
    ]

    async def run() -> None:
        async with running(with_short_timeouts((N1, N2)), *members) as (one, _):
            for _attempt in range(3):
                async with connect(
                    KeyValueStore, members[0].listen, certificates=outsider
                ) as client:
                    with pytest.raises(ConnectionError):
                        await client.welcome()
            await until(lambda: "rejected the certificate" in caplog.text)
            await until(lambda: not one.status().problems)

    asyncio.run(run())
    assert caplog.text.count("rejected the certificate") == 1


def test_problems_are_logged_when_they_change(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(node_module, "LOG_INTERVAL", 0.001)
    caplog.set_level(logging.INFO, "paxiom")
    (first, second), cluster = configs(tmp_path, 2), with_short_timeouts((N1, N2))
    problem = "n1 knows of no leader"

    async def run() -> None:
        async with running(cluster, first):
            await until(lambda: problem in caplog.messages)
            await asyncio.sleep(0.02)
            assert caplog.messages.count(problem) == 1
            async with running(cluster, second):
                await until(lambda: f"no longer: {problem}" in caplog.messages)

    asyncio.run(run())


def test_a_learner_is_a_problem_until_it_is_removed(tmp_path: Path) -> None:
    first, second = configs(tmp_path, 2)
    alone = replace(first, peers={N1: first.listen})
    cluster = with_short_timeouts((N1,))
    new = frozenset({N2})

    async def run() -> None:
        async with (
            running(cluster, alone) as (leader,),
            connect(KeyValueStore, first.listen, timeout=60) as client,
        ):
            await client.change(ConfChange(learners=new, addresses=((N2, second.listen),)), 0)
            assert "n2 is a learner, and has no vote" in about(N2, leader)
            await client.change(ConfChange(remove=new), 0)
            assert not leader.status().problems

    asyncio.run(run())

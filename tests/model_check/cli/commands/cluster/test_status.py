"""paxiom cluster status names every member that is rejected, until the cause is removed."""

import asyncio
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from paxiom.impl.names import node_ids
from paxiom.impl.runtime import node as node_module
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.messages import VERSION
from paxiom.impl.runtime.network.addresses import Certificates
from paxiom.impl.runtime.node import NodeConfig
from paxiom.impl.services.kv import KeyValueStore
from support.cluster.in_process import (
    configs,
    issue_certificates,
    running,
    until,
    with_short_timeouts,
)
from support.helpers.command import CommandResult, Run

N1, N2, N3 = NODES = node_ids(3)

Setup = tuple[Cluster, NodeConfig]
Mistake = Callable[[Cluster, NodeConfig, pytest.MonkeyPatch], Setup]  # in the start of n3


class Changed(KeyValueStore):
    """Another version of the service."""


def an_empty_directory(cluster: Cluster, config: NodeConfig, _: object) -> Setup:
    return cluster, replace(config, data=config.data.with_name("empty"))


def other_code(cluster: Cluster, config: NodeConfig, _: object) -> Setup:
    return an_empty_directory(replace(cluster, service=Changed()), config, _)


def other_constants(cluster: Cluster, config: NodeConfig, _: object) -> Setup:
    return an_empty_directory(replace(cluster, constants={"LIMIT": "other"}), config, _)


def another_cluster(cluster: Cluster, config: NodeConfig, _: object) -> Setup:
    return an_empty_directory(replace(cluster, name="other"), config, _)


def more_groups(cluster: Cluster, config: NodeConfig, _: object) -> Setup:
    return an_empty_directory(replace(cluster, groups=2), config, _)


def another_wire_format(cluster: Cluster, config: NodeConfig, patch: pytest.MonkeyPatch) -> Setup:
    patch.setattr(node_module, "VERSION", VERSION + 1)
    return cluster, config


def a_wrong_certificate(cluster: Cluster, config: NodeConfig, _: object) -> Setup:
    return cluster, replace(config, certificates=Certificates(config.data.parent / "tls/alice"))


def its_own_address_for_a_peer(cluster: Cluster, config: NodeConfig, _: object) -> Setup:
    return cluster, replace(config, peers={**config.peers, N2: config.listen})


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("mistake", "reason", "remedy"),
    [
        (other_code, "n3 runs another version of test", "--upgrade"),
        (other_constants, "n3 runs another version of test", "lists its constants"),
        (another_cluster, "n3 belongs to another cluster", "the same service and options"),
        (more_groups, "n1 has no group 1", "the same --groups"),
        (another_wire_format, f"and n3 version {VERSION + 1}", "the same version of paxiom"),
        (a_wrong_certificate, "the certificate is for alice, not for n3", "give n3 a certificate"),
        (its_own_address_for_a_peer, "n3 has no peer called n3", "correct --peers"),
    ],
)
def test_status_fails_while_a_member_is_rejected(
    paxiom: Run, tmp_path: Path, mistake: Mistake, reason: str, remedy: str
) -> None:
    cluster, members = with_short_timeouts(NODES), configs(tmp_path)
    options = ["--endpoints", members[2 if mistake is more_groups else 0].listen]
    if mistake is a_wrong_certificate:
        issue_certificates(tls := tmp_path / "tls", *NODES, "alice")
        members = [replace(each, certificates=Certificates(tls / each.node)) for each in members]
        options += ["--certificates", str(tls / N1)]

    async def status(is_expected: Callable[[CommandResult], bool]) -> CommandResult:
        async with asyncio.timeout(60):
            while True:
                ran = await asyncio.to_thread(paxiom, "cluster", "status", *options)
                if is_expected(ran):
                    return ran

    async def run() -> None:
        async with running(cluster, *members[:2]) as peers:
            # On an empty directory, a node that its peers have known would stop for lost data.
            if mistake not in (other_code, other_constants, another_cluster, more_groups):
                async with running(cluster, members[2]):
                    await until(lambda: all(N3 in each.directory.identity.known for each in peers))
            with pytest.MonkeyPatch.context() as patch:
                async with running(*mistake(cluster, members[2], patch)):
                    ran = await status(lambda ran: reason in " ".join(ran.out.split()))
            assert ran.code == 1
            assert remedy in " ".join(ran.out.split())
            async with running(cluster, members[2]):
                await status(lambda ran: ran.code == 0)

    asyncio.run(run())


def test_a_rejection_ends_when_the_peer_admits_the_same_link(tmp_path: Path) -> None:
    first, second = configs(tmp_path, 2)

    async def run() -> None:
        async with running(with_short_timeouts((N1, N2)), first, second) as (one, other):
            other.gateway.nodes = {}
            other.gateway.close()
            await until(lambda: "n2 has no peer called n1" in str(one.status().problems))
            other.gateway.nodes = other.addresses
            await until(lambda: not one.status().problems)

    asyncio.run(run())

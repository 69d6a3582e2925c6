"""Upgrades, stale backups and forced new clusters never lose data silently (real I/O)."""

import asyncio
import json
import shutil
import sys
from dataclasses import make_dataclass, replace
from datetime import timedelta
from decimal import Decimal
from enum import Enum
from logging import getLogger
from pathlib import Path
from typing import Any

import pytest

from paxiom.impl.names import node_ids
from paxiom.impl.runtime.client import connect
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.force_new_cluster import force_new_cluster
from paxiom.impl.runtime.digests import DivergedError
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.network.addresses import parse
from paxiom.impl.runtime.node import Node, NodeConfig
from paxiom.impl.runtime.peers import RolledBackError
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from paxiom.model_check.targets.load import import_file
from support.cluster.in_process import (
    configs,
    new_node,
    running,
    state_of,
    until,
    with_short_timeouts,
)

N1, N2, N3 = NODES = node_ids(3)

BANK = '''
from dataclasses import dataclass

@dataclass(frozen=True)
class Account:
    cents: int = 0
    deposits: int = 0

class Bank:
    """Takes any deposit."""
    initial = Account()

    def apply(self, state: Account, cents: int) -> tuple[Account, int]:
        from bank_limits import LIMIT
        if cents <= LIMIT:
            state = Account(state.cents + cents, state.deposits + 1)
        return state, state.cents
'''


class Versions:
    """Writes versions of a service into a directory, and imports them."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def __call__(self, old: str = "", new: str = "", limit: int = 10**6, nodes: int = 1) -> Cluster:
        sys.modules.pop("bank_limits", None)
        (self.directory / "bank_limits.py").write_text(f"LIMIT = {limit}")
        (self.directory / "bank.py").write_text(BANK.replace(old, new))
        made = with_short_timeouts(node_ids(nodes), import_file(self.directory / "bank.py").Bank())
        assert made.code
        return made


@pytest.fixture
def version(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Versions:
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    return Versions(tmp_path)


def deposit(cluster: Cluster, where: list[NodeConfig], cents: int, *, upgrade: bool = False) -> Any:
    """Start the nodes, deposit, wait until all have applied that, and stop them cleanly."""

    async def run() -> Any:
        async with (
            running(cluster, *where, upgrade=upgrade) as nodes,
            connect(cluster.service, *(each.listen for each in where), timeout=60) as bank,
        ):
            balance = await bank.call(cents)
            await until(lambda: len({state_of(each) for each in nodes}) == 1)
            return balance

    return asyncio.run(run())


def files(directory: Path) -> dict[str, bytes]:
    return {each.name: each.read_bytes() for each in directory.iterdir()}


# --- upgrades -------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "change",
    [{"old": "<=", "new": "<"}, {"limit": 1_000}, {"old": "= Account()", "new": "= Account(5)"}],
    ids=["apply", "imported module", "initial state"],
)
def test_changed_code_is_rejected(version: Versions, tmp_path: Path, change: Any) -> None:
    where = configs(tmp_path, 1)
    deposit(version(), where, 5_000)
    before = files(where[0].data)
    with pytest.raises(RefusedError, match="start the new code with --upgrade"):
        deposit(version(**change), where, 1)
    assert files(where[0].data) == before


def test_configuration_counts_as_a_change_but_comments_and_docstrings_do_not(
    version: Versions,
) -> None:
    first = version()
    assert version('"""Takes any deposit."""', '"""Other words."""  # remark\n').code == first.code
    vars(first.service)["limits"] = {"day": [1, 2]}
    assert replace(first).code != first.code


@pytest.mark.parametrize(
    "setting",
    [
        make_dataclass("Limits", ["cents"]),
        Enum("Plan", "FREE PAID"),
        Decimal,
        timedelta,
        lambda n: {"log": getLogger(f"bank{n}"), "limit": n},
    ],
)
def test_configuration_counts_though_no_type_hint_names_it(version: Versions, setting: Any) -> None:
    made, codes = version(), []
    for value in (1, 1, 2):
        vars(made.service)["setting"] = setting(value)
        codes.append(replace(made).code)
    assert codes[0] == codes[1] != codes[2]


@pytest.mark.thorough
def test_an_upgrade_replays_nothing_even_for_a_node_that_was_behind(
    version: Versions, tmp_path: Path
) -> None:
    where, old = configs(tmp_path), version(nodes=3)
    deposit(old, where, 1)
    deposit(old, where[:2], 5_000)
    new = version("deposits: int = 0", "deposits: int = 0\n    note: str = ''", 1_000, 3)
    assert deposit(new, where, 2_000, upgrade=True) == 5_001
    assert deposit(new, where[1:], 9) == 5_010


def test_an_upgrade_is_rejected_after_a_crash(version: Versions, tmp_path: Path) -> None:
    (where,), old = configs(tmp_path, 1), version()

    async def crash() -> None:
        async with running(old, where), connect(old.service, where.listen) as bank:
            await bank.call(5_000)
            shutil.copytree(where.data, tmp_path / "crashed")

    asyncio.run(crash())
    crashed = [replace(where, data=tmp_path / "crashed")]
    with pytest.raises(RefusedError, match="has operations that are not in its snapshot"):
        deposit(version(limit=1_000), crashed, 1, upgrade=True)
    assert deposit(version(), crashed, 1) == 5_001
    assert deposit(version(limit=1_000), crashed, 1, upgrade=True) == 5_002


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        ("cents: int = 0\n    deposits", "deposits: int = 0\n    cents", "only append fields"),
        ("Account", "Ledger", "cannot decode"),
    ],
)
def test_an_upgrade_that_would_misread_the_snapshot_is_rejected(
    version: Versions, tmp_path: Path, old: str, new: str, reason: str
) -> None:
    where = configs(tmp_path, 1)
    deposit(version(), where, 5_000)
    with pytest.raises(RefusedError, match=reason):
        deposit(version(old, new), where, 1, upgrade=True)
    assert deposit(version(), where, 1) == 5_001


def test_a_directory_of_an_older_format_is_left_untouched(
    version: Versions, tmp_path: Path
) -> None:
    (where,) = configs(tmp_path, 1)
    where.data.mkdir()
    (where.data / "owner.json").write_text(json.dumps({"cluster": "c", "node": "n1", "mark": "m"}))
    before = files(where.data)
    with pytest.raises(RefusedError, match="has format 1"):
        deposit(version(), [where], 1)
    assert files(where.data) == before


# --- old copies -----------------------------------------------------------------------------------


def test_a_node_restored_from_a_stale_backup_stops_and_shows_in_the_status(tmp_path: Path) -> None:
    (first, second, _), cluster = configs(tmp_path), with_short_timeouts(NODES)

    async def run() -> None:
        async with running(cluster, first) as (peer,):
            async with (
                running(cluster, second),
                connect(KeyValueStore, first.listen, timeout=60) as store,
            ):
                await store.call(Put("x", "old"))
                shutil.copytree(second.data, tmp_path / "backup")
                await store.call(Put("x", "new"))
            shutil.copytree(tmp_path / "backup", second.data, dirs_exist_ok=True)
            with pytest.raises(RolledBackError, match="missing records that n1 saw it sync"):
                await asyncio.wait_for(Node(cluster, second).run(), 60)
            (reason,) = (each.text for each in peer.status().problems if each.node == N2)
            assert reason.startswith("n2 has lost data")
            assert "`paxiom cluster member`" in reason
        with pytest.raises(RefusedError, match="n2 has lost data"):
            Node(cluster, second)

    asyncio.run(run())


# --- forcing a new cluster ------------------------------------------------------------------------


async def force(config: NodeConfig) -> list[str]:
    """Force a new cluster, with no address but the node's own, and return who was asked."""
    asked: list[str] = []
    alone = replace(config, peers={config.node: config.listen})
    await force_new_cluster(
        with_short_timeouts(NODES), with_short_timeouts([config.node]), alone, asked.append
    )
    return asked


@pytest.mark.thorough
def test_a_new_cluster_is_forced_only_without_a_live_majority(tmp_path: Path) -> None:
    (first, second, third), cluster = configs(tmp_path), with_short_timeouts(NODES)

    async def run() -> None:
        async with running(cluster, first):
            async with (
                running(cluster, third),
                connect(KeyValueStore, first.listen, timeout=60) as store,
            ):
                await store.call(Put("x", "1"))
            async with running(cluster, second):
                with pytest.raises(RefusedError, match="n1 and n2 respond"):
                    await force(third)
            with pytest.raises(RefusedError):  # n1 is a majority with n3 itself
                await force(third)
        async with await asyncio.start_server(
            lambda _, writer: writer.close(), *parse(first.listen)
        ):
            with pytest.raises(RefusedError, match="n1 may be running"):
                await force(third)
        assert await force(third) == [
            f"n1 at {first.listen} is down",
            f"n2 at {second.listen} is down",
        ]
        async with (
            running(with_short_timeouts([N3]), third),
            connect(KeyValueStore, third.listen) as store,
        ):
            assert await store.call(Get("x")) == "1"
            with pytest.raises(RefusedError, match="n3 respond"):
                await force(first)

    asyncio.run(run())


def test_a_new_cluster_is_rejected_if_an_address_is_unknown(tmp_path: Path) -> None:
    first, *_ = configs(tmp_path)

    async def run() -> None:
        async with running(with_short_timeouts(NODES), replace(first, peers={N1: first.listen})):
            pass
        with pytest.raises(RefusedError, match="the address of n2 is unknown"):
            await force(first)

    asyncio.run(run())


@pytest.mark.thorough
def test_one_of_the_replicas_that_have_all_diverged_can_be_upgraded(
    version: Versions, tmp_path: Path
) -> None:
    """These are the steps of docs/cluster/operations.md."""
    where = configs(tmp_path)
    noisy = "state.deposits + 1)", "__import__('time').time_ns())"
    old = version(*noisy, nodes=3)

    async def keep_depositing() -> None:
        async with connect(old.service, *(config.listen for config in where), timeout=60) as bank:
            while True:
                await bank.call(1)

    async def first_to_stop() -> NodeConfig:
        nodes = {asyncio.create_task(new_node(old, config).run()): config for config in where}
        client = asyncio.create_task(keep_depositing())
        (stopped, *_), _ = await asyncio.wait(nodes, return_when=asyncio.FIRST_COMPLETED)
        for task in (client, *nodes):
            task.cancel()
        await asyncio.gather(client, *nodes, return_exceptions=True)
        assert isinstance(stopped.exception(), DivergedError)
        return nodes[stopped]

    diverged = asyncio.run(first_to_stop())
    alone = replace(diverged, peers={diverged.node: diverged.listen})

    def single(old: str = "", new: str = "") -> Cluster:
        return with_short_timeouts([diverged.node], version(old, new).service)

    asyncio.run(force_new_cluster(old, single(*noisy), diverged, print))
    balance = deposit(single(*noisy), [alone], 0)

    assert balance > 0
    assert deposit(single(), [alone], 5, upgrade=True) == balance + 5

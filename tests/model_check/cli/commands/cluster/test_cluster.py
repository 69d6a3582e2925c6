"""Running a service: paxiom cluster start, call and status."""

import asyncio
import json
import os
import re
import signal
from contextlib import ExitStack
from dataclasses import dataclass, fields
from enum import Enum
from pathlib import Path
from typing import Any

import pytest
from frozendict import frozendict

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.runtime.client import connect
from paxiom.impl.runtime.messages import Status
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from paxiom.model_check.cli.commands.cluster.status import lines
from support.cluster.in_process import config, free_addresses, with_short_timeouts
from support.cluster.in_process import running as running_nodes
from support.cluster.in_subprocesses import cluster, init, port_of_three, retry_until_up
from support.helpers.command import CommandResult, Run, refused, spawn

COUNTER = """
from dataclasses import dataclass


@dataclass(frozen=True)
class Add:
    amount: int = 0


class Counter:
    initial = 0

    def apply(self, state: int, operation: Add) -> tuple[int, int]:
        total = state + operation.amount
        return total, total


class Mutable:
    initial = []

    def apply(self, state: list, operation: int):
        return state, None


class Fails:
    def __init__(self):
        raise ValueError("no")
    apply = None


nothing = 7
"""


@pytest.mark.parametrize(
    ("args", "message"),
    [
        (
            "locks",
            (
                "there is no built-in "
                "service 'locks' (did you mean lock?); the built-in services are kv, lock. "
            ),
        ),
        ("no.py:Counter", "cannot read no.py: No such file or directory"),
        ("counter.py", "specify a service in counter.py, as in counter.py:NAME; its services are"),
        (
            "counter.py:Count",
            "specify a service in counter.py, as in counter.py:NAME; its services a",
        ),
        ("counter.py:nothing", "counter.py:nothing is a value of type int, not a service: a class"),
        ("counter.py:Fails", "cannot instantiate counter.py:Fails: line 27: ValueError: no"),
        ("counter.py:Mutable --name n1 --listen 127.0.0.1:1", "list cannot be sent or stored; use"),
        (
            "lock --groups 2",
            "lock has no method key(operation), so its operations may need all of t",
        ),
        ("kv --protocol vr", "vr can stall after a restart or a partition, so it runs only in"),
        ("kv --protocol multi-paxos --name n1 --listen 127.0.0.1:1", "multi-paxos can stall"),
        ("kv --protocol paxos", "there is no protocol 'paxos'; use --protocol raft or raft-leases"),
        (
            "kv --mutant AlwaysTruncate",
            "a cluster of raft has no mutant 'AlwaysTruncate' (did you mean AlwaysTruncates?)",
        ),
        ("kv --mutant VotesDespitePromise", "a cluster of raft has no mutant"),
        ("kv --mutant StaysCandidate", "several mutants are called StaysCandidate: write raft."),
        (
            "kv --listen 127.0.0.1:1",
            "options such as --listen apply to a single node: add --nam",
        ),
        ("kv --name n1", "--peers has no address for n1; add n1=HOST:PORT"),
        ("kv --name n1 --peers n1", "invalid entry 'n1' in --peers; expected NAME=HOST:PORT"),
        (
            "kv --name n1 --peers n1=here",
            "'here' is not an address: write HOST:PORT, such as 127.0.0.",
        ),
        (
            "kv --name n1 --listen 0.0.0.0:1",
            "other machines can reach 0.0.0.0:1, and without TLS",
        ),
        (
            "kv --name n1 --listen locahost:1",
            (
                "other machines can reach locahost:1, and without TLS a node cannot tell who is "
                "there: listen on 127.0.0.1, or"
            ),
        ),
        (
            "kv --name n1 --listen 127.0.0.1:1 --metrics 0.0.0.0:2",
            "other machines can reach 0.0.0.0:2: give --metrics an address on 127.0.0.1, or",
        ),
        ("kv --name n1 --listen a:1 --certificates .", ". must have ca.pem, cert.pem, key.pem: "),
        ("kv --name n1 --listen 127.0.0.1:1 --metrics :::1", "':::1' is not an address"),
    ],
)
def test_an_invalid_cluster_is_rejected(paxiom: Run, args: str, message: str) -> None:
    Path("counter.py").write_text(COUNTER)
    ran = paxiom("cluster", "start", *args.split())
    assert refused(ran).startswith(f"error: {message}")


def test_a_call_to_an_unreachable_endpoint_is_reported(paxiom: Run) -> None:
    (address,) = free_addresses(1)
    for args in (("call", "Get('x')"), ("status",)):
        ran = paxiom("cluster", *args, "--endpoints", address)
        assert refused(ran).startswith(f"error: no node responds at {address}: Connect call failed")


@pytest.mark.slow
def test_a_user_defined_service(tmp_path: Path) -> None:
    """Three processes; the data survives a restart, but a mutant cluster rejects it."""
    (tmp_path / "counter.py").write_text(COUNTER)
    port = port_of_three()
    args = "counter.py:Counter", "--port", str(port)

    def paxiom(*args: str) -> CommandResult:
        return spawn(*args, "--endpoints", f"127.0.0.1:{port + 1}", cwd=tmp_path)

    init(tmp_path, *args)
    with cluster(tmp_path, *args) as running:
        first = retry_until_up(lambda: paxiom("cluster", "call", "Add(5)"))
        assert first.out == "5\n"
        assert paxiom("cluster", "call", "Add(amount=2)").out == "7\n"
        assert "expected one of Add(amount)" in refused(paxiom("cluster", "call", "Sub(1)"))
        assert "Give every field" in refused(paxiom("cluster", "call", "Add()"))
        (nodes,) = json.loads(paxiom("cluster", "status", "--json").out)
        assert set(nodes) == {"n1", "n2", "n3"}
        assert len({each["leader"] for each in nodes.values()}) == 1
    assert running.returncode == 0

    with cluster(tmp_path, *args):
        assert retry_until_up(lambda: paxiom("cluster", "call", "Add(0)")).out == "7\n"

    with cluster(tmp_path, *args, "--mutant", "CommitsOldTerms") as running:
        _, told = running.communicate()
        assert running.returncode == 2
        assert re.search("Counter-data/n. has the data of another cluster: counter.py:Count", told)


@pytest.mark.slow
def test_a_sharded_service(tmp_path: Path) -> None:
    """Each group has its own leader, and a membership change applies to all groups."""
    port = port_of_three()
    (new,) = free_addresses(1)

    def paxiom(*args: str) -> CommandResult:
        return spawn(*args, "--endpoints", f"127.0.0.1:{port + 1}", cwd=tmp_path)

    own = "--name", "n4", "--listen", new, "--data", "n4", "--join", f"127.0.0.1:{port}"
    init(tmp_path, "kv", "--groups", "2", "--port", str(port))
    with ExitStack() as running:
        running.enter_context(cluster(tmp_path, "kv", "--groups", "2", "--port", str(port)))
        store = running.enter_context(connect(KeyValueStore, f"127.0.0.1:{port + 1}", timeout=60))
        assert [store.call(Put(key, key)) for key in "abc"] == [None] * 3
        running.enter_context(cluster(tmp_path, "kv", "--groups", "2", *own))
        assert paxiom("cluster", "member", "replace", "n1", f"n4={new}").err == "done\n"
        groups = json.loads(paxiom("cluster", "status", "--json").out)
        assert [set(group) for group in groups] == [{"n2", "n3", "n4"}] * 2
        assert [store.call(Get(key)) for key in "abc"] == ["a", "b", "c"]


def test_a_node_that_lags_or_is_unreachable_is_shown() -> None:
    n1, n2, n3 = node_ids(3)
    facts: dict[str, Any] = dict.fromkeys((each.name for each in fields(Status)), 0)
    facts |= {"leader": n1, "last_sync": 0.0021, "up": 61.2, "problems": ()}
    found: dict[NodeId, Status | ConnectionError] = {
        n1: Status(**{**facts, "node": n1, "applied": 9}),
        n2: Status(**{**facts, "node": n2, "applied": 7}),
        n3: ConnectionError("refused"),
    }
    _, *rows = (str(line).split() for line in lines([found]))
    assert rows == [
        ["n1", "leads", "0", "9", "0", "0", "2.1", "ms", "0", "61", "s"],
        ["n2", "follows", "n1", "0", "7", "2", "0", "2.1", "ms", "0", "61", "s"],
        ["n3", "unreachable"],
        ["n3", "gives", "no", "status:", "refused"],
    ]


def test_status_names_nodes_that_disagree_on_the_leader() -> None:
    n1, n2 = node_ids(2)
    facts: dict[str, Any] = dict.fromkeys((each.name for each in fields(Status)), 0)
    found = {n: Status(**{**facts, "node": n, "leader": n, "problems": ()}) for n in (n1, n2)}
    assert str([*lines([found])][-1]).startswith("n2 believes that n2 leads")


@pytest.mark.thorough
def test_a_node_that_is_terminated_restarts_and_the_others_serve(tmp_path: Path) -> None:
    port = port_of_three()
    init(tmp_path, "kv", "--port", str(port))
    with (
        cluster(tmp_path, "kv", "--port", str(port)) as running,
        connect(KeyValueStore, f"127.0.0.1:{port + 1}", timeout=60) as store,
    ):
        assert running.stderr
        pid = int(running.stderr.readline().rpartition("process ")[2])
        store.call(Put("x", "1"))
        os.kill(pid, signal.SIGTERM)
        assert any(
            line.startswith("n1 was killed; restarted as process") for line in running.stderr
        )
        assert store.call(Get("x")) == "1"


class Colour(Enum):
    """An enum in operations and results."""

    RED = 1


@dataclass(frozen=True)
class Paint:
    """A class in operations and results."""

    colour: Colour
    cells: frozenset[int]
    notes: frozendict[str, NodeId]


class Canvas:
    """Echoes the operation."""

    initial = 0

    def apply(self, state: int, operation: Paint) -> tuple[int, Paint]:
        return state, operation


@pytest.mark.thorough
def test_call_reads_and_prints_enums_sets_and_maps(tmp_path: Path) -> None:
    async def run() -> CommandResult:
        (address,) = free_addresses(1)
        async with running_nodes(
            with_short_timeouts(service=Canvas()), config(tmp_path / "n1", address)
        ):
            text = "Paint(Colour.RED, {7}, {'by': 'n1'})"
            return await asyncio.to_thread(
                spawn, "cluster", "call", text, "--endpoints", address, cwd=tmp_path
            )

    out = " ".join(asyncio.run(run()).out.split())
    assert out.startswith("Paint(colour=Colour.RED, cells=frozenset({7}), notes=frozendict")

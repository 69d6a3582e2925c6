"""Real processes with different hash seeds agree: after a crash, a snapshot, and as replicas.

They call ``serve``, since ``paxiom cluster start`` fixes the seed.
"""

import asyncio
import json
import os
import random
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest
from frozendict import frozendict

from paxiom import Map, connect, init_cluster
from paxiom.impl.maps import BuiltinFrozendict
from paxiom.impl.names import node_ids
from paxiom.impl.runtime.disk.journal import Journal
from paxiom.impl.runtime.encoding.differences import difference, patch
from paxiom.impl.service import Table
from paxiom.model_check.targets.load import import_file
from support.cluster.in_process import (
    configs,
    free_addresses,
    running,
    state_of,
    until,
    with_short_timeouts,
)
from support.helpers.command import Run

TIMEOUT = 120  # seconds; only a test that fails waits so long
THEATRE = """
import asyncio, json, signal, sys
from dataclasses import dataclass, replace
from frozendict import frozendict
from paxiom import serve

SEATS = frozenset(f"seat {number:02}" for number in range(50))

@dataclass(frozen=True)
class Buy:
    buyers: tuple[str, ...] = ()

    def __post_init__(self):  # the codec calls this
        object.__setattr__(self, "buyers", tuple(set(self.buyers)))

    @property
    def read_only(self):
        return not self.buyers

@dataclass(frozen=True)
class State:
    free: frozenset[str] = SEATS
    tickets: frozenset[int] = frozenset(range(64))  # their order depends on the set's history
    sold: frozendict[str, str] = frozendict.fromkeys(SEATS, "")

class Theatre:
    initial = State()

    def apply(self, state: State, buy: Buy) -> tuple[State, str]:
        for buyer in buy.buyers:
            seat, ticket = next(iter(state.free)), set(state.tickets).pop()
            tickets = state.tickets - {ticket} | {ticket + 1000}
            state = State(state.free - {seat}, tickets, state.sold | {seat: f"{buyer} {ticket}"})
        return state, str(state)

async def main():
    stopped = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopped.set)
    async with serve(Theatre, **json.loads(sys.argv[1])):
        print("listening", flush=True)
        await stopped.wait()

if __name__ == "__main__":
    asyncio.run(main())
"""


class Theatres:
    """A cluster of ``count`` founders, each of which runs in a process with a given hash seed."""

    def __init__(self, folder: Path, count: int) -> None:
        self.file = folder / "theatre.py"
        self.file.write_text(THEATRE)
        self.module = import_file(self.file)
        self.peers = dict(zip(node_ids(count), free_addresses(count), strict=True))
        for name in self.peers:
            init_cluster(self.module.Theatre, **self.options(name))

    def options(self, name: str) -> dict[str, Any]:
        return {"name": name, "peers": self.peers, "data": str(self.file.with_name(name))}

    @contextmanager
    def node(self, name: str, seed: int, end: int = signal.SIGKILL) -> Iterator[None]:
        command = sys.executable, self.file, json.dumps(self.options(name))
        variables = os.environ | {"PYTHONHASHSEED": str(seed)}
        with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE) as process:  # noqa: S603 - ours
            try:
                assert process.stdout.readline(), "the node has exited"
                yield
            finally:
                process.send_signal(end)

    def call(self, name: str, *buyers: str, stale: bool = False) -> str:
        with connect(self.module.Theatre, self.peers[name], timeout=TIMEOUT) as client:
            return client.call(self.module.Buy(buyers), stale=stale)


def test_a_restart_under_another_seed_changes_no_result(tmp_path: Path) -> None:
    theatres = Theatres(tmp_path, 1)

    with theatres.node("n1", seed=1):
        acknowledged = theatres.call("n1", "di", "bob", "cy", "ann")
    with theatres.node("n1", seed=2, end=signal.SIGTERM):  # it replays its log
        assert theatres.call("n1") == acknowledged
    with theatres.node("n1", seed=3):  # it reads its snapshot
        assert theatres.call("n1") == acknowledged
        assert "'seat 04': 'eve 4'" in theatres.call("n1", "eve")

    assert "{'seat 00': 'ann 0', 'seat 01': 'bob 1', 'seat 02': 'cy 2'," in acknowledged


@pytest.mark.thorough
def test_replicas_with_different_seeds_agree(tmp_path: Path) -> None:
    """n1 and n2 come back from their snapshots, and n3 gets one from them."""
    theatres = Theatres(tmp_path, 3)
    with theatres.node("n1", 1, signal.SIGTERM), theatres.node("n2", 2, signal.SIGTERM):
        theatres.call("n1", *"abcdefgh")

    with ExitStack() as stack:
        for seed, name in enumerate(theatres.peers, 4):
            stack.enter_context(theatres.node(name, seed))
        acknowledged = theatres.call("n1", *"stuvwxyz")
        for name in theatres.peers:
            while "'seat 15': ''" in (state := theatres.call(name, stale=True)):
                pass  # it lags
            assert state == acknowledged


@pytest.mark.thorough
def test_the_simulator_runs_a_service_as_a_node_does(paxiom: Run) -> None:
    """With Python's order, a replica that has read a snapshot would take another number."""
    Path("numbers_service.py").write_text("""
class Numbers:
    initial = frozenset(range(0, 640, 8))

    def apply(self, free: frozenset[int], _: bool) -> tuple[frozenset[int], int]:
        number = next(iter(free))
        return free - {number} | {number + 641}, number
""")

    ran = paxiom("cluster", "simulate", "numbers_service.py:Numbers")

    assert ran.code == 0, ran.out + ran.err


# --- the order of mappings ----------------------------------------------------------------------


def shuffled_mapping(chance: random.Random, depth: int = 2) -> Any:
    """Return one of a few values, of which many are equal but for the order of their mappings."""
    if not depth:
        return 0
    items = [(key, shuffled_mapping(chance, depth - 1)) for key in chance.sample("abc", 3)]
    mapping = chance.choice([frozendict, BuiltinFrozendict])(items)
    return mapping if depth > 1 else (mapping, frozenset({mapping}), Map({mapping: mapping}))


class Register:
    """Replaces its state by the operation, which is equal to it."""

    initial = ()

    def apply(self, _: Any, operation: tuple[Any]) -> tuple[Any, Any]:
        return operation, operation


@pytest.mark.parametrize("seed", range(5))
def test_snapshots_and_differences_keep_the_order_of_mappings(seed: int) -> None:
    chance = random.Random(seed)  # noqa: S311 - a test
    codec = with_short_timeouts(service=Register()).codec
    decode = codec.decoder(Any)
    stored = old = (Table((), Map()),)
    for _ in range(20):
        new = (Table(shuffled_mapping(chance), Map()),)
        stored = patch(stored, decode(codec.encode(difference(old, new))))
        old = new

        assert repr(stored) == repr(new) == repr(decode(codec.encode(new)))


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(2))
def test_logs_restarts_and_transfers_keep_the_order_of_mappings(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    monkeypatch.setattr(Journal, "min_size", 500)
    chance = random.Random(seed)  # noqa: S311 - a test
    cluster, where = with_short_timeouts(node_ids(3), Register()), configs(tmp_path)

    async def write(client: Any) -> str:
        for _ in range(chance.randint(2, 9)):
            value = (shuffled_mapping(chance),)
            assert repr(await client.call(value)) == repr(value)
        return repr(value)

    async def agree(nodes: list[Any], text: str) -> None:
        await until(lambda: all(repr(state_of(node)) == text for node in nodes))

    async def run() -> None:
        async with connect(Register, *(node.listen for node in where), timeout=TIMEOUT) as client:
            async with running(cluster, *where[:2]) as nodes:  # each leaves a snapshot
                await agree(nodes, text := await write(client))
            async with running(cluster, *where) as nodes:  # n3 installs one
                await agree(nodes, text)
                await agree(nodes, await write(client))

    asyncio.run(run())

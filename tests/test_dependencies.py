"""A first use of each required dependency, which the gate also runs with their lowest versions.

A version may install and still not work. ``make lowest`` first runs the README's examples, which
use Cyclopts, Rich, msgspec, lazy-loader, Hypothesis, Z3, and the compiled engine with Numba, NumPy
and platformdirs. These tests use the others. They have no mark, so that ``make lowest`` runs them.
"""

import asyncio
import json
from pathlib import Path

from paxiom import connect, init_cluster, serve
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from paxiom.model_check.explore.liveness.array_graph import MIN_SIZE
from support.cluster.live.cluster import free_ports
from support.helpers.command import Run, spawn

RING = """
from dataclasses import dataclass
from frozendict import frozendict
from paxiom import Model, TransitionSystem, action, always_eventually, suite

@dataclass(frozen=True)
class Ring(TransitionSystem):
    size: int

    def initial(self):
        yield frozendict(x=0, y=0)

    @action(axis=("x", "y"))
    def turn(self, state, axis):
        yield state | {axis: (state[axis] + 1) % self.size}

@always_eventually
def returns(state):
    return state["x"] == 0

@suite("", "--size 3")
def model(*, size: int = 2):
    return Model(protocol=Ring(size), properties=(returns,))
"""


def test_a_suite_with_workers_and_a_baseline(tmp_path: Path) -> None:
    """With loky, cloudpickle, psutil, filelock and frozendict."""
    (tmp_path / "ring.py").write_text(RING)
    options = (
        "--suite",
        "--workers",
        "2",
        "--strict",
        "--quiet",
        "--baseline",
        "b.json",
        "--update-baseline",
    )

    ran = spawn("check", "ring.py", *options, cwd=tmp_path)

    assert (ran.code, ran.err) == (0, ""), ran.out


def test_a_temporal_property_of_a_large_graph(paxiom: Run) -> None:
    """With SciPy."""
    Path("ring.py").write_text(RING)

    ran = paxiom("check", "ring.py", "--size", "100", "--workers", "1", "--json")

    assert ran.code == 0, ran.out + ran.err
    assert json.loads(ran.out)["counts"]["transitions"] >= MIN_SIZE


def test_a_graph(paxiom: Run) -> None:
    """With NetworkX."""
    Path("ring.py").write_text(RING)

    assert paxiom("graph", "ring.py", "--format", "graphml").out.count("<node ") == 4


def test_a_call_to_a_node(tmp_path: Path) -> None:
    """With aiohappyeyeballs."""
    (port,) = free_ports(1)
    peers = {"n1": f"127.0.0.1:{port}"}
    init_cluster(KeyValueStore, name="n1", peers=peers, data=tmp_path)

    async def run() -> None:
        async with (
            serve(KeyValueStore, name="n1", peers=peers, data=tmp_path),
            connect(KeyValueStore, peers["n1"], timeout=60) as store,
        ):
            await store.call(Put("x", "1"))
            assert await store.call(Get("x")) == "1"

    asyncio.run(run())

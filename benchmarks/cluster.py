"""What a search costs on a cluster, relative to one process: python benchmarks/cluster.py.

The machines are simulated: processes that share this one. So only the processor time means
something, of all processes together; how fast real machines are together, it cannot tell.
"""

import os

os.environ["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"  # else it leaves 127.0.0.1, and hangs
os.environ["RAY_USAGE_STATS_ENABLED"] = "0"

import time
from collections.abc import Callable

import psutil
import ray
from ray.cluster_utils import Cluster
from rich.console import Console
from rich.table import Table

from paxiom.model_check.explore.distributed import on_ray
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.result import Result
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.protocols.raft.model import raft

MODELS = {
    "Paxos, 2 ballots, 2 values": paxos(ballots=2),
    "Paxos, 3 ballots, 1 value": paxos(ballots=3, value_count=1),
    "Raft": raft(),
}


def processor_seconds() -> float:
    """Return what this process and those that it has started have used."""
    me, used = psutil.Process(), 0.0
    for each in (me, *me.children(recursive=True)):
        times = each.cpu_times()
        used += times.user + times.system
    return used


def measured(search: Callable[[], Result]) -> tuple[Result, float, float]:
    """Return a result, with the processor time and the time that it took."""
    before, began = processor_seconds(), time.monotonic()
    result = search()
    return result, processor_seconds() - before, time.monotonic() - began


def main() -> None:
    """Compare one process with two and four simulated machines."""
    shown = Table("model", "states", "one process, CPU s", "2 machines", "4 machines")
    rows: dict[str, list[str]] = {}
    for name, model in MODELS.items():
        explore(model, reduce=False, symmetry=False, workers=1, max_states=1_000)  # compile
        alone, seconds, _ = measured(
            lambda model=model: explore(model, reduce=False, symmetry=False, workers=1)
        )
        rows[name] = [f"{alone.states:,}", f"{seconds:.1f}"]
    for machines in (2, 4):
        room = {"num_cpus": 1, "object_store_memory": 500_000_000}
        made = Cluster(initialize_head=True, head_node_args={**room, "include_dashboard": False})
        for _ in range(machines - 1):
            made.add_node(**room)
        ray.init(made.address, log_to_driver=False)
        for name, model in MODELS.items():
            result, seconds, elapsed = measured(
                lambda model=model: on_ray.explore(model, reduce=False, symmetry=False, workers=1)
            )
            assert f"{result.states:,}" == rows[name][0]
            rows[name].append(f"{seconds:.1f} ({elapsed:.1f} s)")
        ray.shutdown()
        made.shutdown()
    for name, row in rows.items():
        shown.add_row(name, *row)
    Console().print(shown)


if __name__ == "__main__":
    main()

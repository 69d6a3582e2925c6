"""The overhead of a distributed search over one process: python benchmarks/on_ray.py.

The machines are simulated: they are processes on this host. Only the total CPU time is meaningful;
the speedup on real machines cannot be derived from it.
"""

import os

os.environ["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"  # keeps Ray on 127.0.0.1; else it hangs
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
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.protocols.raft.model import raft

MODELS = {
    "Paxos, 2 ballots, 2 values": paxos(ballots=2, faults=Faults()),
    "Paxos, 3 ballots, 1 value": paxos(ballots=3, value_count=1, faults=Faults()),
    "Raft": raft(max_log=2, requests=0, faults=Faults()),
}


def cpu_seconds() -> float:
    """Return the CPU time of this process and its descendants."""
    me, used = psutil.Process(), 0.0
    for each in (me, *me.children(recursive=True)):
        times = each.cpu_times()
        used += times.user + times.system
    return used


def measure(search: Callable[[], Result]) -> tuple[Result, float, float]:
    """Run a search; return its result, its CPU time and its wall-clock time."""
    before, began = cpu_seconds(), time.monotonic()
    result = search()
    return result, cpu_seconds() - before, time.monotonic() - began


def main() -> None:
    """Compare one process with two and four simulated machines."""
    report = Table("model", "states", "one process, CPU s", "2 machines", "4 machines")
    rows: dict[str, list[str]] = {}
    for name, model in MODELS.items():
        explore(model, reduce=False, symmetry=False, workers=1, max_states=1_000)  # compile
        single_process, seconds, _ = measure(
            lambda model=model: explore(model, reduce=False, symmetry=False, workers=1)
        )
        rows[name] = [f"{single_process.states:,}", f"{seconds:.1f}"]
    for machines in (2, 4):
        resources = {"num_cpus": 1, "object_store_memory": 500_000_000}
        hosts = Cluster(
            initialize_head=True, head_node_args={**resources, "include_dashboard": False}
        )
        for _ in range(machines - 1):
            hosts.add_node(**resources)
        ray.init(hosts.address, log_to_driver=False)
        for name, model in MODELS.items():
            result, seconds, elapsed = measure(
                lambda model=model: on_ray.explore(model, reduce=False, symmetry=False, workers=1)
            )
            assert f"{result.states:,}" == rows[name][0]
            rows[name].append(f"{seconds:.1f} ({elapsed:.1f} s)")
        ray.shutdown()
        hosts.shutdown()
    for name, row in rows.items():
        report.add_row(name, *row)
    Console().print(report)


if __name__ == "__main__":
    main()

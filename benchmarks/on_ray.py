"""What cores and machines gain in a large search: python benchmarks/on_ray.py [STATES].

The two machines are simulated: they are processes on this host, with one core each. Their time
includes the start of the partitions, but not that of Ray. Run this on two or more idle cores.
"""

import os

os.environ["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"  # keeps Ray on 127.0.0.1; else it hangs
os.environ["RAY_USAGE_STATS_ENABLED"] = "0"

import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

import ray
from ray.cluster_utils import Cluster
from rich.console import Console
from rich.table import Table

from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.targets.lookup import find

RAFT = "--network fifo --lossy --capacity 2 --terms 3 --max-log 2 --requests 0"
STATES = 40_000_000


@contextmanager
def two_machines() -> Iterator[str]:
    """Start a cluster on this host, connect to it, and yield its address."""
    resources = {"num_cpus": 1, "object_store_memory": 1_000_000_000}
    hosts = Cluster(initialize_head=True, head_node_args={**resources, "include_dashboard": False})
    try:
        hosts.add_node(**resources)
        ray.init(hosts.address, log_to_driver=False)
        yield hosts.address
    finally:
        ray.shutdown()
        hosts.shutdown()


def measure(states: int, workers: int, address: str | None = None) -> tuple[str, str]:
    """Search up to a number of states; return the states visited, and the wall time."""
    model = find("raft").model(*RAFT.split())
    start_time = time.monotonic()
    result = search(
        model, Options(max_states=states, workers=workers, ray=address, plain_first=False)
    )
    return f"{result.states:,}", f"{time.monotonic() - start_time:.1f}"


def main(states: int = STATES) -> None:
    """Compare one core with two cores, and with two machines."""
    measure(1_000, workers=1)  # loads the kernel
    report = Table("", "states", "wall seconds")
    report.add_row("one core", *measure(states, workers=1))
    report.add_row("two cores", *measure(states, workers=2))
    with two_machines() as address:
        report.add_row("two machines", *measure(states, workers=1, address=address))
    Console().print(report)


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))

"""Elections after the loss of a leader, for different timeouts.

For each range of timeouts, simulates 200 clusters whose leader loses power, and prints a table.
"""

from dataclasses import replace
from math import log
from statistics import mean, quantiles

from paxiom.impl.names import node_ids
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.services.kv import KeyValueStore
from paxiom.model_check.simulator.cluster import Simulator

SEEDS = 200
P99 = 0.020  # seconds: the 99th percentile of the message delay
SYNC = 0.001  # seconds: the mean latency of a disk write
FAULT_FREE = 10.0  # seconds without a fault, in which a leader should not be disrupted
TIMEOUTS = {
    "150 ms, the same for all": (0.150, 0.150),
    "150 to 300 ms": (0.150, 0.300),
    **{f"{n} to {2 * n} times the p99 delay": (n * P99, 2 * n * P99) for n in (2, 5, 10, 20)},
}


def simulation(config: Cluster, seed: int) -> Simulator:
    """Return a cluster that has just elected its first leader."""
    simulated = Simulator(config, seed, clients=0)
    simulated.delay = P99 / log(100)
    for machine in simulated.machines.values():
        machine.disk.seconds = SYNC
    simulated.wait_for_leaders()
    return simulated


def measure(timeout: tuple[float, float], seed: int) -> tuple[int, float, int]:
    """Return the elections and seconds needed to replace a leader, and the spurious elections."""
    config = cluster(KeyValueStore(), "kv", node_ids(3))
    timing = replace(config.timing, election_timeout=timeout, interval=timeout[0] / 3)
    config = replace(config, timing=timing)
    simulated = simulation(config, seed)
    first = len(simulated.elections)
    simulated.world.run(FAULT_FREE)
    spurious = len(simulated.elections) - first
    last, start = max(election.term for election in simulated.elections), simulated.world.now
    simulated.leader.cut_power()
    while True:
        simulated.world.run(0.001)
        latest = simulated.elections[-1]
        if latest.term > last:
            return latest.term - last, latest.time - start, spurious


def main() -> None:
    """Print a row for each timeout range."""
    print("| election timeout | elections until a leader | seconds without one | spurious |")
    print("| --- | --- | --- | --- |")
    for name, timeout in TIMEOUTS.items():
        results = [measure(timeout, seed) for seed in range(SEEDS)]
        elections, seconds, spurious = zip(*results, strict=True)
        p99 = quantiles(seconds, n=100)[98]
        print(
            f"| {name} | {mean(elections):.2f}, at most {max(elections)} "
            f"| {mean(seconds):.2f}, p99 {p99:.2f} "
            f"| {sum(spurious) * 60 / FAULT_FREE / SEEDS:.2g} a minute |",
            flush=True,
        )


if __name__ == "__main__":
    main()

"""Elections after the loss of a leader, for different timeouts.

Cuts the power of the leader in simulated clusters, 200 for each choice, and prints a table.
"""

from dataclasses import replace
from math import log
from statistics import mean, quantiles

from paxiom.impl.names import node_ids
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.services.kv import KeyValueStore
from paxiom.model_check.chaos.simulated.cluster import Simulation

SEEDS = 200
P99 = 0.020  # seconds that the slowest in a hundred messages takes
SYNC = 0.001  # seconds that a write to disk takes on average
CALM = 10.0  # seconds without a fault, in which a leader should not be deposed
PATIENCE = {
    "150 ms, the same for all": (0.150, 0.150),
    "150 to 300 ms": (0.150, 0.300),
    **{f"{n} to {2 * n} times the p99 delay": (n * P99, 2 * n * P99) for n in (2, 5, 10, 20)},
}


def simulation(running: Cluster, seed: int) -> Simulation:
    """Return a cluster that has just elected its first leader."""
    made = Simulation(running, seed, clients=0)
    made.delay = P99 / log(100)
    for machine in made.machines.values():
        machine.disk.seconds = SYNC
    made.elect()
    return made


def measure(patience: tuple[float, float], seed: int) -> tuple[int, float, int]:
    """Return the elections until there is a leader again, the seconds, and needless elections."""
    running = cluster(KeyValueStore(), "kv", node_ids(3))
    timing = replace(running.timing, patience=patience, interval=patience[0] / 3)
    running = replace(running, timing=timing)
    calm = simulation(running, seed)
    first = len(calm.elections)
    calm.world.run(CALM)
    needless = len(calm.elections) - first
    last, start = max(election.term for election in calm.elections), calm.world.now
    calm.leader.cut_power()
    while True:
        calm.world.run(0.001)
        latest = calm.elections[-1]
        if latest.term > last:
            return latest.term - last, latest.time - start, needless


def main() -> None:
    """Print a line for each choice."""
    print("| patience | elections until there is a leader | seconds without one | needless |")
    print("| --- | --- | --- | --- |")
    for name, patience in PATIENCE.items():
        results = [measure(patience, seed) for seed in range(SEEDS)]
        elections, seconds, needless = zip(*results, strict=True)
        p99 = quantiles(seconds, n=100)[98]
        print(
            f"| {name} | {mean(elections):.2f}, at most {max(elections)} "
            f"| {mean(seconds):.2f}, p99 {p99:.2f} "
            f"| {sum(needless) * 60 / CALM / SEEDS:.2g} a minute |",
            flush=True,
        )


if __name__ == "__main__":
    main()

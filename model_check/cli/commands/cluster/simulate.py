"""The command ``paxiom cluster simulate``."""

import logging
from collections.abc import Iterator
from functools import partial
from typing import Annotated, Literal

from rich.console import Console
from rich.progress import track

from paxiom.impl.names import node_ids
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.model_check.base.layout import count
from paxiom.model_check.cli.commands.cluster.nodes import ServiceName, user_errors
from paxiom.model_check.cli.options import within
from paxiom.model_check.cli.output import show
from paxiom.model_check.cli.replication import find_mutant
from paxiom.model_check.cli.services import find_service
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.report.report import Report, Row, lines
from paxiom.model_check.serving.scan import scanned
from paxiom.model_check.simulator import schedules
from paxiom.model_check.simulator.history_text import non_linearizable_rows


def simulate(
    service: ServiceName = "kv",
    /,
    *,
    seed: int = 1,
    protocol: Literal["raft", "raft-leases", "multi-paxos", "vr"] = "raft",
    mutant: str | None = None,
    runs: Annotated[int, within(1, 10**9)] = 1,
) -> int:
    """Inject faults into a simulated SERVICE and check its clients' history for linearizability.

    Three nodes run on simulated clocks, networks and disks, so a failure is reproducible from its
    seed. The faults include crashes, partitions, slow or full disks, power loss and clock skew.

    Exit codes: 0 PASSED; 1 the history is not linearizable, a node failed, or the cluster did not
    recover; 2 invalid command; 3 the test was too weak (no run had a failover and overlapping
    calls, or every call raised an exception) or a history was too large to check.

    :param seed: Seed of the fault schedule and the workload.
    :param protocol: The replication protocol.
    :param mutant: Run a mutant, such as AlwaysTruncates.
    :param runs: Number of runs, with consecutive seeds.
    """
    title, instance = find_service(service)
    mutated = find_mutant(mutant, protocol) if mutant else None
    with user_errors():
        target = scanned(cluster(instance, title, node_ids(3), protocol, mutated))
    logging.disable(logging.WARNING)
    report = _simulate(title, target, range(seed, seed + runs))
    show(partial(lines, report))
    return report.exit_code


def _simulate(name: str, target: Cluster, seeds: range) -> Report:
    """Run the simulator once per seed, until one fails."""
    calls = raised = returned = faults = conclusive = undecided = 0
    for seed in track(seeds, console=Console(stderr=True), transient=True):
        result = schedules.run(target, seed)
        if result.has_failed:
            summary = f"seed {seed}; repeat it with --seed {seed} --runs 1"
            rows = tuple(_failure(result))
            return Report(name=name, verdict=Verdict.VIOLATED, summary=summary, overview=rows)
        calls += len(result.simulator.recorder.calls)
        failures, results = result.simulator.recorder.answers()
        raised += failures
        returned += results
        faults += len(result.faults)
        if result.has_failover_and_concurrency:
            conclusive += 1
        if result.linearizability.undecided:
            undecided += 1
    verdict = Verdict.PASSED if conclusive and returned and not undecided else Verdict.INCOMPLETE
    totals = [
        count(len(seeds), "simulated run"),
        count(calls, "call"),
        count(faults, "fault"),
        f"{count(conclusive, 'run')} with a leader failure and concurrent calls",
    ]
    if raised:
        totals.append(f"{count(raised, 'call') if returned else 'every call'} raised an exception")
    if undecided:
        totals.append(f"{count(undecided, 'run')} with too many calls to check")
    return Report(name=name, verdict=verdict, summary=", ".join(totals))


def _failure(result: schedules.SimulatorResult) -> Iterator[Row]:
    faults = ", ".join(f"{name} at {node} ({time:.3f} s)" for time, name, node in result.faults)
    yield "faults", faults or "none"
    for node, error in result.simulator.failures:
        yield "failed", f"{node} stopped with {type(error).__name__}: {error}"
    if result.is_stuck:
        yield "stuck", "Calls still get no response after all faults have healed."
    if result.is_client_stuck:
        yield "stuck", "A client with a short timeout gets no response while one node is silent."
    if violation := result.linearizability.violation:
        yield from non_linearizable_rows(violation, result.simulator.recorder.when)

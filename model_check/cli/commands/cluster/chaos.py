"""The command ``paxiom cluster chaos``."""

import asyncio
import logging
from collections import Counter
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from typing import Annotated

from rich.console import Console
from rich.progress import track
from rich.text import Text

from paxiom.impl.names import node_ids
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.model_check.cli.commands.cluster.start import ServiceName
from paxiom.model_check.cli.exit_codes import exit_code
from paxiom.model_check.cli.output import notify, show
from paxiom.model_check.cli.replication import ProtocolName, find_mutant
from paxiom.model_check.cli.services import find_service
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.errors import UserError
from paxiom.model_check.report.layout import count, hang
from paxiom.model_check.targets.search import within
from paxiom.model_check.testing.cluster import schedules
from paxiom.model_check.testing.cluster.history_text import non_linearizable_lines
from paxiom.model_check.testing.cluster.live.cluster import Chaos, ChaosResult
from paxiom.model_check.testing.cluster.workloads import calls_of


def chaos(
    service: ServiceName = "kv",
    /,
    *,
    seconds: float = 60,
    seed: int = 1,
    protocol: ProtocolName = "raft",
    mutant: str | None = None,
    deterministic: bool = False,
    runs: Annotated[int, within(1, 10**9)] | None = None,
) -> int:
    """Inject faults into a replicated SERVICE and check its clients' history for linearizability.

    Three nodes run as local processes. The faults are crashes, pauses, network partitions, slow or
    full disks, power loss and clock skew.

    Exit codes: 0 PASSED; 1 the history is not linearizable, a node exited, or a simulated cluster
    did not recover; 2 invalid command, or the cluster cannot start; 3 the test was too weak (there
    was no failover, or no calls overlapped) or the history was too large to check.

    :param seconds: Duration of fault injection.
    :param seed: Seed of the fault schedule and the workload.
    :param protocol: The replication protocol.
    :param mutant: Run a mutant, specified by its number (such as R18) or by the rule it removes.
    :param deterministic: Use deterministic simulation instead of processes. A failure is then
        reproducible from its seed.
    :param runs: Number of deterministic simulations, with consecutive seeds; default: 1.
    """
    if runs and not deterministic:
        raise UserError("--runs needs --deterministic")
    title, instance = find_service(service)
    mutated = find_mutant(mutant, protocol) if mutant else None
    target = cluster(instance, title, node_ids(3), protocol, mutated)
    logging.disable(logging.WARNING)
    if deterministic:
        return _simulate(target, range(seed, seed + (runs or 1)))
    args = [service, "--protocol", protocol, *(("--mutant", mutant) if mutant else ())]
    calls = calls_of(instance, Random(seed))  # noqa: S311 - the same calls for the same seed
    with TemporaryDirectory(prefix="paxiom-") as directory:
        chaos = Chaos(target, args, Path(directory), seed, notify)
        outcome = asyncio.run(chaos.run(seconds, calls))
    show(lambda width: _lines(outcome, width))
    return exit_code(outcome.verdict.value)


def _simulate(target: Cluster, seeds: range) -> int:
    """Run one deterministic simulation per seed, and report the first failure."""
    calls = faults = conclusive = undecided = 0
    for seed in track(seeds, console=Console(stderr=True), transient=True):
        result = schedules.run(target, seed)
        if result.has_failed:
            show(partial(_failure_lines, seed, result))
            return exit_code(Verdict.VIOLATED.value)
        calls, faults = calls + len(result.simulation.recorder.calls), faults + len(result.faults)
        conclusive, undecided = (
            conclusive + result.has_failover_and_concurrency,
            undecided + bool(result.linearizability.undecided),
        )
    verdict = Verdict.PASSED if conclusive and not undecided else Verdict.INCOMPLETE
    summary = [
        f"{verdict.value}  {count(len(seeds), 'simulated run')}",
        count(calls, "call"),
        count(faults, "fault"),
        f"{conclusive:,} with a leader failure and concurrent calls",
        *([f"{undecided:,} with too many calls to check"] if undecided else []),
    ]
    show(lambda width: hang("", Text(", ".join(summary), "bold"), width))
    return exit_code(verdict.value)


def _failure_lines(seed: int, result: schedules.SimulationResult, width: int) -> Iterator[Text]:
    """Show why a simulation failed, and how to repeat it."""
    title = f"{Verdict.VIOLATED.value}  seed {seed}; repeat it with --seed {seed} --runs 1"
    yield from hang("", Text(title, "bold"), width)
    faults = ", ".join(f"{name} at {node} ({time:.3f} s)" for time, name, node in result.faults)
    yield from hang("  faults  ", faults or "none", width)
    for node, error in result.simulation.failures:
        yield from hang("", f"{node} stopped with {type(error).__name__}: {error}", width)
    if result.is_stuck:
        yield from hang("", "Calls still get no response after all faults have healed.", width)
    if violation := result.linearizability.violation:
        yield from non_linearizable_lines(violation, result.simulation.recorder.when, width)


def _lines(outcome: ChaosResult, width: int) -> Iterator[Text]:
    """Summarize a test that ran real processes."""
    kinds = Counter(name for _, name, _ in outcome.faults)
    yield Text(
        f"{outcome.verdict.value}  {outcome.completed_calls:,} calls, {len(outcome.faults)} faults",
        "bold",
    )
    faults = ", ".join(f"{name} {count}" for name, count in sorted(kinds.items()))
    yield from hang("  faults       ", faults, width)
    yield from hang(
        "  leaders      ", ", ".join(node for _, node in sorted(outcome.leaders.items())), width
    )
    yield from hang("  unavailable  ", f"for at most {outcome.max_unavailability:.1f} s", width)
    if outcome.exited_node:
        yield from hang("  exited       ", f"{outcome.exited_node}, unexpectedly", width)
    if violation := outcome.linearizability.violation:
        yield from non_linearizable_lines(violation, outcome.recorder.when, width)

"""The command ``paxiom cluster chaos``."""

import asyncio
import logging
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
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
from paxiom.model_check.chaos.histories.history import FORMS
from paxiom.model_check.chaos.histories.text import non_linearizable_lines
from paxiom.model_check.chaos.live.cluster import Chaos, ChaosResult
from paxiom.model_check.chaos.simulated import schedules
from paxiom.model_check.chaos.simulated.traced import shortened_trace
from paxiom.model_check.chaos.workloads import calls_of
from paxiom.model_check.cli.commands.cluster.start import ServiceName
from paxiom.model_check.cli.exit_codes import exit_code
from paxiom.model_check.cli.options import TraceOptions
from paxiom.model_check.cli.output import save_run, say, show, view_of
from paxiom.model_check.cli.replication import ProtocolName, find_without
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import UserError
from paxiom.model_check.targets.search import within
from paxiom.model_check.targets.services import find_service
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.view.page.page import page_of
from paxiom.model_check.view.text.layout import count, hang
from paxiom.model_check.view.text.trace import trace_lines


def chaos(
    service: ServiceName = "kv",
    /,
    *,
    seconds: float = 60,
    seed: int = 1,
    protocol: ProtocolName = "raft",
    mutant: str | None = None,
    history: Path | None = None,
    deterministic: bool = False,
    runs: Annotated[int, within(1, 10**9)] | None = None,
    run: TraceOptions = TraceOptions(),
) -> int:
    """Run a replicated SERVICE, let things go wrong, and judge what its clients see.

    Three processes are killed, paused and cut off; their disks are slow, full or lose power, their
    clocks wrong. Each answer must be one that the service alone could have given.

    Exit codes: 0 PASSED, 1 the history is not linearizable, a node has stopped, or a simulated
    cluster does not recover, 2 the command is wrong, 3 the run says too little: no leader was lost,
    no calls overlapped, or there are too many calls to judge.

    :param seconds: How long things go wrong.
    :param seed: Decides what goes wrong, and what clients call.
    :param protocol: The protocol that keeps the log.
    :param mutant: Leave out a rule, such as raft.is_of_current_term, or run a mutant: R18.
    :param history: Save the calls to this file, for paxiom cluster check-history; those of a violation are
        always saved.
    :param deterministic: Use deterministic simulation instead of processes. A failure is then
        reproducible from its seed, and is shown as a trace.
    :param runs: Number of deterministic simulations, with consecutive seeds; default: 1.
    """
    if runs and not deterministic:
        raise UserError("--runs needs --deterministic")
    title, made = find_service(service)
    left_out = find_without(mutant, protocol) if mutant else None
    running = cluster(made, title, node_ids(3), protocol, left_out)
    logging.disable(logging.WARNING)
    if deterministic:
        return _simulate(running, range(seed, seed + (runs or 1)), run)
    args = [service, "--protocol", protocol, *(("--mutant", mutant) if mutant else ())]
    calls = calls_of(made, Random(seed))  # noqa: S311 - the same calls for the same seed
    with TemporaryDirectory(prefix="paxiom-") as directory:
        chaos = Chaos(running, args, Path(directory), seed, say)
        outcome = asyncio.run(chaos.run(seconds, calls))
        document = chaos.trace() if outcome.judgement.violation else None
    show(lambda width: _lines(outcome, width))
    if document and not run.trace:
        run = replace(run, trace=Path(f"chaos-{seed}.json"))
    save_run(run, document, page_of)
    if document:
        say(f"the last steps are in {run.trace}: paxiom trace show {run.trace}")
    if outcome.verdict is Verdict.VIOLATED or history:
        file = history or Path(f"chaos-{seed}.jsonl")
        lines = map(FORMS["json"], outcome.recorder.events)
        file.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")
        say(f"all calls are in {file}: paxiom cluster check-history {file}")
    return exit_code(outcome.verdict.value)


def _simulate(running: Cluster, seeds: range, how: TraceOptions) -> int:
    """Run a schedule for each seed, until one goes wrong; show that."""
    calls = faults = telling = undecided = 0
    for seed in track(seeds, console=Console(stderr=True), transient=True):
        ran = schedules.run(running, seed)
        if ran.judgement.violation:
            say(f"seed {seed} goes wrong; looking for a shorter run")
            return _show_run(shortened_trace(running, seed), how)
        for node, error in ran.simulation.failures:
            say(f"seed {seed} goes wrong: {node} has failed, {type(error).__name__}: {error}")
            return exit_code(Verdict.VIOLATED.value)
        if ran.is_stuck:
            say(f"seed {seed} goes wrong: calls are not answered although all faults have ended")
            return exit_code(Verdict.VIOLATED.value)
        calls, faults = calls + len(ran.simulation.recorder.calls), faults + len(ran.faults)
        telling, undecided = telling + ran.is_meaningful, undecided + bool(ran.judgement.undecided)
    save_run(how, None, page_of)
    verdict = Verdict.PASSED if telling and not undecided else Verdict.INCOMPLETE
    facts = [
        f"{verdict.value}  {count(len(seeds), 'simulated run')}",
        count(calls, "call"),
        count(faults, "fault"),
        f"{telling:,} with a leader lost and calls that overlap",
        *([f"{undecided:,} with too many calls to check"] if undecided else []),
    ]
    show(lambda width: hang("", Text(", ".join(facts), "bold"), width))
    return exit_code(verdict.value)


def _show_run(document: TraceDocument, how: TraceOptions) -> int:
    save_run(how, document, page_of)
    show(lambda width: trace_lines(document, width, view_of(how.detail)))
    return exit_code(document.verdict)


def _lines(outcome: ChaosResult, width: int) -> Iterator[Text]:
    """Describe what has happened."""
    kinds = Counter(name for _, name, _ in outcome.faults)
    yield Text(
        f"{outcome.verdict.value}  {outcome.answered:,} calls, {len(outcome.faults)} faults", "bold"
    )
    faults = ", ".join(f"{name} {count}" for name, count in sorted(kinds.items()))
    yield from hang("  faults   ", faults, width)
    yield from hang(
        "  leaders  ", ", ".join(node for _, node in sorted(outcome.leaders.items())), width
    )
    yield from hang("  silence  ", f"at most {outcome.silence:.1f} s without an answer", width)
    if outcome.ended:
        yield from hang("  ended    ", f"{outcome.ended} has stopped by itself", width)
    if found := outcome.judgement.violation:
        yield from non_linearizable_lines(found, outcome.recorder.when, width)

"""Run the prover and invariant inference on a directory of specs in mypyvy's format.

The tasks are "prove" (the spec as it is), "weakened" (without its last invariant) and "infer"
(without any invariant). If mypyvy is given, it runs the first two as well.

Each run has its own process and a limit on CPU time. Neither the limit nor the reported time
includes imports or Numba's compilation. Results are appended to a file, so an interrupted
benchmark resumes; delete the file after changing the code. The exit code is 1 if verdicts disagree.
"""

import argparse
import json
import re
import resource
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from statistics import median
from typing import NamedTuple

from paxiom.proofs.inference.infer import infer
from paxiom.proofs.prove import Options, ProofOutcome, prove_all
from paxiom.proofs.solving import SatResult
from paxiom.proofs.vacuity import checks
from pyv.reader import read
from pyv.syntax import UnsupportedError, parse

TASKS = ("prove", "weakened", "infer")
DECIDED = ("proved", "refuted", "unsafe")

# Runs mypyvy in its own interpreter. SIGPROF ends the process when the CPU time is up.
MYPYVY = """
import signal, sys, time
source, limit, path = sys.argv[1:]
sys.path.insert(0, source)
import mypyvy, parser
parser.get_lexer(), parser.get_parser()
sys.argv = ["mypyvy", "verify", "--no-minimize-models", "--no-print-counterexample", path]
signal.setitimer(signal.ITIMER_PROF, float(limit))
start = time.process_time()
try:
    mypyvy.main()
finally:
    print("\\nCPU seconds:", time.process_time() - start)
"""
MYPYVY_FAILURE = re.compile(
    r"invariant (?:on )?(.+?) (?:is not preserved by transition (\w+)|does not hold in initial)"
)
MYPYVY_VERDICTS = {"all ok!": "proved", "program has errors.": "refuted", "unknown.": "unknown"}

# Inference runs on this first, so that Numba's code is loaded before the clock starts.
WARM_UP = """
sort node
mutable relation asked(node)
mutable relation served(node)
mutable relation paid(node)
init !asked(N) & !served(N) & !paid(N)
transition ask(n: node) modifies asked  asked'(N) <-> asked(N) | N = n
transition serve(n: node) modifies served  asked(n) & (served'(N) <-> served(N) | N = n)
transition pay(n: node) modifies paid  served(n) & (paid'(N) <-> paid(N) | N = n)
safety paid(N) -> asked(N)
"""


class Run(NamedTuple):
    """One tool on one task."""

    spec: str  # the path of the file
    task: str
    tool: str
    limit: float
    seed: int


@dataclass(frozen=True)
class Result:
    """The result of a run, with times in CPU seconds."""

    verdict: str
    seconds: float = 0.0  # to read the spec and reach the verdict
    vacuity_seconds: float = 0.0
    megabytes: int = 0
    failures: list[str] = field(default_factory=list)  # obligations, such as "cast: agreement"
    note: str = ""


# --- in the process of one run -------------------------------------------------------------------


def prove_text(text: str) -> Iterator[Result]:
    """Yield the verdict, and once more after the vacuity checks.

    Like mypyvy, this checks the initial states, and stops at the first transition that fails.
    """
    start = time.process_time()
    system = read(text, "spec")
    failures: list[str] = []
    verdict, failed = "proved", ""
    for proof in prove_all(system, Options(workers=1)):
        transition = proof.obligation.action.partition(".")[0]
        if failed not in ("", transition):
            break
        if proof.outcome is ProofOutcome.REFUTED:
            failures.append(f"{transition or 'initially'}: {proof.obligation.formula}")
            verdict, failed = "refuted", transition
        elif proof.outcome is ProofOutcome.UNKNOWN and not failures:
            verdict = "unknown"
    result = Result(verdict, time.process_time() - start, failures=failures)
    if verdict != "proved":
        yield result
        return
    yield replace(result, note="the vacuity checks reached the limit")
    failed_checks = [x for x in checks(system, workers=1) if x.answer is not SatResult.SAT]
    yield replace(
        result,
        vacuity_seconds=time.process_time() - start - result.seconds,
        note="; ".join(f"{each.name}: {each.answer}" for each in failed_checks),
    )


def infer_text(text: str, seed: int) -> Iterator[Result]:
    """Yield the result of inference from the safety properties alone."""
    start = time.process_time()
    inference = infer(replace(read(text, "spec"), invariants={}), seconds=None, seed=seed)
    note = f"{len(inference.lemmas)} lemmas" if inference else inference.reason or ""
    yield Result(inference.outcome, time.process_time() - start, note=note)


def child(run: Run) -> None:
    """Print results as lines of JSON, of which the last counts."""
    text = text_of(run)
    if run.task == "infer":
        infer(read(WARM_UP, "warm_up"), seconds=None)
    signal.setitimer(signal.ITIMER_PROF, run.limit)
    results = infer_text(text, run.seed) if run.task == "infer" else prove_text(text)
    for result in results:
        peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
        megabytes = peak >> (20 if sys.platform == "darwin" else 10)
        print(json.dumps(asdict(replace(result, megabytes=megabytes))), flush=True)


def text_of(run: Run) -> str:
    """Return the spec for a task. The lines keep their numbers, which name unnamed formulas."""
    text = Path(run.spec).read_text()
    if run.task != "weakened":
        return text
    deleted = parse(text).declared("invariant")[-1].lines
    return "".join(
        "\n" if n in deleted else x for n, x in enumerate(text.splitlines(keepends=True), 1)
    )


# --- running -------------------------------------------------------------------------------------


def run_paxiom(run: Run) -> Result:
    """Run :func:`child` in a new process."""
    command = [sys.executable, __file__, "--child", json.dumps(run)]
    process = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603 - our own command
    lines = process.stdout.splitlines()
    if lines and process.returncode in (0, -signal.SIGPROF):
        return Result(**json.loads(lines[-1]))
    return unfinished(run, process)


def run_mypyvy(run: Run, checkout: Path, python: str) -> Result:
    """Run ``mypyvy verify`` in a new process."""
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "spec.pyv")
        path.write_text(text_of(run))
        command = [python, "-c", MYPYVY, str(checkout / "src"), str(run.limit), str(path)]
        process = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603 - our own command
    output = process.stdout
    verdict = next((v for phrase, v in MYPYVY_VERDICTS.items() if phrase in output), None)
    if not verdict or process.returncode < 0:
        return unfinished(run, process)
    failures = [f"{step or 'initially'}: {name}" for name, step in MYPYVY_FAILURE.findall(output)]
    return Result(verdict, float(output.split()[-1]), failures=failures)


def unfinished(run: Run, process: subprocess.CompletedProcess[str]) -> Result:
    """Describe a process that gave no verdict."""
    if process.returncode == -signal.SIGINT:
        raise KeyboardInterrupt
    if process.returncode == -signal.SIGPROF:
        return Result("timeout", run.limit)
    lines = (process.stderr or process.stdout).strip().splitlines()
    return Result("error", note=lines[-1] if lines else f"exit code {process.returncode}")


def planned(options: argparse.Namespace) -> Iterator[Run]:
    """Yield the runs, and print why any file is skipped."""
    paths = {path for pattern in options.glob for path in options.directory.glob(pattern)}
    for path in sorted(paths):
        try:
            program = parse(path.read_text())
        except UnsupportedError as error:
            print(f"skipped {path}: {error}")
            continue
        can_weaken = program.declared("invariant") and program.declared("safety")
        for task in options.tasks:
            if task == "infer":
                yield Run(str(path), task, "paxiom", options.seconds, options.seed)
            elif task == "prove" or can_weaken:
                tools = ("paxiom", "mypyvy") if options.mypyvy else ("paxiom",)
                for tool in tools:
                    yield Run(str(path), task, tool, options.seconds, 0)


def measured(runs: Sequence[Run], options: argparse.Namespace) -> dict[Run, Result]:
    """Return the result of each run, from the file of results if it is there."""

    def measure(run: Run) -> Result:
        if run.tool == "mypyvy":
            return run_mypyvy(run, options.mypyvy, options.mypyvy_python)
        return run_paxiom(run)

    options.results.parent.mkdir(parents=True, exist_ok=True)
    options.results.touch()
    saved = map(json.loads, options.results.read_text().splitlines())
    results = {Run(*run): Result(**result) for run, result in saved}
    missing = [run for run in runs if run not in results]
    with ThreadPoolExecutor(options.jobs) as pool, options.results.open("a") as file:
        for run, result in zip(missing, pool.map(measure, missing), strict=True):
            results[run] = result
            print(json.dumps([run, asdict(result)]), file=file, flush=True)
            print(run.tool, run.task, run.spec, result.verdict, file=sys.stderr)
    return {run: results[run] for run in runs}


# --- the report ----------------------------------------------------------------------------------


def disagreements(results: dict[Run, Result]) -> Iterator[str]:
    """Yield the runs whose verdicts contradict each other."""
    proved = {
        run.spec for run, x in results.items() if run.task != "infer" and x.verdict == "proved"
    }
    for run, ours in results.items():
        theirs = results.get(run._replace(tool="mypyvy"), Result(""))
        if ours.verdict == "unsafe" and run.spec in proved:
            yield f"{run.spec}: inference finds a violation, but the spec has a proof"
        if (
            ours.verdict in DECIDED
            and theirs.verdict in DECIDED
            and (ours.verdict != theirs.verdict or not set(theirs.failures) <= set(ours.failures))
        ):
            yield (
                f"{run.spec}, {run.task}: paxiom {ours.verdict} {ours.failures}, "
                f"mypyvy {theirs.verdict} {theirs.failures}"
            )


def report(results: dict[Run, Result], task: str) -> Iterator[str]:
    """Yield a table for one task, its totals and its failures."""
    rows = {
        Path(run.spec).stem: (ours, results.get(run._replace(tool="mypyvy")))
        for run, ours in results.items()
        if (run.task, run.tool) == (task, "paxiom")
    }
    yield f"\n## {task}\n\n| spec | paxiom | CPU s | MB | mypyvy | CPU s | note |"
    yield "| --- | --- | ---: | ---: | --- | ---: | --- |"
    for name, (ours, theirs) in rows.items():
        peer = f"{theirs.verdict} | {theirs.seconds:.2f}" if theirs else " | "
        note = ours.note or ", ".join(ours.failures)
        own = f"{ours.verdict} | {ours.seconds:.2f} | {ours.megabytes or ''}"
        yield f"| {name} | {own} | {peer} | {note} |"
    failed = [name for name, (ours, _) in rows.items() if ours.verdict not in DECIDED]
    yield f"\npaxiom decided {len(rows) - len(failed)} of {len(rows)}."
    yield f"Failures: {', '.join(failed) or 'none'}."
    pairs = [(x, y) for x, y in rows.values() if y and {x.verdict, y.verdict} <= set(DECIDED)]
    if proofs := [(x, y) for x, y in pairs if x.verdict == y.verdict == "proved"]:
        yield f"Both tools decided {len(pairs)}, and proved {len(proofs)}. CPU of these proofs:"
        peer_times = [theirs.seconds for _, theirs in proofs]
        for label, times in (
            ("without vacuity checks", [ours.seconds for ours, _ in proofs]),
            ("with them", [ours.seconds + ours.vacuity_seconds for ours, _ in proofs]),
        ):
            ratio = median(x / y for x, y in zip(times, peer_times, strict=True))
            totals = f"{sum(times):.1f} s against {sum(peer_times):.1f} s"
            yield f"- {label}: {totals}, median ratio {ratio:.2f}"


def main() -> int:
    """Run the benchmark and print its report."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--glob", nargs="+", default=["*.pyv"], help="the files in the directory")
    parser.add_argument("--tasks", nargs="+", choices=TASKS, default=["prove", "infer"])
    parser.add_argument("--seconds", type=float, default=60.0, help="CPU limit of each run")
    parser.add_argument("--seed", type=int, default=0, help="of inference")
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--mypyvy", type=Path, help="a checkout of mypyvy")
    parser.add_argument("--mypyvy-python", default=sys.executable, help="has mypyvy's dependencies")
    parser.add_argument("--results", type=Path, default=Path("build/prover.jsonl"))
    options = parser.parse_args()
    runs = list(planned(options))
    if not runs:
        parser.error(f"there is nothing to run in {options.directory}")
    results = measured(runs, options)
    for task in options.tasks:
        print(*report(results, task), sep="\n")
    contradictions = list(disagreements(results))
    print(f"\nDisagreements: {len(contradictions)}", *contradictions, sep="\n")
    return 1 if contradictions else 0


if __name__ == "__main__":
    if sys.argv[1:2] == ["--child"]:
        child(Run(*json.loads(sys.argv[2])))
    else:
        sys.exit(main())

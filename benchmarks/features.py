"""Time each feature of paxiom at two sizes, through each interface, and beside a bare loop.

Each figure is the CPU time of a whole process on one core, which needs Linux. All interfaces of a
row must report the same work. A first, untimed run fills the kernel cache for the row. The row with
an empty cache runs on two cores instead, and gives the seconds on the clock.
"""

# Do not import paxiom here: each process that is timed must pay for its own imports.
import argparse
import json
import os
import re
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from peers import ROOT
from shared_variables import PAXIOM, print_head, row

MODELS = ROOT / "benchmarks" / "feature_models.py"
SHARED = ROOT / "benchmarks" / "two_phase_shared.py"
CALLS = ROOT / "benchmarks" / "feature_calls.py"
COLUMNS = "command", "function", "fixture", "bare loop"
STATES = r"[\d,]+ distinct states"
SEARCH = "--workers=1 --no-reduction --no-symmetry --quiet"
WALK = "--workers=1 --quiet"
CHECK = f"check {{model}} --size={{size}} {SEARCH}"
RING_MODULUS = 1_000


@dataclass(frozen=True)
class Feature:
    """Two rows of the table.

    Attributes:
        model: The name of a model or a spec, as feature_calls.py takes it.
        sizes: A small and a large size.
        work: A pattern for the part of each output that says how much was done.
        command: The arguments of paxiom, if the feature has a command.
        function: The function of feature_calls.py, if paxiom has one for the feature. A row of
            ``check`` is also timed through the pytest fixture.
        bare: The bare loop in feature_calls.py, if one makes sense.
        is_cold: Whether each process begins with an empty kernel cache.
    """

    name: str
    model: str
    sizes: tuple[int, ...]
    work: str = STATES
    command: str = CHECK
    function: str = "check"
    bare: str = ""
    is_cold: bool = False


FEATURES = (
    Feature("safety", "barrier", (6, 8), bare="bare_search"),
    Feature("a temporal property", "live_barrier", (6, 8)),
    Feature("a refinement", "refined_barrier", (6, 8)),
    Feature("after GST", "barrier_after_gst", (5, 7), work=r"[\d,]+ after GST"),
    Feature("linearizable", "switch", (2, 3), bare="bare_search"),
    Feature("an empty cache", "barrier", (6, 8), is_cold=True),
    Feature(
        "a transition system",
        "two_phase",
        (5, 7),
        command=f"check {{shared}} --managers={{size}} {SEARCH}",
        bare="bare_search",
    ),
    Feature(
        "graph",
        "barrier",
        (5, 7),
        command="graph {model} --size={size} --max-states=1M --out={out}/graph.dot",
        function="",
        bare="bare_search",
    ),
    Feature(
        "simulate",
        "endless_ring",
        (200, 2_000),
        work=r"[\d,]+ random walks",
        command=f"simulate {{model}} --walks={{size}} --depth=100 {WALK}",
        function="simulate",
        bare="bare_walks",
    ),
    Feature(
        "simulate --itf",
        "two_phase",
        (100, 1_000),
        work=r"[\d,]+ runs in ITF",
        command=f"simulate {{shared}} --managers=10 --walks={{size}} --itf={{out}}/walks {WALK}",
        function="itf",
    ),
    Feature(
        "shrinking",
        "ring",
        (20, 200),
        work=r"after [\d,]+ steps",
        command=f"simulate {{model}} --size={{size}} --depth={{depth}} {WALK}",
        function="shrink",
    ),
    Feature(
        "replay --logged",
        "endless_ring",
        (200, 2_000),
        work=r"[\d,]+ lines",
        command="replay {out}/log.jsonl {model} --logged=logged --quiet",
        function="replay",
    ),
    Feature("recording calls", "none", (200, 2_000), r"[\d,]+ calls", "", "record"),
    Feature("a Run", "endless_ring", (500, 5_000), r"[\d,]+ steps", "", "run"),
    Feature("a ProtocolMachine", "endless_ring", (5, 50), r"[\d,]+ examples", "", "machine"),
    Feature(
        "a small proof",
        "BarrierSpec",
        (1,),
        work=r"\d+ obligations",
        command="prove {model} --workers=1 --quiet",
        function="prove",
    ),
    Feature(
        "a large proof",
        "raft",
        (1,),
        work=r"\d+ obligations",
        command="prove raft --workers=1 --quiet",
        function="prove",
    ),
)


def commands(feature: Feature, size: int, out: Path) -> dict[str, list[str]]:
    """Return the command line of each column that applies."""
    fields = {"model": f"{MODELS}:{feature.model}", "shared": SHARED, "out": out}
    words = [word.format(size=size, depth=4 * size, **fields) for word in feature.command.split()]
    lines = {"command": [*PAXIOM, *words]} if words else {}
    if feature.function:
        lines["function"] = [sys.executable, str(CALLS), feature.function, feature.model, str(size)]
    if feature.function == "check":
        # An empty configuration keeps out the plugins and options of paxiom's own tests.
        options = "-c", os.devnull, f"--rootdir={out}", "-p", "no:cacheprovider", "-q", "-s"
        lines["fixture"] = [sys.executable, "-m", "pytest", *options, str(CALLS)]
    if feature.bare:
        lines["bare loop"] = [sys.executable, str(CALLS), feature.bare, feature.model, str(size)]
    return lines


def cpu_seconds() -> float:
    """Return the CPU time of all child processes that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(feature: Feature, size: int, column: str) -> tuple[float, str]:
    """Run one column of a row in an empty folder; return its seconds, and its work."""
    with tempfile.TemporaryDirectory() as folder:
        out = Path(folder)
        if feature.function == "replay":
            hops = (json.dumps({"count": hop % RING_MODULUS + 1}) for hop in range(size))
            (out / "log.jsonl").write_text("\n".join(hops))
        environment = os.environ | {"FEATURES_MODEL": f"{feature.model} {size}"}
        if feature.is_cold:
            environment["PAXIOM_CACHE"] = str(out / "cache")
        cores = sorted(os.sched_getaffinity(0))[-2 if feature.is_cold else -1 :]
        clock = time.perf_counter if feature.is_cold else cpu_seconds
        start = clock()
        process = subprocess.run(  # noqa: S603 - our own interpreter
            commands(feature, size, out)[column],
            cwd=out,
            env=environment,
            capture_output=True,
            text=True,
            check=False,
            preexec_fn=lambda: os.sched_setaffinity(0, cores),
        )
        seconds = clock() - start
        output = process.stdout
        if (graph := out / "graph.dot").exists():
            vertices = re.findall(r'^"\d+" \[', graph.read_text(), re.MULTILINE)
            output = f"{len(vertices):,} distinct states"
    work = re.search(feature.work, " ".join(output.split()))
    is_violation_due = feature.function == "shrink" and column == "command"
    if not work or process.returncode != int(is_violation_due):
        sys.exit(f"the {column} of {feature.name} has failed:\n{output}{process.stderr}")
    return seconds, work[0]


def compare(feature: Feature, size: int) -> str:
    """Time each column that applies, and return the row."""
    figures = dict.fromkeys(COLUMNS, "")
    works = {}
    for column in commands(feature, size, Path()):
        seconds, works[column] = measure(feature, size, column)
        figures[column] = f"{seconds:.2f}"
    work, *others = set(works.values())
    if others:
        sys.exit(f"the columns of {feature.name} have done different work: {works}")
    return row(feature.name, work.removeprefix("after "), *figures.values())


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--only",
        nargs="+",
        default=[""],
        metavar="TEXT",
        help="run the features whose names contain one of these texts",
    )
    given = parser.parse_args(arguments)
    names = [feature.name for feature in FEATURES]
    chosen: set[str] = set()
    for text in given.only:
        matches = [name for name in names if text.lower() in name.lower()]
        if not matches:
            parser.error(f"--only takes parts of these: {names}")
        chosen.update(matches)

    print_head("feature", "work", *COLUMNS)
    for feature in FEATURES:
        if feature.name not in chosen:
            continue
        if feature.command and not feature.is_cold:
            measure(feature, feature.sizes[0], "command")  # this may compile kernels
        for size in feature.sizes:
            print(compare(feature, size), flush=True)


if __name__ == "__main__":
    main()

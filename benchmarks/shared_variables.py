"""Compare the search of a transition system with everystate, TLC, Stateright and a bare loop.

This script fetches and builds nothing, and leaves out a peer that it is not given. Each command is
confined to one core, which needs Linux. Its CPU time and its peak memory include the start of the
process. All tools must count the same states. A second table times paxiom alone, on the clock.
After a change to paxiom, the first large search may compile kernels, so discard that run.
"""

# Do not import paxiom here: Linux counts the memory of this process in the peak of each child.
import argparse
import os
import re
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from peers import ROOT, Command, Cost, absolute, measure
from spin import call

SPECS = ROOT / "benchmarks" / "tla"
PAXIOM = sys.executable, "-m", "paxiom"

PEERS = "everystate", "TLC", "Stateright"
TLC_COUNT = r"(\d+) distinct states found, 0 states left on queue"

# The columns of the first table, and where each tool's output has its count of distinct states.
COUNTS = {
    "paxiom": r"([\d,]+) distinct states",
    "everystate": TLC_COUNT,
    "TLC": TLC_COUNT,
    "Stateright": r"Done\. states=\d+, unique=(\d+)",
    "bare loop": r"([\d,]+) distinct states",
}


@dataclass(frozen=True)
class Search:
    """A row of the first table.

    Attributes:
        model: A file, relative to the root of the repository, and the options of its model.
        spec: The module in ``tla/`` with the same states, for everystate and TLC.
        config: The ``.cfg`` in ``tla/`` with the same bounds, if it is not named like ``spec``.
        original: The folder in tlaplus/Examples with the module that ``spec`` extends, if any.
        example: The executable of Stateright and its arguments, if Stateright takes part.
        bare: Whether the bare loop takes part. It knows neither bounds nor symmetry.
        symmetry: Whether paxiom uses the symmetry of the model, as the ``.cfg`` then does too.
    """

    name: str
    model: str
    states: int
    spec: str
    config: str = ""
    original: str = ""
    example: str = ""
    bare: bool = True
    symmetry: bool = False

    def check(self, workers: int) -> tuple[str, ...]:
        """Return the command of paxiom."""
        symmetry = "--symmetry" if self.symmetry else "--no-symmetry"
        return (*PAXIOM, "check", *self.model.split(), f"--workers={workers}", symmetry, "--quiet")

    @property
    def config_file(self) -> Path:
        """The constants and the invariant of the spec."""
        return SPECS / f"{self.config or self.spec}.cfg"

    def library(self, examples: Path | None) -> Path | None:
        """Return the folder of the modules that the spec extends, or None if it was not given."""
        if not self.original:
            return SPECS
        return examples / "specifications" / self.original if examples else None

    def require_count(self, tool: str, output: str) -> None:
        """Exit unless a tool's output has the states of this row."""
        count = re.search(COUNTS[tool], output)
        if not count or int(count[1].replace(",", "")) != self.states:
            sys.exit(f"{tool} does not count the {self.states:,} states of {self.name}:\n{output}")


# Stateright's `2pc check` is depth-first, which is its fastest search, with a thread for each core.
LARGEST = Search(
    "two-phase commit, 9 managers",
    "benchmarks/two_phase_shared.py --managers 9",
    10_340_352,
    spec="TwoPhaseShared",
    config="TwoPhaseShared9",
    example="2pc check 9",
    bare=False,
)
SEARCHES = (
    Search(
        "two-phase commit, 7 managers",
        "benchmarks/two_phase_shared.py --managers 7",
        296_448,
        spec="TwoPhaseShared",
        example="2pc check 7",
    ),
    LARGEST,
    Search("synod", "examples/tla/synod.py", 185_369, spec="Synod"),
    Search("EWD 840, 7 nodes", "examples/tla/ewd840.py --size 7", 172_286, spec="Detection"),
    Search(
        "Disruptor",
        "benchmarks/ports/disruptor.py",
        112_929,
        spec="Disruptor",
        original="Disruptor",
        bare=False,
    ),
    Search(
        "MultiPaxos-SMR, with symmetry",
        "benchmarks/ports/multi_paxos_smr.py",
        343_796,
        spec="MultiPaxosSmr",
        original="MultiPaxos-SMR",
        bare=False,
        symmetry=True,
    ),
    Search(
        "Paxos Commit",
        "benchmarks/ports/paxos_commit.py",
        1_321_761,
        spec="MCPaxosCommit",
        original="transaction_commit",
        bare=False,
    ),
)

# peers.py compares 10,000 of these walks with Quint's.
WALKS = "benchmarks/two_phase_shared.py", "--managers=10", "--depth=20"


def tlc(jar: Path, library: Path, folder: Path) -> Command:
    """Return the command of TLC without a spec. It keeps its files in ``folder``."""
    settings = folder / ".tlaplus"
    settings.mkdir()
    (settings / "esc.txt").write_text("NO_STATISTICS\n")  # or it looks for a host to report to
    java: Command = ["java", "-XX:+UseParallelGC", "-Xmx1g", f"-Duser.home={folder}", "-cp", jar]
    return [*java, f"-DTLA-Library={library}", "tlc2.TLC", "-metadir", folder / "states"]


def commands(search: Search, given: argparse.Namespace, folder: Path) -> dict[str, Command]:
    """Return the command of each tool that takes part in a row. ``folder`` is empty."""
    tools: dict[str, Command] = {"paxiom": search.check(workers=1)}
    if library := search.library(given.examples):
        check: Command = ["-workers", "1", "-config", search.config_file, SPECS / search.spec]
        if given.everystate:
            tools["everystate"] = [given.everystate, f"-DTLA-Library={library}", *check]
        if given.tlc:
            tools["TLC"] = [*tlc(given.tlc, library, folder), *check]
    if given.stateright and search.example:
        example, *arguments = search.example.split()
        tools["Stateright"] = [given.stateright / example, *arguments]
    if search.bare:
        tools["bare loop"] = [sys.executable, "benchmarks/bare_loop.py", *search.model.split()]
    return tools


def ratio_to_fastest_peer(costs: dict[str, Cost]) -> str:
    """Return the CPU time of the fastest peer if paxiom's is 1, or nothing if no peer has run."""
    seconds = [cost.seconds for tool, cost in costs.items() if tool in PEERS]
    return f"{min(seconds) / costs['paxiom'].seconds:.2f}" if seconds else ""


def compare(search: Search, given: argparse.Namespace) -> str:
    """Run each tool on one core, and return the row of the first table."""
    costs: dict[str, Cost] = {}
    with tempfile.TemporaryDirectory() as folder:
        for tool, command in commands(search, given, Path(folder)).items():
            costs[tool], output = measure(command, ROOT)
            search.require_count(tool, output)
    cells = [str(costs.get(tool, "")) for tool in COUNTS]
    return row(search.name, f"{search.states:,}", *cells, ratio_to_fastest_peer(costs))


def on_the_clock(command: Sequence[str], cores: int) -> tuple[float, str]:
    """Run a command on that many cores; return its seconds on the clock, and its output."""
    chosen = ",".join(str(core) for core in sorted(os.sched_getaffinity(0))[-cores:])
    start = time.perf_counter()
    output = call(("taskset", "--cpu-list", chosen, *command), ROOT)
    return time.perf_counter() - start, output


def two_cores() -> tuple[str, str]:
    """Time the largest search with one worker on one core, and with two on two."""
    if len(os.sched_getaffinity(0)) == 1:
        return "", "needs a second core"
    seconds = []
    for cores in 1, 2:
        elapsed, output = on_the_clock(LARGEST.check(workers=cores), cores)
        LARGEST.require_count("paxiom", output)
        seconds.append(elapsed)
    one, two = seconds
    return f"{two:.2f}", f"{two / one:.2f} of the {one:.2f} s on one core"


def walks(number: int) -> tuple[str, str]:
    """Time random walks on one core."""
    command = (*PAXIOM, "simulate", *WALKS, f"--walks={number}", "--quiet", "--verbose")
    seconds, output = on_the_clock(command, cores=1)
    (count,) = re.findall(r"^  steps +([\d,]+)", output, re.MULTILINE)
    steps = int(count.replace(",", ""))
    return f"{seconds:.2f}", f"{steps:,} steps, {steps / seconds:,.0f} a second"


# The rows of the second table. Each function returns the seconds, and what they amount to.
ALONE: dict[str, Callable[[], tuple[str, str]]] = {
    "the largest search on two cores": two_cores,
    "10,000 walks of two-phase commit": lambda: walks(10_000),
    "100,000 walks of two-phase commit": lambda: walks(100_000),
}


def row(*cells: str) -> str:
    """Format a row of a Markdown table."""
    return f"| {' | '.join(cells)} |"


def print_head(*titles: str) -> None:
    """Start a table whose first column has names, and the others figures."""
    print(row(*titles), row("---", *["---:"] * (len(titles) - 1)), sep="\n", flush=True)


def make_parser() -> argparse.ArgumentParser:
    """Declare the options."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--everystate", type=absolute, metavar="BINARY", help="the native executable"
    )
    parser.add_argument("--tlc", type=absolute, metavar="JAR", help="tla2tools.jar; it needs java")
    parser.add_argument(
        "--stateright", type=absolute, metavar="FOLDER", help="has the built example 2pc"
    )
    parser.add_argument(
        "--examples",
        type=absolute,
        metavar="FOLDER",
        help="a checkout of tlaplus/Examples, which has the specs of the ports",
    )
    parser.add_argument(
        "--only",
        nargs="+",
        default=[""],
        metavar="TEXT",
        help="run the rows whose names contain one of these texts",
    )
    return parser


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the tables."""
    parser = make_parser()
    given = parser.parse_args(arguments)
    for path in given.everystate, given.tlc, given.stateright and given.stateright / "2pc":
        if path and not path.is_file():
            parser.error(f"{path} is not a file")
    for search in SEARCHES:
        library = search.library(given.examples)
        if library and not library.is_dir():
            parser.error(f"{library} is missing: --examples takes a checkout of tlaplus/Examples")
    names = [*(search.name for search in SEARCHES), *ALONE]
    chosen: set[str] = set()
    for text in given.only:
        matches = [name for name in names if text.lower() in name.lower()]
        if not matches:
            parser.error(f"--only takes parts of these: {names}")
        chosen.update(matches)

    if searches := [search for search in SEARCHES if search.name in chosen]:
        print_head("model", "states", *COUNTS, "fastest peer, if paxiom is 1")
        for search in searches:
            print(compare(search, given), flush=True)
        print()
    if alone := [name for name in ALONE if name in chosen]:
        print_head("paxiom alone", "seconds on the clock", "result")
        for name in alone:
            print(row(name, *ALONE[name]()), flush=True)


if __name__ == "__main__":
    main()

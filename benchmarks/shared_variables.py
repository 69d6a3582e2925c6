"""Compare the search of a transition system with TLC, Stateright and a bare Python loop.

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

from peers import ROOT, Command, absolute, measure
from spin import call

SPECS = ROOT / "benchmarks" / "tla"
PAXIOM = sys.executable, "-m", "paxiom"

# The columns of the first table, and where each tool's output has its count of distinct states.
COUNTS = {
    "paxiom": r"([\d,]+) distinct states",
    "TLC": r"(\d+) distinct states found, 0 states left on queue",
    "Stateright": r"Done\. states=\d+, unique=(\d+)",
    "bare loop": r"([\d,]+) distinct states",
}


@dataclass(frozen=True)
class Search:
    """A row of the first table.

    Attributes:
        model: A file, relative to the root of the repository, and the options of its model.
        spec: The module in ``tla/`` whose ``.cfg`` has the same bounds, if TLC takes part.
        example: The executable of Stateright and its arguments, if Stateright takes part.
        bare: Whether the bare loop takes part.
    """

    name: str
    model: str
    states: int
    spec: str = ""
    example: str = ""
    bare: bool = True

    def check(self, workers: int) -> tuple[str, ...]:
        """Return the command of paxiom."""
        options = f"--workers={workers}", "--no-symmetry", "--quiet"
        return (*PAXIOM, "check", *self.model.split(), *options)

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
)

# peers.py compares 10,000 of these walks with Quint's.
WALKS = "benchmarks/two_phase_shared.py", "--managers=10", "--depth=20"


def tlc(jar: Path, spec: str, folder: Path) -> Command:
    """Return the command of TLC, which keeps its files in ``folder``."""
    settings = folder / ".tlaplus"
    settings.mkdir()
    (settings / "esc.txt").write_text("NO_STATISTICS\n")  # or it looks for a host to report to
    java: Command = ["java", "-XX:+UseParallelGC", "-Xmx1g", f"-Duser.home={folder}", "-cp", jar]
    return [*java, "tlc2.TLC", "-workers", "1", "-metadir", folder / "states", SPECS / spec]


def commands(search: Search, given: argparse.Namespace, folder: Path) -> dict[str, Command]:
    """Return the command of each tool that takes part in a row. ``folder`` is empty."""
    tools: dict[str, Command] = {"paxiom": search.check(workers=1)}
    if given.tlc and search.spec:
        tools["TLC"] = tlc(given.tlc, search.spec, folder)
    if given.stateright and search.example:
        example, *arguments = search.example.split()
        tools["Stateright"] = [given.stateright / example, *arguments]
    if search.bare:
        tools["bare loop"] = [sys.executable, "benchmarks/bare_loop.py", *search.model.split()]
    return tools


def compare(search: Search, given: argparse.Namespace) -> str:
    """Run each tool on one core, and return the row of the first table."""
    costs = dict.fromkeys(COUNTS, "")
    with tempfile.TemporaryDirectory() as folder:
        for tool, command in commands(search, given, Path(folder)).items():
            costs[tool], output = measure(command, ROOT)
            search.require_count(tool, output)
    return row(search.name, f"{search.states:,}", *costs.values())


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


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the tables."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tlc", type=absolute, metavar="JAR", help="tla2tools.jar; it needs java")
    parser.add_argument(
        "--stateright", type=absolute, metavar="FOLDER", help="has the built example 2pc"
    )
    parser.add_argument(
        "--only",
        nargs="+",
        default=[""],
        metavar="TEXT",
        help="run the rows whose names contain one of these texts",
    )
    given = parser.parse_args(arguments)
    for path in given.tlc, given.stateright and given.stateright / "2pc":
        if path and not path.is_file():
            parser.error(f"{path} is not a file")
    names = [*(search.name for search in SEARCHES), *ALONE]
    chosen: set[str] = set()
    for text in given.only:
        matches = [name for name in names if text.lower() in name.lower()]
        if not matches:
            parser.error(f"--only takes parts of these: {names}")
        chosen.update(matches)

    if searches := [search for search in SEARCHES if search.name in chosen]:
        print_head("model", "states", *COUNTS)
        for search in searches:
            print(compare(search, given), flush=True)
        print()
    if alone := [name for name in ALONE if name in chosen]:
        print_head("paxiom alone", "seconds on the clock", "result")
        for name in alone:
            print(row(name, *ALONE[name]()), flush=True)


if __name__ == "__main__":
    main()

"""Compare paxiom with Stateright, FizzBee and Quint, on examples that those tools publish.

This script fetches and builds nothing. Give it the executables and the examples of each peer that
you have; the others are left out. Each command is confined to one core, which needs Linux. Its CPU
time and its peak memory include the start of the process. The five rows of paxiom take about a
minute, and those of the peers two.
"""

import argparse
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
STATERIGHT_PORTS = "tests/support/models/stateright"
KILOBYTES_PER_MB = 1024

Command = Sequence[str | Path]
# Given this script's options and an empty folder, returns None if the peer was not given.
PeerCommand = Callable[[argparse.Namespace, Path], Command | None]


def stateright(words: str, given: argparse.Namespace, _folder: Path) -> Command | None:
    """Run an example of Stateright. ``words`` are the name of its executable, and its arguments."""
    if not given.stateright:
        return None
    example, *arguments = words.split()
    return [given.stateright / example, *arguments]


def fizzbee_ring(given: argparse.Namespace, folder: Path) -> Command | None:
    """Check FizzBee's token ring with six machines and six values."""
    if not given.fizzbee:
        return None
    executable, examples = given.fizzbee
    source = examples / "comparisons/ewd426-token-ring/TokenRing.fizz"
    settings = source.with_name("fizz.yaml")
    if settings.exists():
        shutil.copy(settings, folder)
    return [executable, copy_with_edits(source, folder, {"N = 5": "N = 6", "M = 4": "M = 6"})]


def quint_walks(given: argparse.Namespace, folder: Path) -> Command | None:
    """Simulate Quint's two-phase commit with ten resource managers."""
    if not given.quint:
        return None
    executable, examples = given.quint
    source = examples / "classic/distributed/TwoPhaseCommit/two_phase_commit.qnt"
    managers = ", ".join(f'"rm{number}"' for number in range(1, 11))
    spec = copy_with_edits(source, folder, {r'Set\("rm1".*?\)': f"Set({managers})"})
    check = "--main two_phase_commit_3 --invariant consistencyInv"
    effort = "--max-steps 20 --max-samples 10000 --n-threads 1"
    return [executable, "run", spec, *check.split(), *effort.split()]


def copy_with_edits(source: Path, folder: Path, edits: dict[str, str]) -> Path:
    """Copy a peer's example into a folder, and replace the first match of each pattern."""
    if not source.is_file():
        sys.exit(f"{source} is missing: give the folder examples of the peer's repository")
    text = source.read_text()
    for pattern, replacement in edits.items():
        text, count = re.subn(pattern, replacement, text, count=1)
        if not count:
            sys.exit(f"{source} has no {pattern}: use the version that benchmarks/README.md names")
    copy = folder / source.name
    copy.write_text(text)
    return copy


@dataclass(frozen=True)
class Comparison:
    """A row of the table.

    Attributes:
        arguments: The arguments of paxiom, relative to the root of the repository.
        states: The distinct states that the peer has counted, or None for random walks.
    """

    name: str
    peer: PeerCommand
    arguments: str
    states: int | None


COMPARISONS = (
    Comparison(
        "Stateright: Paxos, 5 clients",
        partial(stateright, "paxos check-dfs 5"),
        f"check {STATERIGHT_PORTS}/paxos.py:stateright_paxos --clients 5 --no-reduction",
        4_711_569,
    ),
    Comparison(
        "Stateright: ABD register",
        partial(stateright, "linearizable-register check 2 ordered"),
        f"check {STATERIGHT_PORTS}/replicas.py:replicated --servers 3 --fifo --no-reduction",
        1_212_979,
    ),
    Comparison(
        "FizzBee: token ring",
        fizzbee_ring,
        "check examples/tla/token_ring.py --machines 6 --values 6",
        46_656,
    ),
    Comparison(
        "Quint: walks of two-phase commit",
        quint_walks,
        "simulate benchmarks/two_phase_shared.py --managers 10 --depth 20 --walks 10000",
        None,
    ),
)


@dataclass(frozen=True, order=True)
class Cost:
    """The CPU time and the peak memory of a process. The faster of two is the lesser."""

    seconds: float
    megabytes: int

    def __str__(self) -> str:
        """Format a cell of a table."""
        return f"{self.seconds:.2f} s, {self.megabytes:,} MB"


def measure(command: Command, folder: Path) -> tuple[Cost, str]:
    """Run a command on one core; return its cost and its output."""
    core = max(os.sched_getaffinity(0))
    # The ports import from tests/. An inherited path stays, since it may select the paxiom to time.
    python_path = str(ROOT / "tests")
    if inherited := os.environ.get("PYTHONPATH"):
        python_path += os.pathsep + inherited
    with subprocess.Popen(  # noqa: S603 - the user names the executables
        command,
        cwd=folder,
        env=os.environ | {"PYTHONPATH": python_path},
        stdout=subprocess.PIPE,
        text=True,
        preexec_fn=lambda: os.sched_setaffinity(0, {core}),  # noqa: PLW1509 - there is no thread
    ) as process:
        assert process.stdout
        output = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)  # only this gives the memory of one process
        process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode:
        sys.exit(f"{command[0]} has failed:\n{output}")
    return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss // KILOBYTES_PER_MB), output


def measure_paxiom(comparison: Comparison) -> tuple[str, Cost]:
    """Return the work that paxiom has done, and its time and memory."""
    options = [*shlex.split(comparison.arguments), "--workers=1", "--quiet", "--verbose"]
    cost, output = measure([sys.executable, "-m", "paxiom", *options], ROOT)
    if comparison.states is None:
        (steps,) = re.findall(r"^  steps +([\d,]+)", output, re.MULTILINE)
        return f"{steps} steps", cost
    if f" {comparison.states:,} distinct states" not in output:
        sys.exit(f"paxiom does not count the peer's {comparison.states:,} states:\n{output}")
    return f"{comparison.states:,} states", cost


def absolute(path: str) -> Path:
    """Resolve a path now, because the peers run in another folder."""
    return Path(path).absolute()


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--stateright",
        type=absolute,
        metavar="FOLDER",
        help="has the built examples paxos and linearizable-register",
    )
    for peer in "fizzbee", "quint":
        parser.add_argument(f"--{peer}", type=absolute, nargs=2, metavar=("EXECUTABLE", "EXAMPLES"))
    parser.add_argument("--only", default="", help="run the rows whose names contain this text")
    given = parser.parse_args(arguments)
    for path in [given.stateright, *(given.fizzbee or ()), *(given.quint or ())]:
        if path and not path.exists():
            parser.error(f"{path} does not exist")
    chosen = [row for row in COMPARISONS if given.only.lower() in row.name.lower()]
    if not chosen:
        parser.error(f"--only takes a part of one of these: {[row.name for row in COMPARISONS]}")
    print("| peer and model | paxiom's work | peer | paxiom |\n| --- | ---: | ---: | ---: |")
    for comparison in chosen:
        peer_cost = None
        with tempfile.TemporaryDirectory() as folder:
            if command := comparison.peer(given, Path(folder)):
                peer_cost, _ = measure(command, Path(folder))
        work, cost = measure_paxiom(comparison)
        print(f"| {comparison.name} | {work} | {peer_cost or ''} | {cost} |", flush=True)


if __name__ == "__main__":
    main()

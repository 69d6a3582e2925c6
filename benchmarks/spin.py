"""Paxos in Spin, for comparison: build the verifier of a Promela model and run it.

Spin (Holzmann, "The Spin Model Checker", 2003) turns a Promela model into a C program, pan, which
visits every state of the model.
"""

import os
import re
import shutil
import subprocess
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

PACKED = Path(__file__).with_name("paxos.pml")  # the states, packed into bit fields
CHANNELS = Path(__file__).with_name("paxos_channels.pml")  # a process per node
DEPTH = 1000  # size of the search stack; the longest path is 11 steps per proposer
MEMORY = 12 << 10  # MiB


class SpinError(RuntimeError):
    """Spin or gcc is missing or failed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Build:
    """How pan is compiled and run."""

    defines: tuple[str, ...]
    huge_pages: bool = False  # NumPy uses them by default; glibc needs a tunable

    @property
    def reduces(self) -> bool:
        """Whether Spin applies its partial-order reduction."""
        return "NOREDUCE" not in self.defines


REDUCED = Build(defines=("SAFETY", "NOFAIR"))
PLAIN = Build(defines=(*REDUCED.defines, "NOREDUCE"))
FASTEST = Build(defines=(*PLAIN.defines, "NOCOMP", "NOVSZ", "NO_RESIZE"), huge_pages=True)


@dataclass(frozen=True, slots=True)
class SpinResult:
    """What pan reports; ``seconds`` does not include compiling it."""

    states: int
    transitions: int
    seconds: float


def run(model: Path, build: Build, *, proposers: int, values: int) -> SpinResult:
    """Visit every state of Paxos with three nodes, on one core."""
    # A hash table that ends up between a quarter and half full.
    bits = max(((1 + 176 * values) ** proposers).bit_length() + 1, 10)
    with tempfile.TemporaryDirectory(prefix="paxiom-spin-") as directory:
        pan = _compile(Path(directory), model, build, proposers, values)
        environment = dict(os.environ)
        if build.huge_pages:
            environment["GLIBC_TUNABLES"] = "glibc.malloc.hugetlb=1"
        began = time.perf_counter()
        report = call((str(pan), f"-m{DEPTH}", f"-w{bits}"), pan.parent, environment)
        return _read(report, time.perf_counter() - began, reduced=build.reduces)


def _compile(directory: Path, model: Path, build: Build, proposers: int, values: int) -> Path:
    shutil.copy(model, directory)
    sizes = ("-DNODES=3", f"-DPROPOSERS={proposers}", f"-DVALUES={values}")
    call(("spin", *sizes, "-a", model.name), directory)
    source = directory / "pan.c"
    # Counts are printed with eight digits; three proposers with two values need nine.
    exact = source.read_text(encoding="latin-1").replace("%9.8g", "%9.17g")
    source.write_text(exact, encoding="latin-1")
    defines = [f"-D{each}" for each in (*build.defines, f"MEMLIM={MEMORY}")]
    call(("gcc", "-O2", "-w", *defines, "-o", "pan", "pan.c"), directory)
    return directory / "pan"


def call(
    command: tuple[str, ...], directory: Path, environment: dict[str, str] | None = None
) -> str:
    """Run a program that must succeed, and return its output."""
    if shutil.which(command[0]) is None:
        raise SpinError(f"{command[0]} is not installed; on Debian: apt-get install spin rumur gcc")
    done = subprocess.run(  # noqa: S603 - our own command line
        command,
        cwd=directory,
        env=environment,
        capture_output=True,
        encoding="latin-1",
        check=False,
    )
    if done.returncode:
        raise SpinError(f"{' '.join(command)} failed:\n{done.stdout}{done.stderr}")
    return done.stdout


def _read(report: str, seconds: float, *, reduced: bool) -> SpinResult:
    """Read the figures from pan's report; reject a search that was not exhaustive and exact."""
    exact = "Full statespace search" in report
    exact &= reduced == ("Partial Order Reduction" in report)
    truncated = ("Search not completed", "depth too small", "MEMLIM bound", "out of memory")
    states = re.search(r"(\S+) states, stored", report)
    transitions = re.search(r"(\S+) transitions \(= ", report)
    complete = (
        exact and re.search(r"errors: 0\b", report) and not any(s in report for s in truncated)
    )
    if not (complete and states and transitions):
        raise SpinError(f"not an exhaustive search without errors:\n{report}")
    # Spin also counts entering the initial state.
    return SpinResult(int(float(states[1])), int(float(transitions[1])) - 1, seconds)

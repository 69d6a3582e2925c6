"""Two-phase commit in Rumur, for comparison: translate a Murphi model to C, build it and run it.

Rumur (Fernandez, 2022) is an explicit-state model checker for Murphi; Debian packages it.
"""

import re
import resource
import tempfile
from pathlib import Path

from spin import call

MODEL = Path(__file__).with_name("two_phase_commit.m")
GENERATE = ("--threads=1", "--deadlock-detection=off", "--symmetry-reduction=off")
COMPILE = ("-std=c11", "-O3", "-march=native", "-mcx16", "-w")  # as its manual suggests


def run(managers: int) -> tuple[int, int, float]:
    """Visit every state on one core; return states, rules fired, and CPU seconds."""
    with tempfile.TemporaryDirectory(prefix="paxiom-rumur-") as name:
        directory = Path(name)
        text = MODEL.read_text().replace("MANAGERS: 9;", f"MANAGERS: {managers};")
        (directory / MODEL.name).write_text(text)
        call(("rumur", *GENERATE, "--output=model.c", MODEL.name), directory)
        call(("gcc", *COMPILE, "-o", "model", "model.c", "-lpthread", "-latomic"), directory)
        before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime
        report = call((str(directory / "model"),), directory)
        seconds = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime - before
    counts = re.search(r"No error found.*\s(\d+) states, (\d+) rules fired", report, re.DOTALL)
    assert counts, report
    return int(counts[1]), int(counts[2]), seconds

"""A small check that holds loads no code for specs, traces or exports, nor the engine."""

import subprocess
import sys

import pytest

from support.helpers.checkout import SOURCE

NEVER = (
    "numba",
    "rich.live",
    "z3",
    "paxiom.proofs",
    "paxiom.spec.abstract",
    "paxiom.spec.logic",
    "paxiom.model_check.explore.after_gst",
    "paxiom.model_check.protocols.raft",
    "paxiom.model_check.refinement.refinement",
    "paxiom.model_check.run",
    "paxiom.model_check.suites",
    "paxiom.model_check.traces.export",
    "paxiom.model_check.traces.recording",
    "paxiom.model_check.traces.text",
    "paxiom.model_check.traces.viewer",
    "paxiom.model_check.verification",
)
PRINT_MODULES = "import atexit, sys; atexit.register(lambda: print(*sys.modules))\n"
COMMAND = "from paxiom.model_check.cli.main import main; main()"
FUNCTION = """
from paxiom import check
from paxiom.protocols import paxos
assert check(paxos(nodes=1))
"""
FIXTURE = """
from paxiom.protocols import paxos
def test_paxos(model_check):
    model_check(paxos(nodes=1))
"""
# This model puts its own directory before Python's library.
SHADOWING = """
import os, sys
sys.path.insert(0, os.path.dirname(__file__))
from paxiom.protocols import paxos
model = paxos(nodes=2, ballots=2, phase1=1, phase2=1)
"""


def python(code, *words, cwd=SOURCE):
    command = [sys.executable, "-P", "-c", code, *words]
    return subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)  # noqa: S603 - our own code


def loaded(unwanted, code, *words, cwd=SOURCE):
    """Run code that must succeed, and return those of the ``unwanted`` modules that it loads."""
    ran = python(PRINT_MODULES + code, *words, cwd=cwd)
    assert ran.returncode == 0, ran.stdout + ran.stderr
    modules = ran.stdout.splitlines()[-1].split()
    assert "paxiom.model_check.checking" in modules
    return [name for name in unwanted if name in modules]


def test_a_check_of_shared_variables_loads_no_built_in_monitor_either():
    unwanted = *NEVER, "paxiom.model_check.model.monitors", "paxiom.spec.properties.replicated_log"

    assert not loaded(unwanted, COMMAND, "check", "benchmarks/two_phase_shared.py", "--managers=2")


@pytest.mark.thorough
@pytest.mark.parametrize("model", ["examples/paxos_model.py", "paxos"])
def test_a_check_of_nodes_loads_no_numpy_either(model):
    assert not loaded((*NEVER, "numpy"), COMMAND, "check", model, "--nodes=1")


@pytest.mark.thorough
def test_a_check_from_python_loads_no_command_line_either():
    assert not loaded((*NEVER, "numpy", "cyclopts"), FUNCTION)


@pytest.mark.thorough
def test_the_fixture_loads_no_command_line_either(tmp_path):
    (tmp_path / "test_mine.py").write_text(FIXTURE)
    code = "import pytest; sys.exit(pytest.main(['-p', 'no:inline_snapshot']))"

    assert not loaded((*NEVER, "numpy", "cyclopts"), code, cwd=tmp_path)


@pytest.mark.thorough
def test_the_files_beside_a_model_hide_nothing_that_its_counterexample_needs(tmp_path):
    (tmp_path / "mine.py").write_text(SHADOWING)
    for name in ("fractions", "html", "xml"):
        (tmp_path / f"{name}.py").write_text("raise SystemExit(9)")
    words = "check", "mine.py", "--reference", "--html=t.html", "--junit=r.xml"

    ran = python(COMMAND, *words, cwd=tmp_path)

    assert (ran.returncode, ran.stderr.count("Traceback")) == (1, 0)
    assert (tmp_path / "t.html").exists()

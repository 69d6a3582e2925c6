"""examples/existing_code/oxidedb_raft: the two leaders, with and without paxiom."""

import os
import sys
from pathlib import Path

import pytest

from support.helpers.checkout import SOURCE
from support.helpers.command import COMMAND, CommandResult, spawn
from support.helpers.tools import missing_library

EXAMPLE = SOURCE / "examples" / "existing_code" / "oxidedb_raft"


def run(*words: str, cwd: Path) -> CommandResult:
    """Run a command in a subprocess, since the harness patches the library."""
    library = SOURCE / "build" / "oxidedb" / "0.1.0"
    if not library.is_dir():
        missing_library("oxidedb is not installed: make libraries")
    path = os.pathsep.join(filter(None, [str(library), os.environ.get("PYTHONPATH")]))
    return spawn(command=words, cwd=cwd, PYTHONPATH=path)


@pytest.mark.slow
def test_an_old_vote_elects_a_second_leader(tmp_path: Path) -> None:
    ran = run(*COMMAND, "check", str(EXAMPLE / "model.py"), "--workers=1", cwd=tmp_path)

    assert ran.code == 1, ran.err
    assert ran.out.startswith("VIOLATED  oxidedb: election safety, after")
    assert "confirmed     on fresh live nodes" in ran.out


@pytest.mark.slow  # it depends on real timeouts
def test_that_also_happens_on_real_threads(tmp_path: Path) -> None:
    ran = run(sys.executable, str(EXAMPLE / "two_leaders.py"), cwd=tmp_path)

    assert ran.out.count("leader in term 2") == 2, ran.err

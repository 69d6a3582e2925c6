"""Existing code has the same verdict under the command and under pytest, which rewrites asserts."""

import os
import shutil
import sys
from pathlib import Path

import pytest

from support.helpers.checkout import SOURCE
from support.helpers.command import spawn
from support.helpers.tools import missing_library

pytestmark = pytest.mark.thorough

TEST = """
from paxiom import check
from {module} import *

small = {call}

def test_it():
    print(check(small, workers=1))
"""
# The file, its library, the model, and the start of the report.
EXAMPLES = [
    pytest.param("async_paxos.py", "", "model(ballots=1)", "PASSED", marks=pytest.mark.slow),
    ("mutable_paxos.py", "", "model(nodes=2, ballots=1)", "PASSED"),
    ("oxidedb_raft/model.py", "oxidedb/0.1.0", "model(nodes=2, terms=1, ticks=1)", "PASSED"),
    ("pysyncobj_raft/model.py", "pysyncobj/0.3.11", "model(heartbeats=0)", "VIOLATED"),
    pytest.param(
        "etcd_raft/model.py", "", "model(nodes=2, terms=1)", "PASSED", marks=pytest.mark.slow
    ),
]
ASSERTING = """
import asyncio
from paxiom import AsyncNode, Model, Objects, node_ids

class Asserting(AsyncNode):
    async def compare(self):
        assert await asyncio.sleep(1, [1, 2]) == [1, 3]

    async def main(self, disk):
        self.task = asyncio.create_task(self.compare())

model = Model(protocol=Objects(Asserting, node_ids(1)), properties=())
"""


def assert_both_say(verdict: str, file: Path, call: str, *libraries: Path) -> None:
    test = file.with_name("test_it.py")
    test.write_text(TEST.format(module=file.stem, call=call))
    path = os.pathsep.join(filter(None, [*map(str, libraries), os.environ.get("PYTHONPATH")]))
    rewriting = sys.executable, "-m", "pytest", "-qs", "-o", f"python_files={file.name}"

    command = spawn("check", f"{test}:small", "--workers=1", cwd=file.parent, PYTHONPATH=path)
    tested = spawn(str(test), command=rewriting, cwd=file.parent, PYTHONPATH=path)

    assert command.out.startswith(verdict), command.err
    assert tested.out.splitlines()[0] == command.out.splitlines()[0], tested.out


@pytest.mark.parametrize(("file", "library", "call", "verdict"), EXAMPLES)
def test_an_example(file: str, library: str, call: str, verdict: str, tmp_path: Path) -> None:
    libraries = [SOURCE / "build" / library] if library else []
    if not all(each.is_dir() for each in libraries):
        missing_library(f"{library} is not installed: make libraries")
    if file.startswith("etcd") and not shutil.which("go"):
        missing_library("Go is not installed")
    copy = shutil.copytree(SOURCE / "examples", tmp_path / "x", ignore=lambda *_: ["build"])

    assert_both_say(verdict, copy / "existing_code" / file, call, *libraries)


def test_a_failed_comparison_in_a_task_that_the_node_keeps(tmp_path: Path) -> None:
    (file := tmp_path / "asserting.py").write_text(ASSERTING)

    assert_both_say("VIOLATED", file, "model")

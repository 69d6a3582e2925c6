"""Saved traces as regression tests, which fail until the bug is fixed."""

import ast
import json
import re
import subprocess
import sys
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

from paxiom import Verdict, replay
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send, Step
from paxiom.model_check.explore.rerun import TraceMismatchError
from paxiom.model_check.model.errors import ModelCheckWarning
from paxiom.model_check.report.export.pytest_file import to_pytest
from paxiom.model_check.testing.saved_run import check_saved_run
from support.command import Run, refused
from support.counting import Count, Counter, counting, silence, violation_of
from support.fault_free import paxos
from support.mutants import mutant_named
from support.traces import read
from support.zoo_runs import EACH_MUTANT, zoo_run

pytestmark = pytest.mark.thorough

MINE = """
from paxiom import Faults
from paxiom.impl.raft import Raft
from paxiom.model_check.protocols.raft.mutants.logs import CommitDecreases
from paxiom.protocols import raft

def mine(correct: bool = False):
    protocol = Raft if correct else CommitDecreases
    return raft(protocol=protocol, nodes=2, terms=1, max_log=1, requests=0, faults=Faults())
"""


def saved(name: str, folder: Path) -> Path:
    """Return the saved trace of a mutant."""
    file = folder / "test_it.json"
    file.write_text(json.dumps(zoo_run(name)))
    return file


@pytest.mark.parametrize("mutant_name", EACH_MUTANT)
def test_a_trace_fails_on_the_mutant_and_passes_on_the_original(
    mutant_name: str, tmp_path: Path
) -> None:
    mutant = mutant_named(mutant_name)

    with pytest.raises(AssertionError, match="VIOLATED") as failed:
        check_saved_run(saved(mutant_name, tmp_path))
    headline = " ".join(str(failed.value).partition("\n\n")[0].split())
    assert f": {mutant.violates}" in headline
    assert re.search(rf"\n *{mutant.length}\. ", str(failed.value))
    if mutant.length > 1:  # the fix may disable the only step of a shorter trace
        trace = read(zoo_run(mutant_name))
        assert not replay(mutant.correct_model(), trace, skip_disabled=True).violated


def test_a_trace_cannot_inject_code_into_the_generated_test() -> None:
    """Names in the trace are always quoted."""
    document = zoo_run("raft.ForgetsVote")
    evil = '"""\nraise SystemExit("run")\n"""\\'
    document["property"]["name"] = document["origin"]["target"] = evil
    tree = ast.parse(to_pytest(read(document)))

    assert [type(each).__name__ for each in tree.body] == [
        *("Expr", "ImportFrom", "ImportFrom", "FunctionDef")
    ]
    assert evil in [each.value for each in ast.walk(tree) if isinstance(each, ast.Constant)]


def test_a_trace_without_an_enabled_step_is_rejected() -> None:
    document = zoo_run("raft.ForgetsVote")
    document["property"]["name"] = "agreement"

    with pytest.raises(TraceMismatchError, match="none of 7 steps is enabled in paxos"):
        replay(paxos(), read(document), skip_disabled=True)


@dataclass(frozen=True)
class Greeting:
    """A new message type."""


class Renamed(Counter):
    """Sends a message of its own class instead of a string."""

    def request(self, state: Count, command: object) -> Step[Count]:
        step = super().request(state, command)
        greetings = (Send(node, Greeting()) for node in self.nodes)
        return Step(step.state, (*greetings, *step.effects[-1:]))


class Deaf(Counter):
    """The fixed protocol, which ignores every message."""

    def receive(self, state: Count, source: NodeId, message: str) -> None:
        return None


def test_a_trace_whose_message_is_no_longer_sent_fails() -> None:
    """Otherwise the test would pass with the bug in place."""
    model = counting(silence)
    document = read(violation_of(model)[1])

    assert replay(model, document, skip_disabled=True).violated == "silence"
    with pytest.raises(TraceMismatchError, match="counter no longer sends hello x"):
        replay(replace(model, protocol=Renamed()), document, skip_disabled=True)


def test_a_replay_that_diverges_warns_unless_expected() -> None:
    model = counting(silence)
    document = read(violation_of(model)[1])
    fixed = replace(model, protocol=Deaf())

    (warning,) = replay(fixed, document, skip_disabled=True).warnings
    expected = replay(fixed, document, skip_disabled=True, diverges_at=2)

    assert re.match("step 2 of 2 is no longer enabled.* diverges_at=2", warning)
    assert (expected.verdict, expected.warnings) == (Verdict.PASSED, ())


# --- the command -------------------------------------------------------------------------------


def run_pytest(file: Path) -> subprocess.CompletedProcess[str]:
    """Run a test file in a separate pytest process."""
    words = ["-P", "-m", "pytest", "-q", "-p", "no:cacheprovider", "--rootdir", str(file.parent)]
    return subprocess.run(  # noqa: S603 - our own command
        [sys.executable, *words, str(file)],
        capture_output=True,
        text=True,
        cwd=file.parent,
        check=False,
    )


def test_a_users_protocol_fails_its_test_until_it_is_fixed(paxiom: Run, tmp_path: Path) -> None:
    """The model file is found relative to the test, whatever the working directory."""
    Path("mine.py").write_text(MINE)
    Path("tests").mkdir()
    paxiom("check", "mine.py:mine", "--trace=found")
    ran = paxiom("show", "found", "--format=test", "-o", "tests/test_mine.py")
    test = tmp_path / "tests" / "test_mine.py"

    assert (ran.code, ran.err) == (0, "")
    assert "'mine.py:mine'" in test.read_text()
    failed = run_pytest(test)
    assert failed.returncode == 1, failed.stdout
    assert "def test_monotone_commit" in failed.stdout
    assert "(raft): monotone commit, after 8 steps" in failed.stdout

    Path("mine.py").write_text(MINE.replace("bool = False", "bool = True"))
    assert run_pytest(test).returncode == 0


def test_a_built_in_model_is_built_with_its_options(paxiom: Run) -> None:
    words = ["paxos", "--nodes=2", "--ballots=2", "--phase1=1", "--phase2=1", "--lossy"]
    paxiom("check", *words, "--trace=found.json")

    with pytest.raises(AssertionError, match="VIOLATED  paxos: agreement"):
        check_saved_run(Path("found.json"))
    with pytest.warns(ModelCheckWarning):
        check_saved_run(Path("found.json"), "paxos", "--phase1=2", "--phase2=2")


def test_a_trace_without_a_violation_cannot_be_exported_as_a_test(paxiom: Run) -> None:
    document: dict[str, Any] = zoo_run("raft.ForgetsVote") | {
        "property": None,
        "verdict": "EXAMPLE",
        "evidence": [],
    }
    Path("run").write_text(json.dumps(document))

    assert "this trace violates nothing" in refused(
        paxiom("show", "run", "--format=test", "-o", "test_it.py")
    )
    assert not Path("test_it.json").exists()

"""Counterexamples as scripts, which fail until the bug is fixed."""

import ast
import subprocess
import sys
import warnings
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import msgspec
import pytest

import paxiom
from paxiom import (
    Faults,
    Model,
    NodeId,
    Persist,
    Protocol,
    Requests,
    Send,
    Step,
    StepError,
    Subject,
    Violated,
    always,
    at_terminal_states,
    check,
    reachable,
    replay,
)
from paxiom.model_check.model.errors import ModelCheckWarning, UserError
from paxiom.model_check.report.export.pytest_file import to_pytest
from paxiom.model_check.report.trace.files import save
from paxiom.testing import regression
from support.command import Run, refused
from support.counting import Count, Counter, counting, silence
from support.mutants import mutant_named
from support.scripts import execute
from support.traces import read
from support.zoo_runs import EACH_MUTANT, zoo_run

MINE = """
from paxiom import Faults
from paxiom.impl.raft import Raft
from paxiom.model_check.protocols.raft.mutants.logs import CommitDecreases
from paxiom.protocols import raft

def mine(correct: bool = False):
    protocol = Raft if correct else CommitDecreases
    return raft(protocol=protocol, nodes=2, terms=1, max_log=1, requests=0, faults=Faults())
"""


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore:.*If that is the fix")
@pytest.mark.parametrize("mutant_name", EACH_MUTANT)
def test_a_script_fails_on_the_mutant_and_passes_on_the_original(mutant_name: str) -> None:
    mutant, script = mutant_named(mutant_name), to_pytest(read(zoo_run(mutant_name))).decode()

    with warnings.catch_warnings(action="error"), pytest.raises(Violated) as failure:
        execute(script)

    assert failure.value.violation.name == mutant.violates
    assert len(failure.value.violation.trace) == mutant.length
    if mutant.length > 1:  # the fix may disable the only step of a shorter trace
        execute(script, mutant.correct_model())


def test_a_trace_cannot_inject_code_into_the_script() -> None:
    document = zoo_run("raft.ForgetsVote")
    evil = '"""\nraise SystemExit("run")\n"""\\{x}\u2028'
    document["property"]["name"] = document["origin"]["target"] = evil
    for step in document["steps"]:
        step["node"] = step["source"] = evil
        step["message"] = step["message"] and {"$": evil, evil: evil}
    nodes = [*ast.walk(ast.parse(to_pytest(read(document))))]

    assert {each.id for each in nodes if isinstance(each, ast.Name)} == {
        *("model", "regression", "run", "__file__")
    }
    assert evil in [each.value for each in nodes if isinstance(each, ast.Constant)]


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


def greet(model: Model, **options: Any) -> None:
    with regression(model, "silence", **options) as run:
        run.request("n1", "x")
        run.deliver("n1", "n2", "hello x")


def test_a_script_that_no_longer_fits_the_model_is_an_error() -> None:
    """Otherwise the test would pass with the bug in place."""
    model = counting(silence)

    with pytest.raises(Violated, match="silence"):
        greet(model)
    with pytest.raises(StepError, match="counter no longer sends hello x"):
        greet(replace(model, protocol=Renamed()))
    with pytest.raises(StepError, match="none of 2 steps is enabled"):
        greet(replace(model, requests=None))


def test_a_skipped_step_warns_unless_expected() -> None:
    fixed = replace(counting(silence), protocol=Deaf())

    with pytest.warns(ModelCheckWarning, match="step 2 of 2 is no longer enabled.* diverges_at=2"):
        greet(fixed)
    greet(fixed, diverges_at=2)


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


@pytest.mark.thorough
def test_a_users_protocol_fails_its_test_until_it_is_fixed(paxiom: Run, tmp_path: Path) -> None:
    """The model file is found relative to the test, whatever the working directory."""
    Path("mine.py").write_text(MINE)
    Path("tests").mkdir()
    paxiom("check", "mine.py:mine", "--trace=found")
    ran = paxiom("show", "found", "-o", "tests/test_mine.py")
    test = tmp_path / "tests" / "test_mine.py"

    assert (ran.code, ran.err) == (0, "")
    failed = run_pytest(test)
    assert failed.returncode == 1, failed.stdout
    assert "monotone commit, after 8 steps" in failed.stdout
    assert "def _choose" not in failed.stdout

    Path("mine.py").write_text(MINE.replace("bool = False", "bool = True"))
    assert run_pytest(test).returncode == 0


@pytest.mark.thorough
def test_a_trace_from_python_needs_the_name_of_its_model(paxiom: Run) -> None:
    Path("mine.py").write_text(MINE)
    names: dict[str, Any] = {}
    exec(MINE, names)  # noqa: S102 - our own text
    trace = check(names["mine"]).trace
    assert trace is not None
    save(trace, Path("found"))

    assert "add --model" in refused(paxiom("show", "found", "--format=test"))
    with pytest.raises(Violated):
        execute(paxiom("show", "found", "--format=test", "--model=mine.py:mine").out)


def test_a_trace_without_a_violation_cannot_be_exported_as_a_test(paxiom: Run) -> None:
    changes: dict[str, Any] = {"property": None, "verdict": "EXAMPLE", "evidence": []}
    save(read(zoo_run("raft.ForgetsVote") | changes), Path("run"))

    assert "this trace violates nothing" in refused(paxiom("show", "run", "-o", "test_it.py"))
    assert not Path("test_it.py").exists()


@dataclass(frozen=True)
class Edited(Protocol[str, Any]):
    """Gets to "wrong" by its start, by an alternative, or by a crash between two writes."""

    bug: str
    extra: tuple[str, ...] = ()  # harmless additions, which renumber what follows them
    nodes: tuple[NodeId, ...] = (NodeId("n1"),)

    def start(self, node: NodeId) -> Any:
        states = [*self.extra, "new", *(["unsafe"] if self.bug == "start" else [])]
        return (Step(each, [Persist("ok")]) for each in states)

    def timers(self, state: str) -> tuple[str, ...]:
        return ("go",) if state in ("new", "unsafe") else ()

    def fire(self, state: str, timer: object) -> Any:
        writes = [*self.extra, *(["wrong"] if self.bug == "write" else []), "ok"]
        is_wrong = self.bug == "alternative" or state == "unsafe"
        states = [*self.extra, "ok", *(["wrong"] if is_wrong else [])]
        return (Step(each, [*map(Persist, writes)]) for each in states)

    def recover(self, node: NodeId, record: Any) -> Any:
        return Step(record)


@always(Subject.NODE)
def never_wrong(state: str) -> bool:
    return state != "wrong"


def script_of(model: Model) -> str:
    trace = check(model, reference=True).trace
    assert trace is not None
    return to_pytest(msgspec.structs.replace(trace, origin=read(zoo_run(MUTANT)).origin)).decode()


MUTANT = "raft.ForgetsVote"  # lends its origin to a model that has no name


@pytest.mark.filterwarnings("ignore:.*If that is the fix")
@pytest.mark.parametrize("bug", ["start", "alternative", "write"])
def test_a_harmless_edit_does_not_disarm_a_script(bug: str) -> None:
    model = Model(protocol=Edited(bug), properties=(never_wrong,), faults=Faults(crashes=1))
    script = script_of(model)

    with pytest.raises(Violated):
        execute(script, replace(model, protocol=Edited(bug, ("extra",))))
    execute(script, replace(model, protocol=Edited("none")))


class Stuck(Protocol[int, Any]):
    """Counts requests."""

    nodes = (NodeId("n1"),)

    def start(self, node: NodeId) -> Any:
        return Step(0)

    def request(self, state: int, command: object) -> Any:
        return Step(state + 1)


def test_a_deadlock_remains_one_without_the_limit_on_requests() -> None:
    @at_terminal_states(Subject.NODE)
    def served_twice(state: int) -> bool:
        return state == 2

    requests = Requests(nodes=Stuck.nodes, commands=("c",))
    model = Model(protocol=Stuck(), properties=(served_twice,), requests=requests)
    trace = check(model, reference=True).trace
    assert trace is not None

    assert replay(model, trace).violated == "served twice"
    with pytest.raises(Violated):
        execute(script_of(model), model)
    with pytest.raises(StepError, match="not terminal"), paxiom.Run(model).forever():
        pass


def test_a_loaded_run_is_checked_against_every_property() -> None:
    run = paxiom.Run(Model(protocol=Edited("alternative"), properties=()))
    run.fire("n1", alternative=2)

    loaded = paxiom.Run.load(run.trace, replace(run.model, properties=(never_wrong,)))

    assert loaded.violated == "never wrong"


def test_nothing_passes_for_want_of_a_property_to_check() -> None:
    @reachable(Subject.NODE)
    def can_be_ok(state: str) -> bool:
        return state == "ok"

    run = paxiom.Run(Model(protocol=Edited("none"), properties=(can_be_ok,)))
    run.fire("n1")

    with pytest.raises(UserError, match="every property depends on the steps"):
        check(run)
    with pytest.raises(UserError, match="name an invariant"), regression(run.model, "can be ok"):
        pass

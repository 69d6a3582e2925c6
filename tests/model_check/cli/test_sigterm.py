"""SIGTERM ends a command as Ctrl-C does, and leaves no process and no temporary file."""

import json
import os
import signal
import subprocess
from pathlib import Path
from typing import NamedTuple

import pytest

from paxiom.model_check.explore.interrupts import keeping_signals
from support.helpers.command import COMMAND
from support.helpers.log_files import write_log

pytestmark = pytest.mark.skipif(os.name != "posix", reason="Windows cannot handle SIGTERM")

# Each model is endless, and sends the signals from its own code. A worker may run that code.
MODELS = """
import os, signal
from dataclasses import dataclass
from paxiom import Model, Protocol, Step, Subject, TransitionSystem, action, always, node_ids, suite
from paxiom.model_check.explore.transition_systems import batched
from paxiom.model_check.explore.walks import side

batched.START_STATES = batched.START_SECONDS = 0
side.FIRST_WALKS = float("inf")
SIGNALS = tuple(
    (-1 if receiver == "group" else 1, signal.Signals[name])
    for receiver, name in map(str.split, os.environ["SIGNALS"].split(","))
)

def send_once():
    try:
        os.mkdir("sent")
    except FileExistsError:
        return
    command = os.getsid(0)
    for sign, number in SIGNALS:
        os.kill(sign * command, number)

class Ticks(Protocol):
    nodes = node_ids(1)

    def start(self, node):
        return Step(0)

    def timers(self, state):
        return ("tick",)

    def fire(self, state, timer):
        if state == 50:
            send_once()
        return Step(state + 1)

@dataclass(frozen=True)
class Grid(TransitionSystem):
    in_worker: bool

    def initial(self):
        yield 0, 0, 0, 0

    @action(axis=lambda self: range(4))
    def grow(self, state, axis):
        if state[0] > 5 and self.in_worker == (os.getpid() != os.getsid(0)):
            send_once()
        yield *state[:axis], state[axis] + 1, *state[axis + 1 :]

def natural(state):
    return state != -1

def nodes():
    return Model(protocol=Ticks(), properties=(always(Subject.NODE)(natural),))

@suite("--row 1", "--row 2")
def shared(*, in_worker: bool = False, row: int = 0):
    return Model(name=str(row), protocol=Grid(in_worker), properties=(always(natural),))

def logged(step):
    return None
"""
# A spec has no code that runs during a proof, so the signals come from the first call to Z3.
DURING_Z3 = """
import runpy, z3
send_once, check = runpy.run_path("models.py")["send_once"], z3.Solver.check
z3.Solver.check = lambda *arguments: (send_once(), check(*arguments))[1]
"""
IN_BACKGROUND = "import signal; signal.signal(signal.SIGINT, signal.SIG_IGN)\n"

COMMANDS = {
    "shared": "check models.py:shared --workers 1 --checkpoint saved",
    "engine": "check models.py:nodes --checkpoint saved",
    "reference": "check models.py:nodes --reference",
    "workers": "check models.py:shared --in-worker --workers 2 --checkpoint saved --max-states 1M",
    "suite": "check models.py:shared --in-worker --suite --workers 2",
    "walks": "simulate models.py:shared --walks 1000000",
    "log": "replay log.jsonl models.py:shared --logged logged",
    "proof": "prove paxos",
    "inference": "prove paxos --infer",
}
WAYS = {
    "process": ("process SIGTERM", ""),
    "group": ("group SIGTERM", ""),
    "timeout": ("process SIGTERM,group SIGTERM", ""),
    "background": ("process SIGTERM", IN_BACKGROUND),
}
CHEAP = ("shared", "timeout"), ("shared", "background"), ("workers", "group")


class Ending(NamedTuple):
    """What a command has left."""

    code: int
    stopped: str | None
    files: set[str]
    errors: str


def ending(directory: Path, name: str, signals: str, prelude: str = "") -> Ending:
    """Run a command in a session of its own, until every process has closed its output."""
    (directory / "temporary").mkdir(parents=True)
    (directory / "models.py").write_text(MODELS)
    write_log(directory / "log.jsonl", [{"event": "never"}])
    prelude += DURING_Z3 if COMMANDS[name].startswith("prove") else ""
    words = *COMMANDS[name].split(), "--json", "--junit=junit.xml", "--quiet"
    variables = {"SIGNALS": signals, "TMPDIR": str(directory / "temporary")}
    ran = subprocess.run(  # noqa: S603 - our own command
        [*COMMAND[:-1], prelude + COMMAND[-1], *words],
        cwd=directory,
        env=os.environ | variables,
        capture_output=True,
        text=True,
        start_new_session=True,
        check=False,
    )
    assert (directory / "sent").exists(), ran.stderr + ran.stdout
    assert not list((directory / "temporary").iterdir())
    stopped = json.loads(ran.stdout)["stopped"] if ran.stdout else None
    files = {path.name for path in directory.iterdir()} - {"__pycache__"}
    return Ending(ran.returncode, stopped, files, ran.stderr)


@pytest.mark.parametrize(
    ("name", "way"),
    [
        pytest.param(name, way, marks=getattr(pytest.mark, tier))
        for name, way in dict.fromkeys([*CHEAP, *((n, w) for n in COMMANDS for w in WAYS)])
        for tier in ["thorough" if (name, way) in CHEAP else "slow"]
    ],
)
def test_sigterm_gives_what_ctrl_c_gives(
    tmp_path: Path, after_ctrl_c: dict[str, Ending], name: str, way: str
) -> None:
    if name not in after_ctrl_c:
        after_ctrl_c[name] = ending(tmp_path / "ctrl-c", name, "group SIGINT")

    ended = ending(tmp_path / "sigterm", name, *WAYS[way])

    assert ended == after_ctrl_c[name]
    assert ended.code == 130
    assert "junit.xml" in ended.files
    assert ("the search is saved" in ended.errors) == ("--checkpoint" in COMMANDS[name])


@pytest.fixture(scope="module")
def after_ctrl_c() -> dict[str, Ending]:
    """The ending of each command, once it has run."""
    return {}


@pytest.mark.slow
def test_a_job_in_the_background_still_ignores_ctrl_c_once_it_has_workers(tmp_path: Path) -> None:
    limit = "import sys; sys.argv[sys.argv.index('1M')] = '20000'\n"

    ended = ending(tmp_path, "workers", "group SIGINT", IN_BACKGROUND + limit)

    assert ended.code == 3


def test_a_library_cannot_take_over_sigterm() -> None:
    previous = signal.signal(signal.SIGTERM, signal.default_int_handler)
    with keeping_signals():
        signal.signal(signal.SIGTERM, signal.SIG_IGN)

    assert signal.signal(signal.SIGTERM, previous) is signal.default_int_handler

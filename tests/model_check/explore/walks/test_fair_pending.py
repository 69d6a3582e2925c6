"""A run that ends with a property pending rules out PASSED, however many others are decided."""

import json
from pathlib import Path
from runpy import run_path
from typing import Any

import pytest

from paxiom import simulate
from support.helpers.command import Run, write
from support.helpers.random_behaviours import machine_of, run_machine

COUNTDOWN = '''
from dataclasses import dataclass, replace
from typing import Annotated
from paxiom import Bound, Faults, Model, Protocol, Step, Subject, Vary, after_gst, eventually

@dataclass(frozen=True)
class Countdown(Protocol):
    """It stops at 0. After a restart, it first counts up to 5."""
    nodes: tuple = ("n1",)
    last: int = 5
    def start(self, node): return Step(-2)
    def recover(self, node, record): return Step(1)
    def timers(self, count): return ("tick",) if count else ()
    def fire(self, count, timer): return Step(0 if count == self.last else count + 1)

@eventually(Subject.NODE)
def stops(count): return count == 0

def model(
    crashes: Annotated[int, Vary(0, 1)] = 0, top: Annotated[int, Vary(3, 5)] = 3, gst: bool = False
):
    bounds = (Bound("top", lambda count: count <= top),)
    safe = Model(protocol=Countdown(), properties=(), faults=Faults(crashes=crashes), bounds=bounds)
    if gst:
        return after_gst(safe, stops, bounds=bounds)
    return replace(safe, properties=(stops,), fair_restarts=True)
'''


@pytest.fixture
def model(tmp_path: Path) -> Any:
    return run_path(str(write(str(tmp_path / "countdown.py"), COUNTDOWN)))["model"]


@pytest.mark.parametrize("gst", [False, True])
def test_decided_runs_do_not_excuse_a_pending_one(model: Any, *, gst: bool) -> None:
    report = simulate(model(crashes=1, gst=gst), walks=40, depth=2)

    assert report.counts
    assert 0 < report.counts.undecided_runs < 40
    assert "'stops' was still pending" in (report.stopped or "")
    assert report.trace
    assert simulate(model(crashes=1, top=5, gst=gst), walks=40, depth=2)


@pytest.mark.thorough
@pytest.mark.parametrize("options", [(), ("--gst",)])
def test_a_sweep_saves_the_undecided_trace_with_its_configuration(
    paxiom: Run, options: tuple[str, ...]
) -> None:
    sweep = "check", str(write("countdown.py", COUNTDOWN)), "--sweep", "--workers=1", *options

    ran = paxiom(*sweep, "--top=3", "--trace=run.json", "--json")

    assert ran.code == 3
    assert "--crashes 1" in json.loads(ran.out)["suite"]["failed"]
    assert "crash" in paxiom("show", "run.json").out
    assert paxiom("replay", "run.json", "countdown.py").code != 2
    assert paxiom(*sweep, "--top=5").code == 0


@pytest.mark.thorough
def test_a_stateful_test_fails_and_saves_the_run(model: Any, paxiom: Run) -> None:
    with pytest.raises(AssertionError, match=r"'stops' was still pending.*paxiom show"):
        run_machine(machine_of(model(crashes=1), directory="saved"), 5)

    (saved,) = Path("saved").iterdir()
    assert "crash" in paxiom("show", str(saved)).out


def test_a_stateful_test_says_if_it_cannot_save_the_run(model: Any, tmp_path: Path) -> None:
    (tmp_path / "file").touch()

    with pytest.raises(AssertionError, match=r"'stops' was still pending.*Not saved: cannot"):
        run_machine(machine_of(model(crashes=1), directory=tmp_path / "file/traces"), 5)

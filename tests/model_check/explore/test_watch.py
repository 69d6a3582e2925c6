"""Every kind of check stops at every limit, at Ctrl-C and at SIGTERM, whatever its model costs."""

import inspect
import json
import logging
import os
import re
import signal
import sys
from _thread import interrupt_main
from contextlib import suppress
from dataclasses import asdict, replace
from importlib.util import find_spec
from itertools import product
from pathlib import Path
from subprocess import PIPE
from time import sleep
from typing import NamedTuple

import psutil
import pytest

import paxiom
from paxiom import Subject, Verdict, always
from paxiom.impl.interruptions import Exhausted
from paxiom.model_check.base.json_values import to_json
from paxiom.model_check.explore import watch
from paxiom.model_check.explore.interrupts import treat_sigterm_as_ctrl_c
from paxiom.model_check.explore.limits import (
    INTERRUPTED,
    OutOfMemory,
    OutOfStates,
    OutOfTime,
    Overdue,
    used_memory,
)
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.explore.transition_systems import codes
from paxiom.model_check.explore.walks.walkers import WalkBatch
from paxiom.model_check.semantics.purity import hidden_state
from support.helpers import kinds_of_check
from support.helpers.kinds_of_check import KINDS
from support.helpers.tools import missing
from support.models import demanding
from support.models.demanding import LOGGER, Demand

MODEL_CHECK = Path(watch.__file__).parent.parent
MEGABYTE = 10**6
STOP_SECONDS = 4  # the limit on time, and when a signal comes
MAX_MEMORY = 200 * MEGABYTE
MAX_STATES = 20


class Cost(NamedTuple):
    """A model, and what each of its calls takes of the scripted machine."""

    demand: Demand
    seconds: float
    memory: int


COSTS = {
    "slow calls": Cost(Demand(), 0.1, MEGABYTE),
    "wide states": Cost(Demand(width=400), 0.03, MEGABYTE // 2),
    "large states": Cost(Demand(ballast=10_000), 0.01, 4 * MEGABYTE),
}
REASONS = {
    "max_states": OutOfStates,
    "max_seconds": OutOfTime,
    "max_memory": OutOfMemory,
    "SIGINT": type(INTERRUPTED),
    "SIGTERM": type(INTERRUPTED),
}


class Machine(logging.Handler):
    """A clock and a memory that only the calls of a model advance."""

    def __init__(self, cost, stop):
        super().__init__()
        self.seconds = 0.0
        self.memory = MAX_MEMORY // 2
        self.watchers = set()  # the files that were running when a watch was made
        self._cost = cost
        self._is_timed = stop != "max_states"
        self._signals = [signal.Signals[stop]] if stop.startswith("SIG") else []

    def emit(self, record):
        self.seconds += self._cost.seconds
        if self._is_timed:  # a longer check could reach the default limit of the real machine
            self.memory += self._cost.memory
        assert self.seconds < 1_000 or not self._is_timed, "the check does not stop"
        if self.seconds > STOP_SECONDS and self._signals:
            interrupt_main(self._signals.pop())  # existing code may send no real signal

    def install(self, monkeypatch):
        """Let every watch measure this machine."""
        start = watch.Watch.__init__

        def noting_callers(*arguments):
            frame = sys._getframe()  # noqa: SLF001 - inspect.stack() would read each file
            while frame := frame.f_back:
                self.watchers.add(frame.f_code.co_filename)
            start(*arguments)

        monkeypatch.setattr(watch.Watch, "__init__", noting_callers)
        monkeypatch.setattr(watch, "monotonic", lambda: self.seconds)
        monkeypatch.setattr(watch, "used_memory", lambda: self.memory)
        monkeypatch.setattr(watch, "DIAGNOSTIC_SECONDS", 1)
        monkeypatch.setattr(logging.getLogger(LOGGER), "handlers", [self])
        monkeypatch.setattr(logging.getLogger(LOGGER), "propagate", False)


@pytest.fixture
def sigterm_as_in_the_command():
    handler = signal.getsignal(signal.SIGTERM)
    treat_sigterm_as_ctrl_c()
    yield
    signal.signal(signal.SIGTERM, handler)


def applies(kind, stop, cost):
    if stop == "max_states":
        return kind.counts_states and stop in inspect.signature(kind.function).parameters
    if stop == "max_memory" and not kind.has_memory:
        return False
    return kind.is_divisible or cost != "wide states"


def scripted_cases():
    """The gate has each kind with each way to stop, on one of the models."""
    kinds = [name for name, kind in KINDS.items() if not kind.has_workers]
    for (row, name), (column, stop) in product(enumerate(kinds), enumerate(REASONS)):
        costs = [cost for cost in COSTS if applies(KINDS[name], stop, cost)]
        for number, cost in enumerate(costs):
            is_in_gate = number == (0 if stop == "max_states" else (row + column) % len(costs))
            yield pytest.param(name, stop, cost, marks=() if is_in_gate else pytest.mark.thorough)


@pytest.mark.usefixtures("sigterm_as_in_the_command")
@pytest.mark.parametrize(("name", "stop", "cost"), list(scripted_cases()))
def test_every_kind_of_check_stops_in_every_way(monkeypatch, tmp_path, name, stop, cost):
    kind = KINDS[name]
    machine = Machine(COSTS[cost], stop)
    machine.install(monkeypatch)
    limits = {"max_states": MAX_STATES, "max_seconds": STOP_SECONDS, "max_memory": MAX_MEMORY}
    progress = []
    given = {"on_progress": progress.append} | ({stop: limits[stop]} if stop in limits else {})

    report = kind.run(COSTS[cost].demand, tmp_path, monkeypatch.setattr, **given)

    assert report.verdict is Verdict.INCOMPLETE
    reasons = {type(part.stopped) for part in report.walk()}
    assert REASONS[stop] in reasons or "no row has run" in report.stopped
    if stop == "max_memory":
        assert MAX_MEMORY < machine.memory < MAX_MEMORY * 4 / 3
    elif stop != "max_states":
        assert (report.stopped == INTERRUPTED) == stop.startswith("SIG")
        assert STOP_SECONDS < machine.seconds < (STOP_SECONDS + 3) * kind.searches
        assert len(progress) > STOP_SECONDS
    for module in kind.modules:
        assert any(file.endswith(f"{module}.py") for file in machine.watchers), module


REAL_DEMANDS = Demand(seconds=0.1), Demand(width=400, seconds=0.01), Demand(ballast=20_000)
REAL_LIMITS = {"max_seconds": 8, "max_memory": 1_200 * MEGABYTE}  # two workers fit


def real_cases():
    stops = [stop for stop in REASONS if stop != "max_states"]
    for (row, name), (column, stop) in product(enumerate(KINDS), enumerate(stops)):
        kind = KINDS[name]
        demands = [demand for demand in REAL_DEMANDS if kind.is_divisible or demand.width == 2]
        if name == "existing code":  # it may not sleep
            demands = demands[-1:]
        elif not kind.stores_states:  # only its calls are costly
            demands = demands[:-1]
        if stop != "max_memory":
            yield pytest.param(name, stop, demands[(row + column) % len(demands)])
        elif kind.stores_states and kind.function is not paxiom.simulate and "Ray" not in name:
            yield pytest.param(name, stop, Demand(ballast=500_000))


def memory_of_family(process):
    total = 0
    with suppress(psutil.Error):
        for member in (process, *process.children(recursive=True)):
            total += used_memory(member.pid)
    return total


@pytest.mark.slow
@pytest.mark.parametrize(("name", "stop", "demand"), list(real_cases()), ids=str)
def test_every_kind_of_check_stops_on_the_real_machine(
    tmp_path, record_property, name, stop, demand
):
    """Only real time reaches workers and native code. This needs an idle machine."""
    if "Ray" in name and not find_spec("ray"):
        missing("Ray is not installed")
    limits = {stop: REAL_LIMITS[stop]} if stop in REAL_LIMITS else {}
    case = json.dumps([name, asdict(demand), limits, "" if limits else stop])
    command = sys.executable, "-m", kinds_of_check.__name__, case
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[2])}
    peak = 0
    with psutil.Popen(command, cwd=tmp_path, env=environment, stdout=PIPE) as process:
        while process.poll() is None:
            peak = max(peak, memory_of_family(process))
            sleep(0.02)
        verdict, reasons, seconds_late = json.loads(process.stdout.read())
    record_property("overrun", peak / limits[stop] if stop == "max_memory" else seconds_late)

    assert verdict == "INCOMPLETE"
    if stop == "max_memory":
        assert "reached 1.20 GB of memory" in reasons or KINDS[name].has_workers
        assert peak < REAL_LIMITS[stop] * 4 / 3
    else:
        assert ("reached 8 seconds" if limits else "interrupted") in " ".join(reasons)
        allowed = 8 if "Ray" in name else 3  # its actors start, and its cluster ends
        assert seconds_late < allowed or (limits and KINDS[name].searches > 1)


def slow_machine(monkeypatch):
    Machine(Cost(Demand(), seconds=0.01, memory=0), "max_seconds").install(monkeypatch)


@pytest.mark.parametrize("options", [{"fault_one_in": 20}, {}], ids=["uniform", "mixed"])
@pytest.mark.parametrize("error", [Overdue(OutOfTime("late")), Exhausted("out of memory")])
def test_walks_whose_states_were_not_checked_do_not_pass(monkeypatch, options, error):
    check_batch = WalkBatch._check  # noqa: SLF001

    def stop_at_the_end(batch, first):
        if batch.is_over:
            raise error
        check_batch(batch, first)

    monkeypatch.setattr(WalkBatch, "_check", stop_at_the_end)
    walks = 60 if options else 3  # the third of the mixed walks is uniform
    report = paxiom.simulate(demanding.nodes(Demand()), walks=walks, depth=1, workers=1, **options)

    assert report.verdict is Verdict.INCOMPLETE


@pytest.mark.parametrize("build", [demanding.nodes, demanding.shared])
def test_a_long_log_hides_no_early_violation(monkeypatch, tmp_path, build):
    slow_machine(monkeypatch)
    is_shared = build is demanding.shared
    small = (always if is_shared else always(Subject.NODE))(
        lambda state: state == "idle" or state.count < 3
    )
    model = replace(build(Demand(width=1)), properties=(small,))
    log = tmp_path / "log.jsonl"
    log.write_text("".join(f'{{"count": {count}}}\n' for count in range(1, 500)))

    def logged(step):
        return {"count": step.after.count}

    assert paxiom.replay(model, log, logged=logged, max_seconds=STOP_SECONDS).violated


@pytest.mark.parametrize("reference", [False, True])
@pytest.mark.parametrize("stage", [(hidden_state, "_first_differing"), (Violation, "of")])
@pytest.mark.parametrize("build", [demanding.nodes, demanding.shared])
def test_one_ctrl_c_loses_no_violation(monkeypatch, build, stage, reference):
    slow_machine(monkeypatch)
    small = (always if build is demanding.shared else always(Subject.NODE))(
        lambda state: state == "idle" or state.count < 3
    )
    function = getattr(*stage)
    signals = [signal.SIGINT]

    def interrupted(*arguments):
        if signals:
            signal.raise_signal(signals.pop())
        return function(*arguments)

    monkeypatch.setattr(*stage, interrupted)
    report = paxiom.check(replace(build(Demand()), properties=(small,)), reference=reference)

    assert report.violated
    assert not signals


@pytest.mark.parametrize("build", [demanding.nodes, demanding.shared])
def test_a_lack_of_memory_does_not_wait_for_a_checkpoint(monkeypatch, tmp_path, build):
    """One state has very many steps. The memory also grows while their targets get numbers."""
    machine = Machine(COSTS["wide states"], "max_memory")
    machine.install(monkeypatch)
    if build is demanding.shared:
        monkeypatch.setattr(logging.getLogger(LOGGER), "handlers", [logging.NullHandler()])
        monkeypatch.setattr(codes, "to_json", lambda value: machine.emit(None) or to_json(value))
    model = build(Demand(width=400))
    report = paxiom.check(model, max_memory=MAX_MEMORY, checkpoint=tmp_path, workers=1)

    assert isinstance(report.stopped, OutOfMemory)
    assert machine.memory < MAX_MEMORY * 4 / 3
    assert not list(tmp_path.glob("*.json"))


def modules_with(pattern, *folders):
    files = (file for folder in folders for file in (MODEL_CHECK / folder).rglob("*.py"))
    return {
        file.relative_to(MODEL_CHECK).with_suffix("").as_posix()
        for file in files
        if re.search(pattern, file.read_text(encoding="utf-8"))
    }


def test_no_kind_of_check_is_missing():
    """A new search, walk or check of a log needs a row in KINDS."""
    watching = modules_with(r"@with_(verdict|sampled)_checks|[ =]Watch[(.]", ".")
    shrinking = {"checking", "explore/rerun", "verification/sizes"}  # see test_rerun.py
    functions = (getattr(paxiom, name) for name in paxiom.__all__)
    limited = {
        function
        for function in filter(inspect.isfunction, functions)
        if {"max_seconds", "max_states"} & set(inspect.signature(function).parameters)
    }
    beside = {"explore/walks/side", "explore/walks/ahead"}  # they only start and end a worker

    assert watching - shrinking - beside - {"explore/watch"} == {
        module for kind in KINDS.values() for module in kind.modules
    }
    # The prover has its own threads and limits: see tests/proofs/inference/.
    assert limited - {paxiom.prove} == {kind.function for kind in KINDS.values()}


def test_no_check_has_a_clock_or_a_handler_of_its_own():
    pattern = r"monotonic\(\)|perf_counter\(|signal\.signal\(|[ =]used_memory\("

    assert modules_with(pattern, "explore", "logs", "suites") == {
        "explore/watch",
        "explore/interrupts",
        "explore/limits",
        "explore/workers/processes",  # what is left for the workers, and what they use
        "explore/checkpoints",  # when the next one is due
        "explore/engine/search",  # a statistic
    }

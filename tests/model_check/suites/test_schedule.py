"""Sweeps and suites in worker processes: the user's code, errors, memory and Ctrl-C."""

import json
import operator
import os
import signal
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from decimal import Decimal, localcontext
from pathlib import Path
from types import SimpleNamespace
from typing import Annotated

import psutil
import pytest

from paxiom import Model, ModelError, Network, Vary, Verdict, check
from paxiom.impl.paxos import Paxos
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.limits import used_memory
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.result import Result
from paxiom.model_check.explore.watch import Watch, WatchOptions
from paxiom.model_check.explore.workers.loading import NotSentError, Parcel
from paxiom.model_check.explore.workers.processes import WORKER_BYTES, affordable
from paxiom.model_check.model.selection import Selection
from paxiom.model_check.suites import trials
from paxiom.model_check.suites.trials import Configuration, Runner, local_workers
from paxiom.model_check.targets.load import import_file
from paxiom.protocols import paxos
from support.helpers.command import Run, refused, spawn, write
from support.models.ranged_file import RANGED, functions, ranged

pytestmark = pytest.mark.usefixtures("paxiom")  # for its working directory

SWEEP = ("check", "ranged.py", "--sweep", "--workers", "2")
COMMAND = "from paxiom.model_check.cli.main import main; main()"


@pytest.mark.slow
def test_workers_search_a_closure(monkeypatch: pytest.MonkeyPatch) -> None:
    counter, extra = functions()["counter"], 10

    def model(top: Annotated[int, Vary(1, 2, 3)] = 1) -> Model:
        made: Model = counter(top + extra)
        return made

    monkeypatch.delattr(Runner, "outcome")  # so that this process cannot step in for a worker

    result = check(model, sweep=True, workers=2)

    assert result.verdict is Verdict.PASSED
    assert [each.counts and each.counts.states for each in result.parts] == [12, 13, 14]


@pytest.mark.slow
@pytest.mark.usefixtures("little_work")
def test_a_sweep_does_the_same_with_any_number_of_workers() -> None:
    model = functions(
        "def model(top: Annotated[int, Vary(1, 90, 900, 9000)] = 1):\n"
        "    return counter(top, below(10**6), protocol=lambda top: Count(top, node_ids(2)))"
    )["model"]

    alone = check(model, sweep=True, workers=1)

    assert alone.suite
    assert alone.suite.unfinished
    assert alone.suite.sampled
    assert str(check(model, sweep=True, workers=2)) == str(alone)


@pytest.mark.thorough
def test_workers_find_a_violation_in_a_users_file(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    ranged()
    monkeypatch.delattr(Runner, "outcome")

    ran = paxiom(*SWEEP, "--limit", "3")

    assert ran.code == 1
    assert ran.out.endswith("paxiom check ranged.py --limit 3 --top 3\n")


@pytest.mark.slow
def test_an_impure_model_is_refused_when_a_worker_finds_it(paxiom: Run) -> None:
    """The impurity has no effect on the results, so only an inspection of the code finds it."""
    ranged(
        "class Dice(Count):\n"
        "    def fire(self, count, timer): return Step(count + 1 + int(random.random()))\n"
        "def model(top: Top = 1): return counter(top, protocol=Dice if top == 3 else Count)"
    )

    message = refused(paxiom(*SWEEP))

    assert "with --top 3: " in message
    assert "ranged.py" in message
    assert str(RANGED.count("\n") + 2) in message


@pytest.mark.thorough
def test_a_model_that_cannot_be_pickled_is_swept_on_one_core() -> None:
    lock = threading.Lock()

    def model(ballots: Annotated[int, Vary(1, 2, 3)] = 1) -> Model:
        with lock:
            return paxos(nodes=1, ballots=ballots, network=Network())

    report = check(model, sweep=True, workers=2)

    assert report.verdict is Verdict.PASSED
    assert "lock" in dict(report.overview)["workers"]


LATE_IMPORT = """
class Late(Count):
    def fire(self, count, timer):
        import colours
        return Step(count + (1 if colours.RED is RED else 0))
from colours import RED
def model(top: Top = 1): return counter(top, protocol=Late)
"""
PATCH = """
from paxiom.impl.paxos import Paxos
Paxos.value_to_propose = lambda self, proposer: proposer.value
"""
BY_NAME = """
import sys
ONE = 1
class ByName(Count):
    def fire(self, count, timer): return Step(count + sys.modules[__name__].ONE)
def model(top: Top = 1): return counter(top, protocol=ByName)
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("code", "culprit"),
    [
        pytest.param(LATE_IMPORT, "colours", marks=pytest.mark.slow),
        (
            PATCH + "def model(top: Top = 1): return Paxos and counter(top)",
            "Paxos.value_to_propose",
        ),
        pytest.param(BY_NAME, "modules", marks=pytest.mark.slow),
    ],
    ids=["late import", "patch", "global by name"],
)
def test_a_worker_with_other_code_leaves_its_trials_to_the_sweep(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, code: str, culprit: str
) -> None:
    monkeypatch.setattr(Paxos, "value_to_propose", Paxos.value_to_propose)  # undoes the patch
    write("colours.py", "RED = object()")
    ranged(code)

    shared = json.loads(paxiom(*SWEEP, "--json").out)
    alone = json.loads(paxiom(*SWEEP[:3], "--workers=1", "--json").out)

    assert shared["verdict"] == alone["verdict"] == "PASSED"
    assert shared["suite"] == alone["suite"]
    assert culprit in dict(shared["overview"])["workers"]
    assert "workers" not in dict(alone["overview"])


@pytest.mark.thorough
def test_a_worker_checks_the_purity_of_a_script(tmp_path: Path) -> None:
    script = ranged(
        "class Unordered(Count):\n"
        "    def fire(self, count, timer): return Step(count + next(iter({1, 2})))\n"
        "def model(top: Top = 1): return counter(top, protocol=Unordered)\n"
        "import paxiom; paxiom.check(model, sweep=True, workers=2)"
    )

    assert "order of a set" in spawn(script, cwd=tmp_path, command=[sys.executable]).err


@pytest.mark.parametrize(
    "function",
    [lambda: Paxos.__subclasses__()[0], lambda: statistics.mode([1]), lambda: Decimal(1) / 3],
)
def test_code_whose_copy_would_differ_is_not_sent(
    function: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(statistics, "mode", lambda _: 0)

    with localcontext(prec=2), pytest.raises(NotSentError):
        Parcel.of(function)


@pytest.mark.parametrize(
    "function",
    [
        lambda log: log[1:],
        lambda log: tuple(entry[:1] for entry in (log,)),
        lambda log: tuple(entry for entry in log if entry in {1, 2.5, "a", b"b", None, (1j, ...)}),
    ],
)
def test_code_with_any_constant_reaches_a_worker(function) -> None:
    with Parcel.of(function).opened() as copy:
        assert copy is not function
        assert copy((1, 2, 3)) == function((1, 2, 3))


def test_a_worker_notices_that_a_library_was_rewired(monkeypatch: pytest.MonkeyPatch) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(statistics, "median_low", statistics.median_high)
        parcel = Parcel.of(lambda: statistics.median_low([1, 2]))

    with pytest.raises(ModelError, match="median_low"), parcel.opened():
        pass


def test_a_worker_notices_a_patched_constant_of_a_harness(monkeypatch: pytest.MonkeyPatch) -> None:
    harness = import_file(
        Path(write("harness.py", "PROGRAM = 'good'\ndef model(): return PROGRAM"))
    )
    with monkeypatch.context() as patch:
        patch.setattr(harness, "PROGRAM", "bad")
        parcel = Parcel.of(harness.model, importing=harness.model)

    with pytest.raises(ModelError, match="PROGRAM"), parcel.opened():
        pass


def test_workers_share_the_memory_limit() -> None:
    watch = Watch(WatchOptions(max_memory=used_memory() + 5 * WORKER_BYTES // 2))

    assert affordable(8, watch) == 2
    with local_workers(
        Runner([Configuration(paxos, {}, Selection())], operator.call), 2, watch
    ) as workers:
        assert workers.max_memory is not None
        assert WORKER_BYTES < workers.max_memory < 3 * WORKER_BYTES // 2


def test_every_search_has_the_memory_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    limits = set()

    def trial(model: Model, options: Options) -> Result:
        limits.add(options.max_memory)
        return search(model, options)

    monkeypatch.setattr(trials, "search", trial)
    check(functions()["model"], sweep=True, workers=1, max_memory=10**12)

    assert limits == {10**12}


@pytest.mark.parametrize(("compile_seconds", "verdict"), [(100, "PASSED"), (0, "INCOMPLETE")])
def test_compilation_does_not_count_towards_the_time_limit(
    monkeypatch: pytest.MonkeyPatch, compile_seconds: int, verdict: str
) -> None:
    clock = SimpleNamespace(seconds=0)

    def trial(model: Model, options: Options) -> Result:
        result = search(model, options)
        clock.seconds += 101
        return replace(result, compile_seconds=compile_seconds)

    monkeypatch.setattr("paxiom.model_check.explore.watch.monotonic", lambda: clock.seconds)
    monkeypatch.setattr(trials, "search", trial)

    report = check(functions()["model"], sweep=True, workers=1, max_seconds=60)

    assert report.verdict.name == verdict


def started_workers(process: psutil.Process) -> list[psutil.Process]:
    return [each for each in process.children() if "LokyProcess" in " ".join(each.cmdline())]


def is_importing(worker: psutil.Process) -> bool:
    """Whether Python has started far enough to turn SIGINT into a traceback."""
    return bool(worker.memory_info().rss > 20_000_000)


@contextmanager
def running_suite() -> Iterator[subprocess.Popen[str]]:
    """Start the command in a process group of its own, which is killed if the test fails."""
    with subprocess.Popen(  # noqa: S603 - our own command
        [sys.executable, "-P", "-c", COMMAND, "check", "ranged.py", "--suite", "--workers", "2"],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
    ) as command:
        try:
            yield command
        except BaseException:
            with suppress(ProcessLookupError):
                os.killpg(command.pid, signal.SIGKILL)
            raise


def wait_until(condition: Callable[[], bool], command: subprocess.Popen[str]) -> None:
    while not condition():
        assert command.poll() is None
        time.sleep(0.01)


@pytest.mark.thorough
@pytest.mark.parametrize("moment", [pytest.param("starting", marks=pytest.mark.slow), "searching"])
def test_ctrl_c_ends_every_worker_quietly(moment: str) -> None:
    """Like a terminal, the test sends SIGINT to the whole process group."""
    ranged(
        "from pathlib import Path\n"
        "from paxiom import suite\n"
        "PARENT = os.getpid()\n"
        "@suite('--top 2', '--top 3', '--top 4')\n"
        "def model(top: Top = 1):\n"
        "    if os.getpid() != PARENT: Path('searching').touch()\n"
        "    return counter(top * 10**9, below(10**10))"
    )
    with running_suite() as command:
        process = psutil.Process(command.pid)
        wait_until(lambda: any(map(is_importing, started_workers(process))), command)
        workers = started_workers(process)
        if moment == "searching":
            for worker in workers:  # they must survive it even if the parent is slow to react
                worker.send_signal(signal.SIGINT)
            wait_until(Path("searching").exists, command)
        os.killpg(command.pid, signal.SIGINT)
        out, err = command.communicate()  # returns once every process has closed the pipes

    assert command.returncode == 130
    assert out.startswith("INCOMPLETE  count: interrupted")
    assert "\n  not searched " in out  # two workers cannot have begun three rows
    assert [line for line in err.splitlines() if "configurations done: " not in line] == []
    assert workers
    assert not any(each.is_running() for each in workers)


@pytest.mark.thorough
def test_workers_exit_in_mid_search_if_the_parent_is_killed() -> None:
    ranged(
        "from pathlib import Path\n"
        "import time\n"
        "from paxiom import suite\n"
        "PARENT = os.getpid()\n"
        "@suite('--top 2', '--top 3')\n"
        "def model(top: Top = 1):\n"
        "    if os.getpid() != PARENT: Path('searching').touch(); time.sleep(3600)\n"
        "    return counter(top)"
    )
    with running_suite() as command:
        wait_until(Path("searching").exists, command)
        command.kill()
        command.communicate(timeout=120)  # returns once every process has closed the pipes

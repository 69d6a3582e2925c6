"""What a sweep spends its time on: the order of trials, CPU time, twins, and shrinking."""

import json
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest

from paxiom import Model, Verdict, check
from paxiom.impl.quorum import Threshold
from paxiom.impl.raft import Raft
from paxiom.model_check.explore import clock
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.result import Result
from paxiom.model_check.explore.suites.trials import Method, Reply, Trial, TrialOutcome, Workers
from paxiom.model_check.explore.sweep.result import SweepResult
from paxiom.model_check.explore.sweep.sweep import Sweep
from paxiom.model_check.explore.sweep.tally import Tally
from paxiom.model_check.model.ranges import Space
from paxiom.protocols import pbft, raft
from support.helpers.command import Run
from support.models.ranged_file import functions, ranged

pytestmark = pytest.mark.usefixtures("paxiom")  # for its working directory

WIDE = """
Wide = Annotated[int, Vary(range(4))]
def model(a: Wide = 0, b: Annotated[int, Vary(3, 2, 9)] = 3, c: Wide = 0):
    if b == 9 and not c: raise ValueError("b needs c")
    return counter(1, assumptions=(f"{a} {b} {c}",))
"""


def sweep(more: str) -> SweepResult:
    return Sweep(Space(functions(more)["model"]), search, max_seconds=600).run(workers=1)


@pytest.fixture
def time(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    """Clocks that only the test advances."""
    time = SimpleNamespace(wall=0.0, cpu=0.0)
    time.monotonic, time.process_time = lambda: time.wall, lambda: time.cpu
    monkeypatch.setattr("paxiom.model_check.explore.sweep.sweep.time", time)
    monkeypatch.setattr(clock, "time", time)
    monkeypatch.setattr(clock, "_children_seconds", lambda: 0)
    return time


def trials_of(function: Callable[..., Model], workers: int, budget: float) -> list[Trial]:
    """Return the trials of a sweep in which each runs to its limit."""
    trials, stopped = list[Trial](), search(function(), max_states=1, reference=True)

    def submit(trial: Trial) -> Future[Reply]:
        trials.append(trial)
        future = Future[Reply]()
        future.set_result(TrialOutcome(stopped, trial.limits.max_seconds or 0, None))
        return future

    Sweep(Space(function), search, max_seconds=budget)._drive(Workers(workers, None, submit))  # noqa: SLF001
    return trials


# --- the order of trials ------------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.usefixtures("time")
@pytest.mark.parametrize("workers", [1, 3])
def test_the_defaults_get_an_early_and_long_search(workers: int) -> None:
    function = functions(WIDE.replace("a: Wide = 0", "a: Wide = 3"))["model"]

    trials = trials_of(function, workers, 60)

    (default,) = (each for each in trials[: 2 * workers] if each.point == (3, 0, 0))
    assert default.method is Method.SEARCH
    assert default.limits.max_seconds == max(each.limits.max_seconds or 0 for each in trials)


@pytest.mark.parametrize(
    "parameters",
    [
        "top: Top = 5, spare: Annotated[bool, Vary(False, True)] = False",
        "top: Annotated[int | None, Vary(1, 2)] = None",
        "spare: Top, top: Top = 5",
    ],
    ids=["above the range", "computed", "beside a required parameter"],
)
def test_a_default_outside_the_ranges_is_searched(parameters: str) -> None:
    result = sweep(f"def model({parameters}): return counter(top or 5, below(5))")

    assert result.violation
    assert "--top" not in str(result.sweep.violating)


def test_a_default_outside_the_ranges_is_counted_apart_and_can_be_repeated() -> None:
    model = functions("def model(top: Top = 5): return counter(top)")["model"]

    summary = check(model, sweep=True, workers=1).sweep
    again = check(model, sweep=True, workers=1, configurations=[""]).sweep

    assert summary
    assert again
    assert (len(summary.exhausted), summary.not_reached) == (4, 0)
    assert [(each.options, each.states) for each in again.exhausted] == [("", 6)]


def test_a_value_that_is_valid_only_with_another_is_reached() -> None:
    assert "--b 9 --c 1" in {each.options for each in sweep(WIDE).sweep.exhausted}


class FiveNeedTwo(Raft):
    """A quorum is too small only in a cluster of five."""

    def quorum_of(self, server: Any) -> Threshold:
        size = len(self.nodes)
        return Threshold(self.nodes, 2 if size == 5 else size // 2 + 1)


@pytest.mark.thorough
def test_a_wrong_quorum_size_is_found() -> None:
    sweep = Sweep(Space(partial(raft, protocol=FiveNeedTwo, terms=1)), search, max_seconds=600)

    sweep.find(workers=1)

    assert sweep.violating


def test_the_result_names_the_values_that_no_trial_had(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    def one_trial(self: Sweep, **_: object) -> None:
        model = self.space.valid_model((1, 0))
        self.tally.record((1, 0), model, search(model))

    monkeypatch.setattr(Sweep, "find", one_trial)
    command = "check", ranged(), "--sweep"

    untried = json.loads(paxiom(*command, "--json").out)["sweep"]["untried"]

    assert untried == {"top": ["1", "3"], "spare": ["True"]}
    assert "not tried --top 1, 3 not tried --spare True" in " ".join(paxiom(*command).out.split())


# --- CPU time ----------------------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.usefixtures("time")
@pytest.mark.parametrize("workers", [1, 3])
def test_each_worker_spends_the_budget(workers: int) -> None:
    trials = trials_of(functions(WIDE)["model"], workers, 5)

    assert sum(each.limits.max_seconds or 0 for each in trials) == pytest.approx(
        5 * workers, abs=0.05
    )


def test_a_busy_machine_does_the_same_work(time: SimpleNamespace) -> None:
    def trial(model: Model, **options: Any) -> Result:
        time.cpu, time.wall = time.cpu + 0.125, time.wall + 2
        return search(model, **options)

    result = Sweep(Space(functions()["model"]), trial, max_seconds=1).run(workers=1)

    assert (len(result.sweep.exhausted), result.seconds) == (6, 0.75)


@pytest.mark.parametrize("reference", [False, True])
@pytest.mark.parametrize(("cpu", "wall", "stops"), [(2, 2, True), (0, 0.6, False), (0, 99, True)])
def test_the_limit_of_a_trial_counts_cpu_time_unless_it_is_blocked(
    time: SimpleNamespace, cpu: float, wall: float, *, stops: bool, reference: bool
) -> None:
    model = functions()["counter"](9)

    def tick() -> float:  # the clocks advance by (cpu, wall) in 10 readings
        time.cpu, time.wall = time.cpu + cpu / 10, time.wall + wall / 10
        return float(time.wall)

    time.monotonic = tick
    with clock.counting_cpu():
        result = check(model, max_seconds=0.9, reference=reference)

    assert (result.verdict is Verdict.INCOMPLETE) is stops


@pytest.mark.thorough
def test_the_cpu_time_of_a_running_child_counts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(clock, "CHILDREN_SECONDS", 0)
    monkeypatch.setattr(clock, "MAX_SLOWDOWN", float("inf"))
    code = "import time\nwhile time.process_time() < 0.3: pass\nprint(flush=True); input()"
    pipes: dict[str, Any] = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}

    with clock.counting_cpu(), subprocess.Popen([sys.executable, "-c", code], **pipes) as child:  # noqa: S603
        assert child.stdout
        child.stdout.readline()
        seconds = clock.now()
        child.communicate(b"\n")

    assert seconds > 0.25


# --- options without an effect -----------------------------------------------------------------

FAULTY = """
def model(stops: Annotated[int, Vary(0, 1)] = 0, victim: Annotated[int, Vary(1, 2)] = 1):
    faults = Faults(crash_stops=stops, nodes=(f"n{victim}",))
    return counter(1, protocol=lambda top: Count(top, node_ids(2)), faults=faults)
"""


def test_an_option_without_an_effect_gets_no_trial() -> None:
    result = sweep(
        "def model(top: Top = 1, more: Top = 1): return counter(top + more * (top == 3))"
    )

    assert sorted(each.states for each in result.sweep.exhausted) == [2, 3, 5, 6, 7]
    assert (result.sweep.not_reached, result.sweep.untried) == (0, {})


def test_an_option_that_shows_in_no_model_is_tried() -> None:
    """It may patch a library."""
    result = sweep("def model(top: Top = 1, hidden: Top = 1): return counter(top)")

    assert len(result.sweep.exhausted) == 3 * 3


def test_a_sweep_that_exhausts_nothing_says_so() -> None:
    space = Space(functions("def model(top: Top = 1): return counter(top + 50)")["model"])
    model, tally = space.valid_model(space.origin), Tally(space)
    tally.record(space.origin, model, search(model, reference=True, max_states=5))

    assert any("no configuration was exhausted" in each for each in tally.result(None).warnings)


def test_the_nodes_that_may_fail_matter_only_with_a_fault() -> None:
    options = {each.options for each in sweep(FAULTY).sweep.exhausted}

    assert options == {"", "--stops 1", "--stops 1 --victim 2"}


def test_a_value_is_not_tried_where_it_has_no_effect() -> None:
    tally = Tally(Space(functions(FAULTY)["model"]))
    for point in (0, 1), (1, 0):
        model = tally.space.valid_model(point)
        tally.record(point, model, search(model))

    assert tally.result(None).sweep.untried == {"victim": ["2"]}


def test_pbft_names_a_byzantine_replica_only_if_there_is_one() -> None:
    space = Space(partial(pbft, nodes=4, views=1, slots=1, requests=1, interval=1))
    models: list[Any] = [*filter(None, map(space.model, space.by_size()))]

    assert {each.faults.byzantine for each in models if each.protocol.byzantine_node} == {1}


DIFFERENCES = {
    "closure": "return counter(2, below(5 - n))",
    "partial": "return counter(2, replace(below(9), predicate=partial(gt, 5 - n)))",
    "monitor": "return counter(2, clean, monitor=Marked(n == 3))",
    "uncompared field": "return counter(2, below(3), protocol=lambda top: Hidden(top, extra=n))",
    "global": "global LIMIT; LIMIT = 5 - n; return counter(2, limited)",
    "unpicklable": "return counter(2, below(5 - n), monitor=Marked(Lock()))",
}
PARTS = """
from dataclasses import field
from functools import partial
from operator import gt
from threading import Lock
from paxiom import Monitor

class Marked(Monitor):
    def __init__(self, mark): self.mark = mark
    def initial(self): return self.mark is True
    def watches(self, event): return False
    def record(self, history, event): return history

@dataclass(frozen=True)
class Hidden(Count):
    extra: int = field(default=0, compare=False)
    def start(self, node): return Step(self.extra)

clean = always(Subject.HISTORY)(lambda marked: not marked)
limited = always(Subject.NODE)(lambda count: count < LIMIT)
"""


@pytest.mark.parametrize("body", DIFFERENCES.values(), ids=DIFFERENCES)
def test_models_that_differ_out_of_sight_are_all_searched(body: str) -> None:
    assert sweep(f"{PARTS}\ndef model(n: Top = 1): {body}").sweep.violating == "--n 3"


# --- shrinking ---------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("start", "limit", "shrunk"),
    [
        (4, "1", ""),
        (1, "1", ""),
        (1, "1 if nodes == 1 else 2", "--top 2"),
        (1, "1 if nodes == 1 else 9", "--nodes 1"),
    ],
    ids=["from above", "from below", "from below, with a higher bound", "only below"],
)
def test_a_violation_has_the_default_number_of_nodes_if_possible(
    start: int, limit: str, shrunk: str
) -> None:
    model = functions(
        "def model(nodes: Annotated[int, Vary(1, 2, 3, 4)] = 3, top: Top = 1):\n"
        f"    return counter(top, below({limit}), protocol=lambda top: Count(top, node_ids(nodes)))"
    )["model"]

    result = Sweep(Space(model), search, max_seconds=600, repeat=[(start - 1, 2)]).run(workers=1)

    assert result.sweep.violating == shrunk

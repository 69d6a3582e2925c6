"""The covering search takes over from a large breadth-first search, and fits the rest."""

import json
import signal
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from paxiom import Delivery, Faults, Model, ModelError, Network, Subject, Verdict
from paxiom.model_check.explore import reference
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.engine import handover, limits
from paxiom.model_check.explore.engine.covering import search as covering
from paxiom.model_check.explore.engine.covering.witness import Witness
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.rerun import rerun, steps_of
from paxiom.model_check.explore.result import INTERRUPTED, Result
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.report.search import search_report
from paxiom.model_check.report.viewer.find import nearest
from paxiom.model_check.semantics.adapter import AdapterError
from paxiom.model_check.semantics.trace import ReplayError
from support.adapted import election
from support.command import SMALL, STUBBORN, Run, write
from support.gossip import gossip
from support.mutants import mutant_named
from support.partitions import comparable, explore_partitioned
from support.ranged import ranged
from support.reduction import coverage
from support.scripted import invariant

Budgets = Callable[[int, int], None]

undecided = invariant(lambda history: not history.decisions, Subject.HISTORY)


def deciding() -> Model:
    """A decision takes four steps: two requests, an announcement and its delivery."""
    return replace(gossip(), properties=(undecided,))


@pytest.fixture
def budgets(monkeypatch: pytest.MonkeyPatch) -> Budgets:
    """Set both budgets to zero, and return a function that sets them to other values."""

    def set_budgets(before_covering: int, for_shortest: int) -> None:
        monkeypatch.setattr(handover, "COVERING_BUDGET", before_covering)
        monkeypatch.setattr(handover, "SHORTEST_BUDGET", for_shortest)

    set_budgets(0, 0)
    return set_budgets


at_once = pytest.mark.usefixtures("budgets")


def counts(result: Result) -> Result:
    """Clear what depends on the clock, and the reason that a reduction was not used."""
    return replace(comparable(result), unreduced_reason="")


# --- the policy --------------------------------------------------------------------------------


def test_a_small_model_is_searched_breadth_first() -> None:
    result = search(gossip())

    assert (result.reduced, result.covering, result.unreduced_reason) == (True, False, "")


def test_components_count_towards_the_budget(budgets: Budgets) -> None:
    whole = search(gossip(), shortest=True)
    budgets(whole.states + 1, 0)
    assert search(gossip()).covering

    budgets(whole.states + handover.COMPONENT_WEIGHT * whole.components + 1, 0)
    assert not search(gossip()).covering


def never_finish(*arguments: Any) -> covering.Covering:
    """Stand in for a covering search that gets nowhere, and that distrusts the model's errors."""
    take_turn = arguments[-1]
    for _poll in range(25 * handover.POLLS_PER_BUDGET):
        with suppress(ModelError):
            if reason := take_turn():
                return covering.Covering(stopped=reason)
    return covering.Covering(gave_up="starved")


@pytest.mark.parametrize("model", [gossip(), deciding()], ids=["holds", "violated"])
def test_the_breadth_first_search_gets_turns_until_it_has_too_many_components(
    budgets: Budgets, monkeypatch: pytest.MonkeyPatch, model: Model
) -> None:
    monkeypatch.setattr(covering, "cover", never_finish)
    budgets(500, 10**6)
    result = search(model)
    assert not result.unreduced_reason
    assert counts(result) == counts(search(model, shortest=True))

    budgets(500, 500)
    assert "starved" in search(model).unreduced_reason


def test_an_error_in_a_turn_of_the_breadth_first_search_is_raised(
    budgets: Budgets, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(covering, "cover", never_finish)
    budgets(500, 10**6)
    raises = invariant(lambda history: 1 / (not history.decisions) > 0, Subject.HISTORY)

    with pytest.raises(ModelError, match="ZeroDivisionError"):
        search(replace(gossip(), properties=(raises,)))


@at_once
@pytest.mark.parametrize("options", [{"shortest": True}, {"reduce": False}], ids=str)
def test_the_covering_search_can_be_declined(options: dict[str, Any]) -> None:
    result = search(gossip(), **options)

    assert (result.covering, result.unreduced_reason) == (False, "")


def test_a_shortest_counterexample_is_sought_within_the_second_budget(budgets: Budgets) -> None:
    budgets(0, 10**6)
    assert counts(search(deciding())) == counts(search(deciding(), shortest=True))

    budgets(10, 10)
    assert search(deciding()).covering


def test_the_breadth_first_search_continues_if_the_covering_search_gives_up(
    budgets: Budgets, monkeypatch: pytest.MonkeyPatch
) -> None:
    real = covering.cover
    monkeypatch.setattr(covering, "cover", lambda *given: replace(real(*given), gave_up="tired"))
    budgets(10, 10)
    result = search(gossip())

    assert result.unreduced_reason == "the covering search gave up: tired"
    assert counts(result) == counts(search(gossip(), shortest=True))


@at_once
def test_a_capacity_is_named_as_the_reason_to_fall_back() -> None:
    model = gossip(network=Network(lossy=True, capacity=1))
    result = search(model)

    assert "no covering search" in result.unreduced_reason
    assert model.network.bound in result.unreduced_reason
    assert counts(result) == counts(search(model, shortest=True))


@at_once
@pytest.mark.thorough
def test_a_search_with_checkpoints_falls_back(tmp_path: Path) -> None:
    first = search(gossip(), checkpoint=tmp_path, max_states=3)
    resumed = search(gossip(), resume=tmp_path)

    assert first.verdict is Verdict.INCOMPLETE
    assert resumed.unreduced_reason == "no covering search, because it has no checkpoints"
    assert (resumed.covering, resumed.states) == (False, search(gossip(), shortest=True).states)


@at_once
def test_a_distributed_search_falls_back() -> None:
    for result in explore_partitioned(gossip(), 2):
        assert result.unreduced_reason == "no covering search, because it does not run on Ray"
        assert (result.covering, result.states) == (False, search(gossip(), shortest=True).states)


@pytest.mark.parametrize(
    "model", [gossip(faults=Faults(crashes=1)), deciding()], ids=["holds", "violated"]
)
def test_the_result_does_not_depend_on_the_workers(budgets: Budgets, model: Model) -> None:
    budgets(10, 10)
    one, two = (search(model, workers=workers) for workers in (1, 2))

    assert one.covering
    assert counts(one) == counts(two)


# --- traces ------------------------------------------------------------------------------------


@at_once
@pytest.mark.parametrize("omitted", range(4))
def test_a_path_that_lacks_a_step_is_rejected(
    omitted: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    real, numbers = Witness._step, count()  # noqa: SLF001
    monkeypatch.setattr(Witness, "_step", lambda *given: next(numbers) == omitted or real(*given))

    with pytest.raises(ReplayError):
        search(deciding())


@at_once
@pytest.mark.parametrize("delivery", Delivery)
@pytest.mark.thorough
def test_no_step_of_a_counterexample_is_superfluous(delivery: Delivery) -> None:
    model = paxos(
        protocol=mutant_named("paxos.VotesDespitePromise").protocol,
        nodes=2,
        network=Network(delivery=delivery),
        faults=Faults(),
    )
    result = search(model)
    assert result.covering
    assert result.violation
    steps, name = steps_of(result.violation.trace), result.violation.name

    assert rerun(model, steps, name, exactly=True).violation == result.violation
    for at in range(len(steps)):
        assert not rerun(model, steps[:at] + steps[at + 1 :], name).violation


@at_once
@pytest.mark.thorough
def test_the_output_does_not_call_a_counterexample_shortest(paxiom: Run) -> None:
    command = "check", write("stubborn.py", STUBBORN)
    covered, shortest = paxiom(*command), paxiom(*command, "--shortest")
    document = json.loads(paxiom(*command, "--json").out)

    assert "may not be the shortest" in covered.out
    assert (document["counts"]["covering"], document["trace"]["shortest"]) == (True, False)
    assert shortest.out.startswith("VIOLATED")
    assert "may not be" not in shortest.out


@at_once
@pytest.mark.thorough
def test_callers_that_promise_a_shortest_trace_decline_the_covering_search(paxiom: Run) -> None:
    assert not nearest(deciding(), undecided, None).covering
    ran = paxiom("check", "paxos", "--mutant=CountsNonAcceptors", "--shortest", "--json")
    assert json.loads(ran.out)["trace"]["shortest"]


# --- limits and progress -----------------------------------------------------------------------


@at_once
def test_the_covering_search_stops_at_the_limit_on_states() -> None:
    result = search(gossip(3), max_states=5)

    assert (result.covering, result.verdict) == (True, Verdict.INCOMPLETE)
    assert result.stopped == "reached 5 states"


@at_once
def test_the_covering_search_stops_at_the_time_limit() -> None:
    result = search(gossip(), max_seconds=1e-9)

    assert (result.covering, result.stopped) == (True, "reached 1e-09 seconds")


@at_once
def test_the_covering_search_stops_at_the_memory_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "POLL_SECONDS", 0)
    result = search(gossip(), max_memory=10_000_000)

    assert (result.covering, result.stopped) == (True, "reached 0.01 GB of memory")


@at_once
def test_the_covering_search_reports_progress_and_can_be_interrupted(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def interrupt(progress: Progress) -> None:
        if progress.states and progress.memory and not reports:
            reports.append(progress)
            signal.raise_signal(signal.SIGINT)

    reports = list[Progress]()
    monkeypatch.setattr(limits, "POLL_SECONDS", 0)
    result = search(gossip(3), on_progress=interrupt)

    assert (result.covering, result.stopped) == (True, INTERRUPTED)


def test_an_interrupt_does_not_lose_the_counterexample(
    budgets: Budgets, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupt(progress: Progress) -> None:
        if progress.phase == "shortening":
            signal.raise_signal(signal.SIGINT)

    budgets(0, 10**6)
    monkeypatch.setattr(limits, "POLL_SECONDS", 0)
    result = search(deciding(), on_progress=interrupt)

    assert (result.covering, result.verdict) == (True, Verdict.VIOLATED)


@at_once
def test_an_interrupt_ends_the_shrinking(monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(*arguments: Any, **options: Any) -> Any:
        reruns.append(arguments)
        signal.raise_signal(signal.SIGINT)
        return rerun(*arguments, **options)

    reruns = list[object]()
    monkeypatch.setattr("paxiom.model_check.explore.rerun.rerun", interrupt)
    result = search(deciding())

    assert (result.covering, result.verdict, len(reruns)) == (True, Verdict.VIOLATED, 1)


@at_once
def test_the_time_limit_ends_the_shrinking(monkeypatch: pytest.MonkeyPatch) -> None:
    def take_an_hour(*arguments: Any, **options: Any) -> Any:
        reruns.append(arguments)
        return rerun(*arguments, **options)

    reruns = list[object]()
    monkeypatch.setattr("paxiom.model_check.explore.rerun.rerun", take_an_hour)
    monkeypatch.setattr(limits.Watchdog, "seconds", property(lambda _: 3600 * len(reruns)))
    result = search(deciding(), max_seconds=60)

    assert (result.covering, result.verdict, len(reruns)) == (True, Verdict.VIOLATED, 1)


# --- other features ----------------------------------------------------------------------------


@at_once
@pytest.mark.parametrize(
    "model",
    [
        gossip(network=Network(lossy=True), faults=Faults(crashes=1)),
        gossip(network=Network(delivery=Delivery.DUPLICATING, lossy=True)),
        gossip(network=Network(delivery=Delivery.FIFO, lossy=True, drops=1)),
        gossip(1, network=Network(lossy=True)),
        paxos(nodes=2, ballots=1, refinement=True),
    ],
    ids=["crash", "duplicating", "fifo", "no messages", "refinement"],
)
def test_verdicts_coverage_and_warnings_are_those_of_the_reference(model: Model) -> None:
    result, oracle = search(model), reference.explore(model)
    report, expected = search_report(model, result), search_report(model, oracle)

    assert result.covering
    assert (report.parts, report.warnings) == (expected.parts, expected.warnings)
    assert coverage(result) == coverage(oracle)


@at_once
@pytest.mark.thorough
def test_existing_code_is_audited_and_confirmed() -> None:
    holds = search(election(holds=True))
    assert holds.covering
    assert holds.audit_checks

    trace = search_report(model := election(), violated := search(model)).trace
    assert violated.covering
    assert trace
    assert trace.confirmed

    with pytest.raises(AdapterError):
        search(election(live="Fickle"))


@at_once
@pytest.mark.thorough
def test_a_sweep_does_not_call_a_counterexample_shortest(paxiom: Run) -> None:
    ran = paxiom("check", ranged(), "--sweep", "--limit", "2", "--workers", "1", "--json")
    document = json.loads(ran.out)

    assert (document["verdict"], document["counts"]["covering"]) == ("VIOLATED", True)
    assert not document["trace"]["shortest"]


@at_once
@pytest.mark.thorough
def test_a_baseline_tells_the_two_searches_apart(paxiom: Run) -> None:
    command = "check", *SMALL[:-1], "--baseline", "counts.json"

    assert paxiom(*command, "--update-baseline").code == 0
    assert paxiom(*command).code == 0
    changed = paxiom(*command, "--shortest")
    assert changed.code == 1
    assert "counts of a different search" in " ".join((changed.out + changed.err).split())

"""Rows with --walks: in the verdict of a suite, in a sweep, and in a stateful test."""

import shlex
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from hypothesis import Phase
from hypothesis.stateful import invariant, rule

from paxiom import Model, ModelError, UserError, Verdict, Violated, check, suite
from paxiom.model_check.explore.limits import ResourceLimits
from paxiom.model_check.explore.walks.fair import Evidence
from paxiom.model_check.explore.walks.schedule import Schedule
from paxiom.model_check.explore.watch import Watch
from paxiom.model_check.parameters.rows import suite_of
from paxiom.model_check.parameters.space import Space
from paxiom.model_check.targets.load import import_file
from paxiom.protocols import raft
from paxiom.spec.property import Kind
from paxiom.testing import ProtocolMachine
from support.helpers.command import Run
from support.helpers.findings import findings_of
from support.helpers.random_behaviours import machine_of, run_machine
from support.models.from_functions import model_of
from support.models.transition_tables import Automata, temporal, to

pytestmark = pytest.mark.usefixtures("paxiom")

COUNTERS = """
from dataclasses import dataclass
from typing import Annotated
from paxiom import *

@dataclass(frozen=True)
class Counters(Protocol):
    nodes: tuple
    top: int

    def start(self, node):
        return Step(0)

    def timers(self, count):
        return ["add"] if count < self.top else []

    def fire(self, count, timer):
        return Step(count + 1)

@always(Subject.NODE)
def small(count):
    return count < 8

@reachable(Subject.NODE)
def counted(count):
    return count > 0

@always(Subject.PAIR)
def close(one, other):
    return abs(one - other) < 8

@leads_to(Subject.NODE, after=lambda count: count == 3)
def goes_on(count):
    return count > 3

@suite(ROWS)
def model(
    top: Annotated[int, Vary(1, 2)] = 1,
    nodes: int = 2,
    pairs: bool = False,
    seed: int = 0,
    liveness: bool = False,
    budget: str = "",
    bound: int = 99,
):
    properties = (close if pairs else small, counted)
    return Model(
        protocol=Counters(node_ids(nodes), top),
        properties=(*properties, goes_on) if liveness else properties,
        timer_budgets={budget: 1} if budget else {},
        bounds=(Bound("count", lambda count: count <= bound),),
        accept=("unused seed",),  # it only shares its name with an option of simulate
    )
"""


def counters(rows: str, *, has_ranges: bool = True) -> Any:
    source = COUNTERS if has_ranges else COUNTERS.replace("Annotated[int, Vary(1, 2)]", "int")
    Path("counters.py").write_text(source.replace("ROWS", rows))
    return import_file(Path("counters.py")).model


@pytest.mark.usefixtures("no_defaults")
def test_holds_counts_only_the_exhausted_rows_and_their_properties() -> None:
    model = counters('"--walks 9 --top 7", "--without small"')

    report = check(model, suite=True, workers=1)

    assert report.verdict is Verdict.HOLDS
    assert report.summary == (
        "1 property, in every reachable state of 1 configuration; no violation in 9 random walks "
        "of 1 more"
    )
    assert [part.verdict for part in report.parts] == [Verdict.HOLDS, Verdict.PASSED]


@pytest.mark.parametrize(
    ("rows", "verdict"),
    [
        ('"--walks 9"', Verdict.PASSED),
        ('"--walks 9", ""', Verdict.HOLDS),
        ('"", "--walks 9 --top 0"', Verdict.INCOMPLETE),
        ('"", "--walks 9 --top 8"', Verdict.VIOLATED),
    ],
)
@pytest.mark.usefixtures("no_defaults")
def test_the_verdict_of_a_suite(rows: str, verdict: Verdict) -> None:
    assert check(counters(rows), suite=True, workers=1).verdict is verdict


@pytest.mark.usefixtures("no_defaults")
def test_rows_that_differ_only_in_their_number_of_walks_are_both_taken() -> None:
    report = check(counters('"--walks 1", "--walks 9"'), suite=True, workers=1)

    assert list(report) == ["--walks 1", "--walks 9"]


@pytest.mark.usefixtures("no_defaults")
def test_a_sampled_row_refuses_a_property_that_walks_cannot_check() -> None:
    @suite("--walks 1")
    def model() -> Model:
        return model_of(Automata((to("stuck"),)), temporal(Kind.STAYS_REACHABLE))

    with pytest.raises(ModelError, match="stays reachable"):
        check(model, suite=True, workers=1)


@pytest.mark.thorough
def test_a_sampled_row_follows_the_cheap_rows_and_keeps_its_place_among_the_costly() -> None:
    model = counters('"--walks 1k", "", costly=["--top 2", "--walks 2"]')

    assert [row.text for row in suite_of(model)] == ["", "--walks 1k", "--top 2", "--walks 2"]


@pytest.mark.thorough
def test_the_printed_command_repeats_the_violation(paxiom: Run) -> None:
    counters('"", "--walks 9 --top 8 --seed 5"')
    ran = paxiom("check", "counters.py", "--suite", "--workers", "2")
    _, *command = shlex.split(ran.out.partition("To reproduce it:")[2].strip().splitlines()[0])

    again = paxiom(*command)

    assert (ran.code, command[0], again.code) == (1, "simulate", 1)
    assert again.out.partition("  protocol")[0].split("\n\n")[:2] == ran.out.split("\n\n")[:2]


@pytest.mark.thorough
def test_a_sampled_row_runs_without_a_check_only_if_it_is_marked() -> None:
    model = counters('"", "--walks 8", "--walks 9 --no-liveness"')

    report = check(partial(model, liveness=True), suite=True, workers=1)

    assert report.suite
    assert report.suite.left_out == {}
    assert "--walks 9 --no-liveness" in report.suite.sampled


@pytest.mark.thorough
@pytest.mark.parametrize(("top", "violated"), [(9, "small"), (1, None)])
@pytest.mark.usefixtures("no_defaults")
def test_a_check_of_deadlocks_keeps_the_sampled_rows(top: int, violated: str | None) -> None:
    """The searched row is free of deadlocks, since a bound prunes its steps."""
    model = counters(f'"--top 9 --bound 1", "--walks 9 --top {top}"')

    report = check(model, suite=True, deadlock=True, workers=1)

    assert report.violated == violated
    unchecked = "deadlock freedom in rows with walks or unlimited crashes"
    assert violated or dict(report.overview)["not checked"] == unchecked


@pytest.mark.thorough
@pytest.mark.parametrize("rows", ['"--walks 9"', '"--nodes 1", "--walks 9"'])
@pytest.mark.usefixtures("no_defaults")
def test_a_check_of_deadlocks_needs_a_searched_row(rows: str) -> None:
    with pytest.raises(UserError, match="no row checks 'deadlock freedom'"):
        check(partial(counters(rows), nodes=2), suite=True, deadlock=True, workers=1)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "options",
    [
        {"properties": ["small"]},
        {"properties": ["small", "counted"]},
        {"properties": ["small"], "deadlock": True},
    ],
    ids=str,
)
@pytest.mark.usefixtures("no_defaults")
def test_a_named_property_that_every_row_leaves_out_is_refused(options: dict[str, Any]) -> None:
    model = counters('"--top 9 --bound 1 --without small"')

    with pytest.raises(UserError, match="no row checks 'small'"):
        check(model, suite=True, workers=1, **options)


@pytest.mark.thorough
def test_a_baseline_notices_that_a_sampled_row_has_shrunk(paxiom: Run) -> None:
    command = "check", "counters.py", "--suite", "--workers=1", "--baseline=counts.json"
    counters('"", "--walks 10"')
    assert paxiom(*command, "--update-baseline").code == paxiom(*command).code == 0

    Path("counts.json").write_text(Path("counts.json").read_text().replace("walks 10", "walks 20"))
    assert paxiom(*command).code == 1


@pytest.mark.thorough
def test_an_invalid_or_ambiguous_number_of_walks_is_refused() -> None:
    with pytest.raises(UserError, match="positive number"):
        suite("--walks 0")
    with pytest.raises(UserError, match="rename that parameter"):
        check(suite("--walks 2")(lambda walks=1: raft(terms=walks)), suite=True)


@pytest.mark.parametrize(
    ("rows", "verdict", "warns"),
    [
        ('"--nodes 1", "--walks 1"', Verdict.HOLDS, True),
        ('"--walks 1 --nodes 1"', Verdict.INCOMPLETE, False),
        ('"--walks 1 --nodes 1", "--walks 1"', Verdict.PASSED, False),
        ('"--walks 1 --nodes 1", ""', Verdict.HOLDS, False),
    ],
)
@pytest.mark.usefixtures("no_defaults")
def test_a_property_must_be_evaluated_by_the_rows_that_give_the_verdict(
    rows: str, verdict: Verdict, *, warns: bool
) -> None:
    report = check(partial(counters(rows), pairs=True), suite=True, workers=1)

    assert report.verdict is verdict
    assert list(findings_of(report)) == ([] if report else ["unevaluated close"])
    assert ("'close' was never evaluated" in "".join(report.warnings)) == warns


@pytest.mark.thorough
def test_a_sampled_row_does_not_excuse_a_property_that_no_search_has_pending() -> None:
    report = check(counters('"--liveness", "--liveness --walks 5 --top 4"'), suite=True, workers=1)

    assert "'goes on' holds vacuously" in "".join(report.warnings)


@pytest.mark.parametrize("rows", ['"--walks 9 --budget ad"', '"", "--walks 9 --budget ad"'])
def test_a_misspelt_timer_in_a_sampled_row_is_a_finding(rows: str) -> None:
    misspelt = check(counters(rows), suite=True, workers=1)

    assert list(findings_of(misspelt)) == ["unknown timer ad"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("rows", "reason"),
    [
        ('"", "--walks 9 --top 0"', "no walk reached"),
        ('"--top 7 --nodes 4", "--walks 9 --top 0"', "no walk reached"),
        ('"", "--walks 5 --liveness --top 7 --bound 3"', "still pending"),
        ('"--top 7 --nodes 4", "--walks 5 --liveness --top 7 --bound 3"', "still pending"),
    ],
)
def test_the_fixture_excuses_only_a_limit(model_check: Any, rows: str, reason: str) -> None:
    options = {"suite": True, "workers": 1, "max_states": 20, "allow_incomplete": True}

    with pytest.raises(pytest.fail.Exception, match=reason):
        model_check(counters(rows), **options)


@pytest.mark.thorough
@pytest.mark.parametrize("resource", ["seconds", "memory"])
def test_a_limit_does_not_excuse_a_fair_run_that_was_pending_before(
    model_check: Any, monkeypatch: pytest.MonkeyPatch, resource: str
) -> None:
    reason = ResourceLimits(max_seconds=1, max_memory=1).reached(**{resource: 2})
    with_pending = []
    add = Evidence.add

    def noting(evidence, run):
        add(evidence, run)
        with_pending.extend([evidence] if evidence.pending else [])

    monkeypatch.setattr(Evidence, "add", noting)
    monkeypatch.setattr(Watch, "check", lambda *_: reason if with_pending else None)
    model = counters('"--walks 99 --liveness --top 7 --bound 3"')

    with pytest.raises(pytest.fail.Exception, match="still pending"):
        model_check(model, suite=True, workers=1, max_seconds=3600, allow_incomplete=True)


@pytest.mark.thorough
def test_the_fixture_excuses_a_limit_beside_a_sampled_row(model_check: Any) -> None:
    model = counters('"--top 7 --nodes 4", "--walks 9"')

    report = model_check(model, suite=True, workers=1, max_states=20, allow_incomplete=True)

    assert report.verdict is Verdict.INCOMPLETE


@pytest.mark.thorough
def test_a_constraint_on_a_range_does_not_exclude_a_sampled_row() -> None:
    constrained = "Vary(1, 2, where=lambda model: model.protocol.top < 3)"
    source = COUNTERS.replace("Vary(1, 2)", constrained).replace("ROWS", '"--walks 9 --top 8"')
    Path("constrained.py").write_text(source)

    model = import_file(Path("constrained.py")).model
    space = Space(model)

    assert space.model(*space.sampled_rows)
    assert check(model, sweep=True, workers=1).violated == "small"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("rows", "has_ranges"),
    [
        ('"--walks 9 --top 8"', False),
        ('"--walks 9 --top 8 --nodes 1"', True),
        ('"--walks 9 --nodes 1", "--walks 9 --top 8"', True),
    ],
)
def test_a_machine_takes_the_sampled_rows(rows: str, *, has_ranges: bool) -> None:
    model = counters(rows, has_ranges=has_ranges)

    with pytest.raises(Violated, match="small"):
        run_machine(
            machine_of(model), examples=200, phases=[Phase.generate], report_multiple_bugs=False
        )


@pytest.mark.thorough
def test_a_sampled_row_at_the_defaults_leaves_a_machine_its_weighted_walks() -> None:
    model = counters('"--walks 9"', has_ranges=False)
    only_branches = machine_of(model, step=None, burst=None, phase=None)

    with patch("paxiom.model_check.testing.stateful.Schedule", wraps=Schedule) as weighted_walk:
        run_machine(only_branches, examples=5)

    weighted_walk.assert_called()


@pytest.mark.thorough
def test_the_rules_and_invariants_of_a_machine_see_its_phases_which_shrink() -> None:
    class Machine(ProtocolMachine):
        model = raft(terms=8, max_log=8)
        directory = None
        step = burst = branch = None

        @rule()
        def deliver_one(self) -> None:
            for envelope in self.run.in_flight[:1]:
                self.run.deliver(envelope.source, envelope.to, envelope.message)

        @invariant()
        def nothing_is_committed(self) -> None:
            assert not any(server.commit for server in self.run.nodes.values())

    with pytest.raises(AssertionError) as failure:
        run_machine(Machine, examples=200, stateful_step_count=30)

    program = "".join(failure.value.__notes__)
    assert 1 <= program.count("state.phase(") <= 3


@pytest.mark.slow
def test_a_built_in_mutant_is_continued_beyond_a_failed_refinement(paxiom: Run) -> None:
    Path("rows.py").write_text(
        "from functools import partial\n"
        "from paxiom import protocols, suite\n"
        "from paxiom.model_check.protocols.raft.mutants.elections import VotesForAnyLog\n"
        "rows = '--nodes 2 --refinement', '--walks 200 --terms 6 --max-log 6'\n"
        "model = suite(*rows)(partial(protocols.raft))\n"
    )

    ran = paxiom(
        "check", "rows.py:model", "--mutant=rows.py:VotesForAnyLog", "--suite", "--workers=1"
    )

    assert "leader completeness" in ran.out.splitlines()[0], ran.err
    assert "with --no-refinement, after" in ran.out


@pytest.mark.thorough
def test_a_suite_states_each_bound_and_each_assumption_once() -> None:
    @suite("--terms 1", "--terms 2 --nodes 1", "--walks 5 --terms 9 --nodes 3")
    def model(terms: int = 1, nodes: int = 2) -> Any:
        assumptions = "n1 is first", f"the cluster has {nodes} of them"
        return replace(raft(nodes=nodes, terms=terms, max_log=2), assumptions=assumptions)

    text = check(model, suite=True, workers=1).text()

    assert "terms <= 1..2; log <= 2\n" in text  # the sampled row supports no claim
    assert (text.count("n1 is first"), text.count("the cluster has 1 or 2 of them")) == (1, 1)
    assert "in walks: the cluster has 3 of them" in text

"""A check whose only property is a goal shows a shortest run to it, and nothing else changes."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from paxiom import (
    Delivery,
    Faults,
    Model,
    Network,
    Report,
    Run,
    Subject,
    TransitionSystem,
    UserError,
    Verdict,
    action,
    after_gst,
    always,
    check,
    eventually,
    reachable,
    replay,
    simulate,
    suite,
    values,
)
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.report.examples import advice_on_examples
from paxiom.protocols import paxos
from paxiom.spec.property import Kind
from support.helpers.command import Run as Command
from support.helpers.findings import accepting_findings
from support.models import kinds_of_trace
from support.models.kinds_of_trace import covered, example, overdrawn
from support.models.random.protocols import random_models

LEDGER = f"{kinds_of_trace.__name__}:with_a_goal"


def reason_in(report: Report) -> str:
    assert report.trace is None
    return dict(report.overview)["no example"]


@pytest.mark.thorough
@pytest.mark.usefixtures("compiled")
@given(st.booleans().flatmap(lambda is_on: random_models(symmetric=is_on, max_states=300)))
def test_an_example_is_as_short_as_the_counterexample_of_the_reference(model: Model) -> None:
    drawn = [prop for prop in model.properties if prop.kind is not Kind.STEP]
    assume(drawn)
    invariant = replace(drawn[0], kind=Kind.ALWAYS)
    goal = replace(invariant, kind=Kind.REACHABLE, predicate=lambda *seen: not invariant(*seen))
    # A drawn model is small only up to its first violation, and a handler may raise.
    report = accepting_findings(
        check, replace(model, properties=(goal,)), workers=1, max_states=1_000
    )
    assume(not (report.violated or report.stopped))
    expected = reference.explore(replace(model, properties=(invariant,))).violation

    if expected is None:
        assert report.trace is None
    else:
        assert report.trace
        assert len(report.trace.steps) == len(expected.trace)
        assert replay(replace(model, properties=(goal,)), report.trace)


@pytest.mark.thorough
@pytest.mark.usefixtures("compiled")
def test_the_example_of_paxos_is_its_normal_case() -> None:
    """Two acceptors promise and vote, and one learner counts both votes."""
    report = check(paxos(ballots=1), properties=["some decision"], workers=1)

    assert report.counts
    assert report.counts.reduced
    assert report.counts.symmetry > 1
    assert report.trace
    assert sorted(step.action for step in report.trace.steps) == sorted(
        [
            "request",
            *2 * [f"receive {kind}" for kind in ("Prepare", "Promise", "Accept", "Accepted")],
        ]
    )


@dataclass(frozen=True)
class Arrivals(TransitionSystem[frozenset[Any]]):
    """Interchangeable guests arrive one by one."""

    guests: tuple[Any, ...] = values(3)

    def initial(self) -> Iterator[frozenset[Any]]:
        yield frozenset()

    @action(guest=lambda self: self.guests)
    def arrive(self, state: frozenset[Any], guest: Any) -> Iterator[frozenset[Any]]:
        yield state | {guest}


@pytest.mark.parametrize("wanted", [0, 2])
def test_shared_variables_under_symmetry(wanted: int) -> None:
    @reachable
    def enough(state: frozenset[Any]) -> bool:
        return len(state) >= wanted

    report = check(Model(protocol=Arrivals(), properties=(enough,), symmetry=(values(3),)))

    assert report.verdict is Verdict.HOLDS
    assert report.trace
    assert (report.trace.goal, len(report.trace.steps)) == ("enough", wanted)


def test_an_example_changes_no_count_and_looks_like_no_violation() -> None:
    alone = check(example)
    with_invariant = check(replace(example, properties=(overdrawn, always(Subject.NODE)(bool))))

    assert (alone.exit_code, alone.violated) == (0, None)
    assert alone.counts
    assert with_invariant.counts
    assert alone.counts.states == with_invariant.counts.states == 3
    assert "A shortest run to overdrawn has 2 steps." in str(alone)
    assert "reached: overdrawn" in str(alone)
    assert not re.search("violat|counterexample", str(alone).lower())
    assert "<iframe" in alone._repr_html_()
    assert with_invariant.trace is None


def test_a_goal_that_is_missed_has_no_example() -> None:
    never = reachable(Subject.NODE)(lambda balance: balance == 0)
    report = check(replace(example, properties=(never,)))

    assert (report.verdict, report.trace) == (Verdict.VACUOUS, None)
    assert "no example" not in str(report)


def test_a_search_that_stops_after_the_goal_shows_it() -> None:
    @reachable
    def someone(state: frozenset[Any]) -> bool:
        return len(state) == 1

    report = check(Model(protocol=Arrivals(values(6)), properties=(someone,)), max_states=20)

    assert report.verdict is Verdict.INCOMPLETE
    assert "reached: someone" in str(report)


def test_the_example_from_a_run_continues_that_run() -> None:
    run = Run(example)
    run.fire("n1", "pay")
    report = check(run)

    assert report.trace
    assert (len(report.trace.steps), report.trace.shortest) == (2, False)
    assert "A shortest run" not in str(report)


def test_a_report_that_fails_for_another_reason_shows_no_example() -> None:
    report = check(example).strict()  # it has the warning that no invariant is checked

    assert (report.verdict, report.trace) == (Verdict.VACUOUS, None)


def is_quiet(nodes: tuple[Any, ...], messages: Any) -> bool:
    return not messages and nodes[0].acceptor.promised is not None


@pytest.mark.parametrize(
    "selected",
    [
        reachable(Subject.NETWORK)(is_quiet),
        always(Subject.NETWORK)(lambda nodes, messages: not is_quiet(nodes, messages)),
    ],
    ids=["example", "counterexample"],
)
def test_a_trace_replays_although_its_check_left_out_a_temporal_property(selected: Any) -> None:
    """With such a property, a duplicating network loses messages in other steps."""
    pending = eventually(Subject.NODE)(bool)
    model = replace(
        paxos(nodes=1, ballots=1, faults=Faults()),
        properties=(replace(selected, name="selected"), pending),
        observe=lambda state: state,
        network=Network(delivery=Delivery.DUPLICATING, lossy=True),
    )
    report = check(model, properties=["selected"], reference=True)

    assert report.trace
    assert replay(model, report.trace).violated == report.violated


def test_a_report_says_why_it_has_no_example() -> None:
    @suite("")
    def ledger() -> Model:
        return example

    @suite("")
    def whole() -> Model:
        return kinds_of_trace.with_a_goal

    only_later = after_gst(replace(example, properties=(), timer_budgets={"pay": 0}), overdrawn)

    assert reason_in(check(ledger, suite=True, workers=1)).endswith("leave out --suite")
    assert "without --suite" in advice_on_examples(check(whole, suite=True, workers=1))
    assert reason_in(check(only_later)).startswith("it is checked only after GST")


@pytest.mark.thorough
def test_random_walks_say_that_they_show_no_example() -> None:
    assert reason_in(simulate(example, walks=5, workers=1)).startswith("random walks show none")


def test_a_replay_checks_the_goal_and_the_invariants_but_no_progress() -> None:
    trace = check(example).trace
    assert trace
    pending = eventually(Subject.NODE)(lambda balance: balance == 0)
    moved = replace(overdrawn, predicate=lambda balance: balance == 0)

    assert (
        replay(replace(example, properties=(overdrawn, pending)), trace).verdict is Verdict.PASSED
    )
    assert replay(replace(example, properties=(overdrawn, covered)), trace).violated == "covered"
    with pytest.raises(UserError, match="no longer reach 'overdrawn'"):
        replay(replace(example, properties=(moved,)), trace)
    with pytest.raises(UserError, match="has no property 'overdrawn'"):
        replay(replace(example, properties=()), trace)


def test_a_passing_check_writes_no_file_until_its_advice_is_followed(paxiom: Command) -> None:
    files = "--trace", "run.json", "--html", "run.html"
    whole = paxiom("check", LEDGER, *files)

    assert whole.code == 0
    assert not list(Path().glob("run.*"))
    assert paxiom("check", LEDGER, *whole.err.split()[-2:], *files).code == 0
    assert Path("run.html").exists()
    assert paxiom("show", "run.json").out.startswith("Shortest run to overdrawn: 2 steps")
    assert "overdrawn is reached" in paxiom("replay", "run.json", LEDGER).out


ENDLESS_COUNTER = """
import os, signal
from paxiom import *

def interrupt_at(count):
    if count == 200:
        os.kill(os.getpid(), signal.SIGINT)

class Nodes(Protocol):
    nodes = ("n1",)
    def start(self, node): return Step(0)
    def timers(self, count): return ("add",)
    def fire(self, count, timer):
        interrupt_at(count)
        return Step(count + 1)

class Variables(TransitionSystem):
    def initial(self): yield 0
    @action
    def add(self, count):
        interrupt_at(count)
        yield count + 1

@reachable(Subject.NODE)
def three(count): return count == 3

nodes = Model(protocol=Nodes(), properties=(three,))
variables = Model(protocol=Variables(), properties=(three,))
"""


@pytest.mark.parametrize("model", ["variables", "nodes --reference"])
def test_an_interrupted_search_still_shows_its_example(paxiom: Command, model: str) -> None:
    Path("counter.py").write_text(ENDLESS_COUNTER)
    ran = paxiom("check", *f"counter.py:{model}".split())

    assert ran.code == 130
    assert "A shortest run to three has 3 steps" in " ".join(ran.out.split())

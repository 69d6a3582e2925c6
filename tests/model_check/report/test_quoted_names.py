"""Inside a sentence, the name of a property is in quotes if it has several words."""

from dataclasses import replace
from typing import Any

from paxiom import Model, Verdict, check, replay
from paxiom.model_check.explore.limits import INTERRUPTED
from paxiom.model_check.explore.result import LivenessResult, Result, TemporalResult
from paxiom.model_check.report.search import search_report
from paxiom.model_check.traces.viewer.session import Session
from support.models import kinds_of_trace


def renamed(model: Model, **changes: Any) -> Model:
    (only,) = model.properties
    return replace(model, properties=(replace(only, name="all is well", **changes),))


def notes_on_its_trace(model: Model) -> list[str]:
    return Session(model, check(model, reference=True).trace).notes


def test_the_replay_of_an_example_quotes_its_goal() -> None:
    model = renamed(kinds_of_trace.example)
    trace = check(model, reference=True).trace
    assert trace

    assert replay(model, trace).summary.startswith('"all is well" is reached')


def test_a_property_that_raised_quotes_the_name_of_the_violation() -> None:
    model = renamed(kinds_of_trace.invariant, predicate=lambda balance: balance // 0)

    report = check(model, reference=True)

    assert report["all is well"].summary == 'see "all is well (raised ZeroDivisionError)"'


def test_a_search_that_stops_after_its_last_state_quotes_what_is_undecided() -> None:
    model = renamed(kinds_of_trace.stuttering)
    unchecked = {"all is well": TemporalResult(Verdict.INCOMPLETE, pending=0)}
    liveness = LivenessResult(unchecked, exit=None, has_fair_behaviour=False, timers=frozenset())
    result = Result(
        model=model.name, explorer="engine", states=3, transitions=2, depth=2, liveness=liveness
    )

    report = search_report(model, replace(result, stopped=INTERRUPTED))

    assert report.summary.endswith('but nothing is claimed about "all is well"')


def test_the_viewer_quotes_a_property_that_one_trace_cannot_decide() -> None:
    notes = notes_on_its_trace(renamed(kinds_of_trace.trap))

    assert '"all is well" cannot be checked on a single trace.' in notes


def test_the_viewer_quotes_a_property_that_the_trace_left_undecided() -> None:
    notes = notes_on_its_trace(renamed(kinds_of_trace.incomplete))

    assert 'The saved trace left "all is well" undecided.' in notes

"""What a lasso says about the property that it violates, and about its timeouts."""

import re
from dataclasses import replace
from typing import Annotated, Any

import pytest

from paxiom import Explanation, Model, Subject, Vary, after_gst, check
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.model_check.report.replay import violation_report
from paxiom.model_check.traces.recording import trace_document
from paxiom.model_check.traces.viewer.page import TitledTrace
from paxiom.spec import property as decorators
from paxiom.spec.properties.multi_paxos import MultiPaxosProgress
from paxiom.spec.properties.replicated_log import termination
from support.helpers.command import Run
from support.helpers.recorded_counterexamples import mutant_trace
from support.models.from_functions import model_of
from support.models.transition_tables import Automata, to

EQUAL_TIMEOUTS = "It assumes equal timeouts; random timeouts may break it."


def words(report: object) -> str:
    return " ".join(str(report).split())


def explain(names: tuple[str], state: str) -> Explanation:
    return Explanation(f"{names[0]} is {state}.")


def is_done(state: str) -> bool:
    return state == "done"


def flapping(*initial: str) -> Model:
    protocol = Automata(tuple(map(to, initial)), {"done": to("busy"), "busy": to("done")})
    settles = decorators.eventually_always(Subject.NODE, explain=explain)(is_done)
    return after_gst(model_of(protocol), settles, election_timers=("timer",))


def duel(*, nodes: Annotated[int, Vary(2, 3)] = 2) -> Model:
    return flapping(*["done"] * nodes)


@pytest.mark.parametrize(
    "name",
    [
        "eventually",
        "always_eventually",
        "eventually_always",
        "leads_to",
        "stays_reachable",
        "at_terminal_states",
    ],
)
def test_every_temporal_decorator_takes_explain(name: str) -> None:
    premise: dict[str, Any] = {"after": bool} if name == "leads_to" else {}
    prop = getattr(decorators, name)(Subject.NODE, explain=explain, **premise)(is_done)
    model = Model(protocol=Automata((to("done"), to("stuck"))), properties=(prop,))

    assert "n2 is stuck." in words(check(model))


def test_the_explanation_is_of_a_state_in_which_the_predicate_is_false() -> None:
    model = flapping("done")
    violation = explore(model, Options(reduce=False)).violation
    assert violation
    lasso = violation.trace
    assert lasso.cycle_start is not None
    steps = (*lasso.steps, lasso.steps[lasso.cycle_start])
    rotated = replace(lasso, steps=steps, cycle_start=lasso.cycle_start + 1)
    prop = trace_document(model, replace(violation, trace=rotated)).property

    assert prop
    assert prop.explanation == f"After step {len(lasso)}: n1 is busy."


@pytest.mark.parametrize("first", ["done", "busy"])
@pytest.mark.parametrize("is_bare", [False, True])
def test_a_lasso_shows_a_state_in_which_the_predicate_is_false(
    first: str, *, is_bare: bool
) -> None:
    protocol = Automata((to(first),), {"done": to("busy"), "busy": to("done")})
    settles = decorators.eventually_always(Subject.NODE)(bool if is_bare else is_done)
    model = model_of(protocol, settles, observe=is_done if is_bare else str)
    violation = explore(model, Options(reduce=False)).violation
    assert violation
    lasso = violation.trace
    assert lasso.cycle_start is not None
    steps = (*lasso.steps, lasso.steps[lasso.cycle_start])
    rotated = replace(lasso, steps=steps, cycle_start=lasso.cycle_start + 1)

    for trace in lasso, rotated:
        text = words(violation_report(model, replace(violation, trace=trace)))
        shown = re.search(r"Still not stable, after step (\d+) .*?(busy|done)", text)
        assert shown
        assert trace.steps[int(shown[1]) - 1].outcome.local.state == shown[2] == "busy"


def test_only_timeouts_of_several_nodes_are_assumed_equal() -> None:
    assert f"n1 and n2 fire in this cycle. {EQUAL_TIMEOUTS}" in words(
        check(flapping("done", "done"))
    )
    assert EQUAL_TIMEOUTS not in words(check(flapping("done")))


def test_timeouts_that_change_nothing_are_not_blamed() -> None:
    protocol = Automata((to("busy"), to("busy")), {"busy": to("busy")})
    settles = decorators.eventually_always(Subject.NODE)(is_done)

    report = check(after_gst(model_of(protocol), settles, election_timers=("timer",)))

    assert report.violated == "is done"
    assert EQUAL_TIMEOUTS not in words(report)


@pytest.mark.thorough
@pytest.mark.parametrize("how", ["check", "simulate", "check --sweep"])
def test_every_command_and_a_saved_trace_explain(paxiom: Run, how: str) -> None:
    saved, (name, *flags) = "lasso.json", how.split()
    found = paxiom(name, f"{__file__}:duel", *flags, "--trace", saved)

    for each in found, paxiom("replay", saved, f"{__file__}:duel"), paxiom("show", saved):
        assert "n1 is busy." in words(each.out)
        assert EQUAL_TIMEOUTS in words(each.out)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("mutant", "reason"),
    [
        ("raft.NeverResumesProbe", r"n\d leads, but has committed 0 of 1 entry"),
        ("raft-membership.NewServerDoesNotVote", "No running node leads"),
        ("raft-membership.StaysInInheritedJointConsensus", "but is still in joint consensus"),
        ("raft-membership.RemovedLeaderStays", "but is no longer a voter"),
        ("multi-paxos.NeverResendsProposals", "but has not decided slot 1"),
        ("multi-paxos.WithholdsEarlierDecisions", r"but n\d has applied 0 of 1 entry"),
        ("paxos.NeverRetries", r"n\d has not decided"),
        ("pbft.PrimaryNeverTimesOut", r"n\d has executed 0 of 1 request"),
    ],
)
def test_termination_names_the_clause_and_the_node(mutant: str, reason: str) -> None:
    assert re.search(reason, mutant_trace(mutant)["property"]["explanation"])


def test_termination_names_a_leader_without_a_quorum() -> None:
    def observe(ballot: str) -> MultiPaxosProgress:
        return MultiPaxosProgress(ballot, 0, (frozenset({"n1", "n2"}),), leads=ballot == "old")

    model = Model(
        protocol=Automata((to("old"), to("new"))), properties=(termination,), observe=observe
    )

    assert "n1 leads, but reaches no quorum in its ballot." in words(check(model))


@pytest.mark.parametrize("decorator", [decorators.eventually, decorators.at_terminal_states])
def test_disabled_actions_are_not_listed_after_a_deadlock(decorator: Any) -> None:
    protocol = Automata((to("busy"), to("busy")), {"busy": to("stuck")})
    report = check(model_of(protocol, decorator(Subject.NODE)(is_done)), reference=True)
    assert report.trace
    assert report.trace.cycle
    assert report.trace.cycle.constraints

    assert "disabled after" not in words(report)
    assert TitledTrace(title="", document=report.trace).data()["constraints"] == []

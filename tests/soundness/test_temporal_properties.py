"""Temporal operators have their usual meaning, and no fault or duplicate has to happen."""

from collections.abc import Hashable
from dataclasses import replace

import pytest

from paxiom import (
    Bound,
    Delivery,
    Faults,
    Network,
    Persist,
    Requests,
    Send,
    Step,
    Subject,
    always_eventually,
    check,
    eventually,
    eventually_always,
)
from paxiom.model_check.explore.engine import state_graph
from paxiom.spec.property import Kind, Property
from support.models.from_functions import N1, Scripted, model_of
from support.models.transition_tables import Automata, temporal, to, verdict

WAITING = Automata((to("waiting"),))


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        ({"a": "b"}, "VIOLATED VIOLATED VIOLATED"),
        ({"a": "done", "done": "b"}, "HOLDS VIOLATED VIOLATED"),
        ({"a": "done", "done": "a"}, "HOLDS HOLDS VIOLATED"),
        ({"a": "done"}, "HOLDS HOLDS HOLDS"),
    ],
)
def test_operators(steps: dict[str, str], expected: str) -> None:
    def done(state: str) -> bool:
        """The node is done."""
        return state == "done"

    protocol = Automata((to("a"),), {old: to(new) for old, new in steps.items()})
    operators = eventually, always_eventually, eventually_always

    assert [
        verdict(model_of(protocol, each(Subject.NODE)(done))) for each in operators
    ] == expected.split()


@pytest.mark.parametrize(
    ("kind", "expected"), [(Kind.EVENTUALLY, "HOLDS"), (Kind.EVENTUALLY_ALWAYS, "undecided")]
)
def test_a_bound_reached_while_the_predicate_holds(kind: Kind, expected: str) -> None:
    protocol = Automata((to("a"),), {"a": to("b")})
    bounds = (Bound("before b", lambda state: state != "b"),)

    assert verdict(model_of(protocol, temporal(kind, lambda _: True), bounds=bounds)) == expected


@pytest.mark.parametrize(
    ("states", "expected"), [("done leaving done", "undecided"), ("leaving stuck", "VIOLATED")]
)
def test_the_node_with_the_weakest_verdict_decides(states: str, expected: str) -> None:
    """Once the leaving node has stopped, a fair behaviour can stay within the bounds."""
    protocol = Automata(tuple(map(to, states.split())), {"leaving": to("outside")})
    bounds = (Bound("inside", lambda state: state != "outside"),)
    faults = Faults(crash_stops=1)

    model = model_of(protocol, temporal(Kind.EVENTUALLY), bounds=bounds, faults=faults)

    assert verdict(model) == expected


@pytest.mark.parametrize("good", ["a", "b"])
def test_a_harmless_fair_behaviour_does_not_end_the_check(
    good: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The node stays in "a" or in "b". As in a large graph, the engine pauses between the two."""
    monkeypatch.setattr(state_graph, "POLL_STATES", 1)
    prop = temporal(Kind.EVENTUALLY_ALWAYS, lambda state: state == good)

    assert verdict(model_of(Scripted(lambda _, timer: timer), prop)) == "VIOLATED"


def test_a_step_that_overfills_the_network_leaves_a_property_undecided() -> None:
    protocol = Automata((to("a", n2="ignored"), to("done")), {"a": to("b", n2="ignored")})
    network = Network(capacity=1, keeps_ignored=True)

    assert verdict(model_of(protocol, temporal(Kind.EVENTUALLY), network=network)) == "undecided"


def test_evidence_names_the_node_that_never_satisfied_the_predicate() -> None:
    protocol = Automata((to("done"), to("stuck")), {"done": to("later")})
    model = model_of(protocol, temporal(Kind.EVENTUALLY))
    trace = check(model).trace

    assert trace
    assert [each.of for each in trace.evidence] == ["n2"]


@pytest.mark.parametrize(
    "prop", [temporal(Kind.EVENTUALLY), temporal(Kind.LEADS_TO, after=lambda state: state == "a")]
)
@pytest.mark.parametrize("restarts", [True, False])
def test_only_a_node_that_stays_down_is_exempt(prop: Property, *, restarts: bool) -> None:
    model = model_of(Automata((to("a"),), {"a": to("done")}), prop, fair_restarts=restarts)
    resuming = Automata((to("a"),), {"a": to("done"), "restarted": to("done")})

    assert verdict(replace(model, faults=Faults(disk_losses=1))) == "VIOLATED"
    assert verdict(replace(model, faults=Faults(disk_losses=1), protocol=resuming)) == "HOLDS"
    assert verdict(replace(model, faults=Faults(crash_stops=1))) == "HOLDS"


@pytest.mark.parametrize("kind", [Kind.AT_TERMINAL_STATES, Kind.STAYS_REACHABLE])
def test_a_crash_stop_does_not_make_a_goal_reachable(kind: Kind) -> None:
    assert verdict(model_of(WAITING, temporal(kind), faults=Faults(crash_stops=1))) == "VIOLATED"


@pytest.mark.parametrize("kind", [Kind.AT_TERMINAL_STATES, Kind.STAYS_REACHABLE])
def test_a_deadlock_that_only_a_crash_resolves(kind: Kind) -> None:
    protocol = replace(WAITING, on_timer={"restarted": to("done")})
    model = model_of(protocol, temporal(kind), faults=Faults(crashes=1), fair_restarts=True)

    assert verdict(model) == "VIOLATED"


@pytest.mark.parametrize("kind", [Kind.EVENTUALLY, Kind.STAYS_REACHABLE])
def test_no_handler_has_to_be_interrupted_by_a_crash(kind: Kind) -> None:
    """The timer is fair, but only a crash between its effects would end the loop."""
    effects = Persist("written"), Send(N1, "ignored")
    on_timer = {"a": Step("b", effects), "b": Step("a", effects), "restarted": to("done")}
    protocol = Automata((to("a"),), on_timer)
    model = model_of(protocol, temporal(kind), faults=Faults(crashes=1), fair_restarts=True)

    assert verdict(replace(model, network=Network(delivery=Delivery.DUPLICATING))) == "VIOLATED"


@pytest.mark.parametrize("kind", [Kind.ALWAYS_EVENTUALLY, Kind.STAYS_REACHABLE])
@pytest.mark.parametrize(("restarts", "expected"), [(True, "HOLDS"), (False, "VIOLATED")])
def test_only_a_fair_restart_brings_a_node_back(
    kind: Kind, expected: str, *, restarts: bool
) -> None:
    is_up = temporal(kind, lambda nodes: nodes[0] is not None, Subject.NODES)
    model = model_of(WAITING, is_up, faults=Faults(crashes=1), fair_restarts=restarts)

    assert verdict(model) == expected


class Served(Automata):
    """A request makes a node "done"."""

    def request(self, state: str, command: Hashable) -> Step[str]:
        return to("done")


def test_before_gst_no_client_has_to_send_a_request() -> None:
    requests = Requests(nodes=(N1,), commands=("get",), per_node=None)
    model = model_of(Served((to("idle"),)), temporal(Kind.EVENTUALLY), requests=requests)

    assert verdict(model) == "VIOLATED"


@pytest.mark.parametrize("senders", [True, False])
@pytest.mark.parametrize(("after_one", "expected"), [("done", "HOLDS"), ("b", "VIOLATED")])
def test_a_duplicate_need_not_arrive(after_one: str, expected: str, *, senders: bool) -> None:
    protocol = Automata((to("a", n1="m"),), {}, {("a", "m"): to(after_one), ("b", "m"): to("done")})
    network = Network(delivery=Delivery.DUPLICATING, senders=senders)

    assert verdict(model_of(protocol, temporal(Kind.EVENTUALLY), network=network)) == expected


def test_a_duplicate_may_arrive() -> None:
    protocol = Automata((to("a", n1="m"),), {}, {("a", "m"): to("done"), ("done", "m"): to("b")})
    network = Network(delivery=Delivery.DUPLICATING)

    assert (
        verdict(model_of(protocol, temporal(Kind.EVENTUALLY_ALWAYS), network=network)) == "VIOLATED"
    )


@pytest.mark.parametrize(
    ("kind", "bounds", "expected"),
    [
        (Kind.EVENTUALLY_ALWAYS, (), "VIOLATED"),
        (Kind.STAYS_REACHABLE, (Bound("not b", lambda state: state != "b"),), "undecided"),
    ],
    ids=["again and again", "out of the bounds"],
)
def test_a_duplicate_may_lead_away_from_the_goal(
    kind: Kind, bounds: tuple[Bound, ...], expected: str
) -> None:
    on_message = {("a", "m"): to("done"), ("done", "m"): to("b")}
    protocol = Automata((to("a", n1="m"),), {"b": to("done")}, on_message)
    network = Network(delivery=Delivery.DUPLICATING)

    assert verdict(model_of(protocol, temporal(kind), network=network, bounds=bounds)) == expected


@pytest.mark.parametrize(
    ("states", "expected"),
    [("up down", "HOLDS"), ("down up", "HOLDS"), ("off up", "VIOLATED"), ("up", "HOLDS")],
)
def test_pairs_are_ordered(states: str, expected: str) -> None:
    prop = temporal(
        Kind.LEADS_TO, lambda _, other: other == "down", Subject.PAIR, lambda one, _: one == "up"
    )

    assert verdict(model_of(Automata(tuple(map(to, states.split()))), prop)) == expected


@pytest.mark.parametrize(
    ("restarts", "phrase"),
    [
        (True, "weak for deliveries, restarts"),
        (False, "none for restarts"),
    ],
)
def test_a_liveness_result_states_its_fairness(phrase: str, *, restarts: bool) -> None:
    prop = temporal(Kind.EVENTUALLY)
    model = model_of(
        Automata((to("done"),)), prop, faults=Faults(crashes=1), fair_restarts=restarts
    )
    report = check(model, reference=True, accept=["never pending eventually"])
    fairness = dict(report.details)["fairness"]

    assert "fair behaviour" in report.headline
    assert phrase in fairness
    assert fairness.partition(";")[0].endswith("timers")


@pytest.mark.parametrize("bounds", [(), (Bound("not done", lambda state: state != "done"),)])
def test_reachability_does_not_rely_on_a_duplicate(bounds: tuple[Bound, ...]) -> None:
    protocol = Automata((to("a", n1="m"),), {}, {("a", "m"): to("b"), ("b", "m"): to("done")})
    network = Network(delivery=Delivery.DUPLICATING)
    model = model_of(protocol, temporal(Kind.STAYS_REACHABLE), network=network, bounds=bounds)

    assert verdict(model) == "VIOLATED"
    assert "merge" in dict(check(model).details)["duplicates"]

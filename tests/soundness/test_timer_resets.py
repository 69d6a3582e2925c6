"""An election timer that keeps starting again need not fire, and holds up no other timer."""

from dataclasses import dataclass, field, replace
from typing import Any

import pytest

from paxiom import (
    Delivery,
    Fairness,
    Faults,
    Model,
    ModelError,
    Network,
    NodeId,
    Protocol,
    Roles,
    Step,
    Subject,
    UnboundedRounds,
    after_gst,
    check,
    node_ids,
    simulate,
)
from paxiom.spec.property import Kind
from support.models.from_functions import N1
from support.models.transition_tables import temporal, to, verdict

TIMERS = "election", "suspect", "beat", "other"
Handlers = dict[tuple[str, str], Step[str]]  # by state, and timer or message


@dataclass(frozen=True)
class Timed(Protocol[str, str]):
    """Each node starts in the state that is its name. The message "ping" is a heartbeat."""

    handlers: Handlers
    strengths: dict[str, Fairness] = field(default_factory=dict)
    nodes: tuple[NodeId, ...] = node_ids(3)

    def start(self, node: NodeId) -> Step[str]:
        return Step(str(node))

    def timers(self, state: str) -> tuple[str, ...]:
        return TIMERS

    def fairness(self, timer: Any) -> Fairness:
        return self.strengths.get(timer, Fairness.WEAK)

    def fire(self, state: str, timer: Any) -> Step[str] | None:
        return self.handlers.get((state, timer))

    def receive(self, state: str, source: NodeId, message: str) -> Step[str] | None:
        return self.handlers.get((state, message))

    def is_heartbeat(self, state: str, source: NodeId, message: str) -> bool:
        return message == "ping"


def claim(protocol: Any, kind: Kind, network: Network = Network(), **more: Any) -> Model:
    """Claim that some node is eventually "done", or with another operator that none is."""
    budgets = dict.fromkeys(TIMERS, 0)
    model = Model(protocol=protocol, properties=(), timer_budgets=budgets, network=network)
    prop = temporal(
        kind, lambda nodes: ("done" in nodes) == (kind is Kind.EVENTUALLY), Subject.NODES
    )
    return after_gst(model, prop, election_timers=TIMERS[:2], **more)


RESCUE: Handlers = {("n2", "election"): to("done")}
CAMPAIGNS = RESCUE | {("n1", "election"): to("n1", n2="ping")}
RELAYS = RESCUE | {("n1", "beat"): to("n1", n3="pass"), ("n3", "pass"): to("n3", n2="ping")}
POLLS = RESCUE | {("n2", "beat"): to("n2", n1="poll"), ("n1", "poll"): to("n1", n2="ping")}
ALL_STALE = UnboundedRounds(current=lambda _: None, max_gap=2, is_stale=lambda *_: True)


@pytest.mark.parametrize("handlers", [CAMPAIGNS, RELAYS, POLLS])
@pytest.mark.parametrize(
    "more",
    [
        {},
        {"network": Network(delivery=Delivery.FIFO)},
        {"network": Network(keeps_ignored=True)},
        {"rounds": ALL_STALE},
    ],
)
def test_an_ignored_heartbeat_prevents_the_timeout(
    handlers: Handlers, more: dict[str, Any]
) -> None:
    assert verdict(claim(Timed(handlers), Kind.EVENTUALLY, **more)) == "VIOLATED"


@pytest.mark.parametrize("handlers", [CAMPAIGNS, RELAYS, POLLS])
def test_other_messages_do_not(handlers: Handlers) -> None:
    assert verdict(claim(Timed(handlers), Kind.EVENTUALLY, heartbeats=())) == "HOLDS"


def test_the_answer_to_a_poll_is_expected() -> None:
    unanswered = POLLS | {("n1", "poll"): to("n1")}

    assert verdict(claim(Timed(POLLS), Kind.ALWAYS)) == "HOLDS"
    assert verdict(claim(Timed(unanswered), Kind.ALWAYS)) == "VIOLATED"


def test_no_answer_is_expected_from_a_node_that_has_stopped() -> None:
    model = replace(claim(Timed(POLLS), Kind.ALWAYS), faults=Faults(crash_stops=1, nodes=(N1,)))

    assert verdict(model) == "VIOLATED"


def test_no_answer_is_expected_from_a_node_that_may_withhold_it() -> None:
    class Moody(Timed):
        def receive(self, state: str, source: NodeId, message: str) -> Any:
            return [to("n1", n2="ping"), to("n1")] if message == "poll" else None

    assert verdict(claim(Moody(POLLS), Kind.ALWAYS)) == "VIOLATED"


def test_a_message_that_waits_for_its_receiver_is_no_heartbeat() -> None:
    protocol = Timed(RESCUE | {("n1", "beat"): to("n1", n2="gossip")})
    model = claim(protocol, Kind.ALWAYS, Network(keeps_ignored=True), backlog=1)

    assert verdict(model) == "VIOLATED"


def test_the_same_message_from_another_node_is_no_heartbeat() -> None:
    """n2 accepts only the ping of n1, which sends just one. n3 keeps sending its own."""
    handlers = RESCUE | {("n1", "beat"): to("off", n2="ping"), ("n3", "beat"): to("n3", n2="ping")}
    model = claim(Timed(handlers), Kind.ALWAYS, heartbeats=lambda _, source, __: source == N1)

    assert verdict(model) == "VIOLATED"


def test_a_lasso_names_the_step_that_resets_a_timer() -> None:
    report = check(claim(Timed(CAMPAIGNS), Kind.EVENTUALLY))

    assert "steps 2 and 3 repeat" in str(report)
    assert "weakly fair, reset at step 2" in str(report)


@pytest.mark.parametrize("handlers", [RELAYS, POLLS])
def test_a_lasso_also_lists_a_timer_that_is_never_due(handlers: Handlers) -> None:
    assert "weakly fair, reset at step" in str(check(claim(Timed(handlers), Kind.EVENTUALLY)))


def test_a_timer_that_is_cancelled_and_set_again_has_had_its_turn() -> None:
    handlers = RESCUE | {
        ("n1", "election"): to("n1", n2="pause"),
        ("n2", "pause"): to("paused", n1="paused"),
        ("n1", "paused"): to("n1", n2="resume"),
        ("paused", "resume"): to("n2"),
    }

    assert verdict(claim(Timed(handlers), Kind.EVENTUALLY)) == "VIOLATED"


def test_two_timers_of_a_node_may_fire_in_one_turn() -> None:
    handlers = RESCUE | {
        ("n1", "election"): to("half"),
        ("n1", "suspect"): to("half"),
        ("half", "suspect"): to("n1", n2="ping"),
    }

    assert verdict(claim(Timed(handlers), Kind.EVENTUALLY)) == "VIOLATED"


@pytest.mark.parametrize(("second", "expected"), [("suspect", "VIOLATED"), ("election", "HOLDS")])
def test_only_the_timer_that_has_fired_waits_for_the_other_nodes(
    second: str, expected: str
) -> None:
    """The node n1 is done if it times out twice before n2 times out once."""
    handlers = {
        ("n1", "election"): to("half"),
        ("n1", "suspect"): to("off"),
        ("half", "election"): to("off"),
        ("n2", "election"): to("off", n1="stop"),
        ("n1", "stop"): to("off"),
        ("half", "stop"): to("off"),
    }
    handlers["half", second] = to("done")

    assert verdict(claim(Timed(handlers), Kind.ALWAYS)) == expected


def test_no_timer_waits_for_a_node_that_expects_a_heartbeat() -> None:
    """The node n1 is done if it times out twice before the first heartbeat reaches n2."""
    handlers = {
        ("n1", "election"): to("half"),
        ("half", "election"): to("done"),
        ("n2", "election"): to("off", n1="stop"),
        ("n2", "ping"): to("off", n1="stop"),
        ("n1", "stop"): to("off"),
        ("half", "stop"): to("off"),
    }
    beating = handlers | {("n3", "beat"): to("n3", n2="ping")}

    assert verdict(claim(Timed(handlers), Kind.ALWAYS)) == "HOLDS"
    assert verdict(claim(Timed(beating), Kind.ALWAYS)) == "VIOLATED"


def test_no_timer_waits_for_one_that_need_not_fire() -> None:
    handlers = {
        ("n1", "election"): to("done", n1="rest"),
        ("done", "rest"): to("n1"),
        ("n2", "suspect"): to("off", n1="stop"),
        ("n1", "stop"): to("off"),
    }
    optional = Timed(handlers, {"suspect": Fairness.NONE})

    assert verdict(claim(Timed(handlers), Kind.EVENTUALLY_ALWAYS)) == "HOLDS"
    assert verdict(claim(optional, Kind.EVENTUALLY_ALWAYS)) == "VIOLATED"


def test_a_timer_that_heartbeats_reset_cannot_be_strongly_fair() -> None:
    protocol = Timed(RELAYS, {"election": Fairness.STRONG})

    assert verdict(claim(protocol, Kind.EVENTUALLY, heartbeats=())) == "HOLDS"
    with pytest.raises(ModelError, match="cannot be strongly fair"):
        verdict(claim(protocol, Kind.EVENTUALLY))


# Each message of n3 makes n1 cancel its heartbeat timer, and set it again.
DISTRACTS = RESCUE | {
    ("n1", "beat"): to("n1", n2="ping"),
    ("n3", "other"): to("n3", n1="work"),
    ("n1", "work"): to("busy", n1="rest"),
    ("busy", "rest"): to("n1"),
}


@pytest.mark.thorough
@pytest.mark.parametrize("kind", [Kind.EVENTUALLY_ALWAYS, Kind.ALWAYS])
def test_an_expected_heartbeat_must_come(kind: Kind) -> None:
    repaired = DISTRACTS | {("busy", "rest"): to("n1", n2="ping")}

    with pytest.raises(ModelError, match="n2 expects a periodic heartbeat"):
        verdict(claim(Timed(DISTRACTS), kind))
    assert verdict(claim(Timed(DISTRACTS, {"beat": Fairness.NONE}), kind)) == "VIOLATED"
    assert verdict(claim(Timed(repaired), kind)) == "HOLDS"


@pytest.mark.parametrize(
    "rest",
    [to("n1", n3="ping"), to("n1", n2="news")],
    ids=["a heartbeat to another node", "another message"],
)
def test_nothing_stands_in_for_an_expected_heartbeat(rest: Step[str]) -> None:
    handlers = DISTRACTS | {("busy", "rest"): rest, ("n2", "news"): to("n2")}

    with pytest.raises(ModelError, match="n2 expects a periodic heartbeat"):
        check(claim(Timed(handlers), Kind.ALWAYS))


class Bystander(Protocol[str, str]):
    """A role that has no heartbeats."""

    nodes = (NodeId("n4"),)

    def start(self, node: NodeId) -> Step[str]:
        return Step("idle")


@pytest.mark.parametrize(
    "method", [check, lambda model: simulate(model, walks=10)], ids=["search", "simulate"]
)
def test_a_role_without_heartbeats_does_not_excuse_one_that_need_not_come(method: Any) -> None:
    roles = Roles(bystander=Bystander(), timed=Timed(DISTRACTS))

    with pytest.raises(ModelError, match="n2 expects a periodic heartbeat"):
        method(claim(roles, Kind.ALWAYS))

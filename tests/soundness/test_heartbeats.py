"""After GST, a node that expects a heartbeat does not time out."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass, replace
from enum import Enum
from typing import Any

import pytest

from paxiom import (
    Delivery,
    Fairness,
    LogProtocol,
    Model,
    ModelError,
    Network,
    Node,
    NodeId,
    Objects,
    Protocol,
    Requests,
    Send,
    Step,
    Subject,
    after_gst,
    check,
)
from paxiom.spec.property import Kind
from support.helpers.findings import findings_of
from support.models.from_functions import N1, N2, model_of
from support.models.transition_tables import temporal, verdict

UNDISTURBED = temporal(Kind.ALWAYS, "candidate".__ne__)


class Timer(Enum):
    """Its member has the name "election"."""

    ELECTION = 1


@dataclass(frozen=True)
class Ping:
    """A heartbeat that is not a string."""


@dataclass(frozen=True)
class Pair(Protocol[str, Any]):
    """The leader's timer sends one of ``beats``, and a request sends "append"."""

    beats: tuple[Hashable, ...] = ("ping",)
    election: Hashable = "election"
    beat_fairness: Fairness = Fairness.WEAK
    is_deaf: bool = False
    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Step[str]:
        return Step("leader" if node == N1 else "follower")

    def timers(self, state: str) -> tuple[Hashable, ...]:
        return {"leader": ("beat",), "follower": (self.election,)}.get(state, ())

    def fairness(self, timer: Hashable) -> Fairness:
        return self.beat_fairness if timer == "beat" else Fairness.WEAK

    def fire(self, state: str, timer: Hashable) -> list[Step[str]]:
        if timer == "beat":
            return [Step(state, (Send(N2, each),)) for each in self.beats]
        return [Step("candidate")]

    def request(self, state: str, command: Hashable) -> Step[str]:
        return Step(state, (Send(N2, "append"),))

    def receive(self, state: str, source: NodeId, message: Any) -> Step[str] | None:
        return None if self.is_deaf else Step(state)


def among(*messages: object) -> Callable[[Any, NodeId, object], bool]:
    return lambda _state, _source, message: message in messages


def stable(protocol: Pair, *heartbeats: Any, network: Network = Network(), **more: Any) -> Model:
    """Return the claim that no election starts after GST. No timer fires before GST."""
    requests = Requests(nodes=(N1,), commands=("put",))
    budgets = {"beat": 0, "election": 0}
    model = model_of(protocol, timer_budgets=budgets, requests=requests, network=network)
    rule = among(*heartbeats) if heartbeats else ()
    arguments: dict[str, Any] = {"election_timers": ("election",), "heartbeats": rule} | more
    return after_gst(model, UNDISTURBED, **arguments)


@pytest.mark.parametrize("election", ["election", ("election", 7), Timer.ELECTION])
def test_timers_are_matched_by_name(election: Hashable) -> None:
    assert verdict(stable(Pair((Ping(),), election), Ping())) == "HOLDS"


def test_a_message_that_the_rule_rejects_is_no_heartbeat() -> None:
    assert verdict(stable(Pair())) == verdict(stable(Pair(), "pong")) == "VIOLATED"


def test_a_request_sends_a_heartbeat_only_if_its_client_retries() -> None:
    mute, retrying = Pair(beats=()), Requests(nodes=(N1,), commands=("put",), per_node=None)

    assert verdict(stable(mute, heartbeats=None)) == "VIOLATED"
    assert verdict(stable(mute, heartbeats=None, requests=retrying)) == "VIOLATED"
    assert verdict(stable(mute, "append", requests=retrying)) == "HOLDS"


def test_every_alternative_must_send_a_heartbeat() -> None:
    assert verdict(stable(Pair(("ping", "gossip")), "ping")) == "VIOLATED"
    assert verdict(stable(Pair(("ping", "gossip")), "ping", "gossip")) == "HOLDS"


@pytest.mark.parametrize("delivery", Delivery)
@pytest.mark.parametrize("is_deaf", [False, True])
def test_it_does_not_matter_whether_the_handler_returns_a_step(
    delivery: Delivery, *, is_deaf: bool
) -> None:
    """Otherwise the follower's timeout would seem to repair what it never does."""
    model = stable(Pair(is_deaf=is_deaf), "ping", network=Network(delivery=delivery))
    assert model.after_gst
    takes_over = temporal(Kind.EVENTUALLY, lambda nodes: "candidate" in nodes, Subject.NODES)
    hung = replace(model, after_gst=replace(model.after_gst, properties=(takes_over,)))

    assert (verdict(model), verdict(hung)) == ("HOLDS", "VIOLATED")


class Learning(Pair, LogProtocol[str, Any]):
    """A follower learns who leads from a ping, or from one of its two reactions to "maybe"."""

    def timers(self, state: str) -> tuple[Hashable, ...]:
        return super().timers(state.partition(" ")[0])

    def receive(self, state: str, source: NodeId, message: Any) -> Any:
        return [Step("follower of n1"), *([Step("follower")] if message == "maybe" else [])]

    def leader_hint(self, state: str) -> NodeId | None:
        return N1 if state == "follower of n1" else None


@pytest.mark.thorough
def test_a_log_protocol_counts_what_comes_from_its_leader_after_the_handler() -> None:
    assert verdict(stable(Learning(), heartbeats=None)) == "HOLDS"
    assert verdict(stable(Learning(("maybe",)), heartbeats=None)) == "VIOLATED"
    assert verdict(stable(Learning(), heartbeats=())) == "VIOLATED"


def test_a_log_protocol_without_a_leader_hint_needs_a_rule() -> None:
    class Leaderless(Pair, LogProtocol[str, Any]):
        pass

    with pytest.raises(ModelError, match="If this message may reset the election timer"):
        verdict(stable(Leaderless(), heartbeats=None))


def test_any_protocol_may_define_the_rule() -> None:
    class Own(Pair):
        def is_heartbeat(self, state: str, source: NodeId, message: Any) -> bool:
            return (state, source, message) == ("follower", N1, "ping")

    assert verdict(stable(Own(), heartbeats=None)) == "HOLDS"
    assert verdict(stable(Own(("gossip",)), heartbeats=None)) == "VIOLATED"


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        ({"election_timers": ("elect",)}, "'elect', which no node sets.*beat, election"),
        ({"election_timers": ("election", "elect")}, "'elect', which no node sets"),
        ({"election_timers": "election"}, "takes a tuple"),
        ({"election_timers": (("election", 7),)}, "takes names.*write 'election'"),
        ({"election_timers": ()}, "no effect without election_timers="),
        ({"heartbeats": ("ping",)}, "takes a predicate"),
        ({"heartbeats": lambda *_: None}, "the rule for heartbeats"),
        ({"heartbeats": Ping}, "the rule for heartbeats"),
        ({"heartbeats": None}, r"sends ping to n2. If this message may reset the election timer"),
    ],
)
def test_unknown_timers_and_missing_rules_are_rejected(
    arguments: dict[str, Any], error: str
) -> None:
    with pytest.raises(ModelError, match=error):
        verdict(stable(Pair(), "ping", **arguments))


def test_heartbeats_on_a_lossy_network_are_rejected() -> None:
    after = stable(Pair(), "ping").after_gst
    assert after

    with pytest.raises(ModelError, match="may lose every heartbeat"):
        replace(after, network=Network(lossy=True))


def test_a_name_may_first_occur_beyond_the_violation() -> None:
    class Late(Pair):
        def start(self, node: NodeId) -> Step[str]:
            return Step("booting" if node == N1 else "candidate")

        def timers(self, state: str) -> tuple[Hashable, ...]:
            return ("election",) if state == "booting" else super().timers(state)

        def fire(self, state: str, timer: Hashable) -> list[Step[str]]:
            return [Step("leader")] if state == "booting" else super().fire(state, timer)

    assert verdict(stable(Late(), "ping")) == "VIOLATED"


def test_the_clock_is_not_an_election_timer() -> None:
    class Clocked(Pair):
        def tick(self, state: str) -> Step[str]:
            return Step("candidate")

    def clocked(election: str) -> Model:
        budgets = {"beat": 0, election: 0}
        model = model_of(Clocked(election=election), skew=1, timer_budgets=budgets)
        ticks = temporal(Kind.EVENTUALLY, "candidate".__eq__)
        return after_gst(model, ticks, election_timers=("tick",), heartbeats=among("ping"))

    assert verdict(clocked("tick")) == "HOLDS"
    with pytest.raises(ModelError, match="'tick', which no node sets"):
        verdict(clocked("election"))


def test_a_heartbeat_that_changes_no_state_gets_no_warning() -> None:
    report = check(stable(Pair(is_deaf=True), "ping"))

    assert not any("ping" in each for each in (*report.warnings, *findings_of(report).values()))


def test_a_rule_that_is_never_true_gets_a_warning() -> None:
    model = after_gst(
        model_of(Pair(), timer_budgets={"beat": 0}),
        election_timers=("election",),
        heartbeats=among("pong"),
    )

    assert any("heartbeats= is true of no message" in each for each in check(model).warnings)


def test_a_heartbeat_that_a_partition_drops_resets_nothing() -> None:
    model = stable(Pair(), "ping")
    assert model.after_gst
    cut = replace(model.after_gst, network=Network(partitioned=((N1, N2),)))

    assert verdict(replace(model, after_gst=cut)) == "VIOLATED"


class Mutable(Node):
    """A ping leaves no trace in its receiver."""

    def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
        self.role = "leader" if name == N1 else "follower"

    def timers(self) -> list[str]:
        return {"leader": ["beat"], "follower": ["election"]}.get(self.role, [])

    def fire(self, timer: str) -> None:
        if timer == "beat":
            self.send(N2, "ping")
        else:
            self.role = "candidate"

    def receive(self, source: NodeId, message: Any) -> None:
        pass


@pytest.mark.parametrize("role", ["follower", "leader"])
def test_the_rule_for_existing_code_receives_the_node(role: str) -> None:
    budgets = {"beat": 0, "election": 0}
    model = model_of(Objects(Mutable, (N1, N2)), timer_budgets=budgets, observe=lambda at: at.role)

    def is_heartbeat(node: Mutable, _source: NodeId, message: str) -> bool:
        return node.role == role and message == "ping"

    report = check(
        after_gst(model, UNDISTURBED, election_timers=("election",), heartbeats=is_heartbeat)
    )

    assert bool(report) == (role == "follower")


def test_live_nodes_fire_a_timer_after_gst_that_had_no_budget_before() -> None:
    budgets = {"beat": 1, "election": 0}
    model = model_of(Objects(Mutable, (N1, N2)), timer_budgets=budgets, observe=lambda at: at.role)

    assert check(after_gst(model, UNDISTURBED)).violated == UNDISTURBED.name


@pytest.mark.parametrize("election_timers", [(), ("election",)])
def test_a_method_that_resets_no_timer_gets_a_warning(election_timers: tuple[str, ...]) -> None:
    class Own(Pair):
        def is_heartbeat(self, state: str, source: NodeId, message: Any) -> bool:
            return bool(message == "a reply")

    model = model_of(Own(), timer_budgets={"beat": 0, "election": 0})
    anything = temporal(Kind.ALWAYS, bool)
    report = check(after_gst(model, anything, election_timers=election_timers))

    assert any("is_heartbeat() is true of no message" in each for each in report.warnings)

"""After GST, only a named message that is certain to come suppresses an election timer."""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from enum import Enum
from typing import Any

import pytest

from paxiom import (
    Delivery,
    Fairness,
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
    after_gst,
    check,
)
from paxiom.spec.property import Kind
from support.automata import temporal, verdict
from support.scripted import N1, N2, model_of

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


def stable(protocol: Pair, *heartbeats: Any, network: Network = Network(), **more: Any) -> Model:
    """Return the claim that no election starts after GST. No timer fires before GST."""
    requests = Requests(nodes=(N1,), commands=("put",))
    budgets = {"beat": 0, "election": 0}
    model = model_of(protocol, timer_budgets=budgets, requests=requests, network=network)
    arguments: dict[str, Any] = {"election_timers": ("election",), "heartbeats": heartbeats} | more
    return after_gst(model, UNDISTURBED, **arguments)


@pytest.mark.parametrize("election", ["election", ("election", 7), Timer.ELECTION])
@pytest.mark.parametrize(("beat", "name"), [("ping", "ping"), (Ping(), Ping), (Ping(), "Ping")])
def test_timers_and_heartbeats_are_matched_by_name(
    election: Hashable, beat: Hashable, name: Any
) -> None:
    assert verdict(stable(Pair((beat,), election), name)) == "HOLDS"


def test_a_message_that_is_not_named_is_no_heartbeat() -> None:
    assert verdict(stable(Pair())) == "VIOLATED"


def test_a_request_sends_a_heartbeat_only_if_it_is_named_and_its_client_retries() -> None:
    mute, retrying = Pair(beats=()), Requests(nodes=(N1,), commands=("put",), per_node=None)

    assert verdict(stable(mute, heartbeats=None)) == "VIOLATED"
    assert verdict(stable(mute, heartbeats=None, requests=retrying)) == "VIOLATED"
    assert verdict(stable(mute, "append", requests=retrying)) == "HOLDS"


def test_every_alternative_must_send_a_heartbeat() -> None:
    assert verdict(stable(Pair(("ping", "gossip")), "ping")) == "VIOLATED"
    assert verdict(stable(Pair(("ping", "gossip")), "ping", "gossip")) == "HOLDS"


@pytest.mark.parametrize("delivery", Delivery)
def test_an_ignored_heartbeat_resets_nothing(delivery: Delivery) -> None:
    network = Network(delivery=delivery)

    assert verdict(stable(Pair(is_deaf=True), "ping", network=network)) == "VIOLATED"


@pytest.mark.parametrize(
    ("protocol", "arguments", "error"),
    [
        (Pair(), {"heartbeats": ("pong",)}, "'pong', which no fair timer sends.*from ping"),
        (Pair(), {"heartbeats": ("ping", "append")}, "'append', which no fair timer sends"),
        (Pair(beat_fairness=Fairness.NONE), {}, "'ping', which no fair timer sends"),
        (Pair(), {"election_timers": ("elect",)}, "'elect', which no node sets.*beat, election"),
        (Pair(), {"election_timers": "election"}, "takes a tuple"),
        (Pair(), {"heartbeats": Ping}, "takes a tuple"),
        (Pair(), {"election_timers": (("election", 7),)}, "takes names.*write 'election'"),
        (Pair(), {"election_timers": ()}, "no effect without election_timers="),
        (Pair(), {"heartbeats": None}, r"pass heartbeats=\('ping',\)"),
    ],
)
def test_unknown_or_missing_names_are_rejected(
    protocol: Pair, arguments: dict[str, Any], error: str
) -> None:
    with pytest.raises(ModelError, match=error):
        verdict(stable(protocol, "ping", **arguments))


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
        return after_gst(model, ticks, election_timers=("tick",), heartbeats=("ping",))

    assert verdict(clocked("tick")) == "HOLDS"
    with pytest.raises(ModelError, match="'tick', which no node sets"):
        verdict(clocked("election"))


def test_a_heartbeat_that_changes_no_state_gets_no_warning() -> None:
    assert not any("ping" in each for each in check(stable(Pair(), "ping")).warnings)


def test_a_heartbeat_that_a_partition_drops_resets_nothing() -> None:
    model = stable(Pair(), "ping")
    assert model.after_gst
    cut = replace(model.after_gst, network=Network(partitioned=((N1, N2),)))

    assert verdict(replace(model, after_gst=cut)) == "VIOLATED"


def test_a_declared_message_that_only_a_request_sends_is_no_heartbeat() -> None:
    class Typed(Pair, Protocol[str, Ping]):
        def request(self, state: str, command: Hashable) -> Step[str]:
            return Step(state, (Send(N2, Ping()),))

    assert verdict(stable(Typed(), Ping)) == "VIOLATED"
    with pytest.raises(ModelError, match="'Ping', which no fair timer sends"):
        verdict(stable(Typed(), Ping, "ping"))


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


def test_existing_code_accepts_every_heartbeat() -> None:
    budgets = {"beat": 0, "election": 0}
    model = model_of(Objects(Mutable, (N1, N2)), timer_budgets=budgets, observe=lambda at: at.role)
    result = check(
        after_gst(model, UNDISTURBED, election_timers=("election",), heartbeats=("ping",))
    )

    assert result
    assert "accept every heartbeat" in " ".join(str(result).split())


def test_live_nodes_fire_a_timer_after_gst_that_had_no_budget_before() -> None:
    budgets = {"beat": 1, "election": 0}
    model = model_of(Objects(Mutable, (N1, N2)), timer_budgets=budgets, observe=lambda at: at.role)

    assert check(after_gst(model, UNDISTURBED)).violated == UNDISTURBED.name

"""A Byzantine node may withhold any message, and replay one to anybody."""

from dataclasses import replace
from random import Random
from typing import Any

import pytest

from paxiom import (
    Delivery,
    Faults,
    Model,
    Network,
    NodeId,
    Persist,
    Run,
    Send,
    Step,
    Subject,
    after_gst,
    always,
)
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.walks.schedule import Schedule
from paxiom.model_check.traces.flights import without_undelivered
from paxiom.spec.property import Kind, Property
from support.helpers.seeds import MANY_SEEDS
from support.models.from_functions import N1, N2, N3, model_of
from support.models.transition_tables import Automata, temporal, to, verdict


def byzantine(protocol: Automata, *properties: Property, **network: Any) -> Model:
    duplicating = Network(delivery=Delivery.DUPLICATING, **network)
    return model_of(protocol, *properties, network=duplicating, faults=Faults(byzantine=1))


@pytest.mark.parametrize("kind", [Kind.EVENTUALLY, Kind.AT_TERMINAL_STATES, Kind.STAYS_REACHABLE])
@pytest.mark.parametrize("sender", [to("done", n2="go"), to("ready")], ids=["at start", "later"])
def test_it_may_be_silent(kind: Kind, sender: Step[str]) -> None:
    protocol = Automata(
        (sender, to("idle")), {"ready": to("done", n2="go")}, {("idle", "go"): to("done")}, ("go",)
    )
    model = byzantine(protocol, temporal(kind))

    assert verdict(model) == "VIOLATED"
    assert verdict(replace(model, faults=Faults())) == "HOLDS"


def test_it_may_withhold_a_message_that_only_one_of_its_starts_sends() -> None:
    class Choosing(Automata):
        def start(self, node: NodeId) -> Any:
            return [to("done", n2="go"), to("done", n2="run")] if node == N1 else to("idle")

    on_message = {("idle", "go"): to("done"), ("idle", "run"): to("done")}
    model = byzantine(Choosing((to("done"), to("idle")), {}, on_message), temporal(Kind.EVENTUALLY))

    assert verdict(model) == "VIOLATED"
    assert verdict(replace(model, faults=Faults())) == "HOLDS"


def test_its_initial_message_may_reach_some_nodes_only() -> None:
    protocol = Automata(
        (to("a", n2="go", n3="go"), to("idle"), to("idle")), {}, {("idle", "go"): to("done")}
    )
    totality = temporal(Kind.EVENTUALLY_ALWAYS, lambda nodes: nodes[N2] == nodes[N3], Subject.NODES)
    model = replace(byzantine(protocol, totality), faults=Faults(byzantine=1, nodes=(N1,)))

    assert verdict(model) == "VIOLATED"


def test_messages_of_correct_nodes_still_arrive() -> None:
    sender = to("done", n3="go")
    protocol = Automata((sender, sender, to("idle")), {}, {("idle", "go"): to("done")}, ("go",))

    assert verdict(byzantine(protocol, temporal(Kind.EVENTUALLY))) == "HOLDS"


def test_it_may_replay_a_message_to_some_nodes_only() -> None:
    protocol = Automata(
        (to("idle", n2="go"), to("relay"), to("idle")), {}, {("idle", "go"): to("done")}
    )
    totality = temporal(
        Kind.LEADS_TO, lambda _, other: other != "idle", Subject.PAIR, lambda one, _: one == "done"
    )
    with_correct_signer = temporal(
        Kind.EVENTUALLY_ALWAYS,
        lambda nodes: None in nodes[::2] or nodes[0] == nodes[2],
        Subject.NODES,
    )

    assert verdict(byzantine(protocol, totality)) == "VIOLATED"
    assert verdict(byzantine(protocol, with_correct_signer)) == "VIOLATED"


class Broadcasting(Automata):
    """Declares that each message goes to all other nodes."""

    broadcast_types = (str,)


@pytest.mark.parametrize("kind", [Automata, Broadcasting])
def test_it_may_reflect_a_message(kind: type[Automata]) -> None:
    protocol = kind((to("a"), to("idle")), {"a": to("b", n2="nonce")}, {("b", "nonce"): to("bad")})

    assert verdict(byzantine(protocol)) == "VIOLATED"


def test_it_may_relay_a_broadcast_around_a_partition() -> None:
    protocol = Broadcasting(
        (to("a", n2="m", n3="m"), to("relay"), to("far")), {}, {("far", "m"): to("bad")}
    )

    assert verdict(byzantine(protocol, partitioned=((N1, N3),))) == "VIOLATED"


def test_it_may_collect_signatures_for_a_certificate() -> None:
    class Collecting(Automata):
        def byzantine_receive(
            self, collected: Any, node: NodeId, source: NodeId, message: str
        ) -> Step[Any]:
            signers = frozenset({source, *(collected or ())})
            return Step(signers, [Send(N1, "certificate")] if signers == {N1, N2} else [])

    voting = to("voted", n3="vote")
    protocol = Collecting((voting, voting, to("idle")), {}, {("voted", "certificate"): to("bad")})
    model = replace(byzantine(protocol), faults=Faults(byzantine=1, nodes=(N3,)))

    assert verdict(model) == "VIOLATED"


@pytest.mark.parametrize("crashes", [0, 1])
@pytest.mark.parametrize("kind", [None, Kind.EVENTUALLY, Kind.ALWAYS_EVENTUALLY])
def test_a_weighted_walk_delivers_its_initial_message(kind: Kind | None, crashes: int) -> None:
    """That delivery has one outcome for each kind of sender if some property is temporal."""
    model = Model(
        protocol=Automata(
            (to("a", n2="hello"), to("idle")), on_message={("idle", "hello"): to("done")}
        ),
        properties=(temporal(kind, lambda _: True),) if kind else (),
        network=Network(delivery=Delivery.DUPLICATING),
        faults=Faults(byzantine=1, crashes=crashes),
    )

    def delivers_after_corruption(seed: int) -> bool:
        steps = Schedule(model, Random(seed), 10).finish().cursor.trace.steps  # noqa: S311
        return steps[0].node == N1 and any(step.outcome.action == "receive hello" for step in steps)

    assert any(map(delivers_after_corruption, MANY_SEEDS))


class Recovering(Broadcasting):
    """Restarts in the state on its disk, or else in the state "lost"."""

    def recover(self, node: NodeId, record: Any) -> Step[Any]:
        return Step(record or "lost")


@pytest.mark.parametrize(("relay", "far"), [(1, 2), (2, 1)])
def test_it_may_complete_an_interrupted_broadcast(relay: int, far: int) -> None:
    """n1 writes before it sends to the far node, so only a relay can overtake that write."""
    nodes = N1, N2, N3
    broadcast = Step("b", (Send(nodes[relay], "m"), Persist("b"), Send(nodes[far], "m")))
    protocol = Recovering(
        (to("a"), to("idle"), to("idle")), {"a": broadcast}, {("idle", "m"): to("got")}
    )

    @always(Subject.NODES)
    def written_first(states: tuple[Any, ...]) -> bool:
        return (states[0], states[far]) != ("lost", "got")

    model = byzantine(protocol, written_first)

    assert verdict(replace(model, faults=Faults(crashes=1))) == "HOLDS"
    assert verdict(replace(model, faults=Faults(crashes=1, byzantine=1))) == "VIOLATED"


def test_a_broadcast_must_go_to_all_other_nodes() -> None:
    protocol = Broadcasting((to("a", n2="m"), to("near"), to("far")))

    with pytest.raises(ModelError, match="is not sent to n3"):
        verdict(byzantine(protocol))


def test_byzantine_nodes_after_gst_are_rejected() -> None:
    with pytest.raises(ModelError, match="Byzantine nodes do after GST"):
        after_gst(byzantine(Automata((to("a"),))), temporal(Kind.EVENTUALLY))


def test_recording_a_byzantine_trace_keeps_its_gst_and_its_cycle() -> None:
    """No model has both Byzantine nodes and GST yet, so the test adds GST to the trace."""
    model = byzantine(Automata((to("a"), to("a")), {"a": to("b"), "b": to("a")}, {}, ("forged",)))
    run = Run(model)
    run.corrupt("n1")
    run.fire("n2")
    run.fire("n2")
    trace = replace(run._cursor.trace, gst=1, cycle_start=1)

    recorded = without_undelivered(model, trace)

    assert trace.end.flight
    assert not recorded.end.flight
    assert (recorded.gst, recorded.cycle_start) == (1, 1)


@pytest.mark.parametrize("faults", [Faults(byzantine=1), Faults(byzantine=2)])
def test_a_premise_never_sees_it_as_correct(faults: Faults) -> None:
    protocol = Automata((to("done", n2="go"), to("idle")), {}, {("idle", "go"): to("done")})
    validity = temporal(
        Kind.LEADS_TO,
        lambda nodes: nodes[1] != "idle",
        Subject.NODES,
        lambda nodes: nodes[0] is not None,
    )

    assert verdict(replace(byzantine(protocol, validity), faults=faults)) == "HOLDS"


@pytest.mark.parametrize(
    ("count", "expected"), [(0, "VIOLATED"), (1, "VIOLATED"), (2, "VIOLATED"), (3, "HOLDS")]
)
def test_a_behaviour_starts_with_each_byzantine_set(count: int, expected: str) -> None:
    prop = temporal(Kind.EVENTUALLY, lambda nodes: nodes.count(None) != count, Subject.NODES)
    model = byzantine(Automata((to("a"),) * 3), prop)

    assert verdict(replace(model, faults=Faults(byzantine=2))) == expected

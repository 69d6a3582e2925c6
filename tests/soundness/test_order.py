"""The order of effects, and of the containers in a state."""

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from typing import Any

import pytest
from frozendict import frozendict

from paxiom import (
    Decide,
    Delivery,
    Emitted,
    Faults,
    Model,
    Monitor,
    Network,
    Persist,
    Send,
    Step,
    Subject,
    UnboundedRounds,
    Verdict,
    broadcast,
    check,
)
from paxiom.impl.protocol import Effect
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore import engine
from support.helpers.explorers import Explore
from support.models.from_functions import (
    N1,
    N2,
    N3,
    NODES,
    Scripted,
    default_explorers,
    invariant,
    model_of,
)


@dataclass(frozen=True)
class FirstSend(Monitor):
    """Records one field of the first message."""

    field: str = "message"

    def initial(self) -> Hashable:
        return ""

    def watches(self, event: object) -> bool:
        return isinstance(event, Emitted) and isinstance(event.effect, Send)

    def record(self, history: Hashable, event: Any) -> Hashable:
        first: Hashable = getattr(event.effect, self.field) if history == "" else history
        return first


def emitting(effects: Callable[[Any], Any], *properties: Any, **parts: Any) -> Model:
    """Each node chooses a peer and emits ``effects(peer)``."""
    protocol = Scripted(lambda _, peer: Step("done", tuple(effects(peer))), "idle", NODES, NODES)
    return model_of(protocol, *properties, **parts)


PREPARED = invariant(lambda first: first != "commit", Subject.HISTORY)


@default_explorers
@pytest.mark.parametrize("between", [(), (Decide(1),), (Persist(1), Decide(1))])
@pytest.mark.parametrize(
    ("first", "second", "verdict"),
    [("commit", "prepare", Verdict.VIOLATED), ("prepare", "commit", Verdict.HOLDS)],
)
def test_a_monitor_sees_sends_in_program_order(
    explore: Explore, between: tuple[Effect, ...], first: str, second: str, verdict: Verdict
) -> None:
    effects = Send(N3, first), *between, Send(N1, second)

    assert explore(emitting(lambda _: effects, PREPARED, monitor=FirstSend())).verdict is verdict


class FirstOfTwoPhases(FirstSend):
    """Does not watch gossip."""

    def watches(self, event: Any) -> bool:
        return super().watches(event) and event.effect.message != "gossip"


@default_explorers
def test_an_unwatched_message_or_alternative_does_not_undo_the_order(explore: Explore) -> None:
    class Choosing(Scripted):
        def fire(self, state: Any, timer: Hashable) -> Any:
            sends = Send(N3, "commit"), Send(N1, "prepare"), Send(N2, "gossip")
            return [Step("silent"), Step("done", sends)]

    protocol = Choosing(lambda *_: None, nodes=NODES)
    model = model_of(protocol, PREPARED, monitor=FirstOfTwoPhases())

    assert explore(model).verdict is Verdict.VIOLATED


@default_explorers
def test_symmetry_keeps_the_order_across_other_effects(explore: Explore) -> None:
    model = emitting(
        lambda peer: (Send(peer, "prepare"), Persist(1), *broadcast(NODES, "commit")),
        PREPARED,
        monitor=FirstSend(),
        symmetry=(NODES,),
    )

    assert explore(model).verdict is Verdict.HOLDS


@default_explorers
def test_a_monitor_must_not_see_an_undefined_order(explore: Explore) -> None:
    for model in (
        emitting(lambda _: broadcast(set(NODES), "x"), monitor=FirstSend("to")),
        emitting(lambda _: broadcast(NODES, "x"), monitor=FirstSend("to"), symmetry=(NODES,)),
    ):
        with pytest.raises(ModelError, match=r"FirstSend\.record .* depends on the order"):
            explore(model)


def two_to_one(_: object) -> list[Send]:
    return [Send(N2, each) for each in frozenset("xy")]


@default_explorers
@pytest.mark.parametrize(
    "model",
    [
        emitting(two_to_one, network=Network(delivery=Delivery.FIFO)),
        emitting(two_to_one, faults=Faults(crash_stops=1)),
        emitting(two_to_one, monitor=FirstSend()),
        emitting(lambda _: map(Persist, frozenset("xy"))),
        model_of(Scripted(lambda offers, _: [*offers][-1], frozendict(x=1, y=2))),
        model_of(Scripted(lambda it, _: max(it[0], key=it[0].get), (frozendict(x=1, y=1),))),
        model_of(Scripted(lambda it, _: [*it[0]] == [*it[1]], (frozendict(x=1, y=1),) * 2)),
    ],
    ids=["fifo", "crash-stop", "monitor", "disk", "last key", "tie in a mapping", "two mappings"],
)
def test_an_observable_iteration_order_is_rejected(explore: Explore, model: Model) -> None:
    with pytest.raises(ModelError, match="order of a set or mapping"):
        explore(model)


def test_the_order_of_messages_that_may_replace_each_other_is_observable() -> None:
    model = emitting(two_to_one, rounds=UnboundedRounds(current=lambda _: None))

    with pytest.raises(ModelError, match="order of a set or mapping"):
        check(model)


@default_explorers
def test_an_unobservable_iteration_order_is_accepted(explore: Explore) -> None:
    fifo = Network(delivery=Delivery.FIFO)

    assert explore(emitting(two_to_one))
    assert explore(emitting(lambda _: broadcast({N1, N2}, "x"), network=fifo))


@pytest.mark.parametrize(
    "effects",
    [
        lambda peer: (Send(peer, "x"), *broadcast(NODES, "y")),
        lambda peer: (*broadcast(NODES, "x"), Send(peer, "y"), *broadcast(NODES, "z")),
        lambda _: [Send(node, each) for node in NODES for each in "xy"],
    ],
    ids=["reply then broadcast", "reply between broadcasts", "two for each node"],
)
def test_interrupted_broadcasts_are_symmetric(effects: Callable[[Any], Any]) -> None:
    assert engine.explore(emitting(effects, faults=Faults(crash_stops=1), symmetry=(NODES,)))

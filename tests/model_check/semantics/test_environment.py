"""The events at a node, and the partial effects of a step that a fault interrupts."""

from dataclasses import dataclass

import pytest

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Apply, Effect, Persist, Protocol, Send, Step
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.model_check.model.environment import Network, Requests
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.outcomes import partial_effects
from support.models.gossip import gossip
from support.oracles.compare_explorers import both_hold

N1, N2, N3 = node_ids(3)
DISK, APPLY = Persist("record"), Apply(1, "entry", 1)
TO_1, TO_2, TO_3, AGAIN = Send(N1, "m"), Send(N2, "m"), Send(N3, "m"), Send(N1, "more")


def cut_short(*effects: Effect) -> set[tuple[Effect, ...]]:
    return set(partial_effects(effects))


def test_effects_are_executed_in_order() -> None:
    assert cut_short(DISK, TO_1, APPLY) == {(), (DISK,), (DISK, TO_1)}


def test_messages_to_different_nodes_leave_at_the_same_time() -> None:
    assert cut_short(DISK, TO_1, TO_2) == {(), (DISK,), (DISK, TO_1), (DISK, TO_2)}
    assert cut_short(TO_1, TO_2, TO_3) == {
        *[(), (TO_1,), (TO_2,), (TO_3,)],
        *[(TO_1, TO_2), (TO_1, TO_3), (TO_2, TO_3)],
    }


def test_messages_to_one_node_leave_in_order() -> None:
    assert cut_short(TO_1, AGAIN) == {(), (TO_1,)}
    assert cut_short(TO_1, TO_2, AGAIN) == {(), (TO_1,), (TO_2,), (TO_1, TO_2), (TO_1, AGAIN)}


def test_partial_effects_do_not_depend_on_the_names_of_receivers() -> None:
    more = Send(N2, "more")

    assert cut_short(TO_1, AGAIN, TO_2) == {(), (TO_1,), (TO_2,), (TO_1, AGAIN), (TO_1, TO_2)}
    assert cut_short(TO_2, more, TO_1) == {(), (TO_2,), (TO_1,), (TO_2, more), (TO_2, TO_1)}


def test_earlier_groups_of_effects_are_complete() -> None:
    assert cut_short(TO_1, TO_2, DISK, TO_3) == {
        *[(), (TO_1,), (TO_2,), (TO_1, TO_2), (TO_1, TO_2, DISK)],
    }


def test_no_effects_have_no_partial_effects() -> None:
    assert cut_short() == set()


@dataclass(frozen=True)
class Repeating(Protocol[str, str]):
    """Names its only timer twice."""

    nodes: tuple[NodeId, ...] = (N1,)

    def start(self, node: NodeId) -> Step[str]:
        return Step("idle")

    def receive(self, state: str, source: NodeId, message: str) -> None:
        """Ignore it."""

    def timers(self, state: str) -> tuple[str, ...]:
        return ("wake", "wake") if state == "idle" else ()

    def fire(self, state: str, timer: object) -> Step[str]:
        return Step("awake")

    def request(self, state: str, command: object) -> Step[str]:
        return Step(state)


def test_a_duplicate_timer_or_command_is_one_step() -> None:
    requests = Requests(nodes=(N1,), commands=("ask", "ask"))
    result = explore(Model(name="twice", protocol=Repeating(), properties=(), requests=requests))

    assert result.actions == {"fire wake": 2, "request": 2}


def test_nothing_arrives_across_a_partition() -> None:
    model = gossip(2, network=Network(partitioned=((N2, N1),)))

    assert explore(gossip(2)).actions["receive Announce"]
    assert "receive Announce" not in explore(model).actions
    both_hold(model)


def test_a_partition_of_unknown_nodes_is_rejected() -> None:
    with pytest.raises(ModelError, match="partition names unknown nodes: \\[n3\\]"):
        gossip(2, network=Network(partitioned=((N1, N3),)))

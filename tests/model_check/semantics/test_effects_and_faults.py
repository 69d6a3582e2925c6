"""The events at a node, and the partial effects of a step that a fault interrupts."""

from collections.abc import Hashable
from dataclasses import dataclass
from typing import Any

import pytest

from paxiom import Bound, Decide, Emitted, Faults, Monitor, Requested, Subject, Verdict, check
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Apply, Effect, Persist, Protocol, Send, Step
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.model_check.model.environment import Network, Requests
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.effects import partial_effects
from paxiom.spec.property import Kind
from support.models.from_functions import invariant, model_of
from support.models.gossip import gossip
from support.models.transition_tables import Automata, temporal, to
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


class Deciding(Automata):
    """A node in "idle" decides twice on request."""

    def request(self, state: str, command: Hashable) -> Step[str] | None:
        return Step("done", (Decide(1), Decide(2))) if state == "idle" else None


class Everything(Monitor):
    """Lists all events."""

    def initial(self) -> tuple[Hashable, ...]:
        return ()

    def watches(self, event: object) -> bool:
        return True

    def record(self, history: Any, event: Hashable) -> Hashable:
        return (*history, event)


EVENTS = Requested(N1, "go"), Emitted(N1, Decide(1)), Emitted(N1, Decide(2))


@pytest.mark.parametrize("count", [1, 2, 3])
@pytest.mark.parametrize(
    "faults",
    [Faults(crashes=1), Faults(crash_stops=1, disk_losses=1)],
    ids=["crash", "disk loss"],
)
def test_a_node_may_restart_after_each_prefix_of_a_step(faults: Faults, count: int) -> None:
    """The monitor records the cause of the step, and then the effects that were executed."""
    never = invariant(
        lambda nodes, history: (nodes[N1], history) != ("restarted", EVENTS[:count]), Subject.ALL
    )
    requests = Requests(nodes=(N1,), commands=("go",))
    model = model_of(
        Deciding((to("idle"),)), never, requests=requests, monitor=Everything(), faults=faults
    )

    assert check(model).verdict is Verdict.VIOLATED


def test_the_history_begins_with_the_start_of_every_node() -> None:
    protocol = Automata((Step("a", [Decide(1)]), Step("b", [Decide(2)])))
    at_most_one = invariant(lambda history: len(history) <= 1, Subject.HISTORY)

    assert check(model_of(protocol, at_most_one, monitor=Everything())).verdict is Verdict.VIOLATED


class Installed(Automata):
    """Restarts in the state on its disk, and goes bad without one."""

    def recover(self, node: NodeId, record: Any) -> Step[str]:
        return Step(record or "bad")


INSTALLED = Installed((Step("fine", [Persist("fine")]),) * 2)


def test_only_a_disk_loss_erases_the_record() -> None:
    assert check(model_of(INSTALLED, faults=Faults(crashes=1))).verdict is Verdict.HOLDS
    assert check(model_of(INSTALLED, faults=Faults(disk_losses=1))).verdict is Verdict.VIOLATED


def test_unlimited_crashes_leave_the_other_faults_limited() -> None:
    both_bad = temporal(Kind.REACHABLE, lambda nodes: nodes == ("bad", "bad"), Subject.NODES)
    model = model_of(INSTALLED, both_bad, faults=Faults(crashes="unlimited", disk_losses=1))

    assert check(model).verdict is Verdict.VACUOUS


@pytest.mark.parametrize(("drops", "expected"), [(2, Verdict.HOLDS), (3, Verdict.VIOLATED)])
def test_a_network_loses_as_many_messages_as_it_may(drops: int, expected: Verdict) -> None:
    protocol = Automata((Step("idle", [TO_1] * 3),), {}, {("idle", "m"): to("done")})
    model = model_of(protocol, temporal(Kind.EVENTUALLY), network=Network(lossy=True, drops=drops))

    assert check(model).verdict is expected


@pytest.mark.parametrize(
    "parts",
    [
        {"bounds": (Bound("awake", lambda state: state != "idle"),)},
        {"network": Network(capacity=1)},
    ],
    ids=["bound", "capacity"],
)
def test_an_initial_state_beyond_the_bounds_is_rejected(parts: dict[str, Any]) -> None:
    model = model_of(Automata((Step("idle", [TO_1, AGAIN]),)), **parts)

    with pytest.raises(ModelError, match="the bound"):
        check(model)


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

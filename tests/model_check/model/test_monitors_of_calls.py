"""Linearizability of a user's commands, against a user's sequential specification."""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from typing import Any

import pytest

from paxiom import (
    CallMonitor,
    Faults,
    Model,
    ModelError,
    NodeId,
    Protocol,
    Reply,
    Requests,
    Send,
    Step,
    Verdict,
    check,
    linearizable,
    node_ids,
)
from paxiom.impl import requests
from paxiom.spec.properties.linearizability import Register
from support.helpers.explorers import Explore, both_explorers

SERVER, *CLIENTS = NODES = node_ids(3)


class Tickets:
    """Issues the numbers 0, 1, 2 and so on."""

    initial = 0

    def apply(self, state: int, command: str) -> tuple[int, int]:
        assert command == "take"
        return state + 1, state


@dataclass(frozen=True)
class Dispenser(Protocol[Any, Any]):
    """Clients take tickets from a server; unless ``atomic``, by a read followed by a write."""

    atomic: bool = True
    pipelined: bool = False
    nodes: tuple[NodeId, ...] = NODES

    def start(self, node: NodeId) -> Step[Any]:
        return Step(0 if node == SERVER else "idle")

    def recover(self, node: NodeId, record: Hashable) -> Step[Any]:
        """The server stays silent, and a client takes any response for that to its new call."""
        return Step("lost" if node == SERVER else "idle")

    def request(self, state: Any, command: Hashable) -> Step[Any] | None:
        if state == "idle" or self.pipelined:
            return Step("busy", [Send(SERVER, "take" if self.atomic else "read")])
        return None

    def receive(self, state: Any, source: NodeId, message: Any) -> Step[Any] | None:
        match state, message:
            case int(), "take":
                return Step(state + 1, [Send(source, ("done", state))])
            case int(), "read":
                return Step(state, [Send(source, ("value", state))])
            case int(), ("write", value):
                return Step(value + 1, [Send(source, ("done", value))])
            case "busy", ("value", value):
                return Step("busy", [Send(SERVER, ("write", value))])
            case "busy", ("done", value):
                return Step("idle", [Reply(value)])
            case _:
                return None


def dispenser(clients: int, calls: int, **options: Any) -> Model:
    return Model(
        protocol=Dispenser(**options),
        properties=(linearizable(Tickets()),),
        requests=Requests(nodes=tuple(CLIENTS[:clients]), commands=("take",), per_node=calls),
        monitor=CallMonitor(),
    )


@both_explorers
def test_an_atomic_increment_is_linearizable(explore: Explore) -> None:
    assert explore(dispenser(2, 1)).verdict is Verdict.HOLDS


@both_explorers
def test_a_read_followed_by_a_write_is_not(explore: Explore) -> None:
    """Both clients get ticket 0. Each call is a request and four deliveries."""
    violation = explore(dispenser(2, 1, atomic=False)).violation

    assert violation is not None
    assert (violation.name, len(violation.trace)) == ("linearizability", 10)


@both_explorers
def test_overlapping_calls_at_one_node_are_rejected(explore: Explore) -> None:
    with pytest.raises(ModelError, match="n2 accepts 'take' before it has replied"):
        explore(dispenser(1, 2, pipelined=True))


@both_explorers
def test_an_abandoned_call_may_take_effect(explore: Explore) -> None:
    """The call after the crash can get ticket 1, which only the abandoned call explains."""
    model = replace(dispenser(1, 2), faults=Faults(crashes=1), monitor=CallMonitor(overlap=True))

    assert explore(model).verdict is Verdict.HOLDS


@pytest.mark.parametrize("specification", [Tickets, len])
def test_a_specification_is_an_object_with_initial_and_apply(specification: Any) -> None:
    with pytest.raises(TypeError, match="an attribute initial and a method apply"):
        linearizable(specification)


def test_the_register_does_not_take_an_unknown_command_for_a_read() -> None:
    with pytest.raises(TypeError, match=r"Register takes .* not Write\(value=1\)"):
        Register().apply(None, requests.Write(1))


@pytest.mark.parametrize("initial", [[], lambda _: 0], ids=["list", "method"])
def test_the_initial_state_of_a_specification_is_an_immutable_value(initial: Any) -> None:
    with pytest.raises(TypeError, match="initial must be an immutable state"):
        linearizable(type("Wrong", (), {"initial": initial, "apply": Tickets.apply})())


def test_a_specification_that_yields_alternatives_is_rejected() -> None:
    """Two alternatives must not pass for a state and a result."""

    class Skipping:
        initial = 0

        def apply(self, state: int, _operation: object) -> Any:
            yield state + 1, state
            yield state + 2, state + 1

    report = check(replace(dispenser(1, 1), properties=(linearizable(Skipping()),)), reference=True)

    assert report.violated == "linearizability (raised TypeError)"
    assert "apply must return one tuple" in " ".join(str(report).split())


@pytest.mark.parametrize("monitor", [None, CallMonitor])
def test_a_monitor_is_an_instance_of_monitor(monitor: Any) -> None:
    with pytest.raises(ModelError, match="monitor= takes a Monitor"):
        replace(dispenser(1, 1), monitor=monitor)

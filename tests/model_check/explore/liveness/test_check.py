"""A temporal property gets the worst verdict of any node, whichever node comes first."""

from collections.abc import Hashable
from dataclasses import dataclass
from itertools import permutations

import pytest

from paxiom import (
    Bound,
    Model,
    NodeId,
    Protocol,
    Send,
    Step,
    Subject,
    Verdict,
    check,
    leads_to,
    node_ids,
)
from paxiom.model_check.explore.liveness.check import worst
from paxiom.model_check.explore.liveness.graph import GraphResult

NODES = node_ids(2)
ORDERS = list(permutations(NODES))


@dataclass(frozen=True)
class Relay(Protocol[str, str]):
    """The first node finishes its work, and then puts the second into the state ``handed``."""

    first: NodeId
    second: NodeId
    handed: str
    nodes: tuple[NodeId, ...] = NODES

    def start(self, node: NodeId) -> Step[str]:
        return Step("working" if node == self.first else "idle")

    def timers(self, state: str) -> tuple[str, ...]:
        return ("finish",) if state == "working" else ()

    def fire(self, state: str, timer: Hashable) -> Step[str]:
        return Step("idle", (Send(self.second, self.handed),))

    def receive(self, state: str, sender: NodeId, message: str) -> Step[str]:
        return Step(message)


@leads_to(Subject.NODE, after=lambda state: state != "idle")
def rests(state: str) -> bool:
    return state == "idle"


def verdict_of(protocol: Relay):
    in_time = Bound("in time", lambda state: state != "overtime")
    report = check(Model(protocol=protocol, properties=(rests,), bounds=(in_time,)), reference=True)
    (part,) = (part for part in report.parts if part.name == "rests")
    return part.verdict


@pytest.mark.parametrize(("first", "second"), ORDERS)
def test_a_node_that_is_pending_only_beyond_the_bounds_is_not_hidden(first, second):
    assert verdict_of(Relay(first, second, "overtime")) is Verdict.INCOMPLETE


@pytest.mark.parametrize(("first", "second"), ORDERS)
def test_a_node_that_is_never_pending_does_not_make_the_property_vacuous(first, second):
    assert verdict_of(Relay(first, second, "idle")) is Verdict.HOLDS


@pytest.mark.parametrize(
    ("worse", "better"),
    [
        (Verdict.VIOLATED, Verdict.INCOMPLETE),
        (Verdict.VIOLATED, Verdict.HOLDS),
        (Verdict.INCOMPLETE, Verdict.HOLDS),
    ],
)
def test_the_number_of_pending_states_never_outranks_a_verdict(worse, better):
    for of_worse, of_better in permutations((0, 1, 2), 2):
        results = GraphResult(worse, of_worse), GraphResult(better, of_better)

        assert worst(results) == worst(reversed(results)) == results[0]

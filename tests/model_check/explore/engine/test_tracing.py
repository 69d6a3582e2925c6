"""Rebuilding a trace must not change which messages the engine takes to be dead."""

import pytest

from paxiom import Delivery, Faults, Model, Network, NodeId, Requests, Send, Step, Subject, always
from support.models.transition_tables import Automata, to
from support.oracles.compare_explorers import by_engine

N1 = NodeId("n1")
# Once n1 is wrong, it handles the second message only after the first.
LATER = {("wrong", "first"): to("has first"), ("has first", "second"): to("has both")}
WAITING = Step("done", (Send(N1, "first"), Send(N1, "second")))


class Served(Automata):
    """A request leads to the state "wrong"."""

    def request(self, state: str, command: object) -> Step[str] | None:
        return to("wrong") if state == "ready" else None

    def recover(self, node: NodeId, record: object) -> Step[str]:
        return to("wrong")


@always(Subject.NODE)
def never_wrong(state: str) -> bool:
    return state != "wrong"


@pytest.mark.parametrize("delivery", [Delivery.ONCE, Delivery.DUPLICATING])
@pytest.mark.parametrize("budget", ["request", "timer", "crash"])
def test_a_violation_by_a_step_that_spends_a_budget_is_traced(
    budget: str, delivery: Delivery
) -> None:
    """After such a step, the search only speculates on the messages that wait."""
    model = Model(
        protocol=Served(
            (to("ready"), WAITING), {"ready": to("wrong")} if budget == "timer" else {}, LATER
        ),
        properties=(never_wrong,),
        network=Network(delivery=delivery),
        requests=Requests(nodes=(N1,), commands=("x",)) if budget == "request" else None,
        timer_budgets={"timer": 1} if budget == "timer" else {},
        faults=Faults(crashes=1, nodes=(N1,)) if budget == "crash" else Faults(),
    )
    violation = by_engine(model).violation

    assert violation
    assert len(violation.trace) == (2 if budget == "crash" else 1)

"""Random walks pass no model that a search refuses as meaningless."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Annotated, Any, NamedTuple

import pytest
from hypothesis import settings

from paxiom import (
    Delivery,
    Faults,
    Model,
    ModelError,
    Network,
    NodeId,
    Protocol,
    Requests,
    Round,
    Step,
    Subject,
    UnboundedRounds,
    Vary,
    Verdict,
    after_gst,
    always,
    check,
    node_ids,
    simulate,
    suite,
)
from paxiom.spec.property import Kind
from paxiom.testing import ProtocolMachine
from support.models.transition_tables import Automata, temporal, to

DONE = temporal(Kind.EVENTUALLY)
ANYTHING = always(Subject.NODE)(lambda _: True)


class Finishing(Automata):
    """A request finishes a node too."""

    def request(self, state: str, command: str) -> Step[str]:
        return to("done")


BEFORE = Model(protocol=Finishing((to("busy"),), {"busy": to("done")}), properties=())


def with_a_new_crash() -> Model:
    return after_gst(BEFORE, DONE, faults=Faults(crash_stops=1))


def with_more_crashes() -> Model:
    return after_gst(replace(BEFORE, faults=Faults(crashes=1)), DONE, faults=Faults(crashes=2))


def with_a_new_request() -> Model:
    return after_gst(BEFORE, DONE, requests=Requests(nodes=node_ids(1), commands=("a",)))


class Voter(NamedTuple):
    """The state of a node."""

    term: Round


@dataclass(frozen=True)
class Retrying(Protocol[Voter, None]):
    """It gives up in a term that no run reaches, since each seems to repeat at once."""

    nodes: tuple[NodeId, ...] = node_ids(1)

    def start(self, node: NodeId) -> Step[Voter]:
        return Step(Voter(Round(1)))

    def timers(self, state: Voter) -> tuple[str, ...]:
        return ("retry",) if state.term < 500 else ()

    def fire(self, state: Voter, timer: Any) -> Step[Voter]:
        return Step(Voter(Round(state.term + 1)))


def with_a_constant_round() -> Model:
    before = Model(protocol=Retrying(), properties=(), timer_budgets={"retry": 1})
    return after_gst(before, ANYTHING, rounds=UnboundedRounds(current=lambda state: state.term))


@dataclass(frozen=True)
class Distracted(Protocol[str, str]):
    """Each message of n3 makes n1 cancel its heartbeat timer, and set it again."""

    nodes: tuple[NodeId, ...] = node_ids(3)

    def start(self, node: NodeId) -> Step[str]:
        return Step(str(node))

    def timers(self, state: str) -> tuple[str, ...]:
        return {"n1": ("beat",), "n2": ("election",), "n3": ("other",)}.get(state, ())

    def fire(self, state: str, timer: Any) -> Step[str]:
        steps = {"n1": to("n1", n2="ping"), "n2": to("done"), "n3": to("n3", n1="work")}
        return steps[state]

    def receive(self, state: str, source: NodeId, message: str) -> Step[str] | None:
        return {"work": to("busy", n1="rest"), "rest": to("n1")}.get(message)

    def is_heartbeat(self, state: str, source: NodeId, message: str) -> bool:
        return message == "ping"


def with_a_heartbeat_that_need_not_come() -> Model:
    budgets = dict.fromkeys(("beat", "election", "other"), 0)
    before = Model(protocol=Distracted(), properties=(), timer_budgets=budgets)
    return after_gst(before, ANYTHING, election_timers=("election",))


def run_machine(given: object) -> None:
    @settings(max_examples=10, stateful_step_count=3, deadline=None, derandomize=True)
    class Machine(ProtocolMachine):
        model = given
        directory = None

    Machine.TestCase().runTest()


def run_sampled_row(build: Callable[[], Model]) -> None:
    @suite("--walks 10")
    def model() -> Model:
        return build()

    check(model, suite=True, workers=1)


@pytest.mark.parametrize(
    "method",
    [check, lambda build: simulate(build, walks=10), run_sampled_row, run_machine],
    ids=["search", "simulate", "sampled row", "machine"],
)
@pytest.mark.parametrize(
    ("build", "error"),
    [
        (with_a_new_crash, "continue at GST"),
        (with_more_crashes, "continue at GST"),
        (with_a_new_request, "gets the request 'a' only after GST"),
        (with_a_constant_round, "compares a round with 500"),
        (with_a_heartbeat_that_need_not_come, "n2 expects a periodic heartbeat"),
    ],
)
def test_each_method_refuses(method: Callable[..., Any], build: Any, error: str) -> None:
    with pytest.raises(ModelError, match=error):
        method(build)


def test_walks_do_not_pass_if_gst_never_occurs() -> None:
    """The runs before GST are decided, but a message is always in flight."""
    busy = Automata((to("done", n1="m"),), {}, {("done", "m"): to("done", n1="m")})
    before = Model(protocol=busy, properties=(DONE,), network=Network(delivery=Delivery.FIFO))
    model = after_gst(before, always(Subject.NODE)(lambda _: False), empty_at_gst=True)

    report = simulate(model, walks=2, depth=2)

    assert report.verdict is Verdict.INCOMPLETE
    assert "GST occurred in no run" in report.summary
    with pytest.raises(ModelError, match="GST never occurs"):
        check(model)


@pytest.mark.parametrize("error", [ModelError, ValueError])
def test_a_machine_fails_for_a_value_that_it_could_never_build(error: type[Exception]) -> None:
    def model(batch: Annotated[int, Vary(1, 2)] = 1) -> Model:
        if batch == 2:
            raise error("no batches")
        return BEFORE

    with pytest.raises(AssertionError, match="no valid configuration has batch 2: no batches"):
        run_machine(model)

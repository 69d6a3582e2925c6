"""Random runs check the purity of a sample of calls, and of every step that they report."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

import pytest
from hypothesis.stateful import invariant

from paxiom import (
    Bound,
    Model,
    ModelError,
    Monitor,
    NodeId,
    Protocol,
    Send,
    Step,
    Subject,
    always,
    check,
    node_ids,
    simulate,
)
from paxiom.model_check.explore.walks.result import Walks
from paxiom.model_check.explore.walks.weighted import weighted_walks
from paxiom.model_check.model.environment import Status
from paxiom.model_check.semantics.declarations import Fire, LocalState, Outcome
from paxiom.model_check.semantics.outcomes import outcomes
from paxiom.model_check.semantics.purity import calls
from support.helpers.random_behaviours import machine_of, run_machine

LENGTH = 12


@dataclass(frozen=True)
class Counter(Protocol[int, str]):
    """Counts up. In the states ``impure``, the order of a set decides by how much."""

    impure: range
    nodes: tuple[NodeId, ...] = node_ids(1)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def timers(self, state: int) -> tuple[str]:
        return ("count",)

    def fire(self, state: int, timer: object) -> Step[int]:
        return Step(state + (next(iter({1, 2})) if state in self.impure else 1))


def counter(impure: range, limit: int = 2 * LENGTH) -> Model:
    return Model(
        protocol=Counter(impure),
        properties=(always(Subject.NODE)(lambda state: state <= limit),),
        bounds=(Bound("short", lambda state: state <= LENGTH),),
    )


Sampler = Callable[[Model], object]
SAMPLERS: dict[str, Sampler] = {
    "uniform": lambda model: simulate(model, walks=2, workers=1),
    "weighted": lambda model: weighted_walks(model, Walks(walks=2, depth=50, seed=0)),
    "stateful": lambda model: run_machine(machine_of(model)),
}
each_sampler = pytest.mark.parametrize("sample", SAMPLERS.values(), ids=SAMPLERS)
UNSAMPLED = range(6, 7)  # the seventh call


@pytest.fixture(autouse=True)
def small_sample(monkeypatch: pytest.MonkeyPatch) -> None:
    """Check the calls 1, 2, 5, 10 and so on."""
    monkeypatch.setattr(calls, "SAMPLE_FIRST", 2)
    monkeypatch.setattr(calls, "SAMPLE_EVERY", 5)


@pytest.mark.thorough
@each_sampler
@pytest.mark.parametrize("impure", [range(1, 2), range(6, LENGTH)], ids=["first", "later"])
def test_the_first_calls_and_some_later_ones_are_checked(sample: Sampler, impure: range) -> None:
    with pytest.raises(ModelError, match="order of a set"):
        sample(counter(impure))


@pytest.mark.thorough
@each_sampler
def test_another_call_is_checked_only_in_a_counterexample(sample: Sampler) -> None:
    sample(counter(UNSAMPLED))

    with pytest.raises(ModelError, match="order of a set"):
        sample(counter(UNSAMPLED, limit=8))


@pytest.mark.thorough
@each_sampler
def test_a_search_reuses_no_result_of_a_random_run(sample: Sampler) -> None:
    sample(model := counter(UNSAMPLED))

    with pytest.raises(ModelError, match="order of a set"):
        check(model)


@pytest.mark.thorough
@pytest.mark.parametrize("failure", ["its own invariant", "a search onwards"])
def test_a_machine_checks_the_steps_that_it_reports_or_searches_from(failure: str) -> None:
    @invariant()
    def is_early(self: Any) -> None:
        if len(self.run) > 8:
            assert failure == "a search onwards"
            assert check(self.run)

    machine = type("Machine", (machine_of(counter(UNSAMPLED)),), {"is_early": is_early})

    with pytest.raises(ModelError, match="order of a set"):
        run_machine(machine, report_multiple_bugs=False)


@dataclass(unsafe_hash=True)
class Cell:
    """A mutable state."""

    count: int


@pytest.mark.thorough
@pytest.mark.parametrize("sample", ["uniform", "weighted"])
def test_every_call_is_checked_for_changing_its_arguments(sample: str) -> None:
    class Mutating(Counter):
        def start(self, node: NodeId) -> Any:
            return Step(Cell(0))

        def fire(self, state: Any, timer: object) -> Any:
            if state.count in self.impure:
                state.count += 1
            return Step(Cell(state.count + 1))

    with pytest.raises(ModelError, match="modified its arguments"):
        SAMPLERS[sample](Model(protocol=Mutating(UNSAMPLED), properties=()))


def test_the_sample_does_not_change_the_order_of_timers_that_come_from_a_set(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    class Unordered(Counter):
        def timers(self, state: int) -> Any:
            return tuple({9, 16, 1})  # iterates in the order 16, 9, 1

        def fire(self, state: int, timer: Any) -> Step[int]:
            return Step(2 * state + timer)

    model = replace(counter(range(0)), protocol=Unordered(range(0)), bounds=(), properties=())
    sampled = weighted_walks(model, Walks(walks=3, depth=20, seed=0))
    monkeypatch.setattr(calls, "SAMPLE_EVERY", 1)

    assert weighted_walks(model, Walks(walks=3, depth=20, seed=0)).states == sampled.states


class CountsEvents(Monitor[int]):
    """Watches every event."""

    def initial(self) -> int:
        return 0

    def watches(self, event: object) -> bool:
        return True

    def record(self, history: int, event: object) -> int:
        return history + 1


def broadcast_outside_the_sample(monkeypatch: pytest.MonkeyPatch, message: Any) -> Outcome:
    class Broadcasting(Counter):
        def fire(self, state: int, timer: object) -> Step[int]:
            return Step(state, [Send(to, message) for to in set(self.nodes)])

    protocol = Broadcasting(range(0), node_ids(2))
    model = Model(protocol=protocol, monitor=CountsEvents(), properties=())
    monkeypatch.setattr(calls, "SAMPLE_FIRST", 0)
    model = calls.with_log(model, calls.CallLog(sample=calls.Sample()))
    (outcome,) = outcomes(model, model.nodes[0], LocalState(Status.UP, 0), Fire("count"))
    return outcome


def test_watched_messages_from_a_set_are_concurrent_outside_the_sample(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    outcome = broadcast_outside_the_sample(monkeypatch, "ping")

    assert [type(event) for event in outcome.monitor_events] == [frozenset]


def test_a_mutable_message_is_rejected_outside_the_sample(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(ModelError, match="immutable"):
        broadcast_outside_the_sample(monkeypatch, ["ping"])

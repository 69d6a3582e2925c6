"""Work that would make a feature slow is done once. These tests count calls, and time nothing."""

import pickle
from dataclasses import dataclass, replace
from functools import wraps
from itertools import count
from time import monotonic
from typing import Any

import feature_models
import pytest

from paxiom import CallMonitor, Calls, Model, ModelError, Subject, always, check, linearizable
from paxiom.model_check.explore import rerun, watch
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.breadth_first import BreadthFirstSearch
from paxiom.model_check.semantics import global_state
from paxiom.model_check.semantics.purity import calls as purity
from paxiom.model_check.semantics.purity.dependencies import describe
from paxiom.model_check.traces.export import state_graph

SWITCH = feature_models.switch(size=1)


def spy(monkeypatch: pytest.MonkeyPatch, owner: object, name: str) -> list[tuple[Any, ...]]:
    """Return a list to which each call of a function adds its positional arguments."""
    original = getattr(owner, name)
    seen: list[tuple[Any, ...]] = []

    def recording(*arguments: Any, **keywords: Any) -> Any:
        seen.append(arguments)
        return original(*arguments, **keywords)

    monkeypatch.setattr(owner, name, recording)
    return seen


class OrderedApply(feature_models.Switch):
    """Its results are right in only one order of a set."""

    def apply(self, state: str, operation: str) -> tuple[str, str]:
        after, result = super().apply(state, operation)
        return after, result + "!" * next(iter({0, 1}))


class OrderedInitial:
    """Its first state is right in only one order of a set."""

    apply = feature_models.Switch.apply

    @property
    def initial(self) -> str:
        return ("off", "on")[next(iter({0, 1}))]


def with_specification(specification: Any) -> Model:
    return replace(SWITCH, properties=(linearizable(specification),))


def test_only_the_users_part_of_linearizability_is_repeated(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    repetitions = spy(monkeypatch, purity, "_require_same_result")

    assert check(SWITCH.without_caches())

    repeated = [describe(call.function).split()[0] for _, call, *_ in repetitions]
    assert repeated.count("Switch.apply") == 4  # two positions and two operations
    assert {"linearizability", "CallMonitor.record"}.isdisjoint(repeated)


@pytest.mark.parametrize("specification", [OrderedApply(), OrderedInitial()])
def test_a_specification_that_depends_on_the_order_of_a_set_is_refused(specification: Any) -> None:
    with pytest.raises(ModelError, match="order of a set"):
        check(with_specification(specification))


def test_a_wrapper_around_linearizability_is_not_bypassed() -> None:
    (prop,) = SWITCH.properties

    @wraps(prop.predicate)
    def stricter(calls: Calls) -> bool:
        return prop.predicate(calls) and not calls.of

    assert check(replace(SWITCH, properties=(replace(prop, predicate=stricter),))).violated


def test_a_monitor_that_reads_commands_is_still_repeated(monkeypatch: pytest.MonkeyPatch) -> None:
    repetitions = spy(monkeypatch, purity, "_require_same_result")
    monitor = CallMonitor(str)  # it is not the user's code, but would reveal the order of a set

    assert check(replace(SWITCH, monitor=monitor))

    assert monitor.record in [call.function for _, call, *_ in repetitions]


def test_recording_hashes_each_operation_twice_however_long_the_history_is() -> None:
    hashed = []

    @dataclass(frozen=True)
    class Operation:
        def __hash__(self) -> int:
            hashed.append(self)
            return 0

    calls = Calls()
    for number in range(20):
        calls = calls.invoke(number % 2, Operation()).respond(number % 2, None)

    assert len(hashed) == 40  # once while it is pending, and once with its result


def test_a_pickled_history_does_not_keep_a_hash_of_this_process() -> None:
    assert b"_hash" not in pickle.dumps(Calls().invoke("client", "look"))


def test_a_graph_evaluates_invariants_once_for_states_that_differ_only_in_messages(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    evaluations = spy(monkeypatch, state_graph, "violated_by_state")

    graph = state_graph.state_graph(feature_models.barrier(size=3))

    assert len(evaluations) == len({state.locals for _, state in evaluations}) < len(graph)


def test_a_graph_shows_the_violations_of_a_property_of_messages() -> None:
    @always(Subject.NETWORK)
    def quiet(_nodes: object, messages: Any) -> bool:
        return not messages

    graph = state_graph.state_graph(replace(feature_models.barrier(size=2), properties=(quiet,)))

    assert {violates for _, violates in graph.nodes(data="violates")} == {"", "quiet"}


def test_shrinking_does_not_check_the_same_steps_in_each_replay(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    hops = 30
    model = feature_models.ring(size=hops)
    search = BreadthFirstSearch(model, global_state.initial_states(model))
    search.visit_all(Options())
    violation = search.violation()
    assert violation
    checks = spy(monkeypatch, rerun, "_violation")

    assert len(rerun.shrink_violation(model, violation).trace) == hops
    assert len(checks) < hops * hops // 2


def test_the_liveness_check_looks_at_its_limits_less_often_than_it_polls(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    model = feature_models.live_barrier(size=3)
    search = BreadthFirstSearch(model, global_state.initial_states(model))
    search.visit_all(Options())
    polls = spy(monkeypatch, search, "poll")
    looks = spy(monkeypatch, search.watch, "check")
    monkeypatch.setattr(
        watch, "monotonic", count(monotonic() + 1, watch.MEASURE_SECONDS / 20).__next__
    )

    assert not search.check_liveness().violation
    assert 0 < len(looks) < len(polls) // 4

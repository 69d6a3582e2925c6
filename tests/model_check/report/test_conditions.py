"""Each report states what limits its verdict, however many searches it combines."""

import json
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Annotated, Any

import pytest

from paxiom import (
    Bound,
    Delivery,
    Fairness,
    Faults,
    Model,
    Network,
    NodeId,
    Protocol,
    Report,
    Step,
    Subject,
    UnboundedRounds,
    Vary,
    after_gst,
    always,
    check,
    eventually,
    node_ids,
    simulate,
    suite,
    verify,
)
from paxiom.protocols import paxos


@dataclass(frozen=True)
class Counter(Protocol[int, str]):
    """Counts to two, with the timer "begin" and then with ``timer``."""

    nodes: tuple[NodeId, ...] = node_ids(1)
    timer: str = "wakeup"
    strength: Fairness = Fairness.WEAK

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def timers(self, state: int) -> tuple[str, ...]:
        return {0: ("begin",), 1: (self.timer,), 2: ()}[state]

    def fire(self, state: int, timer: object) -> Step[int]:
        return Step(state + 1)

    def fairness(self, timer: object) -> Fairness:
        return self.strength if timer == self.timer else Fairness.WEAK

    def receive(self, state: int, source: NodeId, message: str) -> None:
        return None


@always(Subject.NODE)
def is_counted(state: int) -> bool:
    return state >= 0


@eventually(Subject.NODE)
def ends(state: int) -> bool:
    return state == 2


def counter(**changes: Any) -> Model:
    return replace(Model(protocol=Counter(), properties=(is_counted,)), **changes)


def bounds(*names: str) -> tuple[Bound, ...]:
    return tuple(Bound(name, lambda _: True) for name in names)


def words_of(report: Report) -> str:
    return " ".join(str(report).split())


def suite_of(first: Model, second: Model, row: str = "") -> Callable[..., Model]:
    @suite("--index 0", f"--index 1 {row}".strip())
    def model(index: Annotated[int, Vary(0, 1)] = 0) -> Model:
        return (first, second)[index]

    return model


LIMITED = {
    "each node fires wakeup at most 2 times": counter(timer_budgets={"wakeup": 2}),
    "tries <= 7 (after GST)": after_gst(counter(), ends, bounds=bounds("tries <= 7")),
    "disks are fast (after GST)": after_gst(counter(), ends, assumptions=("disks are fast",)),
    "at GST, no message is left in flight": after_gst(
        counter(assumptions=("one node",)), ends, empty_at_gst=True
    ),
    "at GST, the messages that have arrived are delivered again": after_gst(
        counter(network=Network(delivery=Delivery.DUPLICATING)),
        ends,
        rounds=UnboundedRounds(current=lambda _: None, is_stale=lambda *_: False),
    ),
    "backoff <= 1,000 ms": counter(bounds=bounds("backoff <= 1,000 ms")),
    "agent 007 is honest; so is 0,5": counter(assumptions=("agent 007 is honest; so is 0,5",)),
}


@pytest.mark.parametrize("text", LIMITED)
@pytest.mark.parametrize(
    "method", ["search", "suite", pytest.param("sweep", marks=pytest.mark.thorough)]
)
def test_a_condition_is_in_the_text_and_in_the_json(text: str, method: str) -> None:
    if method == "search":
        report = check(LIMITED[text])
    else:
        model = suite_of(counter(), LIMITED[text])
        report = check(model, suite=method == "suite", sweep=method == "sweep", workers=1)

    assert report
    assert text in words_of(report)
    assert text in [each["text"] for each in json.loads(report.json())["conditions"]]


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        (["x <= 10"], ["x <= 9"], "x <= 9..10"),
        (["x <= 1,000 ms"], ["x <= 20 ms"], "x <= 20..1,000 ms"),
        (["x >= -1"], ["x >= -3"], "x >= -1; x >= -3"),
        (["x <= 1/2"], ["x <= 1/3"], "x <= 1/2; x <= 1/3"),
        (["n1 <= 1.5"], ["n2 <= 1.7"], "n1 <= 1.5; n2 <= 1.7"),
        (["queue 1 <= 2", "queue 3 <= 5"], [], "queue 1 <= 2; queue 3 <= 5"),
    ],
)
def test_only_the_values_of_one_bound_become_a_range(
    first: list[str], second: list[str], expected: str
) -> None:
    model = suite_of(counter(bounds=bounds(*first)), counter(bounds=bounds(*second)))

    assert dict(check(model, suite=True, workers=1).overview)["bounds"] == expected


def test_the_bound_of_walks_is_stated_but_does_not_widen_that_of_a_search() -> None:
    sampled = counter(bounds=bounds("x <= 9"), properties=(is_counted, ends))
    report = check(
        suite_of(counter(bounds=bounds("x <= 2")), sampled, "--walks 2"), suite=True, workers=1
    )

    assert "- x <= 2 - in walks: x <= 9" in words_of(report)


@pytest.mark.parametrize("timer", ["wakeup", "poll, then wait; again", "tick"])
@pytest.mark.parametrize("strength", Fairness)
@pytest.mark.parametrize("is_sampled", [False, True])
def test_a_timer_that_fires_only_after_gst_is_named_if_it_is_fair(
    timer: str, strength: Fairness, *, is_sampled: bool
) -> None:
    before = counter(protocol=Counter(timer=timer, strength=strength), timer_budgets={"begin": 0})
    model = after_gst(before, ends)
    report = simulate(model, walks=20) if is_sampled else check(model)

    clause = {
        Fairness.WEAK: f", timer {timer}",
        Fairness.STRONG: f"; strong fairness for timer {timer}",
        Fairness.NONE: "",
    }[strength]
    assert bool(report) == (strength is not Fairness.NONE)
    assert f"weak fairness for deliveries, timer begin{clause}; partial" in words_of(report)


@pytest.mark.thorough
def test_verify_states_the_conditions_of_its_suite_and_of_its_larger_sizes() -> None:
    @suite("--crashes 1 --without validity")
    def model(*, nodes: int = 1, crashes: int = 0, refinement: bool = False) -> Model:
        base = paxos(
            nodes=nodes, ballots=1 + crashes, faults=Faults(crashes=crashes), refinement=refinement
        )
        if crashes:
            return replace(base, assumptions=("disks are safe; the axioms",))
        return replace(base, assumptions=("there is a switch",)) if nodes > 1 else base

    report = verify(model, cross_check=False, workers=1)

    assert report
    assert "in the suite: disks are safe; the axioms" in words_of(report)
    assert "- ballots <= 1 - in the suite: ballots <= 2" in words_of(report)
    assert "not checked in the suite: validity" in words_of(report)
    assert "with more nodes: there is a switch" in words_of(report)
    assert "agreement has nothing to check" in words_of(report)
    assert "agreement" in {each.vacuous for each in report.conditions}


def test_the_numbers_in_assumptions_are_listed() -> None:
    first, second = (counter(assumptions=(f"replica {n} is honest",)) for n in (3, 1))

    assert "replica 1 or 3 is honest" in str(check(suite_of(first, second), suite=True, workers=1))


def test_a_limit_in_one_row_keeps_the_conditions_of_the_others() -> None:
    model = suite_of(counter(timer_budgets={"wakeup": 2}), counter(protocol=Counter(node_ids(3))))
    report = check(model, suite=True, workers=1, max_states=5)

    assert report.stopped
    assert "in other rows: each node fires wakeup at most 2 times" in words_of(report)


@pytest.mark.parametrize("seed", range(4))
def test_a_timer_that_fires_only_in_the_random_prefix_is_named(seed: int) -> None:
    report = simulate(counter(properties=(ends,)), walks=1, seed=seed)

    assert "timer begin, timer wakeup" in words_of(report)

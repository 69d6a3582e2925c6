"""Timer budgets: ``Model(timer_budgets=...)``."""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

from paxiom import (
    Faults,
    Model,
    ModelError,
    NodeId,
    Persist,
    Protocol,
    Step,
    Subject,
    UserError,
    Verdict,
    after_gst,
    check,
    eventually,
    node_ids,
)
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from support.helpers.explorers import Explore, both_explorers
from support.models.from_functions import invariant
from support.models.two_node_rules import letters


@dataclass(frozen=True)
class Beating(Protocol[int, None]):
    """Each node durably counts its heartbeats, up to five. Both timers have the same name."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def recover(self, node: NodeId, record: Any) -> Step[int]:
        return Step(record or 0)

    def timers(self, state: int) -> tuple[Hashable, ...]:
        return (("heartbeat", 1), ("heartbeat", 2)) if state < 5 else ()

    def fire(self, state: int, timer: Hashable) -> Step[int]:
        return Step(state + 1, (Persist(state + 1),))


@eventually(Subject.NODE)
def finishes(count: int) -> bool:
    """Each node reaches five."""
    return count == 5


def beating(budget: int = 2, **changes: Any) -> Model:
    model = Model(
        protocol=Beating(node_ids(2)),
        properties=(invariant(lambda count: bool(count <= 2)),),
        timer_budgets={"heartbeat": budget},
    )
    return replace(model, **changes)


@both_explorers
@pytest.mark.parametrize("budget", [0, 1, 2])
def test_each_node_has_its_own_budget(explore: Explore, budget: int) -> None:
    result = explore(beating(budget))

    assert (result.verdict, result.states) == (Verdict.HOLDS, (budget + 1) ** 2)


@both_explorers
def test_a_timer_without_a_budget_never_runs_and_gives_no_warning(explore: Explore) -> None:
    fired = list[object]()

    class Spied(Beating):
        def fire(self, state: int, timer: Hashable) -> Step[int]:
            fired.append(timer)
            return Step(state)

    result = explore(beating(0, protocol=Spied(node_ids(1))))

    assert (result.verdict, fired) == (Verdict.HOLDS, [])
    assert "heartbeat" not in " ".join(result.warnings)


@pytest.mark.usefixtures("compiled")
def test_symmetry_permutes_the_budgets() -> None:
    """The states are the multisets of two counts from 0 to 2."""
    assert search(beating(symmetry=(node_ids(2),)), Options(reduce=False)).states == 6


@both_explorers
def test_a_crash_does_not_refill_the_budget(explore: Explore) -> None:
    assert explore(beating(2, faults=Faults(crashes=1))).verdict is Verdict.HOLDS
    assert explore(beating(3, faults=Faults(crashes=1))).verdict is Verdict.VIOLATED


def test_each_timer_has_its_own_budget() -> None:
    rules = {("a0", "first"): Step("a1"), ("a1", "second"): Step("bad")}

    assert (
        check(letters(rules, timer_budgets={"first": 1, "second": 1})).verdict is Verdict.VIOLATED
    )


def test_the_verdict_states_the_budget() -> None:
    result = check(beating(), reduce=False)

    assert "each node fires heartbeat at most 2 times" in str(result)
    assert not result.warnings


def test_an_unknown_timer_gets_a_warning() -> None:
    (warning,) = search(beating(properties=(), timer_budgets={"hartbeat": 1})).warnings

    assert "'hartbeat', which was never set" in warning
    assert "the timers that were set are heartbeat" in warning


@pytest.mark.parametrize("budgets", [2, {"heartbeat": -1}, {("heartbeat", 1): 1}, {"a": "1"}])
def test_malformed_budgets_are_rejected(budgets: object) -> None:
    with pytest.raises(ModelError, match="maps names to counts"):
        beating(timer_budgets=budgets)


def test_checks_that_a_budget_would_falsify_are_rejected() -> None:
    with pytest.raises(ModelError, match="exhausted timer budget could violate"):
        beating(properties=(finishes,))
    with pytest.raises(ModelError, match="'deadlock freedom' is a temporal property"):
        check(beating(), deadlock=True)
    with pytest.raises(ModelError, match="cannot apply after GST"):
        after_gst(beating(), finishes, timer_budgets={"heartbeat": 1})


def test_the_budget_ends_at_gst() -> None:
    assert check(after_gst(beating(properties=()), finishes)).verdict is Verdict.HOLDS
    assert check(after_gst(beating(), finishes)).verdict is Verdict.VIOLATED


def test_a_checkpoint_of_another_budget_is_rejected(tmp_path: Path) -> None:
    assert check(beating(1), checkpoint=tmp_path, max_states=1).stopped

    with pytest.raises(UserError, match="other bounds"):
        check(beating(2), resume=tmp_path)

"""Evaluating the instances of an action together changes nothing."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import combinations, product
from typing import Any, Literal

import pytest

from paxiom import Bound, Model, ModelError, TransitionSystem, Verdict, action, always, check
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.transition_systems import audits, questions
from paxiom.model_check.explore.transition_systems.batched import BatchedSearch
from paxiom.model_check.explore.transition_systems.spread import Spread

RARE = 3, 4, 2


@dataclass(frozen=True)
class State:
    """Any other mode is ill-typed."""

    counts: tuple[int, ...]
    seen: frozenset[int] = frozenset()
    mode: Literal["open"] = "open"


@dataclass(frozen=True)
class Counters(TransitionSystem[State]):
    """Later instances meet a new fact in earlier states, and some steps stutter or are pruned."""

    fault: str = ""

    def initial(self) -> Iterator[State]:
        yield from map(State, product(range(5), repeat=3))

    @action(at=(2, 1, 0), amount=(0, 1, 3))
    def add(self, state: State, at: int, amount: int) -> Iterator[State]:
        counts = tuple(old + amount * (index == at) for index, old in enumerate(state.counts))
        yield replace(state, counts=counts)
        if counts[at] > 5:
            yield replace(state, seen=state.seen | {counts[at] % 2})
        if state.counts == RARE and at == 1 and self.fault == "type":
            yield replace(state, mode="shut")  # type: ignore[arg-type]
        if state.counts == RARE and at == 1 and self.fault == "order":
            yield replace(state, counts=(next(iter({amount, 4})), 0, 0))
        if state.counts == RARE and self.fault == "combinations":
            for chosen in combinations({*state.counts}, at + 1):
                yield replace(state, counts=(chosen[0], 0, 0))
        if state.counts == RARE and self.fault == "product":
            yield replace(state, counts=(next(product({*state.counts}, repeat=at + 1))[0], 0, 0))


@always
def natural(state: State) -> bool:
    return min(state.counts) >= 0


def model_of(fault: str = "") -> Model:
    small = Bound("small", lambda state: max(state.counts) < 8)
    return Model(protocol=Counters(fault), properties=(natural,), bounds=(small,))


@pytest.fixture(autouse=True)
def few_audits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)
    monkeypatch.setattr(audits, "AUDIT_FIRST", 0)


def searched() -> tuple[Any, ...]:
    search = BatchedSearch(model_of(), Options(workers=1).started(), None)
    search.run(None)
    result = search.counts()
    visited = search._visited  # noqa: SLF001
    lessons = search._expander.lessons  # noqa: SLF001
    return visited.records(0, visited.count), lessons, result.actions, result.pruned


@pytest.mark.parametrize("most", [2, 4, 64])
def test_the_states_get_the_same_codes_and_numbers(
    most: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(questions, "SPREAD_CALLS", 1)
    one_by_one = searched()
    gathered = Spread.gathered
    spreads = []

    def counted(spread: Spread, wide: Any) -> Any:
        spreads.append(spread)
        return gathered(spread, wide)

    monkeypatch.setattr(Spread, "gathered", counted)
    monkeypatch.setattr(questions, "SPREAD_CALLS", most)
    assert searched() == one_by_one
    assert spreads


def test_an_ill_typed_successor_of_one_state_is_a_violation() -> None:
    assert check(model_of("type")).verdict is Verdict.VIOLATED


@pytest.mark.parametrize("fault", ["order", "combinations", "product"])
def test_an_instance_that_needs_the_order_of_a_set_in_one_state_is_rejected(fault: str) -> None:
    with pytest.raises(ModelError, match="depends on the order of a set"):
        check(model_of(fault))

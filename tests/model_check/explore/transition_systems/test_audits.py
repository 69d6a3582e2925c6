"""An audit that checks all action instances as one call rejects what the reference one does."""

import math
import random
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cache
from typing import Any

import pytest
from frozendict import frozendict

from paxiom import Bound, Model, ModelError, TransitionSystem, Verdict, action, always, check
from paxiom.model_check.explore.transition_systems import actions
from paxiom.model_check.semantics.global_state import successors

LATE = (
    40  # the only state in which an action is impure; no trace has it, and it takes no new action
)
PAIR = frozenset("ab")


@dataclass(unsafe_hash=True)
class Box:
    """A value that is hashable, although it can be modified."""

    content: int = 0


@dataclass(frozen=True)
class State:
    """A counter, with collections that have several orders."""

    box: Box
    count: int = 0
    left: frozenset[int] = frozenset({1, 2})
    right: frozenset[int] = frozenset({3, 4})
    table: frozendict[str, int] = frozendict(x=1, y=2, z=3)
    value: Any = None


Values = Callable[[State, frozenset[str]], Iterable[Any]]


def nothing(_state: State, _pair: frozenset[str]) -> Iterable[Any]:
    return ()


def late(first: Values, second: Values = nothing, **options: Any) -> Model:
    """Return a counter whose two actions store the given values, in one state."""

    def step(state: State, pair: frozenset[str], values: Values) -> Iterator[State]:
        if state.count < LATE:
            yield replace(state, count=state.count + 1)
        elif state.count == LATE:
            for value in values(state, pair):
                yield replace(state, count=LATE + 1, value=value)

    class Late(TransitionSystem[State]):
        def initial(self) -> Iterator[State]:
            yield State(Box())

        @action(pair=[PAIR])
        def one(self, state: State, pair: frozenset[str]) -> Iterator[State]:
            yield from step(state, pair, first)

        @action
        def two(self, state: State) -> Iterator[State]:
            yield from step(state, PAIR, second)

    return Model(protocol=Late(), accept=("no property",), **{"properties": (), **options})


@cache
def hidden() -> list[int]:
    """Return state that no scan of the variables sees."""
    return []


def increment(state: State, _pair: frozenset[str]) -> list[int]:
    state.box.content += 1
    return []


def append(_state: State, _pair: frozenset[str]) -> list[int]:
    hidden().append(0)
    return [len(hidden()) % 2]


def create_generator(_state: State, _pair: frozenset[str]) -> list[int]:
    return [random.Random(None).randrange(1)]  # noqa: S311 - the mistake under test


def twice_in_one_order(state: State, _pair: frozenset[str]) -> list[int]:
    return [0] * next(iter(state.left))


def order_in_a_bound(state: State) -> bool:
    return state.count <= LATE or next(iter(state.left)) == 1


ORDER = "depends on the order of a set"
IMPURE = {
    "a set of the state": (late(lambda s, _: [next(iter(s.left))]), ORDER),
    "the last key of a mapping": (late(lambda s, _: [next(iter(s.table)) == "z"]), ORDER),
    "a set that the action builds": (late(nothing, lambda _, __: [next(iter({7, 8}))]), ORDER),
    "a parameter": (late(lambda _, pair: [[*pair].pop()]), ORDER),
    "two sets": (late(lambda s, _: [frozenset(zip(s.left, s.right, strict=True))]), ORDER),
    "a hash": (late(lambda _, __: [hash("text") % 2]), ORDER),
    "a duplicate": (late(twice_in_one_order), ORDER),
    "an exception in one order": (late(lambda s, _: [0 // (2 - next(iter(s.left)))]), ORDER),
    "a bound": (late(lambda _, __: [0], bounds=(Bound("small", order_in_a_bound),)), ORDER),
    "an invariant": (late(lambda _, __: [0], properties=(always(order_in_a_bound),)), ORDER),
    "an unseeded generator": (late(create_generator), "random"),
    "a modified state": (late(increment), "one modified its arguments"),
    "a cached list": (late(append), "two outputs"),
    "nan": (late(lambda _, __: [math.inf - math.inf]), "without nan"),
    "a mutable successor": (late(lambda _, __: [[0]]), "not an immutable value"),
    "1 and True": (late(lambda _, __: [1], lambda _, __: [True]), "equals a different value"),
}


def complaint(model: Model) -> str:
    hidden.cache_clear()
    with pytest.raises(ModelError) as raised:
        check(model)
    return str(raised.value)


@pytest.mark.parametrize("name", IMPURE)
def test_a_late_impurity_gets_the_message_of_the_reference_semantics(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    model, expected = IMPURE[name]
    message = complaint(model)
    assert expected in message
    monkeypatch.setattr(actions, "REFERENCE_AUDITS", math.inf)
    assert message == complaint(model)


def test_a_change_that_does_not_recur_is_rejected() -> None:
    def overwrite(state: State, _pair: frozenset[str]) -> list[int]:
        state.box.content = 1
        return []

    assert "must be pure functions" in complaint(late(overwrite))


def test_a_result_that_does_not_recur_is_rejected() -> None:
    def first_time(_state: State, _pair: frozenset[str]) -> list[int]:
        is_first = not hidden()
        hidden().append(0)
        return [0] if is_first else []

    assert "the same input gave two outputs" in complaint(late(first_time))


def test_what_one_action_leaves_for_the_next_is_found_after_the_search() -> None:
    class Passing(TransitionSystem[int]):
        def initial(self) -> Iterator[int]:
            yield 0

        @action
        def leave(self, count: int) -> Iterator[int]:
            hidden()[:] = [count]
            if count < 2 * LATE:
                yield count + 1

        @action
        def take(self, count: int) -> Iterator[int]:
            yield hidden()[0] if count == LATE else count

    model = Model(protocol=Passing(), properties=(), accept=("no property",))
    assert "the same call returned two results" in complaint(model)


def test_the_order_and_the_number_of_duplicates_of_successors_do_not_matter() -> None:
    model = late(lambda s, _: [*s.table, *s.left], lambda s, _: [0, *[0] * next(iter(s.left))])
    assert check(model).verdict is Verdict.HOLDS


def test_only_the_first_audits_of_a_pure_system_use_the_reference_semantics(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    calls = []

    def counted(*arguments: Any) -> Any:
        calls.append(arguments)
        return successors(*arguments)

    monkeypatch.setattr(actions, "successors", counted)
    assert check(late(lambda s, _: s.left)).verdict is Verdict.HOLDS
    assert len(calls) == actions.REFERENCE_AUDITS

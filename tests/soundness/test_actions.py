"""Each declared action of a transition system is checked under its attribute's name, or refused."""

from collections.abc import Callable, Iterator
from functools import wraps
from typing import Any

import pytest

from paxiom import Model, ModelError, TransitionSystem, action
from paxiom.model_check.explore.check import search

Move = Callable[..., Iterator[int]]


class Start(TransitionSystem[int]):
    """Starts at 0."""

    def initial(self) -> Iterator[int]:
        yield 0


def to(target: int) -> Move:
    def move(_self: object, state: int) -> Iterator[int]:
        if state == 0:
            yield target

    return move


def opaque(method: Move) -> Move:
    def wrapper(self: object, state: int) -> Iterator[int]:
        yield from method(self, state)

    return wrapper


def taken(system: type[Start]) -> dict[str, int]:
    return dict(search(Model(protocol=system(), properties=())).actions)


def test_actions_from_factories_decorators_and_aliases_are_all_checked() -> None:
    class Many(Start):
        a = action(to(1))
        b = action(opaque(to(2)))
        c = action(opaque(to(3)))
        inner = action(to(4))
        d = wraps(inner)(opaque(inner))
        alias = a

    assert taken(Many) == dict.fromkeys(("a", "b", "c", "d", "inner", "alias"), 1)


def test_a_function_may_be_declared_twice() -> None:
    def pick(_self: object, state: int, n: int) -> Iterator[int]:
        yield from [n] * (state == 0)

    class Twice(Start):
        few = action(n=(1,))(pick)
        many = action(n=(2, 3, 4))(pick)

    assert taken(Twice) == {"few": 1, "many": 3}


class Left:
    """A mixin."""

    go = action(to(1))


class Right:
    """Another mixin, whose action has the same name."""

    go = action(to(2))


def test_an_overridden_action_may_be_kept_under_another_name() -> None:
    class Both(Left, Right, Start):
        go, other = Left.go, Right.go

    assert taken(Both) == {"go": 1, "other": 1}


def hidden_by_a_decorator() -> None:
    class Wrong(Start):
        go = opaque(action(to(1)))


def hidden_outside_the_class() -> None:
    type("Wrong", (Start,), {"go": opaque(action(to(1)))})


def defined_twice() -> None:
    class Wrong(Start):
        go = action(to(1))
        go = action(to(2))  # noqa: PIE794 - the mistake under test


def hidden_in_a_mixin() -> None:
    class Mixin:
        moves = tuple(action(to(n)) for n in (1, 2))

    type("Wrong", (Mixin, Start), {})


def in_two_mixins() -> None:
    type("Wrong", (Left, Right, Start), {})


@pytest.mark.parametrize(
    "define",
    [
        hidden_by_a_decorator,
        hidden_outside_the_class,
        defined_twice,
        hidden_in_a_mixin,
        in_two_mixins,
    ],
)
def test_an_action_that_would_be_lost_is_refused(define: Callable[[], None]) -> None:
    with pytest.raises(TypeError, match=r"declares? the action"):
        define()


@pytest.mark.parametrize("name", ["go", "new"])
def test_an_action_that_is_set_later_is_refused(name: str) -> None:
    system: Any = type("Late", (Left, Start), {})
    setattr(system, name, action(to(2)))

    with pytest.raises(ModelError, match=f"Late.{name} was set after"):
        taken(system)

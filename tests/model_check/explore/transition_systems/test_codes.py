"""The codes of states are exact: no two states share one, and each decodes to its state."""

from collections.abc import Callable
from dataclasses import InitVar, dataclass, field
from typing import Any, NamedTuple

import pytest
from frozendict import frozendict
from hypothesis import given
from hypothesis import strategies as st

from paxiom import ModelError
from paxiom.model_check.explore.transition_systems.codes import Codes, NewFactError
from support.models.random.shapes import Pair, Twin

VALUES = st.recursive(
    st.sampled_from([None, 0, 1, 300, "a", "b"]),
    lambda parts: st.one_of(
        st.lists(parts, max_size=3).map(tuple),
        st.frozensets(parts, max_size=3),
        st.dictionaries(parts, parts, max_size=3).map(frozendict),
        st.builds(Pair, parts, parts),
        st.builds(Twin, parts, parts),
    ),
    max_leaves=8,
)


def learn(codes: Codes, state: Any) -> bytes:
    codes.learn([state])
    return codes.canonical(codes.encode(state))


@given(st.lists(VALUES, min_size=5, max_size=30))
def test_a_code_keeps_its_meaning_while_more_facts_are_learned(states: list[Any]) -> None:
    codes = Codes(None, ())
    first = []
    for state in states:
        first.append(learn(codes, state))
        assert codes.decode(first[-1]) == state

    assert [codes.decode(code) for code in first] == states
    assert [codes.canonical(codes.encode(state)) for state in states] == first


@given(st.lists(VALUES, min_size=2, max_size=10))
def test_the_order_within_a_lesson_changes_no_code(states: list[Any]) -> None:
    forwards = Codes(None, ())
    backwards = Codes(None, ())
    forwards.learn(states)
    backwards.learn(states[::-1])

    assert forwards.digest == backwards.digest
    assert [*map(forwards.encode, states)] == [*map(backwards.encode, states)]


class Ask(NamedTuple):
    """It equals a Reply."""

    number: int


class Reply(NamedTuple):
    """It equals an Ask."""

    number: int


@pytest.mark.parametrize(("first", "second"), [(Ask(1), Reply(1)), (1, True), (1, 1.0)])
@pytest.mark.parametrize(
    "wrap",
    [
        Pair,
        lambda x: frozenset([x]),
        lambda x: frozendict(k=x),
        lambda x: frozendict({x: 0}),
        lambda x: ((x,),),
    ],
)
def test_equal_parts_of_two_classes_stay_apart(
    wrap: Callable[[Any], Any], first: Any, second: Any
) -> None:
    codes = Codes(None, ())
    codes.decode(learn(codes, wrap(first)))
    with pytest.raises(NewFactError):
        codes.encode(wrap(second))

    assert repr(codes.decode(learn(codes, wrap(second)))) == repr(wrap(second))


@dataclass(frozen=True)
class Annotated:
    """Its note is not compared."""

    note: str = field(compare=False)


@pytest.mark.parametrize(
    ("first", "second"),
    [(frozenset([(1,)]), frozenset([(True,)])), (0.0, -0.0), (Annotated("a"), Annotated("b"))],
)
def test_whole_values_that_are_merely_equal_are_rejected(first: Any, second: Any) -> None:
    codes = Codes(None, ())
    codes.decode(learn(codes, Pair(first)))

    with pytest.raises(ModelError, match="equals a different value"):
        codes.encode(Pair(second))


def test_values_without_an_order_give_a_digest_that_no_other_process_has() -> None:
    states = [object(), object()]
    ours = Codes(None, ())
    theirs = Codes(None, ())
    ours.learn(states)
    theirs.learn(states)

    assert ours.digest != theirs.digest


def test_a_constructor_that_changes_its_fields_is_not_called_again() -> None:
    @dataclass(frozen=True)
    class Next:
        number: int

        def __post_init__(self) -> None:
            object.__setattr__(self, "number", self.number + 1)

    codes = Codes(None, ())

    assert codes.decode(learn(codes, Next(1))).number == 2


def test_a_class_whose_constructor_needs_more_than_its_fields_is_kept_whole() -> None:
    @dataclass(frozen=True)
    class Seeded:
        number: int
        seed: InitVar[int]

    codes = Codes(None, ())

    assert codes.decode(learn(codes, Seeded(1, 2))).number == 1

"""The evaluator assumes nothing about the user's own methods and iterators."""

from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, IntEnum, StrEnum
from functools import cached_property
from itertools import product
from typing import Any

import pytest
from frozendict import frozendict

from paxiom import NodeId
from paxiom.model_check.explore.transition_systems.columns import laws
from support.helpers.lanes import Bench, defined
from support.models.random import own_methods as own
from support.models.random.program_parts import SCOPE, Checked, Mode, Node, Pair, random_states


@pytest.fixture(scope="module")
def bench() -> Bench:
    return Bench(random_states(40))


def function_of(body: str, **names: Any) -> Callable[[Any], Any]:
    """Return the function of ``s`` with some statements, of which the last is its result."""
    *statements, result = body.split("; ")
    lines = "a, b = s.count, s.pair.low", *statements, f"return {result}"
    return defined("def function(s):\n    " + "\n    ".join(lines), SCOPE | names)["function"]


def traits(value: Any) -> int:
    return laws.traits_of(value, traits)


@pytest.mark.parametrize(
    "value",
    [
        *(None, True, 1.5, b"a", NodeId("n1"), range(2), Node, Mode.IDLE),
        *(IntEnum("Level", "LOW").LOW, StrEnum("Name", "A").A, Enum("Plain", "A").A),
        *(Pair(1), Node(1), Checked(number=1), frozendict(a=(1, frozenset({2}))), [{1: 2}]),
    ],
    ids=lambda value: type(value).__name__,
)
def test_an_ordinary_value_has_no_trait(value: Any) -> None:
    assert traits(value) == 0


@pytest.mark.parametrize(
    ("part", "trait"),
    [
        (own.Near(1), laws.OWN_EQUALITY),
        (own.Caseless("a"), laws.OWN_EQUALITY),
        (own.Contrary(1), laws.OWN_EQUALITY),
        (own.NAN, laws.OWN_EQUALITY),
        (own.Serial(1), laws.OWN_ORDER),
        (own.Downward(1), laws.OWN_ORDER),
        (own.Hand.ROCK, laws.OWN_ORDER),
        (frozenset({1, 2}), laws.HOLDS_SET),
    ],
    ids=lambda value: type(value).__name__,
)
def test_a_value_has_the_traits_of_its_parts(part: Any, trait: int) -> None:
    holders = [
        *(part, (0, part), [part], own.Backwards((part,)), frozenset({part}), Pair(0, part)),
        *({part: 0}, frozendict(a=part), {0: part}.values(), own.Ranked((own.Ranked(part),))),
    ]
    assert [traits(holder) for holder in holders] == [trait] * len(holders)


# Each of these bodies is compared with plain calls in every lane, and so is what it has asked for.
FOLLOWED = [
    "sorted([Serial(a), Serial(b)])",
    "sorted([Ranked((Serial(a),)), Ranked((Serial(b),))])",
    "sorted([a, b], key=Hand)",
    "sorted([Downward(a), 1])",
    "QUOTA - s.members, QUOTA + s.log, QUOTA | s.table, QUOTA & s.members, QUOTA <= s.members",
    "s.log + QUOTA, s.log + Mirror(a, b)",
    "items = [a]; items += Mirror(a, b); items",
    "Tagged(1).tag, TAGGED.tag",
    "Contrary(a) != Contrary(b), Contrary(a) == Contrary(b)",
    "{0: AtMost(a)} == {0: AtMost(b)}",
    "(Unique(a), b) == (Unique(a), b)",
    "one = Unique(a); (one, b) == (one, b)",
    "(NAN, a) == (NAN, b), NAN in [a, NAN]",
    "bool(Lenient(a)), Lenient(a).xy",
    "f'<{Caseless(s.name)}>', type(f'{Caseless(s.name)}')",
    "list(Bag(s.log)), list(Backwards(s.log))",
    "next(handed_on(a)), next(handed_on(7))",
    "next(iter(Upwards(a))), next(iter(Upwards(7))), next(chain(Upwards(8)))",
    "next(unfollowed(Upwards(a)).method())",
    "next(map(MAPPED, range(a, 9)))",
    "frozenset({a + 1}).issubset(upwards(b - 2)), {a}.intersection(upwards(-1))",
    "''.join(str(x) for x in s.log), list(product(iter(s.log), iter(s.log)))",
]
LEFT_TO_PLAIN_CALLS = [
    "len({Near(a), Near(b)})",
    "{Near(a): 1}.get(Near(b))",
    "Ranked(AtMost(a)) == Ranked(AtMost(b + 3))",
    "(AtMost(a), 1) == (b, 1, 1)",
    "(AtMost(a), 1) in [(b, 1, 1)]",
    "s.log + s.node",
    "s.members <= [a]",
    "Node(a, peer=NAN) == Node(a, peer=NAN)",
    "Ranked(NAN) == Ranked(NAN)",
    "Ticket(a) == Ticket(a)",
    "Uncached(a).twice",
    "Node(a).mro",
    "list(Unmeasured(s.log))",
    "s.members.union(Shifted(s.log))",
    "s.members.intersection(Shifted(s.log))",
    "sum((0.1 * a, 1e16, 0.1, -1e16, QUOTA))",
    "next(hidden(a))",
    "next(partial(upwards, a)())",
    "next(Upwards(1).attribute)",
    "next(iter(Indexed(a)))",
    "next(islice(Upwards(1), 9))",
    "unused = iter(probe, 1); a",
    "sum(islice(upwards(a), 2))",
    "first, second = upwards(a); first",
]


@pytest.mark.parametrize("body", FOLLOWED)
def test_own_methods_get_the_objects_of_one_state(bench: Bench, body: str) -> None:
    assert bench.follows(function_of(body))


@pytest.mark.parametrize("body", LEFT_TO_PLAIN_CALLS)
def test_the_evaluator_gives_up_where_it_would_need_a_law(bench: Bench, body: str) -> None:
    assert not bench.follows(function_of(body))


def test_a_set_whose_members_have_their_own_equality_can_be_read() -> None:
    bench = Bench((number, frozenset({own.Near(3 * (number % 3))})) for number in range(9))
    assert bench.follows(lambda state: state[0] + sum(near.number for near in state[1]))
    assert not bench.follows(lambda state: own.Near(1) in state[1])


def test_each_state_has_its_own_cached_object(bench: Bench) -> None:
    class Meter:
        total = 0

        def add(self, amount: int) -> int:
            self.total += amount
            return self.total

    @dataclass(frozen=True)
    class Metered:
        @cached_property
        def meter(self) -> Meter:
            return Meter()

    assert not bench.follows(function_of("Metered().meter.add(a)", Metered=Metered))


OPERANDS = [
    *("s.log", "s.pair", "s.node", "[a]", "s.members", "{a}", "s.table", "{a: b}", "{a: b}.keys()"),
    *("a", "(1,)", "PRIMES", "PRICES", "STEPS", "Mirror(a, b)"),
]


@pytest.mark.thorough
@pytest.mark.parametrize("operator", ["+", "-", "|", "&", "<=", ">=", "==", "in", "+=", "-=", "|="])
def test_an_operator_accepts_only_the_operands_that_python_does(operator: str) -> None:
    bench = Bench(random_states(4))
    is_in_place = operator in ("+=", "-=", "|=")
    followed = 0
    for left, right in product(OPERANDS, repeat=2):
        if is_in_place and left != "STEPS":  # that would change a constant
            followed += bench.follows(function_of(f"x = {left}; x {operator} {right}; x"))
        elif not is_in_place:
            followed += bench.follows(function_of(f"{left} {operator} {right}"))
    assert followed > 5

"""What the evaluator must notice, or must not do, in a state that no sample has."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import combinations, count, product

import pytest
from frozendict import frozendict

from paxiom import Model, ModelError, TransitionSystem, Verdict, action, always, check
from paxiom.model_check.explore.transition_systems import batched
from support.helpers.lanes import Bench

pytestmark = pytest.mark.usefixtures("few_audits")

SIDE = 20
RARE = 11, 13
PAIR = frozenset({1, 8})
Cell = tuple[int, int, frozenset[int], int]
Function = Callable[[Cell], int]


@dataclass(frozen=True)
class Grid(TransitionSystem[Cell]):
    """Each cell stores a result. Only the rare one has a set with two members."""

    function: Function

    def initial(self) -> Iterator[Cell]:
        for row, column in product(range(SIDE), range(SIDE)):
            yield row, column, PAIR if (row, column) == RARE else frozenset({1}), 0

    @action
    def compute(self, cell: Cell) -> Iterator[Cell]:
        row, column, members, _ = cell
        yield row, column, members, self.function(cell)


@always
def natural(cell: Cell) -> bool:
    return cell[3] >= 0


def first(cell: Cell) -> int:
    return next(iter(cell[2]))


def first_of_a_tie(cell: Cell) -> int:
    return max(cell[2], key=lambda member: member % 7)


def last(cell: Cell) -> int:
    found = 0
    for member in cell[2]:
        found = member
    return found


@pytest.mark.parametrize("function", [first, first_of_a_tie, last])
def test_an_action_that_needs_the_order_of_a_set_is_rejected(function: Function) -> None:
    with pytest.raises(ModelError, match="order of a set"):
        check(Model(protocol=Grid(function), properties=(natural,)), workers=1)


@dataclass(frozen=True)
class Offer:
    """A member of a set, which has a set itself."""

    candidates: frozenset[int]

    def pick(self) -> int:
        for candidate in self.candidates:
            return candidate
        return 0


@pytest.mark.parametrize(
    "choose",
    [
        lambda offer: [candidate for candidate in offer.candidates][0],  # noqa: C416, RUF015
        lambda offer: next(iter(offer.candidates)),
        lambda offer: tuple(offer.candidates)[0],  # noqa: RUF015
        lambda offer: max(offer.candidates, key=bool),
        lambda offer: next(combinations(offer.candidates, 1))[0],
        lambda offer: offer.pick(),
    ],
    ids=["loop", "iter", "tuple", "max", "combinations", "method"],
)
def test_the_order_of_a_set_in_a_member_of_a_set_is_rejected(choose: Callable[..., int]) -> None:
    def function(cell: Cell) -> int:
        (offer,) = {Offer(cell[2])}
        return choose(offer)

    with pytest.raises(ModelError, match="order of a set"):
        check(Model(protocol=Grid(function), properties=(natural,)), workers=1)


@dataclass(frozen=True)
class Queues(Grid):
    """The members of each cell are the keys of a mapping."""

    def initial(self):
        for row, column, members, result in Grid.initial(self):
            yield row, column, frozendict({key: key for key in sorted(members)}), result


@pytest.mark.parametrize(
    "function",
    [
        lambda cell: next(iter(cell[2])),
        lambda cell: next(iter(cell[2].values())),
        lambda cell: [key for key, _ in cell[2].items()][-1],
        lambda cell: next(iter({**cell[2], 9: 9})),
        lambda cell: next(iter(frozendict({key: 0 for key in cell[2]}))),  # noqa: C420
        lambda cell: max(dict(cell[2]), key=bool),
    ],
    ids=["iter", "values", "items", "copy", "comprehension", "max"],
)
def test_an_action_that_needs_the_order_of_a_mapping_is_rejected(function):
    with pytest.raises(ModelError, match="order of a set or mapping"):
        check(Model(protocol=Queues(function), properties=(natural,)), workers=1)


def test_a_mapping_that_the_action_builds_keeps_its_order():
    def least(cell):
        return next(iter(dict.fromkeys(sorted(cell[2]), cell[0])))

    report = check(Model(protocol=Queues(least), properties=(natural,)), workers=1)

    assert report.verdict is Verdict.HOLDS
    assert "Sort it" not in report.text(verbose=True)


def sorts_in_place(members: frozenset[int]) -> int:
    ordered = [*members, 9]
    ordered.sort(reverse=True)
    return ordered[0]


def test_python_calls_a_function_of_a_real_set_once_it_could_not_be_followed() -> None:
    bench = Bench(range(5))
    outcomes = [bench.follows(lambda number: number + sorts_in_place(PAIR)) for _ in range(2)]
    assert outcomes == [False, True]


@always
def one_comes_first(cell: Cell) -> bool:
    return first(cell) == 1


@always
def eight_comes_first(cell: Cell) -> bool:
    return first(cell) == max(cell[2])


@pytest.mark.parametrize("prop", [one_comes_first, eight_comes_first], ids=["1", "8"])
def test_an_invariant_that_needs_the_order_of_a_set_is_rejected(prop: object) -> None:
    model = Model(protocol=Grid(lambda cell: max(cell[2])), properties=(prop,))
    with pytest.raises(ModelError, match="order of a set"):
        check(model, workers=1)


def roots(square: int) -> Iterator[int]:
    for number in count():
        if number**2 <= square < (number + 1) ** 2:
            yield number


def roots_as_expression(square: int) -> Iterator[int]:
    return (number for number in count() if number**2 <= square < (number + 1) ** 2)


def roots_by_a_call(square: int) -> Iterator[int]:
    return roots(square)


def doublings(size: int) -> Iterator[tuple[int, ...]]:
    row = (size,)
    while True:
        yield row
        row += row


@pytest.mark.parametrize(
    "function",
    [
        lambda cell: next(roots(cell[0])),
        lambda cell: next(roots_as_expression(cell[0])),
        lambda cell: next(roots_by_a_call(cell[0])),
        lambda cell: len(next(doublings(cell[0]))),
    ],
    ids=["a generator", "an expression", "a call", "growing items"],
)
def test_an_endless_generator_runs_only_as_far_as_in_python(function: Function) -> None:
    assert check(Model(protocol=Grid(function), properties=(natural,))).verdict is Verdict.HOLDS


TABLE = {number: number % 7 for number in range(5_000)}


def test_a_large_mutable_table_is_left_to_plain_calls(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(batched, "NOTED_CALLS", 1)
    report = check(Model(protocol=Grid(lambda cell: TABLE[cell[0]]), properties=(natural,)))
    assert "keep a large table in a frozendict" in dict(report.overview)["note"]

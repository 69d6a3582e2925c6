"""What traitors can do among the Byzantine generals, and the command ``paxiom learn generals``."""

import json
from collections.abc import Iterator
from itertools import product

import pytest

from paxiom.impl.byzantine.generals import Generals, Order, oral
from paxiom.impl.names import NodeId, node_ids
from paxiom.model_check.learn.generals import strategies
from paxiom.model_check.learn.generals.strategies import indistinguishable, winning_strategy
from support.command import Run, refused


def outcomes_one_by_one(
    rounds: int, names: Generals, order: Order, traitors: Generals
) -> Iterator[tuple[Order, ...]]:
    """Enumerate every strategy: any order in any message from a traitor to a loyal general."""
    places: list[tuple[Generals, NodeId]] = []

    def listen(chain: Generals, to: NodeId, said: Order) -> Order:
        if chain[-1] in traitors and to not in traitors:
            places.append((chain, to))
        return said

    oral(rounds, names[:1], names[1:], order, listen)
    for strategy in product(Order, repeat=len(places)):
        says = dict(zip(places, strategy, strict=True))
        obeyed = oral(
            rounds,
            names[:1],
            names[1:],
            order,
            lambda chain, to, said, says=says: says.get((chain, to), said),  # type: ignore[misc]
        )
        yield tuple(what for who, what in obeyed.items() if who not in traitors)


@pytest.mark.parametrize(
    ("count", "rounds", "traitors"),
    [
        (3, 1, [1]),
        (3, 1, [3]),
        (4, 0, [1]),
        (4, 1, [1]),
        (4, 1, [4]),
        (4, 2, [1, 4]),
        (5, 1, [4, 5]),
    ],
)
@pytest.mark.parametrize("order", Order)
def test_composed_outcomes_match_enumeration(
    count: int, rounds: int, traitors: list[int], order: Order
) -> None:
    names = node_ids(count)
    bad = tuple(names[number - 1] for number in traitors)
    together = strategies._oral_outcomes(rounds, names, order, bad)  # noqa: SLF001

    assert {each for each, _ in together} == set(outcomes_one_by_one(rounds, names, order, bad))


@pytest.mark.parametrize(
    ("count", "traitors", "rounds", "letters", "succeed"),
    [
        (3, 1, 1, False, True),
        (4, 1, 1, False, False),
        (4, 1, 0, False, True),
        (5, 2, 2, False, True),
        (6, 2, 2, False, True),
        (7, 2, 2, False, False),
        (7, 2, 1, False, True),
        (3, 1, 1, True, False),
        (4, 2, 2, True, False),
        (4, 2, 1, True, True),
        (5, 3, 3, True, False),
    ],
)
def test_traitors_succeed_only_where_the_paper_says(
    count: int,
    traitors: int,
    rounds: int,
    letters: bool,  # noqa: FBT001
    succeed: bool,  # noqa: FBT001
) -> None:
    """More than three times as many generals for oral messages, and as many rounds as traitors."""
    found = winning_strategy(count, traitors, rounds, signed_messages=letters)

    assert (found is not None) == succeed
    if found:
        assert len(found.traitors) == traitors
        assert found.messages
        assert set(found.obeyed.values()) - {found.order}


def test_one_of_three_generals_cannot_distinguish_two_executions() -> None:
    runs = indistinguishable()
    heard = [[each for each in run if each[1] == "n2"] for run in runs]

    assert heard[0] == heard[1]
    assert runs[0] != runs[1]


def test_the_command_shows_the_strategy_and_both_executions(paxiom: Run) -> None:
    ran = paxiom("learn", "generals")

    assert ran.code == 1
    assert "n3 tells n2 that n1 said retreat" in ran.out
    assert "Two executions that are indistinguishable to n2" in ran.out
    assert paxiom("learn", "generals", "--generals", "4").code == 0
    assert json.loads(paxiom("learn", "generals", "--signed", "--json").out)["strategy"] is None


@pytest.mark.parametrize("words", [("--traitors", "4"), ("--generals", "11"), ("--rounds", "-1")])
def test_impossible_numbers_are_rejected(paxiom: Run, words: tuple[str, str]) -> None:
    assert words[0] in refused(paxiom("learn", "generals", *words))

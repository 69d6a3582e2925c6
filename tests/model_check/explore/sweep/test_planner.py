"""The planner of a sweep, with made-up costs. No model is searched."""

from collections.abc import Callable
from itertools import product
from typing import Annotated

import pytest

from paxiom import Model, Vary
from paxiom.model_check.explore.sweep.planner import Planner
from paxiom.model_check.model.ranges import Point, Space
from paxiom.protocols import raft

Count = Annotated[int, Vary(range(4))]
ALL = set(product(range(4), range(4), range(2)))


def model(*, one: Count = 1, other: Count = 1, flag: Annotated[bool, Vary(False, True)]) -> Model:
    raise NotImplementedError


def order(
    seconds: Callable[[Point], float], is_active: Callable[[Point], bool] = lambda _: True
) -> list[Point]:
    """Return the configurations in the order in which they are searched."""
    planner, points = Planner(Space(model)), list[Point]()
    for _ in ALL:
        points.append(point := next(planner.searches()))
        planner.record_search(point, seconds(point), is_exhausted=True, is_active=is_active(point))
    return points


def test_every_configuration_is_searched_once_and_single_changes_come_first() -> None:
    points = order(lambda _: 0.1)

    assert sorted(points) == sorted(ALL)
    assert set(points[:4]) == {(0, 0, 0), (1, 0, 0), (0, 1, 0), (0, 0, 1)}


def test_every_configuration_is_proposed_even_if_none_can_be_searched() -> None:
    planner = Planner(Space(model))

    assert set(planner.searches()) == set(planner.walks()) == ALL


@pytest.mark.parametrize("dear", [0, 1])
def test_the_bound_that_proves_cheap_is_raised_first(dear: int) -> None:
    points = order(lambda point: 10.0 ** point[dear])

    assert next(point for point in points if 3 in point)[dear] == 0


@pytest.mark.parametrize("needed", [0, 1])
def test_a_configuration_in_which_the_overrides_differ_is_extended_first(needed: int) -> None:
    points = order(lambda _: 0.1, lambda point: point[needed] > 0)

    assert next(point for point in points if 2 in point)[needed] == 2


def test_an_incomplete_search_is_predicted_to_need_more_than_it_had() -> None:
    planner = Planner(Space(model))
    planner.record_search((0, 0, 0), 5.0, is_exhausted=False, is_active=True)

    assert 5 < planner.seconds((0, 0, 0)) < planner.seconds((3, 3, 0))


def test_five_nodes_come_before_the_expensive_configurations() -> None:
    space = Space(raft)
    planner, spent = Planner(space), 0.0
    while "--nodes 5" not in space.label(point := next(planner.searches())):
        ranks = (len(axis.smaller(at)) for axis, at in zip(space.axes, point, strict=True))
        spent += (seconds := 0.02 * 2 ** sum(ranks))
        planner.record_search(point, seconds, is_exhausted=True, is_active=True)

    assert spent < 20


@pytest.mark.parametrize("for_fair_runs", [False, True])
def test_only_fair_runs_prefer_the_default_of_two_integers(*, for_fair_runs: bool) -> None:
    def switched(every: Annotated[int, Vary(1, 2)] = 1) -> Model:
        raise NotImplementedError

    points = [*Planner(Space(switched)).walks(for_fair_runs=for_fair_runs)]

    assert (points.count((0,)) > points.count((1,))) == for_fair_runs

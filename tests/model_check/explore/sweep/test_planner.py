"""The planner of a sweep, with made-up costs. No model is searched."""

from itertools import product
from typing import Annotated

import pytest

from paxiom import Model, Vary
from paxiom.model_check.explore.sweep.planner import Planner
from paxiom.model_check.model.ranges import Space

Bound = Annotated[int, Vary(range(4))]
ALL = set(product(range(4), range(4), range(2)))


def model(*, cheap: Bound = 1, dear: Bound = 1, flag: Annotated[bool, Vary(False, True)]) -> Model:
    raise NotImplementedError


@pytest.fixture
def planner() -> Planner:
    return Planner(Space(model))


def test_every_configuration_is_eventually_proposed(planner: Planner) -> None:
    planner.searched((3, 3, 0), 1.0, is_exhausted=True)

    assert set(planner.searches(max_seconds=10)) == set(planner.walks(is_cached=False)) == ALL


def test_the_cost_model_learns_which_bound_is_expensive(planner: Planner) -> None:
    """Each step of one bound costs ten times as much; the other bound is free."""
    unseen = {(3, 1, 0): 10, (1, 3, 0): 1000}
    for point in sorted(ALL - unseen.keys()):
        planner.searched(point, 10.0 ** point[1], is_exhausted=True)

    for point, seconds in unseen.items():
        assert seconds / 2 < planner.seconds(point) < seconds * 2


def test_an_incomplete_search_is_predicted_to_need_more_than_it_had(planner: Planner) -> None:
    planner.searched((0, 0, 0), 5.0, is_exhausted=False)

    assert planner.seconds((0, 0, 0)) > 5


@pytest.mark.parametrize("flag", [0, 1])
def test_covered_interactions_are_not_proposed_first_again(planner: Planner, flag: int) -> None:
    for cheap, dear in product(range(4), repeat=2):
        planner.searched((cheap, dear, flag), 1.0, is_exhausted=True)

    assert next(planner.searches(max_seconds=10))[2] != flag
    assert next(planner.walks(is_cached=False))[2] != flag

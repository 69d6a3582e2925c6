"""An exception in the model is reported if and only if a behaviour leads there."""

from collections.abc import Hashable
from dataclasses import dataclass
from functools import partial
from typing import Any

import pytest

from paxiom import Bound, Network, NodeId, Protocol, Requests, Send, Step, Subject, Verdict, step
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.walks.simulate import simulate
from paxiom.model_check.model.model import Model
from support.helpers.explorers import Explore
from support.models.from_functions import N1, N2, default_explorers, invariant, model_of


@dataclass(frozen=True)
class Queue(Protocol[int, str]):
    """Counts requests and forwards them."""

    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def request(self, state: int, command: Hashable) -> Step[int]:
        return Step(state + 1, (Send(N2, "job"),))

    def receive(self, state: int, source: NodeId, message: str) -> None:
        return None


def below_two(*counts: int) -> bool:
    """Raises for a count of 2."""
    return 1 / (2 - counts[-1]) > 0


def queue(part: str, limit: str, jobs: int) -> Model:
    parts: dict[str, Any] = {
        "requests": Requests(
            nodes=(N1,), commands=("job",), per_node=jobs if limit == "budget" else 9
        ),
        "network": Network(capacity=jobs if limit == "capacity" else None, keeps_ignored=True),
    }
    if part == "property":
        return model_of(Queue(), step(Subject.NODE)(below_two), **parts)
    parts[part] = below_two if part == "observe" else (Bound("few jobs", below_two),)
    return model_of(Queue(), **parts)


def require_exception(explore: Explore, part: str, limit: str) -> None:
    model = queue(part, limit, jobs=2)
    if part == "property":
        violation = explore(model).violation
        assert violation
        assert violation.name == "below two (raised ZeroDivisionError)"
    else:
        with pytest.raises(ModelError, match="raised ZeroDivisionError"):
            explore(model)


CASES = pytest.mark.parametrize(
    ("part", "limit"),
    [
        ("observe", "budget"),
        ("observe", "capacity"),
        ("property", "budget"),
        ("property", "capacity"),
        ("bounds", "budget"),
    ],
)


@default_explorers
@CASES
def test_an_unreachable_exception_is_ignored(explore: Explore, part: str, limit: str) -> None:
    assert explore(queue(part, limit, jobs=1)).verdict is Verdict.HOLDS


@default_explorers
@CASES
def test_a_reachable_exception_is_reported(explore: Explore, part: str, limit: str) -> None:
    require_exception(explore, part, limit)


@default_explorers
def test_an_exception_in_observing_the_initial_state_is_reported(explore: Explore) -> None:
    anything = invariant(lambda _: True)

    with pytest.raises(ModelError, match="raised ZeroDivisionError"):
        explore(model_of(Queue(), anything, observe=lambda count: 1 / count))


@default_explorers
def test_an_action_property_without_a_truth_value_is_rejected(explore: Explore) -> None:
    forgets_to_return: Any = step(Subject.NODE)(lambda _before, _after: None)
    requests = Requests(nodes=(N1,), commands=("job",))

    with pytest.raises(ModelError, match="neither true nor false"):
        explore(model_of(Queue(), forgets_to_return, requests=requests))


@pytest.mark.thorough
@CASES
def test_random_walks_report_only_reachable_exceptions(part: str, limit: str) -> None:
    assert simulate(queue(part, limit, jobs=1), walks=4, depth=4).violation is None
    require_exception(partial(simulate, walks=4, depth=4), part, limit)

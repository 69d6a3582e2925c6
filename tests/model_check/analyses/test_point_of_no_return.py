"""The point of no return, checked on hand-made graphs and against brute force."""

from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import TypeVar

import pytest
from hypothesis import assume, event, given
from hypothesis import strategies as st

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Protocol, Step
from paxiom.model_check.analyses.point_of_no_return import PointOfNoReturn, find_point_of_no_return
from paxiom.model_check.explore.engine import explore as explore_natively
from paxiom.model_check.explore.reference import explore
from paxiom.model_check.explore.rerun import violation_at_end
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.model import Bound, Model
from paxiom.model_check.protocols import zoo
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.model_check.semantics.trace import Trace, replay
from paxiom.model_check.view.text.point_of_no_return import no_return_text
from paxiom.spec.property import Subject, always
from support.random.protocols import TableProtocol, random_models

pytestmark = pytest.mark.thorough

V = TypeVar("V")
BAD = 9
MAX_STATES = 500  # limit for the brute-force search


@dataclass(frozen=True)
class Walk(Protocol[int, str]):
    """A single node that walks a graph; each edge is a timer."""

    edges: frozenset[tuple[int, int]]
    nodes: tuple[NodeId, ...] = node_ids(1)

    def start(self, node: NodeId) -> Step[int]:
        """Begin at 0."""
        return Step(0)

    def receive(self, state: int, source: NodeId, message: str) -> None:
        """There are no messages."""

    def timers(self, state: int) -> Iterable[int]:
        """Offer every neighbour."""
        return sorted(after for before, after in self.edges if before == state)

    def fire(self, state: int, timer: Hashable) -> Step[int]:
        """Move to the neighbour."""
        assert isinstance(timer, int)
        return Step(timer)


@always(Subject.NODE)
def not_there(state: int) -> bool:
    """The walk never comes to 9."""
    return state != BAD


def walking(edges: Iterable[tuple[int, int]], bounds: tuple[Bound, ...] = ()) -> Model:
    return Model(
        name="walk",
        protocol=Walk(frozenset(edges)),
        properties=(not_there,),
        observe=lambda state: state,
        bounds=bounds,
    )


def along(model: Model, path: list[int]) -> Violation:
    """Walk along a path to the violation."""
    goals = [lambda _, step, to=to: step.outcome.local.state == to for to in path[1:]]
    return Violation(
        not_there.name, not_there.description, replay(model, next(initial_states(model)), goals)
    )


@pytest.mark.parametrize(
    ("edges", "path", "step"),
    [
        ("01 12 29", [0, 1, 2, 9], 0),  # there is no escape
        ("01 12 29 13", [0, 1, 2, 9], 2),  # escape to 3, but only from 1
        ("01 12 29 23", [0, 1, 2, 9], 3),
        ("01 12 29 21 10", [0, 1, 2, 9], 0),  # a cycle that can reach 9 is no escape
        ("01 12 29 24 42", [0, 1, 2, 9], 0),
        ("01 12 29 24 45 54", [0, 1, 2, 9], 3),  # a cycle that cannot reach 9 is an escape
        ("01 12 29 13 31", [0, 1, 2, 9], 0),  # out by 3 and back again
        ("01 12 29 93 03", [0, 1, 2, 9], 1),  # what comes after 9 does not count
    ],
)
def test_hand_made_graphs(edges: str, path: list[int], step: int) -> None:
    model = walking((int(edge[0]), int(edge[1])) for edge in edges.split())

    found = find_point_of_no_return(model, along(model, path))
    assert (found.step, found.doomed) == (step, step)
    assert found.states <= len({*edges.replace(" ", "")})


def test_a_pruned_step_is_not_an_escape() -> None:
    edges = [(0, 1), (1, 2), (2, 9), (1, 30)]
    free, tight = walking(edges), walking(edges, (Bound("small", lambda state: state <= BAD),))

    assert find_point_of_no_return(free, along(free, [0, 1, 2, 9])).step == 2
    assert find_point_of_no_return(tight, along(tight, [0, 1, 2, 9])).step == 0


@given(st.frozensets(st.tuples(st.integers(0, 7), st.integers(0, 9)), min_size=6, max_size=24))
def test_random_graphs_match_the_definition(
    edges: frozenset[tuple[int, int]],
) -> None:
    model = walking(edges)
    violation = explore(model).violation
    assume(violation is not None)
    assert violation is not None

    path = [0, *(step.outcome.local.state for step in violation.trace.steps)]
    doomed = [at for at, vertex in enumerate(path) if is_doomed(graph(edges), vertex)]
    assert find_point_of_no_return(model, violation).step == doomed[0]
    assert doomed == list(range(doomed[0], len(path)))


def graph(edges: Iterable[tuple[int, int]]) -> dict[int, set[int]]:
    """Convert edges to adjacency lists; the violating state is terminal."""
    found: dict[int, set[int]] = {BAD: set()}
    for before, after in edges:
        found.setdefault(after, set())
        found.setdefault(before, set()).update({after} if before != BAD else set())
    return found


def is_doomed(after: Mapping[V, set[V]], vertex: V) -> bool:
    """Whether 9 is reachable from every reachable state: the literal definition."""
    return all(BAD in reached(after, each) for each in reached(after, vertex))


def reached(after: Mapping[V, set[V]], vertex: V) -> set[V]:
    found, new = {vertex}, {vertex}
    while new:
        new = set[V]().union(*(after.get(each, set()) for each in new)) - found
        found |= new
    return found


@pytest.mark.thorough
@given(random_models(small=False), st.integers(1, 3))
def test_random_protocols_match_the_definition(model: Model, steps: int) -> None:
    """Restricted to protocols that have a violation and a small state space."""
    assert isinstance(model.protocol, TableProtocol)
    model = replace(model, protocol=replace(model.protocol, steps=steps))
    violation = explore(model, max_states=MAX_STATES).violation
    if violation is None or not violation.trace.steps:
        return
    edges = everything(model, violation)
    if edges is None:
        return
    event("compared")
    run = [violation.trace.initial, *(step.target for step in violation.trace.steps[:-1])]
    doomed = [at for at, state in enumerate(run) if is_doomed(edges, state)]
    assert find_point_of_no_return(model, violation).step == min(doomed, default=len(run))


def everything(model: Model, violation: Violation) -> dict[Hashable, set[Hashable]] | None:
    """Return the state graph, with 9 for every violation; None if it is too large."""
    found: dict[Hashable, set[Hashable]] = {BAD: set()}
    new = [violation.trace.initial]
    while new:
        state = new.pop()
        found[state] = set()
        for step in successors(model, state):
            if step.pruned_by is None:
                fell = violation_at_end(model, state, Trace(state, (step,)), violation.name)
                found[state].add(BAD if fell else step.target)
                if not fell and step.target and step.target not in found:
                    found[step.target] = set()
                    new.append(step.target)
        if len(found) > MAX_STATES:
            return None
    return found


@pytest.mark.parametrize("limit", range(1, 9))
def test_an_undetermined_point_is_not_guessed(limit: int) -> None:
    """If the state limit is reached, only what is certain is reported."""
    model = walking([(0, 1), (1, 2), (2, 3), (3, 9), (3, 4), (4, 5), (5, 3), (0, 6)])
    found = find_point_of_no_return(model, along(model, [0, 1, 2, 3, 9]), limit)

    assert found.states <= limit
    assert found.doomed >= 1
    assert found.step in (None, 1)
    assert (found.step is None) == (limit < 7)
    if found.step is None:
        assert f"step {found.doomed} at the latest" in no_return_text(found, 4)


def test_it_is_described_in_a_sentence() -> None:
    assert no_return_text(PointOfNoReturn(2, 2, 30), 4) == (
        "Point of no return: step 2. From there every reachable state can still lead to the "
        "violation (30 states visited)."
    )
    assert "the initial state. From there" in no_return_text(PointOfNoReturn(0, 0, 1), 4)
    assert "the last step (1 state visited)" in no_return_text(PointOfNoReturn(4, 4, 1), 4)


@pytest.mark.thorough
def test_of_p03_it_is_before_the_second_vote() -> None:
    """It is even before the first one."""
    model = zoo.bug("P03").mutant_model()
    violation = explore_natively(model).violation
    assert violation is not None

    found = find_point_of_no_return(model, violation)
    assert found.step is not None
    assert 1 < found.step < 11

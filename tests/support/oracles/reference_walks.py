"""Random walks over global states in plain Python, as a reference for the simulator."""

from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from math import sqrt

import numpy as np

from paxiom.model_check.explore.engine.kernel import walkers as kernel
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.explore.walks.walkers import (
    WalkBatch,
    WalkCoverage,
    WalkTables,
    global_state_of,
)
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.semantics.evaluation import satisfied, violated_by_step
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.model_check.semantics.states import GlobalState, Transition


def walked(
    model: Model, *, walks: int, depth: int, fault_one_in: int = 1
) -> list[list[GlobalState]]:
    """Return the states that random walks visit, in order."""
    shared = WalkTables(model, fault_one_in)
    keys = np.arange(1, walks + 1, dtype=np.uint64) << np.uint64(40)
    batch = WalkBatch(shared, WalkCoverage(model, 2), keys, 0)
    paths: list[list[GlobalState]] = [[] for _ in range(walks)]
    with ThreadPoolExecutor(2) as pool:
        for limit in range(depth + 1):
            batch.limit = limit
            batch.walkers.status[batch.walkers.status == kernel.ENDED] = kernel.WALKING
            while not batch.is_over:
                batch.superstep(pool, 2)
            for number, path in enumerate(paths):
                if batch.walkers.length[number] == limit:
                    path.append(global_state_of(shared, batch.walkers, number))
    return paths


def possible(model: Model, state: GlobalState) -> list[Transition]:
    """Return the enabled steps that no bound prunes."""
    return [step for step in successors(model, state) if not step.pruned_by]


def probabilities(model: Model, depth: int) -> dict[GlobalState, float]:
    """Return each state's probability after ``depth`` uniform steps, or at an earlier end."""
    starts = Counter(initial_states(model))
    now = {state: count / starts.total() for state, count in starts.items()}
    for _ in range(depth):
        following: dict[GlobalState, float] = {}
        for state, chance in now.items():
            global_states = [step.target for step in possible(model, state)] or [state]
            for after in global_states:
                assert after is not None, "no handler raises"
                following[after] = following.get(after, 0.0) + chance / len(global_states)
        now = following
    return now


def assert_uniform(model: Model, depth: int) -> None:
    """Compare 5,000 walks with the expected distribution.

    A frequency is off by five standard deviations once in two million times; the walks are the
    same each time.
    """
    walks = 5_000
    ends = Counter(path[-1] for path in walked(model, walks=walks, depth=depth))
    expected = probabilities(model, depth)

    assert set(ends) <= set(expected)
    for state, chance in expected.items():
        deviation = sqrt(walks * chance * (1 - chance))
        assert abs(ends[state] - walks * chance) <= 5 * deviation + 1e-6


def is_counterexample(model: Model, violation: Violation) -> bool:
    """Whether the trace is valid for ``model`` and ends in a violation of the property."""
    state, steps = violation.trace.initial, violation.trace.steps
    if state not in initial_states(model):
        return False
    before = state
    for step in steps:
        if step not in possible(model, state):
            return False
        before, state = state, step.target or state
    if violation.name == RAISED:
        return steps[-1].outcome.error is not None
    prop = next(each for each in model.properties if each.name == violation.name)
    if steps and prop in violated_by_step(model, before, steps[-1]):
        return True
    return not satisfied(model, state, prop)

"""Compare the covering search with the reference explorer."""

from dataclasses import replace

import pytest

from paxiom.model_check.explore.check import check
from paxiom.model_check.explore.engine import handover
from paxiom.model_check.explore.engine.covering.search import Combination, Covering, cover
from paxiom.model_check.explore.result import RAISED, Result, Violation, verdict_of
from paxiom.model_check.explore.symmetry import Symmetry
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics import global_state
from paxiom.model_check.semantics.global_state import observation
from paxiom.spec.property import Kind
from support.random.covering import Explored


def check_covering_first(model: Model, *, deadlock: bool = False) -> Result:
    """Check a model without any budget for the breadth-first search."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(handover, "COVERING_BUDGET", 0)
        patch.setattr(handover, "SHORTEST_BUDGET", 0)
        return check(model, workers=1, deadlock=deadlock)


def assert_replays(model: Model, violation: Violation) -> None:
    """Each step of the trace is a step of the reference semantics, and the last one violates."""
    before = state = violation.trace.initial
    assert state in global_state.initial_states(model)
    violated = []
    for step in violation.trace.steps:
        assert step in global_state.successors(model, state)
        assert not step.pruned_by
        before, state = state, step.target or state
        violated = [prop.name for prop in global_state.violated_by_step(model, before, step)]
        violated += [RAISED] if step.outcome.error else []
    violated += [prop.name for prop in global_state.violated_by_state(model, state)]
    assert violation.name in violated


def assert_same_verdict(full: Explored) -> Result:
    """The verdict is the reference's, with the same examples or with a trace that replays."""
    model = full.model
    result = check_covering_first(replace(model))  # a copy has caches of its own
    if full.violated:
        assert result.violation
        assert result.violation.name in full.violated
        assert_replays(model, result.violation)
        return result
    examples = {
        prop.name: any(global_state.satisfied(model, state, prop) for state in full.states)
        for prop in model.properties
        if prop.kind is Kind.REACHABLE
    }
    assert (result.verdict, result.examples) == (verdict_of(None, None, examples), examples)
    return result


def assert_same_combinations(full: Explored) -> Covering:
    """The covering search finds the reference's combinations of observations and histories."""
    model, found = replace(full.model, properties=()), set[Combination]()
    covering = cover(model, Symmetry.of(model) if model.symmetry else None, combinations=found)

    assert (covering.path, covering.gave_up) == (None, None)
    assert found == {
        (tuple(observation(model, local) for local in state.locals), state.history)
        for state in full.states
    }
    return covering

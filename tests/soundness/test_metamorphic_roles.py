"""Roles and confined faults against their encodings without them, on random models."""

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from paxiom import Model
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.semantics.global_state import initial_states, successors
from support.helpers.sample_sizes import fewer_examples
from support.models.random.protocols import random_models
from support.models.random.roles import divided
from support.oracles.compare_explorers import summary

pytestmark = pytest.mark.thorough


@st.composite
def plain_models(draw: st.DrawFn) -> Model:
    """Draw a model of several nodes, each of which takes one step that changes something."""
    model: Any = draw(random_models(symmetric=draw(st.booleans()), small=False))
    assume(len(model.nodes) > 1)
    small: Model = replace(model, protocol=replace(model.protocol, steps=1))
    return small


@fewer_examples
@given(plain_models())
def test_roles_give_the_same_result_as_dispatch_by_hand(model: Model) -> None:
    by_hand, by_role = (
        summary(replace(reference.explore(each, Options(max_states=200)), warnings=()))
        for each in (model, divided(model, 1))
    )

    assert by_role == by_hand


@fewer_examples
@given(plain_models(), st.sampled_from(["crashes", "crash_stops", "disk_losses"]))
def test_confining_faults_removes_exactly_the_faults_of_other_nodes(
    model: Model, kind: str
) -> None:
    anywhere = replace(model, properties=(), faults=replace(model.faults, **{kind: 1}))
    confined = replace(anywhere, faults=replace(anywhere.faults, nodes=model.nodes[:1]))
    result = reference.explore(confined, Options(max_states=300))
    assume(result)
    seen = set(initial_states(anywhere))
    for state in (queue := [*seen]):
        for step in successors(anywhere, state):
            is_allowed = not step.outcome.fault or step.node == model.nodes[0]
            if is_allowed and step.target and step.target not in seen:
                seen.add(step.target)
                queue.append(step.target)

    assert result.states == len(seen)

"""Roles and confined faults against their encodings without them, on random models."""

from dataclasses import replace

import pytest
from hypothesis import assume, given, settings
from hypothesis import strategies as st

from paxiom import Model
from paxiom.model_check.explore import reference
from paxiom.model_check.semantics.global_state import initial_states, successors
from support.agreement import summary
from support.random.protocols import random_models
from support.random.roles import divided

pytestmark = pytest.mark.thorough

fewer_examples = settings(max_examples=max(settings().max_examples // 3, 20))
plain_models = random_models(max_states=150).filter(
    lambda model: len(model.nodes) > 1 and not model.roles
)


@fewer_examples
@given(plain_models)
def test_roles_give_the_same_result_as_dispatch_by_hand(model: Model) -> None:
    by_hand, by_role = (
        summary(replace(reference.explore(each), warnings=()))
        for each in (model, divided(model, 1))
    )

    assert by_role == by_hand


@fewer_examples
@given(plain_models, st.sampled_from(["crashes", "crash_stops", "disk_losses"]))
def test_confining_faults_removes_exactly_the_faults_of_other_nodes(
    model: Model, kind: str
) -> None:
    anywhere = replace(model, properties=(), faults=replace(model.faults, **{kind: 1}))  # type: ignore[arg-type]
    confined = replace(anywhere, faults=replace(anywhere.faults, nodes=model.nodes[:1]))
    result = reference.explore(confined, max_states=500)
    assume(result)
    seen = set(initial_states(anywhere))
    for state in (queue := [*seen]):
        for step in successors(anywhere, state):
            is_allowed = not step.outcome.fault or step.node == model.nodes[0]
            if is_allowed and step.target and step.target not in seen:
                seen.add(step.target)
                queue.append(step.target)

    assert result.states == len(seen)

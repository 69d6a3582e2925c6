"""The engine against the oracle, on random protocols in random environments."""

from unittest.mock import patch

import pytest
from hypothesis import assume, given

from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.engine.tables import images
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.model.model import Model
from support.helpers.sample_sizes import full_sample
from support.models.random.protocols import random_models
from support.oracles.brute_force_symmetry import canonical_orbit_count, reachable_states
from support.oracles.compare_explorers import exhausted, summary

MAX_STATES = 2_000


@pytest.mark.thorough
@full_sample
@given(random_models())
def test_engine_and_reference_agree(model: Model) -> None:
    """States, transitions, depth, actions, pruned steps, examples, verdict, property, length."""
    oracle = reference.explore(model, Options(max_states=MAX_STATES))
    assume(exhausted(oracle))

    assert summary(explore(model, Options(symmetry=False, reduce=False))) == summary(oracle)


@pytest.mark.thorough
@full_sample
@given(random_models(symmetric=True, max_states=300))
def test_symmetry_visits_one_state_of_each_orbit(model: Model) -> None:
    """The count is that of the orbits, found by brute force; the verdict does not change.

    Both canonicalizations are tested: trying every permutation, and colour refinement.
    """
    oracle = reference.explore(model, Options(max_states=MAX_STATES))
    assume(exhausted(oracle))
    result = explore(model, Options(reduce=False))
    with patch.object(images, "SMALL_GROUP_THRESHOLD", 0):
        by_colours = explore(model, Options(reduce=False))

    assert summary(by_colours) == summary(result)
    assert result.verdict is oracle.verdict
    assert result.depth == oracle.depth
    assert result.examples == oracle.examples
    if oracle.violation:
        assert result.violation is not None
        assert len(result.violation.trace) == len(oracle.violation.trace)
    else:
        assert result.states == canonical_orbit_count(model, reachable_states(model))

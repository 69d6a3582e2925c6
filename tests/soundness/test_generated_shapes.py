"""The random models that the gate checks have two unlike items in each of their lists.

A fault that ignores the second timer budget, or confuses two invariants, shows only in a model that
has two of them. It is not enough that a generator could draw such a model: the gate takes only a
few of its seeds. Each test here therefore asks another test which seeds or examples it has in the
gate, and looks for the *shapes*, such as "two bounds", among exactly those models.
"""

from collections.abc import Callable, Iterable
from functools import wraps
from itertools import combinations, product
from random import Random
from typing import Any

import pytest
from soundness import (
    test_atomic_start,
    test_gst_oracle,
    test_metamorphic_safety,
    test_suites_against_rows,
    test_timer_oracle,
)

from model_check import test_run_random
from model_check.explore.engine import test_engine_random, test_liveness
from model_check.explore.engine.covering import test_random as test_covering
from model_check.explore.transition_systems import test_against_other_explorers, test_orbits
from paxiom import Model, Property
from paxiom.spec.property import Kind
from support.models.random.covering import explored_model
from support.models.random.meetings import meetings
from support.models.random.systems import random_system
from support.models.random_suites import random_case
from support.oracles import timer_simulator

LIMITS = {"timer budgets", "workloads", "bounds"}


def seeds_in_gate(test: Any) -> range:
    """Return the seeds of the first case of a test with ``seeds_by_tier``, which the gate runs."""
    (cases,) = (mark.args[1] for mark in test.pytestmark if mark.name == "parametrize")
    seeds: range = cases[0].values[0]
    return seeds


def examples_in_gate(test: Any) -> list[Model]:
    """Return the models that Hypothesis gives to a test, without running the body of that test."""
    models = []

    @wraps(test.hypothesis.inner_test)  # Hypothesis derives its seed from the wrapped source
    def collect(model: Model) -> None:
        models.append(model)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(test.hypothesis, "inner_test", collect)
        test()
    return models


def has_unlike(items: Iterable[Any], aspect: Callable[[Any], object]) -> bool:
    """Whether two of the items differ in an aspect."""
    return len(set(map(aspect, items))) > 1


def could_be_confused(one: Property, other: Property) -> bool:
    """Whether two properties have the same form, but another predicate."""
    has_same_form = (one.kind, one.subject, one.role) == (other.kind, other.subject, other.role)
    return has_same_form and one.predicate is not other.predicate


def shapes_of(models: Iterable[Model]) -> set[str]:
    """Return the names of the lists in which some model has two unlike items."""
    shapes: set[str] = set()
    for model in models:
        temporal = [prop for prop in model.all_properties if prop.kind.is_temporal]
        found = {
            "timer budgets": has_unlike(model.timer_budgets, model.timer_budgets.get),
            "workloads": has_unlike(model.workloads, lambda workload: workload.per_node),
            "bounds": has_unlike(model.bounds, lambda bound: bound.within),
            "symmetric sets": has_unlike(model.symmetry_sets, lambda labels: labels[0][0]),
            "roles": has_unlike(map(model.select, model.roles), len),
            "kinds of fault": len(model.faults.limits) > 1,
            "kinds of temporal property": has_unlike(temporal, lambda prop: prop.kind),
        }
        shapes.update(name for name, is_present in found.items() if is_present)
        for one, other in combinations(model.all_properties, 2):
            if could_be_confused(one, other):
                shapes.add("temporal properties" if one.kind.is_temporal else one.kind.value)
    return shapes


# --- protocols ---------------------------------------------------------------------------------


@pytest.mark.thorough
def test_the_explorers_are_compared_on_two_of_each_limit_and_safety_property() -> None:
    plain = examples_in_gate(test_engine_random.test_engine_and_reference_agree)
    symmetric = examples_in_gate(test_engine_random.test_symmetry_visits_one_state_of_each_orbit)
    safety = {Kind.ALWAYS.value, Kind.STEP.value, Kind.REACHABLE.value}

    assert shapes_of(plain + symmetric) >= {*LIMITS, *safety, "roles", "symmetric sets"}


@pytest.mark.thorough
def test_the_explorers_are_compared_on_two_temporal_properties() -> None:
    models = examples_in_gate(test_liveness.test_engine_and_reference_agree)

    assert shapes_of(models) >= {"temporal properties", "kinds of temporal property"}


def test_the_limits_are_counted_by_hand_in_models_with_two_of_each() -> None:
    test = (
        test_metamorphic_safety.test_each_budget_workload_and_bound_removes_exactly_what_exceeds_it
    )
    models = test_metamorphic_safety.limited_models(seeds_in_gate(test))

    assert shapes_of(models) >= LIMITS


@pytest.mark.thorough
def test_the_covering_search_meets_two_of_each_limit_and_two_invariants() -> None:
    """That test goes on beyond these seeds, to make up for models in which a handler raises."""
    models = [explored_model(seed).model for seed in test_covering.TWO_DOZEN_SEEDS]

    assert shapes_of(models) >= {*LIMITS, Kind.ALWAYS.value, "symmetric sets"}


def test_the_descriptions_have_two_of_everything() -> None:
    test = test_run_random.test_a_run_reaches_exactly_the_states_of_the_reference_explorer
    models = test_run_random.models(seeds_in_gate(test))

    assert shapes_of(models) >= {
        *LIMITS,
        *("roles", "symmetric sets", "temporal properties", "kinds of temporal property"),
        *(Kind.ALWAYS.value, Kind.REACHABLE.value),
    }


def test_a_start_is_examined_with_two_kinds_of_fault() -> None:
    models = [test_atomic_start.random_model(Random(seed)) for seed in test_atomic_start.SEEDS]  # noqa: S311

    assert "kinds of fault" in shapes_of(models)


# --- after GST ---------------------------------------------------------------------------------


@pytest.mark.thorough
def test_the_oracle_for_gst_meets_two_kinds_of_property_on_each_side() -> None:
    seeds = seeds_in_gate(test_gst_oracle.test_a_safety_property_is_checked_after_gst_or_named)
    models = [test_gst_oracle.draw_check(Random(seed))[0] for seed in seeds]  # noqa: S311
    later = [model.after_gst for model in models if model.after_gst]

    assert "roles" in shapes_of(models)
    for phases in (models, later):
        assert any(has_unlike(phase.properties, lambda prop: prop.kind) for phase in phases)


def test_the_oracle_for_timers_meets_a_node_with_two_unlike_election_timers() -> None:
    reactions = []
    for seed in seeds_in_gate(test_timer_oracle.test_every_livelock_of_real_timers_is_found):
        table = timer_simulator.random_table(seed)
        for node, state in product(timer_simulator.NODES, timer_simulator.STATES):
            timers = table.election_timers(node, state)
            reactions.append({table.handle(node, state, timer) for timer in timers})

    assert max(map(len, reactions)) == 2


# --- transition systems and suites -------------------------------------------------------------


@pytest.mark.parametrize("kind", Kind)
def test_the_systems_of_tables_have_two_bounds_and_two_properties(kind: Kind) -> None:
    models = [random_system(seed, kind) for seed in test_against_other_explorers.RANDOM_SEEDS]
    properties = "temporal properties" if kind.is_temporal else kind.value

    assert shapes_of(models) >= {"bounds", properties}


def test_the_symmetric_systems_have_two_bounds_sets_and_properties() -> None:
    models = [meetings(seed) for seed in test_orbits.RANDOM_SEEDS]

    assert shapes_of(models) >= {"bounds", "symmetric sets", Kind.ALWAYS.value}


def test_the_suites_have_two_bounds_assumptions_flaws_and_rows_with_draws() -> None:
    test = test_suites_against_rows.test_no_suite_or_sweep_reports_less_than_its_rows
    cases = [random_case(seed) for seed in seeds_in_gate(test)]

    assert any({"bound", "second bound"} <= set(case.limits) for case in cases)
    assert any({"assumption", "second assumption"} <= set(case.limits) for case in cases)
    assert any(has_unlike(case.flaws, case.flaws.get) for case in cases)
    assert any(len({row.text for row in case.cheap if row.draws}) > 1 for case in cases)

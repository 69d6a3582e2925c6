"""A refinement answers every question about a random spec as the plain oracle does.

A ``Refinement`` remembers states, truth values, and the actions that explained earlier steps. So
each test puts all its questions to one mapping, and then again when the caches are full. The oracle
remembers no answer, so it stands for a mapping that has never been asked.
"""

from collections.abc import Collection, Iterator
from itertools import combinations, product
from random import Random

import pytest

from paxiom.spec.property import Kind
from support.helpers.sample_sizes import seeds_by_tier
from support.models.random.specs import SAFETY, RandomSpec
from support.models.random_mappings import facts_of, mapping_like
from support.oracles.plain_refinement import Atoms, PlainRefinement

MAX_STATES = 32  # of an instance, since every pair of them is a question
# The gate runs this many seeds of each kind of spec.
ORDINARY_SEEDS = 12
STEPWISE_SEEDS = 36


def oracles(seeds: range, *, steps: int, stepwise: bool) -> Iterator[PlainRefinement]:
    """Yield an oracle for the largest small instance of each spec, if it has an initial state."""
    for seed in seeds:
        spec = RandomSpec(seed, epr=False, stepwise=stepwise)
        random = Random(seed)  # noqa: S311 - seeded on purpose
        non_monotonic = random.sample(list(spec.system.state), seed % 4)
        scopes = [scope for scope in spec.scopes() if len(spec.states(scope)) <= MAX_STATES]
        if spec.initial_states(scopes[-1]):
            yield PlainRefinement(spec, scopes[-1], steps=steps, non_monotonic=non_monotonic)


def assert_same_steps(oracle: PlainRefinement) -> None:
    """Ask two mappings about each pair of states, in opposite orders and then once more."""
    name = oracle.spec.system.name
    facts = {state: facts_of(oracle, state) for state in oracle.states}
    pairs = list(product(oracle.states, repeat=2))
    expected = {pair: oracle.allows(*pair) for pair in pairs}
    Random(name).shuffle(pairs)  # noqa: S311 - seeded on purpose
    for questions in (pairs + pairs, pairs[::-1]):
        properties = mapping_like(oracle).properties([])
        (allows,) = (prop for prop in properties if prop.kind is Kind.STEP)
        for before, after in questions:
            assert allows(facts[before], facts[after]) == expected[before, after], name


@seeds_by_tier(thorough=ORDINARY_SEEDS, slow=100)
@pytest.mark.parametrize("steps", [1, 2, 3])
def test_a_step_is_allowed_exactly_if_actions_of_any_kind_explain_it(
    seeds: range, steps: int
) -> None:
    for oracle in oracles(seeds, steps=steps, stepwise=False):
        assert_same_steps(oracle)


@seeds_by_tier(thorough=STEPWISE_SEEDS, slow=200)
@pytest.mark.parametrize("steps", [1, 2, 3])
def test_a_step_is_allowed_exactly_if_small_guarded_actions_explain_it(
    seeds: range, steps: int
) -> None:
    for oracle in oracles(seeds, steps=steps, stepwise=True):
        assert_same_steps(oracle)


def has_conflicting_actions(oracle: PlainRefinement) -> bool:
    """Whether two enabled actions exclude each other, although elsewhere their changes combine.

    A mapping that remembers how it explained the combined change must then check the guards anew.
    """
    answers: dict[Atoms, set[bool]] = {}
    for state in oracle.states:
        changes = [state ^ after for after in oracle.successors(state)]
        for one, other in combinations(changes, 2):
            target = state ^ one ^ other
            if target in oracle.states:
                answers.setdefault(one ^ other, set()).add(oracle.allows(state, target))
    return {False, True} in answers.values()


@pytest.mark.thorough
def test_several_specs_of_the_gate_have_actions_that_conflict_in_only_some_states() -> None:
    drawn = oracles(range(STEPWISE_SEEDS), steps=2, stepwise=True)

    assert sum(map(has_conflicting_actions, drawn)) >= 3


@pytest.mark.thorough
def test_each_further_action_and_each_exemption_matters_to_some_spec_of_the_gate() -> None:
    def allowed(oracle: PlainRefinement, steps: int, non_monotonic: Collection[str]) -> list[bool]:
        varied = PlainRefinement(
            oracle.spec, oracle.scope, steps=steps, non_monotonic=non_monotonic
        )
        return [varied.allows(*pair) for pair in product(oracle.states, repeat=2)]

    drawn = list(oracles(range(STEPWISE_SEEDS), steps=3, stepwise=True))
    drawn += oracles(range(ORDINARY_SEEDS), steps=3, stepwise=False)

    assert any(allowed(oracle, 1, ()) != allowed(oracle, 2, ()) for oracle in drawn)
    assert any(allowed(oracle, 2, ()) != allowed(oracle, 3, ()) for oracle in drawn)
    assert any(
        allowed(oracle, 3, ()) != allowed(oracle, 3, oracle.non_monotonic) for oracle in drawn
    )


@seeds_by_tier(thorough=12, slow=100)
@pytest.mark.parametrize("steps", [1, 2, 3])
@pytest.mark.parametrize("stepwise", [False, True])
def test_the_nodes_may_start_at_most_one_step_after_an_initial_state(
    seeds: range, steps: int, *, stepwise: bool
) -> None:
    answers = set()
    for oracle in oracles(seeds, steps=steps, stepwise=stepwise):
        mapping = mapping_like(oracle)
        for state in oracle.states:
            answer = mapping.is_initial(facts_of(oracle, state))
            assert answer == oracle.is_initial(state), oracle.spec.system.name
            answers.add(answer)

    assert answers == {False, True}


@seeds_by_tier(thorough=40, slow=200)
@pytest.mark.parametrize("stepwise", [False, True])
def test_each_safety_property_and_each_goal_has_its_own_truth_value(
    seeds: range, *, stepwise: bool
) -> None:
    violations = []
    for oracle in oracles(seeds, steps=1, stepwise=stepwise):
        name = oracle.spec.system.name
        random = Random(name)  # noqa: S311 - seeded on purpose
        mapping = mapping_like(oracle)
        for count in (1, 2):
            starts = random.sample(oracle.states, count)
            properties = mapping.properties(facts_of(oracle, start) for start in starts)
            questions = [prop for prop in properties if prop.kind is not Kind.STEP]
            for state in oracle.states * 2:
                random.shuffle(questions)
                violated = oracle.violated(state)
                expected = {formula: formula not in violated for formula in SAFETY}
                expected |= oracle.goals(starts, state)
                expected["outputs are watched"] = True
                facts = facts_of(oracle, state)
                assert {prop.name: prop(facts) for prop in questions} == expected, name
                violations.append(violated)

    for formula in SAFETY:
        assert {formula} in violations

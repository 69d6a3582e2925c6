"""A check of a random protocol against a random spec has the verdicts of the plain oracle.

With symmetry, the engine evaluates the properties of a spec on only one state of each orbit, that
is, of each set of states that differ by a renaming of the nodes. That is right if the two
interchangeable nodes are alike to the spec too. If one of them is the spec's constant, the check
must either have the right verdicts or refuse the symmetry.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from random import Random

import pytest

from paxiom import Model, ModelError, Verdict, check
from paxiom.spec.logic.structure import Scope
from paxiom.spec.property import Kind
from support.helpers.sample_sizes import seeds_by_tier
from support.models.random.logic import Rank, Red
from support.models.random.specs import SAFETY, RandomSpec
from support.models.random_mappings import (
    ATTEMPTS,
    Scripts,
    correct_scripts,
    mirrored,
    refining_model,
    symmetric_states,
)
from support.oracles.plain_refinement import PlainRefinement

pytestmark = pytest.mark.usefixtures("compiled")
ORDINARY_TWINS = (1, 2)
TWINS_WITH_THE_CONSTANT = (0, 2)
REFINES = "refines"


def oracle_of(seed: int) -> PlainRefinement:
    spec = RandomSpec(seed, stepwise=seed % 4 > 0)
    scope = Scope(spec.system, {Red: 3, Rank: 2}, {}, {"a": {(): 0}, "k": {(): seed % 2}})
    non_monotonic = list(spec.system.state) if seed % 5 == 0 else []
    return PlainRefinement(spec, scope, steps=1 + seed % 3, non_monotonic=non_monotonic)


def correct_protocols(
    seeds: range, twins: tuple[int, int]
) -> Iterator[tuple[PlainRefinement, Scripts, Random]]:
    """Yield scripts whose steps are all allowed, with the stream that draws further lines."""
    for seed in seeds:
        oracle = oracle_of(seed)
        random = Random(seed)  # noqa: S311 - seeded on purpose
        starts = list(filter(oracle.is_initial, symmetric_states(oracle, twins)))
        if not starts:
            continue
        # A safety property that fails at the start would say nothing about the search.
        random.shuffle(starts)
        start = min(starts, key=lambda state: len(oracle.violated(state)))
        yield oracle, correct_scripts(oracle, Scripts(start, twins), random), random


def favours_one_twin(oracle: PlainRefinement, scripts: Scripts) -> bool:
    """Whether the spec judges some step or state differently from its mirror image."""
    for before, after in scripts.steps():
        image_before = mirrored(oracle, before, scripts.twins)
        image_after = mirrored(oracle, after, scripts.twins)
        if oracle.allows(before, after) != oracle.allows(image_before, image_after):
            return True
        if oracle.violated(after) != oracle.violated(image_after):
            return True
    return False


def expected_failures(oracle: PlainRefinement, scripts: Scripts) -> set[str]:
    """Return the properties that some run violates, and the goals that no run reaches."""
    steps = list(scripts.steps())
    failures = set()
    if not all(oracle.allows(*step) for step in steps):
        failures.add(REFINES)
    states = {scripts.start, *(after for _, after in steps)}
    goals = [oracle.goals([scripts.start], state) for state in states]
    for state in states:
        failures |= oracle.violated(state)
    for name in goals[0]:
        if not any(reached[name] for reached in goals):
            failures.add(name)
    return failures


def found_failures(model: Model, *, reference: bool = False, symmetry: bool = True) -> set[str]:
    """Return what fails in a check. A search ends at a violation, so repeat it without that one."""
    failures = set()
    while True:
        report = check(model, reference=reference, symmetry=symmetry)
        violated = [
            prop
            for prop in model.properties
            if prop.name == report.violated and prop.kind is not Kind.REACHABLE
        ]
        if not violated:
            break
        (prop,) = violated
        failures.add(REFINES if prop.kind is Kind.STEP else prop.name)
        others = tuple(other for other in model.properties if other is not prop)
        model = replace(model, properties=others)
    return failures | {part.name for part in report.parts if part.verdict is not Verdict.HOLDS}


@seeds_by_tier(thorough=16, slow=100)
def test_each_explorer_finds_exactly_the_failures_that_the_oracle_finds(seeds: range) -> None:
    outcomes = []
    for oracle, correct, random in correct_protocols(seeds, ORDINARY_TWINS):
        name = oracle.spec.system.name
        for scripts in (correct, correct.extended(oracle, random)):
            expected = expected_failures(oracle, scripts)
            model = refining_model(oracle, scripts)

            assert found_failures(model) == expected, name
            assert found_failures(model, symmetry=False) == expected, name
            assert found_failures(model, reference=True) == expected, name
            outcomes.append(expected)

    for name in (REFINES, *SAFETY):
        assert {name in failures for failures in outcomes} == {False, True}


@seeds_by_tier(thorough=40, slow=100)
def test_a_symmetry_that_the_spec_lacks_hides_no_failure(seeds: range) -> None:
    refusals = []
    for oracle, correct, random in correct_protocols(seeds, TWINS_WITH_THE_CONSTANT):
        longer = (correct.extended(oracle, random) for _ in range(ATTEMPTS))
        scripts = next(filter(partial(favours_one_twin, oracle), longer), None)
        if scripts is None:
            continue
        try:
            found = found_failures(refining_model(oracle, scripts))
        except ModelError as error:
            refusals.append(str(error))
        else:
            assert found == expected_failures(oracle, scripts), oracle.spec.system.name

    assert len(refusals) >= 3
    assert all("--no-symmetry" in refusal for refusal in refusals)


@seeds_by_tier(thorough=8, slow=50)
def test_a_protocol_that_starts_elsewhere_than_the_spec_is_refused(seeds: range) -> None:
    refused = 0
    for oracle in map(oracle_of, seeds):
        states = symmetric_states(oracle, ORDINARY_TWINS)
        wrong_starts = [state for state in states if not oracle.is_initial(state)]
        for start in wrong_starts[:2]:
            with pytest.raises(ModelError, match="initial state"):
                refining_model(oracle, Scripts(start, ORDINARY_TWINS))
            refused += 1

    assert refused

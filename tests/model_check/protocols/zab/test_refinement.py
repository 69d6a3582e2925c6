"""Zab refines its spec, and without one of its rules it does not."""

from typing import Any

import pytest

from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.reference import explore as explore_by_reference
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.protocols.zab.mutants import bugs
from paxiom.model_check.protocols.zoo import bug
from support.agreement import no_violation
from support.fault_free import zab
from support.traces import explanation_of

CRASH = Faults(crashes=1)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "bounds",
    [
        {"leaders": 1, "elections": 1, "faults": CRASH},
        {"elections": 1, "faults": CRASH},
        {"leaders": 1},
        pytest.param({}, marks=pytest.mark.slow),
        pytest.param({"leaders": 1, "requests": 2}, marks=pytest.mark.slow),
        pytest.param({"epochs": 3}, marks=pytest.mark.slow),
        pytest.param({"elections": 1, "faults": Faults(crashes=2)}, marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_zab_refines_its_spec(bounds: dict[str, Any]) -> None:
    """Every step maps to actions of the spec or stutters, and every relation is populated."""
    result = explore(zab(refinement=True, **bounds))

    assert no_violation(result)
    assert all(result.examples.values())
    assert len(result.examples) == 9


@pytest.mark.thorough
def test_both_explorers_agree() -> None:
    model = zab(nodes=2, leaders=1, epochs=1, elections=1, faults=CRASH, refinement=True)
    one, other = explore(model, symmetry=False, reduce=False), explore_by_reference(model)

    assert one.verdict is other.verdict
    assert no_violation(one)
    assert (one.states, one.transitions) == (other.states, other.transitions)


# Why the spec rejects a step of each mutant, at the bounds where the mutant is found.
FALLS = {
    "Z01": "commit(",
    "Z02": "commit(",
    "Z03": "start_view(",
    "Z04": "start_view(",
    "Z05": "commit(",
    "Z09": "append(",
    "Z10": "commit(",
    "ZB01": "No action of ViewChange changes these tuples: acked(",
    "ZB02": "No action of ViewChange changes these tuples: acked(",
    "ZB03": "start_view(",
    "ZB04": "start_view(",
    "ZB05": "start_view(",
    "ZB06": "start_view(",
    "ZB07": "join(",
    "ZB08": "append(",
    "ZB11": "append(",
    "ZB12": "commit(",
    "ZB13": "commit(",
    "ZB14": "commit(",
    "ZB15": "start_view(",
    "ZB16": "No action of ViewChange changes these tuples: entry(",
    "ZB17": "No action of ViewChange changes these tuples: normal(",
    "ZB18": "append(",
    "ZB19": "start_view(",
}
# The spec lets a primary append before a quorum has joined, and its values have no zxids.
UNSEEN = {"ZB09", "ZB10"}
SLOW = {"Z03", "ZB01", "ZB02", "ZB03", "ZB07", "ZB08", "ZB19"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "number",
    [pytest.param(n, marks=[pytest.mark.slow] if n in SLOW else []) for n in FALLS],
)
def test_a_mutant_takes_a_step_that_the_spec_does_not_allow(number: str) -> None:
    """Either a guard of the closest action fails, or no action matches."""
    found = bug(number)
    model = found.model(
        protocol=found.protocol, refinement=True, **found.misconfiguration, **found.found_at
    )
    violation = explore(model).violation

    assert violation is not None
    assert violation.name == "refines ViewChange"
    explanation = explanation_of(model, violation)
    assert explanation.startswith(FALLS[number])


@pytest.mark.slow
def test_the_spec_allows_to_broadcast_at_once() -> None:
    found = bug("ZB09")

    model = found.model(protocol=found.protocol, refinement=True, **found.found_at)

    assert no_violation(explore(model))


@pytest.mark.thorough
@pytest.mark.parametrize("survivor", bugs.survivors, ids=lambda survivor: survivor.number)
def test_a_surviving_mutant_refines_the_spec(survivor: Bug) -> None:
    result = explore(
        survivor.model(protocol=survivor.protocol, refinement=True, **survivor.found_at)
    )

    assert no_violation(result)


def test_every_mutant_is_covered() -> None:
    assert {each.number for each in bugs.listed} == set(FALLS) | UNSEEN

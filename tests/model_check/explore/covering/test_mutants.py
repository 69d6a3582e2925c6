"""The covering search alone finds mutants, with counterexamples that replay."""

from dataclasses import replace

import pytest

from paxiom.model_check.protocols import zoo
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.protocols.ranges import DUPLICATING
from support.covering import assert_replays, check_covering_first
from support.mutants import each

IN_CI = {"P12", "MP02", "R05", "R13b", "S18", "ZB13", "VR8", "B03"}


def is_coverable(bug: Bug) -> bool:
    """Whether the model has only safety properties, several nodes, and no capacity or clocks.

    The prototype did not finish the models of leases, or those whose one node is a whole system.
    """
    model = bug.mutant_model()
    needs_every_state = model.temporal_properties or model.after_gst or model.rounds
    return not (needs_every_state or model.network.capacity or model.skew or len(model.nodes) == 1)


@pytest.mark.thorough
@pytest.mark.parametrize("bug", each(zoo.BUGS, slow={bug.number for bug in zoo.BUGS} - IN_CI))
def test_a_mutant_is_found(bug: Bug) -> None:
    if bug.number not in IN_CI and not is_coverable(bug):
        pytest.skip("left to the breadth-first search")
    model = bug.mutant_model()
    result = check_covering_first(model)

    assert result.covering
    assert result.violation
    assert_replays(model, result.violation)
    assert len(result.violation.trace) >= bug.length


@pytest.mark.slow
@pytest.mark.parametrize("number", ["R01", "R19"])
def test_a_mutant_is_found_without_its_capacity(number: str) -> None:
    """The zoo needs the capacity only to find a shortest counterexample quickly."""
    bug = zoo.bug(number)
    model = replace(bug, found_at={**bug.found_at, "network": DUPLICATING}).mutant_model()
    result = check_covering_first(model)

    assert result.violation
    assert_replays(model, result.violation)

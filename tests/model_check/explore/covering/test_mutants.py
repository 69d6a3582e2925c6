"""The covering search finds mutants, alone and in the default check, with traces that replay."""

from dataclasses import replace

import pytest

from paxiom.model_check.protocols import zoo
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.protocols.parameters import DUPLICATING
from support.covering import assert_replays, check_covering_first
from support.mutants import each, explore

IN_CI = {"P12", "MP02", "R05", "R13b", "S18", "ZB13", "VR8", "B03"}


def may_be_handed_over(bug: Bug) -> bool:
    """Whether the model has only safety properties and no capacity."""
    model = bug.mutant_model()
    needs_every_state = model.temporal_properties or model.after_gst or model.rounds
    return not (needs_every_state or model.network.capacity)


def is_coverable(bug: Bug) -> bool:
    """Whether the model may be handed over, and has several nodes and no clocks.

    The prototype did not finish the models of leases, or those whose one node is a whole system.
    """
    model = bug.mutant_model()
    return may_be_handed_over(bug) and not model.skew and len(model.nodes) > 1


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
def test_figure_8_is_found_without_its_capacity() -> None:
    """The zoo needs the capacity to find a shortest counterexample. Reaching the limit fails."""
    bug = zoo.bug("R01")
    model = replace(bug, found_at={**bug.found_at, "network": DUPLICATING}).mutant_model()
    result = check_covering_first(model, max_states=100_000)

    assert result.violation, result.stopped
    assert_replays(model, result.violation)


@pytest.mark.slow
@pytest.mark.parametrize("bug", each(filter(may_be_handed_over, zoo.BUGS)))
def test_the_default_check_finds_a_mutant(bug: Bug) -> None:
    """The zoo's own tests ask for a shortest counterexample, so they never hand over."""
    model = bug.mutant_model()
    result = explore(model)

    assert result.violation
    assert_replays(model, result.violation)
    if result.covering:
        assert len(result.violation.trace) >= bug.length
    else:
        assert (result.violation.name, len(result.violation.trace)) == (bug.violates, bug.length)

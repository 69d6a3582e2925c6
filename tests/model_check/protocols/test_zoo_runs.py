"""The recorded runs of mutants."""

import pytest

from paxiom.model_check.protocols import zoo
from support.zoo_runs import EACH_BUG, schedules, zoo_run


def test_every_recorded_run_is_of_a_bug() -> None:
    assert set(schedules()) <= {bug.number for bug in zoo.BUGS}


@pytest.mark.parametrize("number", EACH_BUG)
def test_a_recorded_run_violates_the_property_in_the_recorded_number_of_steps(number: str) -> None:
    document, bug = zoo_run(number), zoo.bug(number)

    assert document["property"]["name"] == bug.breaks
    assert len(document["steps"]) == bug.length

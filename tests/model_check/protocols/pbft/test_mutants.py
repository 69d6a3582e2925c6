"""The safe variants of PBFT hold."""

import pytest

from support.models.mutants import KnownMutant, assert_holds, each, survivors

LONG = {
    "pbft.IgnoresDigestsOfCommits",
    "pbft.ExecutesUnprepared",
    "pbft.NeverJoinsViewChange",
}


@pytest.mark.thorough
@pytest.mark.parametrize("survivor", each(survivors("pbft"), LONG))
def test_a_surviving_mutant_violates_nothing(survivor: KnownMutant) -> None:
    assert_holds(survivor.mutant_model())

"""Every safety rule of PBFT has a mutant."""

import pytest

from paxiom.impl.byzantine.pbft import Pbft
from paxiom.model_check.analyses.rules import rules
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.protocols.pbft.mutants import bugs
from support.mutants import assert_holds, each

LONG = {"PB10", "PB11", "PB15", "PB17", "PB18"}
OF_CLIENTS = {"accept_result"}  # clients are not part of the model


@pytest.mark.thorough
@pytest.mark.parametrize("survivor", each(bugs.survivors, LONG))
def test_a_surviving_mutant_violates_nothing(survivor: Bug) -> None:
    assert_holds(survivor.mutant_model())


def test_every_rule_has_a_mutant() -> None:
    found = {bug.rule for bug in (*bugs.listed, *bugs.survivors)} - {"nodes", "quorum"}

    assert found | OF_CLIENTS == {rule.name for rule in rules(Pbft)} - {"nodes", "quorum"}

"""Every rule of OM(1) has a mutant, and both explorers agree on three generals."""

from paxiom.impl.byzantine.oral_messages import OralMessages
from paxiom.model_check.analyses.rules import rules
from paxiom.model_check.explore import reference
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.protocols.generals.model import generals
from paxiom.model_check.protocols.generals.mutants import bugs
from support.agreement import summary


def test_every_rule_has_a_mutant() -> None:
    assert {rule.name for rule in rules(OralMessages)} == {bug.rule for bug in bugs.listed}


def test_engine_and_reference_agree() -> None:
    model = generals(nodes=3)

    assert summary(explore(model, symmetry=False, reduce=False)) == summary(
        reference.explore(model)
    )

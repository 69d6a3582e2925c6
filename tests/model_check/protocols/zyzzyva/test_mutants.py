"""Every rule of Zyzzyva has a mutant."""

from paxiom.impl.byzantine.zyzzyva import Zyzzyva
from paxiom.model_check.analyses.rules import rules
from paxiom.model_check.protocols.zyzzyva.mutants import bugs


def test_every_rule_has_a_mutant() -> None:
    assert {rule.name for rule in rules(Zyzzyva)} == {bug.rule for bug in bugs.listed}

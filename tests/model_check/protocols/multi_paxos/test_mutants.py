"""Every rule of Multi-Paxos has a mutant."""

from paxiom.impl.multi_paxos import MultiPaxos
from paxiom.model_check.analyses.rules import rules
from paxiom.model_check.protocols.multi_paxos.mutants import bugs


def test_every_rule_has_a_mutant() -> None:
    rules_ = {rule.name for rule in rules(MultiPaxos)}

    assert rules_ == {bug.rule for bug in (*bugs.listed, *bugs.survivors)}

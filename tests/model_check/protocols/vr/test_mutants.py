"""Every rule of Viewstamped Replication has a mutant."""

from paxiom.impl.vr import ViewstampedReplication
from paxiom.model_check.analyses.rules import rules
from paxiom.model_check.protocols.vr.mutants import bugs


def test_every_rule_has_a_mutant() -> None:
    rules_ = {rule.name for rule in rules(ViewstampedReplication)}

    assert rules_ == {bug.rule for bug in (*bugs.listed, *bugs.survivors)}

"""Every rule of Viewstamped Replication has a mutant."""

from paxiom.impl.vr import ViewstampedReplication
from support.models.mutants import killed, rules, survivors


def test_every_rule_has_a_mutant() -> None:
    rules_ = rules(ViewstampedReplication)

    assert rules_ == {mutant.rule for mutant in (*killed("vr"), *survivors("vr"))}

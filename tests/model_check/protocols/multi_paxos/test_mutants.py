"""Every rule of Multi-Paxos has a mutant."""

from paxiom.impl.multi_paxos import MultiPaxos
from paxiom.impl.multi_paxos.catch_up import CatchUpPaxos
from support.models.mutants import killed, rules, survivors


def test_every_rule_has_a_mutant() -> None:
    rules_ = rules(MultiPaxos) | rules(CatchUpPaxos)

    assert rules_ == {mutant.rule for mutant in (*killed("multi-paxos"), *survivors("multi-paxos"))}

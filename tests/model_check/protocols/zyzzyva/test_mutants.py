"""Every rule of Zyzzyva has a mutant."""

from paxiom.impl.byzantine.zyzzyva import Zyzzyva
from support.models.mutants import killed, rules


def test_every_rule_has_a_mutant() -> None:
    assert rules(Zyzzyva) == {mutant.rule for mutant in killed("zyzzyva")}

"""Every rule of leases has a mutant."""

from paxiom.impl.multi_paxos import MultiPaxos
from paxiom.impl.multi_paxos.lease import LeasedMultiPaxos
from support.models.mutants import killed, rules


def test_every_rule_has_a_mutant() -> None:
    ours, theirs = (rules(of) for of in (LeasedMultiPaxos, MultiPaxos))

    assert (ours - theirs) | {"may_promise"} == {
        mutant.rule for mutant in killed("multi-paxos-lease")
    }

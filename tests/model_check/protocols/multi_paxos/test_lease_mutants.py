"""Every rule of leases has a mutant."""

from paxiom.impl.multi_paxos import MultiPaxos
from paxiom.impl.multi_paxos.lease import LeasedMultiPaxos
from paxiom.model_check.analyses.rules import rules
from paxiom.model_check.protocols.multi_paxos.lease_mutants import bugs


def test_every_rule_has_a_mutant() -> None:
    ours, theirs = ({rule.name for rule in rules(of)} for of in (LeasedMultiPaxos, MultiPaxos))

    assert (ours - theirs) | {"may_promise"} == {bug.rule for bug in bugs.listed}

"""Every rule of OM(1) has a mutant, and both explorers agree on three generals."""

from paxiom.impl.byzantine.oral_messages import OralMessages
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.protocols.generals.model import generals
from support.models.mutants import killed, rules
from support.oracles.compare_explorers import summary


def test_every_rule_has_a_mutant() -> None:
    assert rules(OralMessages) == {mutant.rule for mutant in killed("generals")}


def test_engine_and_reference_agree() -> None:
    model = generals(nodes=3)

    assert summary(explore(model, symmetry=False, reduce=False)) == summary(
        reference.explore(model)
    )

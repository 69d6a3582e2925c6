"""Ben-Or under Hypothesis, and two of its mutants that the same test finds."""

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant

from paxiom.impl.ben_or import Proposal
from paxiom.model_check.protocols.ben_or import mutants
from paxiom.protocols import ben_or
from paxiom.testing import ProtocolMachine
from support.helpers.random_behaviours import fails


@settings(stateful_step_count=4)
class BenOrMachine(ProtocolMachine):
    """Three nodes and two rounds, with any inputs and any tosses of the coins."""

    model = ben_or()

    @invariant()
    def a_round_has_one_proposed_value(self) -> None:
        messages = (envelope.message for envelope in self.run.in_flight)
        proposals = {each for each in messages if isinstance(each, Proposal) and each.value}
        assert len({proposal.round for proposal in proposals}) == len(proposals)


TestBenOr = BenOrMachine.TestCase


@pytest.mark.parametrize("mutant", [mutants.IgnoresInput, mutants.DecidesTooEarly])
def test_the_machine_fails_on(mutant: type) -> None:
    assert fails(BenOrMachine, ben_or(protocol=mutant))

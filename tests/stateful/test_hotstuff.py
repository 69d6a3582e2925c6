"""HotStuff under Hypothesis, and two of its mutants that the same test finds."""

from functools import partial

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant

from paxiom.model_check.protocols.hotstuff import mutants
from paxiom.protocols import hotstuff
from paxiom.testing import ProtocolMachine
from support.helpers.random_behaviours import fails

MODEL = partial(hotstuff, views=1, value_count=2, byzantine_node=1)


@settings(max_examples=8, stateful_step_count=4)
class HotStuffMachine(ProtocolMachine):
    """Four replicas and two commands, with a leader that may be Byzantine."""

    model = MODEL()

    @invariant()
    def one_block_is_prepared_per_view(self) -> None:
        prepared = {replica.prepared for replica in self.run.nodes.values()}
        assert len({block.view for block in prepared}) == len(prepared)


TestHotStuff = HotStuffMachine.TestCase


@pytest.mark.parametrize("mutant", [mutants.VotesAgain, mutants.TrustsAnyTwoSignatures])
def test_the_machine_fails_on(mutant: type) -> None:
    assert fails(HotStuffMachine, MODEL(protocol=mutant))

"""PBFT under Hypothesis, and two of its mutants that the same test finds."""

from functools import partial

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant

from paxiom.model_check.protocols.pbft import mutants
from paxiom.protocols import pbft
from paxiom.testing import ProtocolMachine
from support.helpers.random_behaviours import fails

MODEL = partial(pbft, views=1)


@settings(stateful_step_count=8)
class PbftMachine(ProtocolMachine):
    """Four replicas, of which any one may be Byzantine, and two clients."""

    model = MODEL()

    @invariant()
    def one_request_is_prepared_per_view_and_slot(self) -> None:
        """The prepare phase ensures this. The Byzantine replica is not among the nodes."""
        replicas = self.run.nodes.values()
        prepared = {(x.view, x.slot, x.request) for replica in replicas for x in replica.prepared}
        assert len({(view, slot) for view, slot, _ in prepared}) == len(prepared)


TestPbft = PbftMachine.TestCase


@pytest.mark.parametrize("mutant", [mutants.CountsAnyCommit, mutants.AcceptsTwoProposals])
def test_the_machine_fails_on(mutant: type) -> None:
    assert fails(PbftMachine, MODEL(protocol=mutant))

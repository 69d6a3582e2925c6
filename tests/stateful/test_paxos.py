"""Paxos under Hypothesis, and two of its mutants that the same test finds."""

from functools import partial

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant

from paxiom import Delivery, Network
from paxiom.impl.paxos import Accept
from paxiom.model_check.protocols.paxos import mutants
from paxiom.protocols import paxos
from paxiom.testing import ProtocolMachine
from support.helpers.random_behaviours import fails

MODEL = partial(paxos, ballots=3, network=Network(delivery=Delivery.DUPLICATING))


@settings(stateful_step_count=8)
class PaxosMachine(ProtocolMachine):
    """Three nodes and three ballots, with duplicates and a crash."""

    model = MODEL()

    @invariant()
    def a_ballot_has_one_value(self) -> None:
        """Every message stays in flight on this network, so these are all proposals ever made."""
        proposals = {x.message for x in self.run.in_flight if isinstance(x.message, Accept)}
        assert len({proposal.ballot for proposal in proposals}) == len(proposals)


TestPaxos = PaxosMachine.TestCase


@pytest.mark.parametrize("mutant", [mutants.IgnoresReportedVotes, mutants.VotesDespitePromise])
def test_the_machine_fails_on(mutant: type) -> None:
    assert fails(PaxosMachine, MODEL(protocol=mutant))

"""Raft under Hypothesis, and two of its mutants that the same test finds."""

from functools import partial
from typing import Any

import pytest
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import invariant, precondition, rule

from paxiom.model_check.protocols.raft.mutants import elections, logs
from paxiom.protocols import raft
from paxiom.testing import ProtocolMachine
from support.helpers.random_behaviours import fails

MODEL = partial(raft, terms=3, max_log=2)


@settings(stateful_step_count=8)
class RaftMachine(ProtocolMachine):
    """Three servers, three terms and two entries, with duplicates and a crash."""

    model = MODEL()

    @precondition(lambda self: self.run.in_flight)
    @rule(data=st.data())
    def a_message_brings_its_term(self, data: st.DataObject) -> None:
        """Whatever a server receives, it is in that term or a later one afterwards."""
        envelope: Any = data.draw(st.sampled_from(self.run.in_flight))
        self.run.deliver(envelope.source, envelope.to, envelope.message)
        if server := self.run.nodes.get(envelope.to):
            assert server.term >= envelope.message.term

    @invariant()
    def a_majority_stores_what_is_committed(self) -> None:
        disks = [disk for disk in self.run.disks.values() if disk]
        for server in self.run.nodes.values():
            if committed := server.log[: server.commit]:
                assert sum(disk.log[: server.commit] == committed for disk in disks) >= 2


TestRaft = RaftMachine.TestCase


@pytest.mark.parametrize("mutant", [elections.VotesForAnyLog, logs.AlwaysTruncates])
def test_the_machine_fails_on(mutant: type) -> None:
    assert fails(RaftMachine, MODEL(protocol=mutant))

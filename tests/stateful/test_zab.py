"""Zab under Hypothesis, and two of its mutants that the same test finds."""

from functools import partial

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant

from paxiom import Faults
from paxiom.model_check.protocols.zab import mutants
from paxiom.protocols import zab
from paxiom.testing import ProtocolMachine
from support.helpers.random_behaviours import fails

MODEL = partial(zab, elections=2, requests=2, faults=Faults(crashes=1))


@settings(stateful_step_count=8)
class ZabMachine(ProtocolMachine):
    """Three servers, two epochs and two transactions, with a crash."""

    model = MODEL()

    @invariant()
    def a_majority_stores_what_is_delivered(self) -> None:
        disks = [disk for disk in self.run.disks.values() if disk]
        for server in self.run.nodes.values():
            if delivered := server.history[: server.delivered]:
                assert sum(disk.history[: server.delivered] == delivered for disk in disks) >= 2


TestZab = ZabMachine.TestCase


@pytest.mark.parametrize("mutant", [mutants.CommitsAlone, mutants.ForgetsHistory])
def test_the_machine_fails_on(mutant: type) -> None:
    assert fails(ZabMachine, MODEL(protocol=mutant))

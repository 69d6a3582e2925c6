"""Viewstamped Replication under Hypothesis, and two of its mutants that the same test finds."""

from functools import partial
from itertools import combinations

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant

from paxiom.impl.vr import Normal
from paxiom.model_check.protocols.vr import mutants
from paxiom.protocols import vr
from paxiom.testing import ProtocolMachine
from support.helpers.random_behaviours import fails

MODEL = partial(vr, views=3, clients=2, requests=2)


@settings(stateful_step_count=8)
class VrMachine(ProtocolMachine):
    """Three replicas, three views and two clients, with duplicates and a crash."""

    model = MODEL()

    @invariant()
    def the_logs_of_one_view_are_prefixes_of_each_other(self) -> None:
        normal = [x for x in self.run.nodes.values() if isinstance(x.status, Normal)]
        for one, other in combinations(normal, 2):
            if one.view == other.view:
                assert one.log[: other.op] == other.log[: one.op]


TestVr = VrMachine.TestCase


@pytest.mark.parametrize("mutant", [mutants.KeepsUncommittedLog, mutants.StartsWithOneLog])
def test_the_machine_fails_on(mutant: type) -> None:
    assert fails(VrMachine, MODEL(protocol=mutant))

"""Zyzzyva under Hypothesis, and two of its mutants that the same test finds."""

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant

from paxiom.model_check.protocols.zyzzyva import mutants
from paxiom.protocols import zyzzyva
from paxiom.testing import ProtocolMachine
from support.helpers.random_behaviours import fails


@settings(max_examples=8, stateful_step_count=4)
class ZyzzyvaMachine(ProtocolMachine):
    """Four replicas, of which any one may be Byzantine, two views and two requests."""

    model = zyzzyva()

    @invariant()
    def one_request_is_certified_per_view(self) -> None:
        certificates = {each.certificate for each in self.run.nodes.values() if each.certificate}
        assert len({certificate.view for certificate in certificates}) == len(certificates)


TestZyzzyva = ZyzzyvaMachine.TestCase


@pytest.mark.parametrize("mutant", [mutants.ExecutesTwice, mutants.SmallCertificates])
def test_the_machine_fails_on(mutant: type) -> None:
    assert fails(ZyzzyvaMachine, zyzzyva(protocol=mutant))

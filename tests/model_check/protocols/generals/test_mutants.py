"""Both explorers agree on three generals, and a lieutenant must obey."""

import pytest

from paxiom import NodeId, Verdict, check
from paxiom.impl.byzantine.oral_messages import General, OralMessages
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.protocols.generals.model import generals
from support.oracles.compare_explorers import summary


def test_engine_and_reference_agree() -> None:
    model = generals(nodes=3)

    assert summary(explore(model, Options(symmetry=False, reduce=False))) == summary(
        reference.explore(model)
    )


class WaitsForOneReportTooMany(OralMessages):
    """A lieutenant also waits for a report from the commander."""

    def has_heard_all(self, general: General) -> bool:
        return len(general.reported) == len(self.nodes) - 1


class NeverHearsAll(OralMessages):
    """A lieutenant waits forever."""

    def has_heard_all(self, general: General) -> bool:
        return False


class IgnoresAllMessages(OralMessages):
    """No order reaches a lieutenant."""

    def receive(self, state: General, source: NodeId, message: object) -> None:
        return None


@pytest.mark.thorough
@pytest.mark.parametrize("variant", [WaitsForOneReportTooMany, NeverHearsAll, IgnoresAllMessages])
def test_the_decision_of_the_commander_alone_is_vacuous(variant: type[OralMessages]) -> None:
    assert check(generals(protocol=variant), workers=1).verdict is Verdict.VACUOUS

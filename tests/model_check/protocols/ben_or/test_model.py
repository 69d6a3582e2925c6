"""Ben-Or's protocol holds, and violates agreement without any one of its rules."""

import pytest

from paxiom.impl.ben_or import BenOr
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.protocols.ben_or.model import ben_or
from support.agreement import summary


def test_engine_and_reference_agree() -> None:
    model = ben_or(nodes=2)

    assert summary(explore(model, symmetry=False, reduce=False)) == summary(
        reference.explore(model)
    )


class ProposesMinorities(BenOr):
    """One report is enough for a proposal, so a round may have two."""

    def may_propose(self, reports: int) -> bool:
        return reports >= 1


class IgnoresOneProposal(BenOr):
    """A node flips its coin although another node may have decided."""

    def must_adopt(self, proposals: int) -> bool:
        return proposals > 1


class DecidesTooEarly(BenOr):
    """A node decides a value that others may never receive."""

    def may_decide(self, proposals: int) -> bool:
        return proposals >= 1


@pytest.mark.thorough(after=1)
@pytest.mark.parametrize("protocol", [ProposesMinorities, IgnoresOneProposal, DecidesTooEarly])
def test_without_a_rule_nodes_disagree(protocol: type[BenOr]) -> None:
    result = explore(ben_or(protocol=protocol), symmetry=False)

    assert result.violation is not None
    assert result.violation.name == "agreement"

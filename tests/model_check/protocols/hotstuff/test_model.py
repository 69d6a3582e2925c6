"""HotStuff within bounds: exhaustively, and compared with the reference explorer."""

from dataclasses import replace

import pytest

from paxiom import NodeId, Step, check
from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff, TwoPhaseHotStuff
from paxiom.impl.byzantine.hotstuff import Block, Replica
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.hotstuff.chained import hotstuff_chained, hotstuff_two_phase
from paxiom.model_check.protocols.hotstuff.model import hotstuff
from support.oracles.compare_explorers import summary


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("model", "states"),
    [
        (hotstuff(views=1, faults=Faults()), 1_723),
        (hotstuff(nodes=3, views=1), 2_784),
        (hotstuff(nodes=2), 1_608),
        (hotstuff_chained(views=4), 33),
        (hotstuff_two_phase(views=4), 73),
    ],
    ids=lambda of: getattr(of, "name", of),
)
def test_engine_and_reference_agree(model: Model, states: int) -> None:
    """Without faults, with a Byzantine node in too small a cluster, and view by view."""
    result = explore(model, Options(symmetry=False, reduce=False))

    assert result.verdict is Verdict.HOLDS
    assert result.states == states
    assert summary(result) == summary(reference.explore(model))


@pytest.mark.thorough
def test_the_chained_model_proposes_commands_that_no_client_submitted() -> None:
    class AcceptsAnyCommand(ChainedHotStuff):
        def is_requested(self, block: Block) -> bool:
            return True

    violation = reference.explore(hotstuff_chained(protocol=AcceptsAnyCommand, views=4)).violation

    assert violation is not None
    assert violation.name == "validity"


@pytest.mark.thorough
def test_a_safe_variant_may_use_its_highest_certificate_as_its_lock() -> None:
    class LocksOnHighestCertificate(TwoPhaseHotStuff):
        def is_safe(self, replica: Replica, block: Block) -> bool:
            return block.extends(replica.prepared) or block.below(1).view > replica.prepared.view

    assert check(hotstuff_two_phase(protocol=LocksOnHighestCertificate)).verdict is Verdict.HOLDS


@pytest.mark.thorough
def test_a_safe_variant_may_join_the_view_of_an_early_proposal() -> None:
    class CatchesUp(ChainedHotStuff):
        def on_proposal(
            self, replica: Replica, source: NodeId, block: Block
        ) -> Step[Replica] | None:
            joined = replace(replica, view=max(replica.view, block.view))
            return super().on_proposal(joined, source, block)

    assert check(hotstuff_chained(protocol=CatchesUp)).verdict is Verdict.HOLDS


def test_a_replica_that_stays_in_its_view_after_a_vote_breaks_a_premise() -> None:
    class StaysInView(ChainedHotStuff):
        def on_proposal(
            self, replica: Replica, source: NodeId, block: Block
        ) -> Step[Replica] | None:
            step = super().on_proposal(replica, source, block)
            return step and Step(replace(step.state, view=replica.view), step.effects)

    assert check(hotstuff_chained(protocol=StaysInView)).violated == "votes only rise"


@pytest.mark.thorough
def test_a_chained_protocol_is_not_vacuous_in_one_view() -> None:
    assert check(hotstuff(protocol=ChainedHotStuff, views=1)).verdict is Verdict.HOLDS


@pytest.mark.parametrize("refinement", [False, True])
def test_only_the_named_replica_may_be_byzantine(*, refinement: bool) -> None:
    model = hotstuff(byzantine_node=2, refinement=refinement)

    assert [*model.fallible] == ["n2"]
    assert sum(each.startswith("only n2 may be Byzantine") for each in model.assumptions) == 1


@pytest.mark.parametrize("what", ["nodes", "views"])
def test_impossible_bounds_are_rejected(what: str) -> None:
    for name, model in (("hotstuff", hotstuff), ("hotstuff-chained", hotstuff_chained)):
        with pytest.raises(ModelError, match=f"{name}: {what} must be 1 to [0-9,]+, not 0"):
            model(**{what: 0})

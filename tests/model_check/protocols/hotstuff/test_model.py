"""HotStuff within bounds: exhaustively, and compared with the reference explorer."""

import pytest

from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff
from paxiom.impl.byzantine.hotstuff import Block
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.model.errors import ModelError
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
        (hotstuff_chained(views=4), 104),
        (hotstuff_two_phase(views=4), 201),
    ],
    ids=lambda of: getattr(of, "name", of),
)
def test_engine_and_reference_agree(model: Model, states: int) -> None:
    """Without faults, with a Byzantine node in too small a cluster, and view by view."""
    result = explore(model, symmetry=False, reduce=False)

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


@pytest.mark.parametrize("what", ["nodes", "views"])
def test_impossible_bounds_are_rejected(what: str) -> None:
    for name, model in (("hotstuff", hotstuff), ("hotstuff-chained", hotstuff_chained)):
        with pytest.raises(ModelError, match=f"{name}: {what} must be 1 to [0-9,]+, not 0"):
            model(**{what: 0})  # type: ignore[arg-type]

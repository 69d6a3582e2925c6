"""Both explorers agree on three generals."""

from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.protocols.generals.model import generals
from support.oracles.compare_explorers import summary


def test_engine_and_reference_agree() -> None:
    model = generals(nodes=3)

    assert summary(explore(model, symmetry=False, reduce=False)) == summary(
        reference.explore(model)
    )

"""PBFT and HotStuff are safe with 3f + 1 nodes, and not with fewer nodes or more faults."""

from collections.abc import Callable
from functools import partial

import pytest

from paxiom import Faults, Model, Verdict, check
from paxiom.protocols import hotstuff, pbft


@pytest.mark.slow
@pytest.mark.parametrize(
    "model", [pbft, partial(hotstuff, value_count=2)], ids=["pbft", "hotstuff"]
)
def test_four_nodes_are_the_fewest_for_one_byzantine_fault(model: Callable[..., Model]) -> None:
    def verdict(nodes: int, faults: int) -> Verdict:
        return check(model(nodes=nodes, views=1, faults=Faults(byzantine=faults))).verdict

    assert verdict(4, 1) is Verdict.HOLDS
    assert verdict(4, 2) is Verdict.VIOLATED
    assert verdict(3, 1) is Verdict.VIOLATED

"""Built-in models with two nodes: they hold, and both explorers count the same states."""

from typing import Any

import pytest

from paxiom.model_check.explore import reference
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import Faults, Network
from paxiom.model_check.targets import models as load
from support.agreement import summary

# States and transitions. A changed count means that the protocol has changed. New protocols pin
# their counts in their own tests.
COUNTS: dict[str, tuple[dict[str, Any], int, int]] = {
    "multi-paxos": ({}, 1_824, 11_350),
    "multi-paxos-lease": ({"network": Network(capacity=1)}, 2_443, 5_913),
    "multi-paxos-witness": ({}, 96, 291),
    "paxos": ({"ballots": 2}, 1_225, 2_772),
    "raft": ({"terms": 2, "max_log": 1}, 266, 1_052),
    "register": ({}, 1_937, 5_164),
    "vr": ({}, 448, 1_278),
    "zab": ({}, 1_217, 2_068),
    "zyzzyva": ({"faults": Faults()}, 145, 200),
}


@pytest.mark.parametrize("name", COUNTS)
def test_a_model_has_as_many_states_as_recorded(name: str) -> None:
    bounds, states, transitions = COUNTS[name]
    model = load.built_in()[name](nodes=2, **bounds)
    result = explore(model, symmetry=False, reduce=False)

    assert result.verdict is Verdict.HOLDS
    assert (result.states, result.transitions) == (states, transitions)
    assert all(result.examples.values())
    assert summary(result) == summary(reference.explore(model))

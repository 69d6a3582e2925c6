"""The built-in models: their defaults, and their numbers of states with two nodes."""

from typing import Any

import pytest

from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.targets import load
from paxiom.model_check.targets.lookup import find
from support.helpers.sample_sizes import thorough_except
from support.oracles.compare_explorers import summary

# States and transitions. A changed count means that the protocol has changed. New protocols pin
# their counts in their own tests.
COUNTS: dict[str, tuple[dict[str, Any], int, int]] = {
    "multi-paxos": ({"slots": 2, "value_count": 1, "window": 2, "faults": Faults()}, 1_824, 11_350),
    "multi-paxos-lease": ({}, 9_332, 50_838),
    "paxos": ({"ballots": 2, "faults": Faults(), "network": Network()}, 1_225, 2_772),
    "raft": ({"terms": 2, "max_log": 1, "requests": 0, "faults": Faults()}, 266, 1_052),
    "register": ({}, 1_937, 5_164),
    "vr": ({"faults": Faults()}, 448, 1_410),
    "zab": ({"elections": 2, "faults": Faults()}, 1_217, 2_068),
    "zyzzyva": ({"faults": Faults()}, 145, 200),
}


@pytest.mark.parametrize("name", thorough_except("paxos", COUNTS))
def test_a_model_has_as_many_states_as_recorded(name: str) -> None:
    bounds, states, transitions = COUNTS[name]
    model = load.built_in()[name](nodes=2, **bounds)
    result = explore(model, Options(symmetry=False, reduce=False))

    assert result.verdict is Verdict.HOLDS
    assert (result.states, result.transitions) == (states, transitions)
    assert all(result.examples.values())
    assert summary(result) == summary(reference.explore(model))


CORE = ("paxos", "multi-paxos", "raft", "zab", "vr")


@pytest.mark.parametrize("name", CORE)
def test_a_core_model_has_a_crash_and_a_request_by_default(name: str) -> None:
    model = find(name).model()

    assert len(model.nodes) == 3
    assert model.faults == Faults(crashes=1)
    assert model.requests is not None


@pytest.mark.parametrize("name", CORE)
@pytest.mark.parametrize(
    ("option", "faults"),
    [
        ("--crashes=0", Faults()),
        ("--disk-losses=1", Faults(crashes=1, disk_losses=1)),
    ],
)
def test_which_options_remove_the_default_crash(name: str, option: str, faults: Faults) -> None:
    assert find(name).model(option).faults == faults


@pytest.mark.parametrize("name", CORE)
def test_a_node_may_stop_in_a_default_check_of_liveness(name: str) -> None:
    model = find(name).model("--liveness")

    assert (len(model.nodes), model.faults.crash_stops) == (3, 1)


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["paxos", "raft", "vr", "zab", "raft-pre-vote", "raft-full"])
def test_refinement_has_the_environment_of_the_safety_check(name: str) -> None:
    safety, refinement = find(name).model(), find(name).model("--refinement")

    for field in "faults", "network", "requests", "bound_names":
        assert getattr(refinement, field) == getattr(safety, field)


@pytest.mark.parametrize(
    ("name", "option"),
    [
        ("raft-pre-vote", "--liveness"),
        ("raft-transfer", "--liveness"),
        ("raft-reads", "--liveness"),
        ("raft-full", "--liveness"),
    ],
)
def test_which_options_add_a_capacity(name: str, option: str) -> None:
    assert find(name).model().network == Network(delivery=Delivery.DUPLICATING)
    assert find(name).model(option).network == Network(lossy=True, capacity=1)
    assert find(name).model(option, "--capacity=2").network == Network(lossy=True, capacity=2)

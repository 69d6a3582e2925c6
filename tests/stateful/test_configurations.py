"""Each protocol in the configurations that Hypothesis draws, which include its sampled rows."""

from collections.abc import Callable
from functools import partial

import pytest

from paxiom import Model
from paxiom.model_check.testing import stateful
from paxiom.protocols import multi_paxos, paxos, pbft, raft, vr, zab
from paxiom.testing import ProtocolMachine
from support.helpers.random_behaviours import machine_of, run_machine

ONE_VIEW_OF_PBFT = partial(pbft, views=1)  # weighted walks are slow among forged view changes


@pytest.mark.thorough
@pytest.mark.parametrize(
    "model",
    [
        paxos,
        pytest.param(multi_paxos, marks=pytest.mark.slow),
        pytest.param(raft, marks=pytest.mark.slow),
        pytest.param(vr, marks=pytest.mark.slow),
        pytest.param(zab, marks=pytest.mark.slow),
        pytest.param(ONE_VIEW_OF_PBFT, marks=pytest.mark.slow),
    ],
)
def test_a_protocol_passes_in_small_and_large_configurations(
    model: Callable[..., Model], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(stateful, "LARGE_ONE_IN", 2)  # so that few examples include a large one
    sizes = set[int]()

    def record_size(machine: ProtocolMachine) -> None:
        drawn = machine.run.model
        sizes.add(len(drawn.nodes))
        # So few steps may miss a goal, and each configuration has its own.
        goals = (f"unreached {each.name}" for each in drawn.all_properties)
        type(machine).accepted_findings += tuple(goals)

    run_machine(machine_of(model, teardown=record_size), examples=8, stateful_step_count=3)

    assert min(sizes) < 5 <= max(sizes)

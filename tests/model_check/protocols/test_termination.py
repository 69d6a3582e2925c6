"""What the checks of termination must not take for granted."""

from functools import partial

import pytest

from paxiom import ModelError
from paxiom.impl.multi_paxos import MultiPaxos
from paxiom.model_check.parameters.space import Space
from paxiom.protocols import multi_paxos, paxos


def test_a_variant_of_the_core_of_multi_paxos_raises_no_false_alarm() -> None:
    class Unchanged(MultiPaxos):
        pass

    with pytest.raises(ModelError, match=r"derive Unchanged from .*CatchUpPaxos"):
        multi_paxos(protocol=Unchanged, liveness=True)


def test_a_sweep_of_liveness_spends_no_time_on_refinement() -> None:
    def varied(*, liveness: bool) -> set[str]:
        return {axis.name for axis in Space(partial(paxos, liveness=liveness)).axes}

    assert "refinement" in varied(liveness=False) - varied(liveness=True)

"""A partitioned search has the same result as a single process."""

from errno import ENOSPC
from pathlib import Path
from threading import BrokenBarrierError
from typing import Any

import pytest

from paxiom.impl.paxos import Paxos, Proposer
from paxiom.model_check.explore.engine import checkpoint, explore, store
from paxiom.model_check.explore.memory import map_file
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import Model
from support.helpers.partitioned_search import comparable, explore_partitioned
from support.models.fault_free import paxos, raft


class Forgetful(Paxos):
    """A proposer that ignores earlier votes."""

    def value_to_propose(self, proposer: Proposer) -> Any:
        return proposer.value


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("model", "options"),
    [
        (paxos(nodes=2, ballots=2), {}),
        (paxos(nodes=2, ballots=2), {"reduce": False, "symmetry": False}),
        (paxos(protocol=Forgetful, nodes=2, ballots=2), {}),
        pytest.param(raft(), {}, marks=pytest.mark.slow),
        (paxos(ballots=2), {"reduce": False}),
    ],
    ids=["reduced", "unreduced", "violated", "raft", "large"],
)
@pytest.mark.parametrize("count", [3, pytest.param(5, marks=pytest.mark.slow)])
def test_every_partition_has_the_result_of_a_single_process(
    model: Model, options: dict[str, Any], count: int
) -> None:
    """Counts, traces and warnings."""
    alone = comparable(explore(model, workers=1, **options))
    for result in explore_partitioned(model, count, **options):
        assert result.machines == result.workers == count
        assert comparable(result) == alone


@pytest.mark.thorough
def test_partitions_resume_from_their_latest_common_checkpoint(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """One partition is killed after all have written a new manifest, but before its rename."""
    model, directories = paxos(nodes=2, ballots=2), [tmp_path / "0", tmp_path / "1"]
    options: dict[str, Any] = {"reduce": False, "symmetry": False}
    explore_partitioned(model, 2, checkpoint=directories, max_states=100, **options)
    adopt = checkpoint.Checkpoint.adopt_new_manifest

    def die(saved: checkpoint.Checkpoint) -> None:
        if saved.directory == directories[1]:
            raise KeyboardInterrupt
        adopt(saved)

    with monkeypatch.context() as dying:
        dying.setattr(checkpoint.Checkpoint, "adopt_new_manifest", die)
        with pytest.raises(BrokenBarrierError):
            explore_partitioned(model, 2, resume=directories, max_states=300, **options)

    alone = comparable(explore(model, workers=1, **options))
    for result in explore_partitioned(model, 2, resume=directories, **options):
        assert comparable(result).states == alone.states
        assert result.verdict is Verdict.HOLDS


@pytest.mark.thorough
def test_all_partitions_stop_if_one_disk_is_full(monkeypatch: pytest.MonkeyPatch) -> None:
    """The error stops the other partitions at the same exchange."""
    monkeypatch.setattr(store, "SPILL_THRESHOLD", 16)
    calls = list[int]()

    def disk_full(*arguments: Any) -> Any:
        calls.append(0)
        if len(calls) == 40:
            raise OSError(ENOSPC, "No space left on device")
        return map_file(*arguments)

    monkeypatch.setattr(store, "map_file", disk_full)
    for result in explore_partitioned(
        paxos(ballots=2, value_count=1), 2, reduce=False, symmetry=False
    ):
        assert result.verdict is Verdict.INCOMPLETE
        assert "No space left on device" in str(result.stopped)

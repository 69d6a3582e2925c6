"""A partitioned search has the same result as a single process."""

from errno import ENOSPC
from pathlib import Path
from typing import Any

import pytest

from paxiom.impl.paxos import Paxos, Proposer
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.arrays import map_file
from paxiom.model_check.explore.engine import explore, store
from paxiom.model_check.explore.engine.checkpoint import Checkpoint
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import Model
from support.helpers.partitioned_search import comparable, explore_partitioned
from support.models.fault_free import paxos, raft
from support.oracles.compare_explorers import summary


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
        pytest.param(paxos(ballots=2), {"reduce": False}, marks=pytest.mark.slow),
    ],
    ids=["reduced", "unreduced", "violated", "raft", "large"],
)
@pytest.mark.parametrize("count", [3, pytest.param(5, marks=pytest.mark.slow)])
def test_every_partition_has_the_result_of_a_single_process(
    model: Model, options: dict[str, Any], count: int
) -> None:
    """Counts, traces and warnings."""
    alone = comparable(explore(model, Options(workers=1, **options)))
    for result in explore_partitioned(model, count, **options):
        assert result.machines == result.workers == count
        assert comparable(result) == alone


@pytest.mark.thorough
@pytest.mark.parametrize("protocol", [Paxos, Forgetful])
@pytest.mark.parametrize("reduce", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_a_checkpoint_resumes_on_any_number_of_partitions(
    tmp_path: Path, protocol: type[Paxos], *, reduce: bool
) -> None:
    model = paxos(protocol=protocol, nodes=2, ballots=2)
    whole = explore(model, Options(reduce=reduce))
    part = whole.states // 5

    assert explore(model, Options(reduce=reduce, checkpoint=tmp_path, max_states=part)).stopped
    assert explore_partitioned(model, 3, resume=tmp_path, max_states=2 * part)[0].stopped
    assert explore_partitioned(model, 2, resume=tmp_path, max_states=3 * part)[0].stopped
    resumed = explore(model, Options(resume=tmp_path))

    assert summary(resumed) == summary(whole)
    assert (resumed.actions, resumed.violation) == (whole.actions, whole.violation)


@pytest.mark.thorough
@pytest.mark.parametrize("file", ["states-*-63", "tables-*"])
def test_all_partitions_stop_if_one_cannot_save(
    tmp_path: Path, file: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The previous checkpoint stays intact."""
    model = paxos(nodes=2, ballots=2)
    explore(model, Options(checkpoint=tmp_path, max_states=10))
    appending = Checkpoint.appending

    def full(saved: Checkpoint, name: str) -> Any:
        if Path(name).match(file):
            raise OSError(ENOSPC, "No space left on device")
        return appending(saved, name)

    with monkeypatch.context() as patched:
        patched.setattr(Checkpoint, "appending", full)
        for result in explore_partitioned(model, 2, resume=tmp_path, checkpoint_seconds=0):
            assert "No space left on device" in str(result.stopped)

    assert summary(explore(model, Options(resume=tmp_path))) == summary(explore(model))


@pytest.mark.thorough
def test_partitions_that_were_given_up_for_lost_leave_the_checkpoint_alone(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    model = paxos(nodes=2, ballots=2)
    explore(model, Options(checkpoint=tmp_path, max_states=10))
    before = {path: path.read_bytes() for path in tmp_path.iterdir()}
    write = Checkpoint.write

    def write_too_late(saved: Checkpoint, search: Any) -> None:
        saved.admit("second")
        write(saved, search)

    Checkpoint(tmp_path, 60, locks=False).admit("first")
    monkeypatch.setattr(Checkpoint, "write", write_too_late)
    results = explore_partitioned(model, 2, "first", resume=tmp_path, max_states=30)

    assert "taken over" in str(results[0].stopped)
    assert {path: path.read_bytes() for path in before} == before


def test_a_directory_that_is_not_shared_is_refused(tmp_path: Path) -> None:
    with pytest.raises(ModelError, match="does not share"):
        explore_partitioned(paxos(), 2, "recorded elsewhere", checkpoint=tmp_path)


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

"""A search in several parts has the result of one."""

from errno import ENOSPC
from pathlib import Path
from threading import BrokenBarrierError
from typing import Any

import pytest

from paxiom.impl.paxos import Paxos, Proposer
from paxiom.model_check.explore.engine import checkpoint, explore, store
from paxiom.model_check.explore.engine.memory import in_file
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.protocols.raft.model import raft
from support.parts import comparable, explore_in_parts


class Forgetful(Paxos):
    """A proposer that ignores earlier votes."""

    def value_to_propose(self, proposer: Proposer) -> Any:
        return proposer.value


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("model", "how"),
    [
        (paxos(nodes=2, ballots=2), {}),
        (paxos(nodes=2, ballots=2), {"reduce": False, "symmetry": False, "deadlock": True}),
        (paxos(protocol=Forgetful, nodes=2, ballots=2), {}),
        pytest.param(raft(), {}, marks=pytest.mark.slow),
        (paxos(ballots=2), {"reduce": False}),
    ],
    ids=["reduced", "whole", "violated", "raft", "large"],
)
@pytest.mark.parametrize("parts", [3, pytest.param(5, marks=pytest.mark.slow)])
def test_all_parts_have_the_result_of_one(model: Model, how: dict[str, Any], parts: int) -> None:
    """Counts, traces and warnings."""
    alone = comparable(explore(model, workers=1, **how))
    for result in explore_in_parts(model, parts, **how):
        assert result.machines == result.workers == parts
        assert comparable(result) == alone


@pytest.mark.thorough
def test_parts_go_on_from_a_checkpoint_that_all_have(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """One part is killed after all have written a new manifest, and before it adopts its own."""
    model, folders = paxos(nodes=2, ballots=2), [tmp_path / "0", tmp_path / "1"]
    how: dict[str, Any] = {"reduce": False, "symmetry": False}
    explore_in_parts(model, 2, checkpoint=folders, max_states=100, **how)
    adopt = checkpoint.Checkpoint._adopt_new_manifest  # noqa: SLF001

    def die(saved: checkpoint.Checkpoint) -> None:
        if saved.directory == folders[1]:
            raise KeyboardInterrupt
        adopt(saved)

    with monkeypatch.context() as dying:
        dying.setattr(checkpoint.Checkpoint, "_adopt_new_manifest", die)
        with pytest.raises(BrokenBarrierError):
            explore_in_parts(model, 2, resume=folders, max_states=300, **how)

    alone = comparable(explore(model, workers=1, **how))
    for result in explore_in_parts(model, 2, resume=folders, **how):
        assert comparable(result).states == alone.states
        assert result.verdict is Verdict.HOLDS


@pytest.mark.thorough
def test_all_parts_stop_if_one_has_no_room(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its error ends the search of the others, at the same place."""
    monkeypatch.setattr(store, "MANY", 16)
    calls = list[int]()

    def refuse(*arguments: Any) -> Any:
        calls.append(0)
        if len(calls) == 40:
            raise OSError(ENOSPC, "No space left on device")
        return in_file(*arguments)

    monkeypatch.setattr(store, "in_file", refuse)
    for result in explore_in_parts(
        paxos(ballots=2, value_count=1), 2, reduce=False, symmetry=False
    ):
        assert result.verdict is Verdict.INCOMPLETE
        assert "No space left on device" in str(result.stopped)

"""Checkpoints: a killed search resumes where it stopped."""

import errno
import json
import os
import random
import signal
import subprocess
import sys
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from paxiom import Entered, Monitor, Send
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Protocol, Step
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.checkpoints import MANIFEST
from paxiom.model_check.explore.engine import checkpoint, explore
from paxiom.model_check.explore.engine.checkpoint import Checkpoint
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.paxos.mutants import IgnoresReportedVotes
from paxiom.spec.property import Kind, Property, Subject, always, reachable, step
from support.helpers.command import COMMAND
from support.helpers.explorers import with_keywords
from support.models.fault_free import paxos, raft
from support.oracles.compare_explorers import summary

KILLED = """
import os, signal, sys
from pathlib import Path
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.model.environment import Faults, Network
from paxiom.model_check.protocols.paxos.model import paxos

saves = []

def kill(event, arguments):
    if event == "os.rename":
        saves.append(arguments)
        if len(saves) == 5:
            os.kill(os.getpid(), signal.SIGKILL)

sys.addaudithook(kill)
model = paxos(ballots=2, value_count=1, faults=Faults(), network=Network())
explore(model, Options(checkpoint=Path(sys.argv[1]), checkpoint_seconds=0))
"""

KILLABLE = (
    "paxos --ballots 3 --values 1 --crashes 0 --network once --no-reduction --no-symmetry --json"
)

# Timers, receivers and messages all come in the iteration order of a set.
SETS = """
import sys
from pathlib import Path
from paxiom.impl.names import node_ids
from paxiom.impl.protocol import Protocol, Send, Step
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.environment import Network

class Greeting(Protocol):
    nodes = node_ids(3)
    words = frozenset({"hello", "hi", "ho"})

    def start(self, node):
        return Step(0)

    def timers(self, state):
        return {frozenset({word, "all"}) for word in self.words} if state < 1 else ()

    def fire(self, state, timer):
        broadcast = [Send(node, timer) for node in frozenset(self.nodes)]
        return Step(1, (*broadcast, *(Send(self.nodes[0], word) for word in self.words)))

    def receive(self, state, source, message):
        return Step(2)

model = Model(name="sets", protocol=Greeting(), properties=(), network=Network(capacity=4))
result = explore(model, Options(**{sys.argv[1]: Path(sys.argv[2])}, max_states=int(sys.argv[3])))
print(result.states, result.transitions)
"""


@pytest.mark.thorough
@pytest.mark.parametrize("symmetry", [True, pytest.param(False, marks=pytest.mark.slow)])
@pytest.mark.parametrize("reduce", [False, True])
@pytest.mark.parametrize("nodes", [2, pytest.param(3, marks=pytest.mark.slow)])
def test_a_resumed_search_has_the_result_of_an_uninterrupted_one(
    tmp_path: Path,
    nodes: int,
    symmetry: bool,  # noqa: FBT001
    reduce: bool,  # noqa: FBT001
) -> None:
    """The counts and the trace are the same, at whichever level the search was stopped."""
    model = paxos(protocol=IgnoresReportedVotes, nodes=nodes, ballots=2)
    search = partial(with_keywords(explore, symmetry=symmetry, reduce=reduce), model)
    uninterrupted = search()
    for part in sorted({1, uninterrupted.states // 50, uninterrupted.states // 2}):
        first = search(max_states=part, checkpoint=tmp_path / str(part))
        second = search(resume=tmp_path / str(part))

        assert first.verdict is Verdict.INCOMPLETE
        assert summary(second) == summary(uninterrupted)
        assert second.violation == uninterrupted.violation


@pytest.mark.thorough
def test_a_resumed_search_restarts_after_a_misspeculation(tmp_path: Path) -> None:
    """The checkpoint is written after an eliminated message has turned out to be live."""
    model = raft(nodes=2)
    explore(model, Options(max_states=50, checkpoint=tmp_path))

    assert summary(explore(model, Options(resume=tmp_path))) == summary(explore(model))


@pytest.mark.thorough
def test_a_killed_search_can_be_resumed(tmp_path: Path) -> None:
    """SIGKILL while a checkpoint is being written leaves the previous one intact."""
    ran = subprocess.run([sys.executable, "-c", KILLED, str(tmp_path)], check=False)  # noqa: S603
    model = paxos(ballots=2, value_count=1)

    assert ran.returncode == -signal.SIGKILL
    assert summary(explore(model, Options(resume=tmp_path))) == summary(explore(model))


@pytest.mark.slow
def test_a_search_survives_twenty_kills(tmp_path: Path) -> None:
    """SIGKILL at random moments, and another hash seed each time."""
    moments, kills, finished = random.Random(18), 0, list[str]()  # noqa: S311 - no secrets
    while kills < 20 or not finished:
        saved = tmp_path / str(len(finished))
        how = "--resume" if (saved / MANIFEST).exists() else "--checkpoint"
        args = ("check", *KILLABLE.split(), how, str(saved), "--checkpoint-seconds", "0.1")
        seed = {"PYTHONHASHSEED": str(kills)}
        with subprocess.Popen(  # noqa: S603 - our own command
            [*COMMAND, *args], env=os.environ | seed, stdout=subprocess.PIPE
        ) as process:
            try:
                out, _ = process.communicate(timeout=moments.uniform(1, 5))
            except subprocess.TimeoutExpired:
                process.kill()
                kills += 1
            else:
                assert process.returncode == 0
                finished.append(out.decode())

    for each in map(json.loads, finished):
        assert (each["verdict"], each["counts"]["states"]) == ("HOLDS", 5_545_233)
        assert each["counts"]["transitions"] == 23_245_362


@pytest.mark.slow
def test_a_search_can_be_interrupted_repeatedly(tmp_path: Path) -> None:
    """Each search resumes the previous one, and writes to the same directory."""
    model = paxos(ballots=2)
    explore(model, Options(max_states=100, reduce=False, checkpoint=tmp_path))
    for states in (1_000, 10_000, 40_000):
        assert (
            explore(model, Options(max_states=states, resume=tmp_path)).verdict
            is Verdict.INCOMPLETE
        )

    assert summary(explore(model, Options(resume=tmp_path))) == summary(
        explore(model, Options(reduce=False))
    )


@pytest.mark.slow
def test_a_checkpoint_can_be_resumed_under_another_hash_seed(tmp_path: Path) -> None:
    """The hash seed determines the iteration order of sets."""

    def run(seed: str, *arguments: str) -> str:
        return subprocess.run(  # noqa: S603 - our own interpreter
            [sys.executable, "-c", SETS, *arguments],
            cwd=tmp_path,
            env=os.environ | {"PYTHONHASHSEED": seed},
            capture_output=True,
            text=True,
            check=True,
        ).stdout

    run("1", "checkpoint", "part", "100")

    assert run("2", "resume", "part", "1000000") == "38639 212517\n"  # as without a checkpoint


@pytest.mark.thorough
def test_an_old_checkpoint_is_not_overwritten(tmp_path: Path) -> None:
    """A new search in the same directory is rejected."""
    explore(paxos(ballots=2), Options(max_states=100, checkpoint=tmp_path))

    with pytest.raises(ModelError, match="already holds a checkpoint"):
        explore(paxos(ballots=2), Options(checkpoint=tmp_path))


@pytest.mark.thorough
def test_resuming_another_model_is_rejected(tmp_path: Path) -> None:
    """Different bounds count as a different model."""
    explore(paxos(ballots=2), Options(max_states=100, checkpoint=tmp_path))

    with pytest.raises(ModelError, match="for another model, other bounds"):
        explore(paxos(ballots=1), Options(resume=tmp_path))


@pytest.mark.thorough
def test_resuming_a_changed_protocol_is_rejected(tmp_path: Path) -> None:
    """The handlers are called again and must return the same results."""
    explore(paxos(ballots=2), Options(max_states=50_000, reduce=False, checkpoint=tmp_path))
    right = IgnoresReportedVotes.__repr__
    IgnoresReportedVotes.__repr__ = lambda self: right(self).replace(
        "IgnoresReportedVotes", "Paxos"
    )
    try:
        with pytest.raises(ModelError, match="has changed since the checkpoint"):
            explore(paxos(protocol=IgnoresReportedVotes, ballots=2), Options(resume=tmp_path))
    finally:
        del IgnoresReportedVotes.__repr__


@pytest.mark.thorough
def test_a_damaged_checkpoint_is_rejected(saved: Path) -> None:
    """A flipped bit, truncation or deletion of any file is detected."""
    manifest = saved / "manifest.json"
    patterns = ("states-*", "tables-*")
    largest = (max(saved.glob(each), key=lambda path: path.stat().st_size) for each in patterns)
    for path in (*largest, manifest):
        content = path.read_bytes()
        flipped = bytes([*content[:9], content[9] ^ 1, *content[10:]])
        for damage in (flipped, content[:-1], b"", None):
            path.unlink()
            if damage is not None:
                path.write_bytes(damage)
            with pytest.raises(ModelError, match="is damaged"):
                explore(grid(), Options(resume=saved))
            path.write_bytes(content)
    manifest.write_text(manifest.read_text().replace('"depth": ', '"depth": 1'))
    with pytest.raises(ModelError, match="no checkpoint to resume"):
        explore(grid(), Options(resume=saved))


@dataclass(frozen=True)
class Grid(Protocol[int, str]):
    """Nodes that count to ``top``, each on its own."""

    nodes: tuple[NodeId, ...] = node_ids(2)
    top: int = 20

    def start(self, node: NodeId) -> Step[int]:
        """Start at 0."""
        return Step(0)

    def receive(self, state: int, source: NodeId, message: str) -> None:
        """Nothing is sent."""

    def timers(self, state: int) -> tuple[str, ...]:
        """Count until ``top``."""
        return ("up",) if state < self.top else ()

    def fire(self, state: int, timer: object) -> Step[int]:
        """Count."""
        return Step(state + 1)


@always(Subject.NODES)
def small(counts: tuple[int, ...]) -> bool:
    """No count is large."""
    return max(counts) < 100


@always(Subject.NODES)
def not_both_three(counts: tuple[int, ...]) -> bool:
    """The nodes are never both at 3."""
    return counts != (3, 3)


@always(Subject.NODE)
def below(count: int) -> bool:
    """No node is at 5."""
    return count != 5


@reachable(Subject.NODE)
def started(count: int) -> bool:
    """Some node counts to 2."""
    return count == 2


@step(Subject.NODE)
def counts_past_four(before: int, after: int) -> bool:
    """No node counts from 4 to 5."""
    return (before, after) != (4, 5)


def grid(*properties: Property, observe: Callable[[int], int] = int) -> Model:
    return Model(name="grid", protocol=Grid(), properties=properties or (small,), observe=observe)


@pytest.fixture
def saved(tmp_path: Path) -> Path:
    """A checkpoint of the grid at depth 10, without a violation so far."""
    result = explore(grid(), Options(max_states=60, checkpoint=tmp_path))

    assert result.verdict is Verdict.INCOMPLETE
    return tmp_path


@pytest.mark.parametrize(
    "model",
    [
        grid(not_both_three),
        grid(small, below),
        grid(started, not_both_three, small),
        grid(replace(small, predicate=lambda counts: sum(counts) != 7)),
        grid(replace(started, name="small")),
        grid(Property("small", "All are 0.", Kind.ALWAYS, Subject.NODE, lambda count: count < 1)),
    ],
)
def test_resuming_checks_the_invariants_again(saved: Path, model: Model) -> None:
    resumed, fresh = explore(model, Options(resume=saved)), explore(model)

    assert resumed.verdict is fresh.verdict
    assert resumed.violation == fresh.violation or (
        resumed.violation
        and fresh.violation
        and len(resumed.violation.trace) == len(fresh.violation.trace)
    )
    assert resumed.examples == fresh.examples or resumed.violation


@pytest.mark.parametrize(
    "model",
    [
        grid(counts_past_four),
        grid(replace(counts_past_four, name="small")),
        grid(observe=lambda count: count // 2),
    ],
)
def test_a_changed_action_property_is_rejected(saved: Path, model: Model) -> None:
    with pytest.raises(ModelError, match="has changed since the checkpoint"):
        explore(model, Options(resume=saved))


def test_a_changed_start_is_rejected(saved: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The local states are the same, so only the checksum of the initial states differs."""
    monkeypatch.setattr(Grid, "start", lambda _, node: Step(0, (Send(node, "hello"),)))

    with pytest.raises(ModelError, match="has changed since the checkpoint"):
        explore(grid(), Options(resume=saved))


class Passes(Monitor):
    """Counts the nodes that have reached 2."""

    watches_states = True

    def initial(self) -> int:
        return 0

    def watches(self, event: object) -> bool:
        return isinstance(event, Entered) and event.state == 2

    def record(self, history: Any, event: Any) -> Any:
        return history + 1


@pytest.mark.parametrize("forbidden", [(0, 0), (0, 1)], ids=["unchanged", "changed"])
def test_a_new_action_property_of_the_history_is_rejected(
    forbidden: tuple[int, int], tmp_path: Path
) -> None:
    """The saved search has already taken every step that violates it."""
    model = replace(grid(), monitor=Passes())
    avoids = step(Subject.HISTORY)(lambda *histories: histories != forbidden)
    explore(model, Options(max_states=300, reduce=False, checkpoint=tmp_path))

    with pytest.raises(ModelError, match="has changed since the checkpoint"):
        explore(replace(model, properties=(small, avoids)), Options(reduce=False, resume=tmp_path))


def test_a_checkpoint_of_another_version_or_symmetry_is_rejected(
    saved: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(ModelError, match="for another model, other bounds or another symmetry"):
        explore(replace(grid(), symmetry=(node_ids(2),)), Options(resume=saved))
    monkeypatch.setattr(checkpoint, "ENGINE", "another")
    with pytest.raises(ModelError, match="another version of paxiom"):
        explore(grid(), Options(resume=saved))


def test_a_checkpoint_of_another_version_is_left_untouched(
    saved: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = {path: path.read_bytes() for path in saved.iterdir()}
    monkeypatch.setattr(checkpoint, "ENGINE", "another")
    with pytest.raises(ModelError, match="another version of paxiom"):
        explore(grid(), Options(resume=saved))

    assert {path: path.read_bytes() for path in saved.iterdir()} == before


def test_only_one_search_at_a_time_can_use_a_directory(saved: Path) -> None:
    with closing(Checkpoint(saved, 60)), pytest.raises(ModelError, match="another search is using"):
        explore(grid(), Options(resume=saved))

    assert explore(grid(), Options(resume=saved)).verdict is Verdict.HOLDS


@pytest.mark.thorough
def test_a_full_disk_ends_the_search_and_leaves_the_last_checkpoint(
    saved: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(*_: object, **__: object) -> None:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    with monkeypatch.context() as patched:
        patched.setattr(np, "savez", full)
        result = explore(grid(), Options(resume=saved, checkpoint_seconds=0, max_states=200))

    assert result.verdict is Verdict.INCOMPLETE
    assert "No space left on device" in str(result.stopped)
    assert summary(explore(grid(), Options(resume=saved))) == summary(explore(grid()))

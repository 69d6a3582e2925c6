"""The visited set is exact, whatever the size of states and wherever it lies."""

from errno import ENOSPC
from pathlib import Path

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.model_check.explore.engine import explore, store
from paxiom.model_check.explore.engine.kernel import states as packed
from paxiom.model_check.explore.engine.kernel import visited
from paxiom.model_check.explore.engine.search import new_search
from paxiom.model_check.explore.engine.store import Store, form_for, layout_for
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.protocols.paxos.model import paxos

STATES = (1 + 176) ** 2  # of Paxos with two ballots and one value


def insert(into: Store, states: list[tuple[int, ...]]) -> None:
    """Insert states, given by the numbers of their components, as a search does in a round."""
    room = len(states) * into.width
    out = np.zeros((packed.SHARDS, packed.SHARDS, room), np.uint64)
    filled = np.zeros((packed.SHARDS, packed.SHARDS), np.uint64)
    for number, each in enumerate(states):
        shard, words = into.pack(np.array(each, np.uint32))
        origin = number % packed.SHARDS
        at = int(filled[origin, shard]) * into.width
        out[origin, shard, at : at + into.width] = words
        filled[origin, shard] += 1
    for shard in range(packed.SHARDS):
        into.insert(shard, out.reshape(-1), filled, np.zeros(len(states), np.int64))


def held(by: Store) -> list[tuple[int, ...]]:
    """Return all states, in no particular order."""
    return [
        tuple(by.ids(at * packed.SHARDS + number).tolist())
        for number, shard in enumerate(by.shards)
        for at in range(shard.count)
    ]


@given(st.lists(st.integers(0, 28), min_size=3, max_size=9), st.integers(0, 2**32))
def test_each_state_is_there_once(bits: list[int], seed: int) -> None:
    """Also if they differ in a single bit, or if there are more bits than a word has."""
    random = np.random.default_rng(seed)
    limits = [1 << each for each in bits]
    drawn = [tuple(int(random.integers(limit)) for limit in limits) for _ in range(150)]
    for slot, limit in enumerate(limits):
        if limit > 1:
            drawn.append((*drawn[0][:slot], drawn[0][slot] ^ 1, *drawn[0][slot + 1 :]))
    visited_states = Store(len(bits))
    visited_states.relayout(limits)
    for _ in range(2):
        insert(visited_states, drawn)
    assert sorted(held(visited_states)) == sorted(set(drawn))


def test_a_crowded_table_grows(monkeypatch: pytest.MonkeyPatch) -> None:
    """Few large states share a bucket: some find no room nearby before the table is full."""
    monkeypatch.setattr(store, "GROWTH", {0: (2.0, 1.0)})
    crowded, each = Store(10), 300
    crowded.relayout([1 << 28] * 10)
    drawn = np.random.default_rng(1).integers(1 << 56, size=(packed.SHARDS, each, crowded.width))
    out = np.zeros((packed.SHARDS, packed.SHARDS, each * crowded.width), np.uint64)
    out[:, 0] = drawn.reshape(packed.SHARDS, -1)
    filled = np.zeros((packed.SHARDS, packed.SHARDS), np.uint64)
    for _ in range(2):
        filled[:, 0] = each
        crowded.insert(0, out.reshape(-1), filled, np.zeros(drawn.size, np.int64))
    crowded.close()
    assert crowded.count == packed.SHARDS * each


@pytest.mark.thorough
def test_a_table_grows_and_is_made_anew(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shards that count as large at once: their states are in files, with as few bits as needed."""
    monkeypatch.setattr(store, "MANY", 16)
    monkeypatch.setattr(store, "FIRST_STATES", 16)
    whole = explore(paxos(ballots=2, value_count=1), symmetry=False, reduce=False)

    assert whole.states == STATES
    assert whole.disk == 8 * whole.states
    assert whole.memory < 14 * whole.states


def test_tables_can_be_on_disk() -> None:
    """A search goes on there when memory is short."""
    search = new_search(paxos(ballots=2, value_count=1), None, 1)
    search.begin()
    search.store.move_to_disk()
    while search.next_level():
        search.finish_level(lambda: None)

    assert search.store.count == STATES
    assert search.store.memory == 8 * search.store.count


@pytest.mark.thorough
def test_a_full_disk_ends_a_search_and_its_checkpoint_resumes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    model = paxos(ballots=2, value_count=1)
    saved = tmp_path / "saved"
    explore(model, symmetry=False, reduce=False, checkpoint=saved, max_states=5_000)

    def refuse(*_: object) -> None:
        raise OSError(ENOSPC, "No space left on device")

    with monkeypatch.context() as full:
        full.setattr(store, "MANY", 16)
        full.setattr(store, "in_file", refuse)
        stopped = explore(model, symmetry=False, reduce=False, resume=saved)
    assert stopped.verdict is Verdict.INCOMPLETE
    assert "No space left on device" in str(stopped.stopped)

    resumed = explore(model, symmetry=False, reduce=False, resume=saved)
    assert (resumed.verdict, resumed.states) == (Verdict.HOLDS, STATES)


@pytest.mark.thorough
def test_states_are_saved_anew_when_they_are_packed_otherwise(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Also if each slot needs as many bits as before, and only spare ones are gone."""
    monkeypatch.setattr(store, "MANY", 16)
    monkeypatch.setattr(store, "bits_for", lambda counts: [10] * len(counts))
    model = paxos(ballots=2, value_count=1)
    explore(model, symmetry=False, reduce=False, max_states=900, checkpoint=tmp_path)
    explore(model, symmetry=False, reduce=False, max_states=2_000, resume=tmp_path)

    assert explore(model, symmetry=False, reduce=False, resume=tmp_path).states == STATES


def test_states_have_numbers_beyond_32_bits(tmp_path: Path) -> None:
    """A shard that has more than 2^32 already: they are a file with a hole."""
    many = 2**32 + 7
    with (tmp_path / "words").open("w+b") as file:
        file.truncate(8 * (many + 8))
        words = np.memmap(file, np.uint64, "r+")
        width, layout = layout_for([20, 20, 20])
        form = form_for(layout, width, 100)
        table = np.zeros(int(form[visited.BUCKETS] * form[visited.STRIDE]) + 64, np.uint8)
        out = np.zeros((packed.SHARDS, packed.SHARDS, 4), np.uint64)
        out[0, 5, :3] = [64, 128 | int(visited.NOTICED), 64]
        filled = np.zeros((packed.SHARDS, packed.SHARDS), np.uint64)
        filled[0, 5] = 3
        noticed, scratch = np.zeros(4, np.int64), np.zeros(2 * packed.BATCH + width, np.uint64)
        count, seen, done = visited.insert(
            out.reshape(-1), filled, 5, width, np.asarray(words), table, form, scratch, many,
            many + 8, noticed, 0,
        )  # fmt: skip
        assert (count, seen, done, noticed[0]) == (many + 2, 1, True, many + 1)
        assert words[many : many + 2].tolist() == [64, 128]

"""The visited set against a dict: as it grows, as its codes widen, in files and on a full disk."""

from collections.abc import Iterator
from contextlib import suppress

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.model_check.explore.transition_systems import visited
from paxiom.model_check.explore.transition_systems.code_arrays import as_bytes
from paxiom.model_check.explore.transition_systems.visited import NO_PARENT, NOT_FOUND, Visited
from support.helpers.full_disk import disk_with_room_for
from support.models.random.codes import CODES, narrowest

BATCHES = st.lists(st.lists(CODES, max_size=25), min_size=2, max_size=6)
PLENTY = 10**9
Parents = dict[bytes, int]  # for each code, in the order in which they were added


@pytest.fixture(scope="module", autouse=True)
def small_table() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(visited, "FIRST_BITS", 2)
        patch.setattr(visited, "HASHED_AT_ONCE", 5)
        yield


def add(table: Visited, expected: Parents, batch: list[bytes]) -> None:
    """Add the new codes to both. State n has the parent (n - 1) // 2, so the first has none."""
    new = [code for code in dict.fromkeys(batch) if code not in expected]
    parents = (np.arange(len(new)) + len(expected) - 1) // 2
    table.add(narrowest(new), parents)
    expected.update(zip(new, parents.tolist(), strict=True))


def require_same(table: Visited, expected: Parents, others: list[bytes]) -> None:
    numbers = {code: number for number, code in enumerate(expected)}

    assert table.count == len(expected)
    assert table.records(0, table.count + 3) == list(expected.items())
    assert as_bytes(table.codes_of(np.arange(table.count)[::-1])) == list(expected)[::-1]
    for asked in (list(expected), others, others[:1]):
        found = table.find(narrowest(asked))
        assert found.tolist() == [numbers.get(code, NOT_FOUND) for code in asked]


@pytest.mark.parametrize("memory", [PLENTY, 500, 0], ids=["in memory", "moving", "in files"])
@given(batches=BATCHES)
def test_it_numbers_codes_as_a_dict_does(memory: int, batches: list[list[bytes]]) -> None:
    table = Visited(memory)
    expected: Parents = {}
    for batch in batches:
        require_same(table, expected, batch)
        add(table, expected, batch)
    require_same(table, expected, batches[0])


@given(BATCHES)
def test_codes_that_all_have_one_slot_stay_apart(batches: list[list[bytes]]) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(visited, "slots_of", lambda codes, _: np.full(codes.shape[1], 3))
        table = Visited(PLENTY)
        expected: Parents = {}
        for batch in batches:
            add(table, expected, batch)
            require_same(table, expected, batches[-1])


def numbered(start: int, stop: int, words: int = 1) -> list[bytes]:
    """Return codes that have a number in their last word."""
    return [bytes(8 * (words - 1)) + str(number).encode() for number in range(start, stop)]


@pytest.mark.parametrize("memory", [PLENTY, 0])
def test_a_wider_code_is_not_the_code_in_its_first_word(memory: int) -> None:
    table = Visited(memory)
    expected: Parents = {}
    narrow = numbered(0, 40)
    wide = [code.ljust(8, b"\0") + b"\1" for code in narrow]
    for batch in (narrow, wide[::2], numbered(40, 50), numbered(0, 9, words=3)):
        add(table, expected, batch)
        require_same(table, expected, wide)


def test_a_path_leads_from_an_initial_state() -> None:
    table = Visited(PLENTY)
    add(table, {}, numbered(0, 12))

    assert table.record(0) == (b"0", NO_PARENT)
    assert table.path_to(11) == [b"0", b"2", b"5", b"11"]


def test_the_arrays_move_to_files_once_they_exceed_the_memory() -> None:
    table = Visited(2_000)
    expected: Parents = {}
    add(table, expected, numbered(0, 10))
    small = table.sizes()
    add(table, expected, numbered(10, 500))
    large = table.sizes()

    assert (small[1], large[0]) == (0, 0)
    assert 10 * 8 < small[0] <= 2_000 < 500 * 8 < large[1]


@given(BATCHES, st.integers(0, 150))
def test_a_full_disk_leaves_the_set_as_it_was(batches: list[list[bytes]], room: int) -> None:
    table = Visited(200)
    expected: Parents = {}
    for batch in batches:
        with disk_with_room_for(room), suppress(OSError):
            add(table, expected, batch)
        require_same(table, expected, batch)


@pytest.mark.parametrize(
    ("batch", "room"),
    [(numbered(5, 50), 0), (numbered(5, 50), 100), (numbered(0, 1, words=3), 20)],
    ids=["the codes", "the slots", "wider codes"],
)
def test_states_can_be_added_once_the_disk_has_room_again(batch: list[bytes], room: int) -> None:
    table = Visited(0)
    expected: Parents = {}
    add(table, expected, numbered(0, 5))
    with disk_with_room_for(room):
        with pytest.raises(OSError, match="No space"):
            add(table, expected, batch)
        require_same(table, expected, numbered(0, 9))
    add(table, expected, batch)

    require_same(table, expected, batch)

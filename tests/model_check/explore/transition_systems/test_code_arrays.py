"""Arrays of codes, against lists and sets of bytes."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.model_check.explore.transition_systems import code_arrays
from paxiom.model_check.explore.transition_systems.code_arrays import (
    are_equal,
    as_array,
    as_bytes,
    distinct,
    slots_of,
    sorting,
    widened,
    without_repeats,
)
from support.models.random.codes import CODES, narrowest

LISTS = st.lists(CODES, max_size=60)
SPARE_WORDS = st.integers(0, 2)


@given(LISTS, SPARE_WORDS)
def test_an_array_of_any_width_gives_its_codes_back(codes: list[bytes], spare: int) -> None:
    narrow = narrowest(codes)
    wide = widened(narrow, len(narrow) + spare)

    assert wide.shape == (len(narrow) + spare, len(codes))
    assert as_bytes(narrow) == as_bytes(wide) == as_bytes(widened(wide, 1)) == codes


def test_the_first_byte_is_the_lowest_of_the_first_word() -> None:
    assert as_array([b"\1\2", bytes(8) + b"\3"], 2).tolist() == [[0x201, 0], [0, 3]]


@given(LISTS, SPARE_WORDS, st.integers(1, 40), st.integers(0, 3))
def test_the_slot_of_a_code_is_in_the_table_whatever_the_width(
    codes: list[bytes], spare: int, bits: int, seed: int
) -> None:
    alone = [slots_of(narrowest([code]), bits, seed)[0] for code in codes]
    array = narrowest(codes)

    assert slots_of(widened(array, len(array) + spare), bits, seed).tolist() == alone
    assert all(0 <= slot < 2**bits for slot in alone)


@pytest.mark.parametrize("shift", [0, 30, 52, 64, 116])
def test_codes_that_differ_in_a_few_adjacent_bits_spread_over_the_table(shift: int) -> None:
    """A random function would use about 63% of the slots."""
    codes = as_array([(number << shift).to_bytes(16, "little") for number in range(2**12)], 2)

    assert len(set(slots_of(codes, 12).tolist())) > 2**11


@given(st.lists(st.tuples(CODES, CODES), max_size=30))
def test_codes_are_equal_only_if_all_words_are(pairs: list[tuple[bytes, bytes]]) -> None:
    both = narrowest([code for pair in pairs for code in pair])

    assert are_equal(both[:, ::2], both[:, 1::2]).tolist() == [a == b for a, b in pairs]


def require_distinct(codes: list[bytes]) -> None:
    positions, indices = distinct(narrowest(codes))
    chosen = [codes[position] for position in positions]

    assert sorted(chosen) == sorted(set(codes))
    assert [chosen[index] for index in indices] == codes


@given(LISTS)
def test_each_code_is_represented_once(codes: list[bytes]) -> None:
    require_distinct(codes)
    require_distinct(codes + codes[::-2])


@given(LISTS)
def test_codes_that_always_collide_stay_apart(codes: list[bytes]) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(
            code_arrays, "slots_of", lambda array, *_, **__: np.zeros(array.shape[1], int)
        )
        require_distinct(codes * 2)


@pytest.mark.parametrize("shift", [0, 63])
def test_a_large_batch_with_many_duplicates(shift: int) -> None:
    numbers = (1 + number**2 % 7_919 << shift for number in range(20_000))

    require_distinct([number.to_bytes(16, "little").rstrip(b"\0") for number in numbers])


@given(st.lists(st.integers(-3, 9)))
def test_a_sorted_array_loses_only_its_repeats(numbers: list[int]) -> None:
    assert without_repeats(np.array(sorted(numbers), int)).tolist() == sorted(set(numbers))


@given(st.dictionaries(CODES, st.integers(0, 9), max_size=60))
def test_codes_are_sorted_by_their_ranks_and_then_by_their_words(ranked: dict[bytes, int]) -> None:
    codes = narrowest(list(ranked))
    ranks = np.array(list(ranked.values()), np.int64)

    assert sorting(codes, ranks).tolist() == np.lexsort([*codes, ranks]).tolist()

"""The owners of the visited states, against one Python set."""

from contextlib import closing

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.model_check.explore.transition_systems.code_arrays import as_array
from paxiom.model_check.explore.transition_systems.owners import Owner, Owners
from paxiom.model_check.explore.transition_systems.visited import Visited

PLENTY = 10**9  # bytes

CODES = st.builds(
    lambda zeros, last: bytes(zeros) + bytes([last]), st.integers(0, 12), st.integers(1, 9)
)
BATCHES = st.lists(st.lists(CODES, min_size=1, unique=True), min_size=2, max_size=6)


def narrowest(codes):
    return as_array(codes, (max(map(len, codes)) + 7) // 8)


@pytest.mark.parametrize("count", [2, 5])
@given(batches=BATCHES)
def test_they_find_the_codes_that_are_new(count, batches):
    earlier, *later = batches
    visited = Visited(PLENTY)
    visited.add(narrowest(earlier), np.zeros(len(earlier), int))
    seen = set(earlier)

    with closing(Owners([Owner(PLENTY) for _ in range(count)])) as owners:
        for batch in later:
            new = owners.new_among(narrowest(batch), visited).tolist()

            assert sorted(new) == [at for at, code in enumerate(batch) if code not in seen]
            seen.update(batch)


@pytest.mark.parametrize("count", [2, 3, 8])
def test_each_owner_gets_about_the_same_share(count):
    shares = []

    def owner(codes):
        shares.append(codes.shape[1])
        return np.arange(codes.shape[1])

    with closing(Owners([owner] * count)) as owners:
        owners.new_among(np.arange(1, 8_001, dtype=np.uint64)[None], Visited(PLENTY))

    assert sum(shares) == 8_000
    assert min(shares) > 0.8 * 8_000 / count

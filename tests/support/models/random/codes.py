"""Random codes of states, of up to three words. Many of them differ in only one word."""

from collections.abc import Sequence
from math import ceil

from hypothesis import strategies as st

from paxiom.model_check.explore.transition_systems.code_arrays import Words, as_array

WORDS = st.sampled_from([0, 1, 256, 2**32, 2**63, 2**64 - 1]) | st.integers(0, 2**64 - 1)
CODES = (
    st.lists(WORDS, min_size=1, max_size=3)
    .map(lambda words: b"".join(word.to_bytes(8, "little") for word in words).rstrip(b"\0"))
    .filter(bool)  # each state has a fact
)


def narrowest(codes: Sequence[bytes]) -> Words:
    """Return the array of some codes, with as few words as possible."""
    return as_array(codes, ceil(max(map(len, codes), default=1) / 8))

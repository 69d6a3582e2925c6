"""Many codes in one array, whose column ``[:, i]`` has the 64-bit words of the i-th code.

A code never changes, so an array of old codes may be narrower than one of new codes.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

Words = NDArray[np.uint64]
Indices = NDArray[Any]

WORD = np.dtype("<u8")
WORD_BITS = 64
GOLDEN = 0x9E3779B97F4A7C15  # 2**64 divided by the golden ratio; see Knuth, TAOCP 3, section 6.4


def as_array(codes: Sequence[bytes], width: int) -> Words:
    """Return the array of some codes, with ``width`` words for each."""
    joined = b"".join([code.ljust(WORD.itemsize * width, b"\0") for code in codes])
    return np.ascontiguousarray(np.frombuffer(joined, WORD).reshape(-1, width).T)


def from_numbers(codes: Sequence[int], width: int) -> Words:
    """Return the array of some codes that are given as numbers."""
    if width == 1:
        return np.array([codes], WORD)
    size = WORD.itemsize * width
    return as_array([code.to_bytes(size, "little") for code in codes], width)


def as_bytes(codes: Words) -> list[bytes]:
    """Return the codes in an array, without their trailing zeros."""
    rows = np.ascontiguousarray(codes.T).view(f"S{WORD.itemsize * len(codes)}")
    result: list[bytes] = rows.ravel().tolist()
    return result


def widened(codes: Words, width: int) -> Words:
    """Return the same codes with at least ``width`` words."""
    return codes if len(codes) >= width else np.pad(codes, [(0, width - len(codes)), (0, 0)])


def slots_of(codes: Words, bits: int, seed: int = 0) -> Indices:
    """Hash each code to some bits. Words that are zero at the end make no difference."""
    total = np.zeros(codes.shape[1], np.uint64)
    for words in codes[::-1]:
        total ^= words
        total *= np.uint64((GOLDEN * (2 * seed + 1)) % 2**WORD_BITS)
        total ^= total >> np.uint64(WORD_BITS // 2)
    total *= np.uint64(GOLDEN)
    total >>= np.uint64(WORD_BITS - bits)
    return total.view(np.int64)


def are_equal(first: Words, second: Words) -> NDArray[np.bool_]:
    """Compare the codes of two arrays, one by one."""
    same = first == second
    result: NDArray[np.bool_] = same[0] if len(same) == 1 else same.all(axis=0)
    return result


def distinct(codes: Words) -> tuple[Indices, Indices]:
    """Return one position for each distinct code, and for each code, its index among those.

    Each code writes its position into a hash table. If it then finds an equal code in its slot,
    that one stands for it. The others try again, with another hash function.
    """
    everyone = np.arange(codes.shape[1])
    if len(everyone) <= 1:
        return everyone, everyone
    standing_for = _representatives(codes, everyone, seed=0)
    positions = np.flatnonzero(standing_for == everyone)
    indices = np.empty_like(everyone)
    indices[positions] = everyone[: len(positions)]
    return positions, indices.take(standing_for)


def _representatives(codes: Words, positions: Indices, seed: int) -> Indices:
    bits = len(positions).bit_length()
    slots = slots_of(codes, bits, seed)
    table = np.empty(1 << bits, np.min_scalar_type(len(positions)))  # a small one stays in cache
    table[slots] = positions.astype(table.dtype)
    found = table.take(slots).astype(np.int64)
    others = np.flatnonzero(~are_equal(codes.take(found, axis=1), codes))
    if len(others):
        among = _representatives(codes.take(others, axis=1), positions[: len(others)], seed + 1)
        found[others] = others.take(among)
    return found


def sorting(codes: Words, ranks: Indices) -> Indices:
    """Return the positions of distinct codes by their ranks, and within a rank by their words."""
    order = np.argsort(ranks)
    is_tied = np.zeros(len(order), bool)
    is_tied[1:] = np.diff(ranks.take(order)) == 0
    is_tied[:-1] |= is_tied[1:]
    tied = order[is_tied]  # lexsort is several times slower, so it gets only these
    order[is_tied] = tied.take(np.lexsort([*codes.take(tied, axis=1), ranks.take(tied)]))
    return order


def without_repeats(ordered: Indices) -> Indices:
    """Return the distinct items of a sorted array."""
    is_first = np.ones(len(ordered), bool)
    is_first[1:] = ordered[1:] != ordered[:-1]
    return ordered[is_first]

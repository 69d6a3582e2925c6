"""Applies the permutations of a symmetry group to arrays of codes.

The wide code of a state has its *images*: its code under each permutation. It is the sum of the
wide codes of the state's facts; see :mod:`.codes`. A few places together have few combinations of
facts, so the wide codes of many states are a sum of a few lookups in tables.
"""

from collections.abc import Iterator
from typing import Any

import numpy as np

from paxiom.model_check.explore.transition_systems.code_arrays import (
    WORD,
    Indices,
    Words,
    as_array,
    as_bytes,
    distinct,
    widened,
)
from paxiom.model_check.explore.transition_systems.codes import Codes, Place

GROUP_BITS = 10  # places are looked up together as long as they have no more bits
WORDS_AT_ONCE = 1 << 17
CACHE_BYTES = 1 << 24

Table = tuple[Words, Indices]  # wide codes as [row, permutation, word], and the row for each state


class Images:
    """The images of codes. Permutation 0 is the identity."""

    def __init__(self, codes: Codes) -> None:
        self._codes = codes
        self._wides: dict[int, bytes] = {}  # for the bits that a code has in a group of places
        self._width = 0

    def least(self, codes: Words) -> Words:
        """Return the codes that stand for the orbits, as :meth:`Codes.canonical` does."""
        if not (self._codes.is_symmetric and codes.size):
            return codes
        tables = [(wides.byteswap(), rows) for wides, rows in self._tables(codes)]  # as bytes sort
        result = np.empty((self._codes.width, codes.shape[1]), WORD)
        step = max(WORDS_AT_ONCE // (self._codes.order * self._codes.width), 1)
        for start in range(0, codes.shape[1], step):
            chunk = slice(start, start + step)
            images: Any = sum(wides.take(rows[chunk], axis=0) for wides, rows in tables)
            for word in range(self._codes.width):
                least = images[:, :, word].min(axis=1)
                result[word, chunk] = least
                images[:, :, word + 1 :][images[:, :, word] != least[:, None]] = ~np.uint64(0)
        return result.byteswap()

    def under(self, codes: Words, permutations: Indices) -> Words:
        """Apply its own permutation to each code."""
        width = self._codes.width
        order = self._codes.order
        images = np.zeros((codes.shape[1], width), WORD)
        for wides, rows in self._tables(codes):
            images |= wides.reshape(-1, width).take(rows * order + permutations, axis=0)
        return np.ascontiguousarray(images.T)

    def _tables(self, codes: Words) -> Iterator[Table]:
        width = self._codes.width
        size = self._codes.order * width * WORD.itemsize
        if width != self._width or len(self._wides) * size > CACHE_BYTES:
            self._wides.clear()
            self._width = width
        codes = widened(codes, width)
        for places in self._groups(codes):
            mask = as_array(
                [sum(place.own_mask for place in places).to_bytes(8 * width, "little")], width
            )
            words = np.flatnonzero(mask)
            positions, rows = distinct(codes[words] & mask[words])
            parts = as_bytes(codes.take(positions, axis=1) & mask)
            wides = b"".join(self._wide(places, int.from_bytes(part, "little")) for part in parts)
            yield np.frombuffer(wides, WORD).reshape(len(parts), self._codes.order, width), rows

    def _groups(self, codes: Words) -> Iterator[list[Place]]:
        used = int.from_bytes(np.bitwise_or.reduce(codes, axis=1).tobytes(), "little")
        group: list[Place] = []
        bits = 0
        for place in self._codes.places:
            if varying := (place.own_mask & used).bit_count():
                if group and bits + varying > GROUP_BITS:
                    yield group
                    group = []
                    bits = 0
                group.append(place)
                bits += varying
        if group:
            yield group

    def _wide(self, places: list[Place], bits: int) -> bytes:
        if bits not in self._wides:
            wide = sum(place.fact_in(bits).wide for place in places if bits & place.own_mask)
            size = self._codes.order * self._width * WORD.itemsize
            self._wides[bits] = wide.to_bytes(size, "little")
        return self._wides[bits]

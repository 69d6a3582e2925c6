"""Maps arrays of codes fact by fact: by the permutations of a group, or into another numbering.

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
    as_bytes,
    distinct,
    from_numbers,
    widened,
)
from paxiom.model_check.explore.transition_systems.codes import Codes, Fact, Opened, Place, Whole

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
        for places, parts, rows in _by_group(codes, self._codes):
            wides = b"".join(self._wide(places, part) for part in parts)
            yield np.frombuffer(wides, WORD).reshape(len(parts), self._codes.order, width), rows

    def _wide(self, places: list[Place], bits: int) -> bytes:
        if bits not in self._wides:
            wide = sum(fact.wide for fact in _facts_in(places, bits))
            size = self._codes.order * self._width * WORD.itemsize
            self._wides[bits] = wide.to_bytes(size, "little")
        return self._wides[bits]


def translated(codes: Words, old: Codes, new: Codes) -> Words:
    """Return the codes of the same states in a new numbering, which has all their facts."""
    twins = {old.root: new.root}
    numbers: dict[Fact, int] = {}
    for fact in old.facts:  # each comes after the fact that owns its place
        twin = twins[fact.place]
        if isinstance(fact, Whole):
            numbers[fact] = new.own(twin.encode(fact.value))
        else:
            assert isinstance(fact, Opened)
            opened = twin.opened[fact.kind]
            numbers[fact] = opened.code
            twins |= {place: opened.add_place(place.key) for place in fact.places}
    result = np.zeros((new.width, codes.shape[1]), WORD)
    for places, parts, rows in _by_group(codes, old):
        table = [sum(numbers[fact] for fact in _facts_in(places, part)) for part in parts]
        result |= from_numbers(table, new.width).take(rows, axis=1)
    return result


def _by_group(codes: Words, numbering: Codes) -> Iterator[tuple[list[Place], list[int], Indices]]:
    """Yield a few places at a time, the distinct bits in them, and an index for each code."""
    codes = widened(codes, numbering.width)
    for places in _groups(codes, numbering):
        mask = from_numbers([sum(place.own_mask for place in places)], numbering.width)
        words = np.flatnonzero(mask)
        positions, rows = distinct(codes[words] & mask[words])
        parts = as_bytes(codes.take(positions, axis=1) & mask)
        yield places, [int.from_bytes(part, "little") for part in parts], rows


def _groups(codes: Words, numbering: Codes) -> Iterator[list[Place]]:
    used = int.from_bytes(np.bitwise_or.reduce(codes, axis=1).tobytes(), "little")
    group: list[Place] = []
    bits = 0
    for place in numbering.places:
        if varying := (place.own_mask & used).bit_count():
            if group and bits + varying > GROUP_BITS:
                yield group
                group = []
                bits = 0
            group.append(place)
            bits += varying
    if group:
        yield group


def _facts_in(places: list[Place], bits: int) -> Iterator[Fact]:
    return (place.fact_in(bits) for place in places if bits & place.own_mask)

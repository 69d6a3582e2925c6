"""The visited states, in an exact hash table whose arrays move to files when they grow large.

The engine's table is a compiled kernel, whose import alone takes longer than many a search here.
This one probes for a whole batch of codes in each call of NumPy.
"""

from typing import Any

import numpy as np
from numpy.typing import DTypeLike, NDArray

from paxiom.model_check.explore.arrays import map_file, release, spill_file, zeros
from paxiom.model_check.explore.transition_systems.code_arrays import (
    WORD,
    Indices,
    Words,
    are_equal,
    as_bytes,
    slots_of,
    widened,
)

NO_PARENT = -1
NOT_FOUND = -1
FIRST_BITS = 12  # the first states get 2**12 slots
SLOTS_PER_STATE = 2  # at least
HASHED_AT_ONCE = 1 << 17

Record = tuple[bytes, int]  # the code of a state, and the number of its predecessor


class Visited:
    """Distinct codes, numbered from 0 in the order in which they were added.

    A code enters the hash table only at the next :meth:`find`. Without such calls, this is just a
    list. If the disk is full, :meth:`add` raises OSError, and leaves the set as it was.
    """

    def __init__(self, memory: int) -> None:
        """Arrays that would need more than ``memory`` bytes together are kept in files."""
        self.count = 0
        self._memory = memory
        self._files: list[NDArray[Any]] = []  # the arrays that are in files
        # State n has the place n + 1 in these two. Place 0 holds zeros, which no code is.
        self._codes: Words = np.zeros((1, 1), WORD)
        self._parents: Indices = np.zeros(1, np.int32)
        self._slots: Indices = np.zeros(2, np.int32)  # places; 0 marks an empty slot
        self._bits = 1
        self._hashed = 0  # the number of states that have a slot

    def find(self, codes: Words) -> Indices:
        """Return the number of each code, or NOT_FOUND."""
        if len(codes) > len(self._codes):
            self._rebuild(self._bits, len(codes))
        self._hash_new_states()
        codes = widened(codes, len(self._codes))
        numbers = np.empty(codes.shape[1], np.int64)
        pending = np.arange(len(numbers))
        slots = slots_of(codes, self._bits)
        step = 0
        while len(pending):
            places = self._slots.take(slots)
            numbers[pending] = places
            is_other = ~are_equal(self._codes.take(places, axis=1), codes) & (places != 0)
            if not len(others := is_other.nonzero()[0]):
                break
            pending = pending.take(others)
            codes = codes.take(others, axis=1)
            step += 1
            slots = self._probed(slots.take(others), step)
        return numbers - 1

    def missing(self, codes: Words) -> Indices:
        """Return the positions of the codes that are not in the set."""
        return np.flatnonzero(self.find(codes) == NOT_FOUND)

    def add(self, codes: Words, parents: Indices) -> None:
        """Add distinct states, none of which is in the set."""
        end = self.count + len(parents)
        bits = max((SLOTS_PER_STATE * end).bit_length(), self._bits, FIRST_BITS)
        if bits > self._bits or len(codes) > len(self._codes):
            self._rebuild(bits, max(len(codes), len(self._codes)))
        self._codes[: len(codes), self.count + 1 : end + 1] = codes
        self._parents[self.count + 1 : end + 1] = parents
        self.count = end
        self._release()

    def _hash_new_states(self) -> None:
        for start in range(self._hashed, self.count, HASHED_AT_ONCE):
            if start > self._hashed:
                self._release()
            self._insert(start + 1, min(start + HASHED_AT_ONCE, self.count) + 1)
        self._hashed = self.count

    def _probed(self, slots: Indices, step: int) -> Indices:
        """Return the next slots. Steps of 1, 2, 3 and so on reach each slot of the table."""
        probed: Indices = (slots + step) & (len(self._slots) - 1)
        return probed

    def _insert(self, start: int, stop: int) -> None:
        places = np.arange(start, stop, dtype=self._slots.dtype)
        slots = slots_of(self._codes[:, start:stop], self._bits)
        step = 0
        while len(places):
            (free,) = (self._slots.take(slots) == 0).nonzero()
            self._slots[slots.take(free)] = places.take(free)  # one of several rivals wins
            if not len(others := (self._slots.take(slots) != places).nonzero()[0]):
                break
            places = places.take(others)
            step += 1
            slots = self._probed(slots.take(others), step)

    def _rebuild(self, bits: int, width: int) -> None:
        """Move to new arrays. Those in memory take none until they are written."""
        capacity = (1 << bits) // SLOTS_PER_STATE + 1
        number = np.promote_types(np.min_scalar_type(-capacity), np.int32)
        needed = capacity * (width * WORD.itemsize + (1 + SLOTS_PER_STATE) * number.itemsize)
        files: list[NDArray[Any]] | None = [] if needed > self._memory else None
        codes = _allocated(width * capacity, WORD, files).reshape(width, capacity)
        parents = _allocated(capacity, number, files)
        self._slots = _allocated(1 << bits, number, files)
        used = min(self.count + 1, len(self._parents))
        codes[: len(self._codes), :used] = self._codes[:, :used]
        self._codes = codes
        parents[:used] = self._parents[:used]
        self._parents = parents
        self._files = files or []
        self._bits = bits
        self._hashed = 0

    def _release(self) -> None:
        """Leave the pages of the files to the cache of the operating system."""
        for array in self._files:
            release(array)

    def codes(self, start: int, stop: int) -> Words:
        """Return the codes with the numbers in ``range(start, stop)``."""
        return self._codes[:, start + 1 : min(stop, self.count) + 1].copy()

    def codes_of(self, numbers: Indices) -> Words:
        """Return the codes with some numbers."""
        return self._codes.take(numbers + 1, axis=1)

    def parents(self, start: int, stop: int) -> Indices:
        """Return the predecessors of the states with the numbers in ``range(start, stop)``."""
        return self._parents[start + 1 : min(stop, self.count) + 1]

    def records(self, start: int, stop: int) -> list[Record]:
        """Return the states with the numbers in ``range(start, stop)``."""
        parents = self.parents(start, stop).tolist()
        return list(zip(as_bytes(self.codes(start, stop)), parents, strict=True))

    def record(self, number: int) -> Record:
        """Return the state with a number."""
        (record,) = self.records(number, number + 1)
        return record

    def path_to(self, number: int) -> list[bytes]:
        """Return the codes on a shortest path from an initial state to a state."""
        path = []
        while number != NO_PARENT:
            code, number = self.record(number)
            path.append(code)
        return path[::-1]

    def sizes(self) -> tuple[int, int]:
        """Return the bytes in memory, and the bytes that are only on disk."""
        per_state = len(self._codes) * WORD.itemsize + self._parents.itemsize
        size = self._slots.nbytes + self.count * per_state
        return (0, size) if self._files else (size, 0)


def _allocated(count: int, dtype: DTypeLike, files: list[NDArray[Any]] | None) -> NDArray[Any]:
    """Return an array of zeros. Given a list of ``files``, put it in a file, and add it there."""
    if files is None:
        return zeros(count, dtype)
    with spill_file() as file:
        array = map_file(file, count, dtype)
    files.append(array)
    return array

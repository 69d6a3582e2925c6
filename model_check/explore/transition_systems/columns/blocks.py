"""Turns an array of codes into one value, and the value of a successor back into codes.

Each bit of the codes gives a *plane*: the lanes in which it is set. The planes of a place tell its
fact in each lane, so no state is decoded. A successor shares most parts with its state, and is
stored as *flips*: for each bit, the lanes in which the two codes differ.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import cached_property
from typing import Any

import numpy as np

from paxiom.model_check.explore.transition_systems import codes as facts
from paxiom.model_check.explore.transition_systems.code_arrays import (
    WORD,
    Indices,
    Words,
    as_bytes,
    widened,
)
from paxiom.model_check.explore.transition_systems.codes import Codes, NewFactError, Place
from paxiom.model_check.explore.transition_systems.columns.primitives import Primitives
from paxiom.model_check.explore.transition_systems.columns.values import (
    Case,
    Collection,
    Entry,
    Lanes,
    NotFollowed,
    Record,
    Value,
    cases,
    first_lane,
    is_plain,
    lanes_in,
    merged,
)

MAX_CASES = 4096  # of one place; each takes a bit for every lane
SAMPLE_EVERY = 1024
FEW_LANES = 16  # for fewer, Python is faster than NumPy
BYTE_BITS = 8
DECODED_AT_ONCE = 256

Flips = dict[int, Lanes]  # by the position of the bit


def positions_in(number: int) -> Iterator[int]:
    """Yield the positions of the bits that are set, of which there should be few."""
    while number:
        position = number.bit_length() - 1
        number ^= 1 << position
        yield position


def lanes_where(flags: Indices) -> Lanes:
    """Return the lanes whose flag is not zero."""
    return int.from_bytes(np.packbits(flags, bitorder="little").tobytes(), "little")


def flags_of(lanes: Lanes, size: int) -> Indices:
    """Return a boolean for each of ``size`` lanes."""
    packed = np.frombuffer(lanes.to_bytes(size // BYTE_BITS + 1, "little"), np.uint8)
    return np.unpackbits(packed, count=size, bitorder="little").view(bool)


class Block:
    """Some states, one in each lane."""

    def __init__(self, numbering: Codes, codes: Words, python: Primitives) -> None:
        self.numbering = numbering
        self.codes = widened(codes, numbering.width)
        self.size: int = codes.shape[1]
        self.lanes: Lanes = (1 << self.size) - 1
        self.python = python
        self.loaded: dict[Place, Case] = {}  # the lanes that have a place, and its value
        self.entries: dict[int, Place] = {}  # the place of each loaded entry, by its id()
        self._mappings: list[Collection] = []  # those that are loaded
        self._planes: dict[int, Lanes] = {}
        self._repeated: dict[int, Block] = {}

    def repeated(self, times: int) -> Block:
        """Return a block in which each of these states has ``times`` neighbouring lanes."""
        if times not in self._repeated:
            codes = self.codes.repeat(times, axis=1)
            self._repeated[times] = Block(self.numbering, codes, self.python)
        return self._repeated[times]

    def flags(self, lanes: Lanes) -> Indices:
        """Return a boolean for each lane."""
        return flags_of(lanes, self.size)

    def indices(self, lanes: Lanes) -> Indices:
        """List some lanes."""
        return np.arange(self.size) if lanes == self.lanes else self.flags(lanes).nonzero()[0]

    def lanes_at(self, indices: Indices | list[int]) -> Lanes:
        """Return the set of some listed lanes."""
        if len(indices) < FEW_LANES:
            return sum({1 << int(lane) for lane in indices})
        flags = np.zeros(self.size, bool)
        flags[indices] = True
        return lanes_where(flags)

    @cached_property
    def sample(self) -> Lanes:
        """Some lanes, evenly spread."""
        return self.lanes_at(np.arange(self.size // 2 % SAMPLE_EVERY, self.size, SAMPLE_EVERY))

    def chunks(self, lanes: Lanes) -> Iterator[tuple[list[int], list[bytes], list[Any]]]:
        """Yield some lanes, a few at a time, with their codes and their real states."""
        indices = self.indices(lanes)
        for start in range(0, len(indices), DECODED_AT_ONCE):
            some = indices[start : start + DECODED_AT_ONCE]
            codes = as_bytes(self.codes.take(some, axis=1))
            yield some.tolist(), codes, self.numbering.decode_all(codes)

    def states(self, lanes: Lanes) -> Iterator[tuple[int, bytes, Any]]:
        """Yield some lanes, each with its code and its real state."""
        for chunk in self.chunks(lanes):
            yield from zip(*chunk, strict=True)

    def first_state(self, lanes: Lanes) -> Any:
        """Return the real state in the first of some lanes."""
        ((_, _, state),) = self.states(first_lane(lanes))
        return state

    def flipped(self, lanes: Lanes, flips: Flips) -> tuple[Indices, Words]:
        """List some lanes, with their codes after the flips."""
        indices = self.indices(lanes)
        codes = self.codes.take(indices, axis=1)
        by_byte = codes.view(np.uint8).reshape(len(codes), len(indices), WORD.itemsize)
        changes: dict[int, Indices] = {}  # for each byte of the codes, and each lane of the block
        for position, flipping in flips.items():
            if flipping:
                byte, shift = divmod(position, BYTE_BITS)
                bits = self.flags(flipping).view(np.uint8) * np.uint8(1 << shift)
                changes[byte] = changes[byte] | bits if byte in changes else bits
        for byte, bits in changes.items():
            word, offset = divmod(byte, WORD.itemsize)
            by_byte[word, :, offset] ^= bits.take(indices)
        return indices, codes

    # --- loading -------------------------------------------------------------------------------

    @cached_property
    def used(self) -> int:
        """The bits that some code has."""
        return int.from_bytes(np.bitwise_or.reduce(self.codes, axis=1).tobytes(), "little")

    @cached_property
    def _bytes(self) -> Indices:
        """Row i has the i-th byte of each code."""
        by_word = self.codes.view(np.uint8).reshape(len(self.codes), self.size, WORD.itemsize)
        return np.ascontiguousarray(by_word.transpose(0, 2, 1)).reshape(-1, self.size)

    def plane(self, position: int) -> Lanes:
        """Return the lanes whose codes have a bit."""
        if position not in self._planes:
            byte, shift = divmod(position, BYTE_BITS)
            self._planes[position] = lanes_where(self._bytes[byte] & (1 << shift))
        return self._planes[position]

    @cached_property
    def value(self) -> Value:
        """The states."""
        _, value = self._load(self.numbering.root)
        return value

    def reverse_mappings(self) -> None:
        """Turn the order of each mapping in the states around. The codes do not keep that order."""
        for mapping in self._mappings:
            mapping.reverse()

    def _load(self, place: Place) -> Case:
        by_code = [(self.lanes, 0)]
        for position in positions_in(place.own_mask & self.used):
            plane = self.plane(position)
            with_bit = [(some & plane, code | 1 << position) for some, code in by_code]
            without = [(some ^ (some & plane), code) for some, code in by_code]
            by_code = [(some, code) for some, code in without + with_bit if some]
            if len(by_code) > MAX_CASES:
                raise NotFollowed(
                    "one part of the state has thousands of values: a large number, a set with "
                    "thousands of possible members, or an instance of a class with its own "
                    "__eq__. Split it into several fields"
                )
        pieces = [
            case
            for some, code in by_code
            if code
            for case in self._cases(place.fact_in(code), some)
        ]
        self.loaded[place] = lanes_in(pieces), merged(pieces)
        return self.loaded[place]

    def _cases(self, fact: facts.Fact, lanes: Lanes) -> list[Case]:
        python = self.python
        if isinstance(fact, facts.Whole):
            return [(lanes, python.admit(fact.value, is_constant=True))]
        assert isinstance(fact, facts.Opened)
        parts = {place: self._load(place) for place in fact.places if place.mask & self.used}
        if isinstance(fact, facts.OpenedMapping | facts.OpenedSet):
            entries = []
            for place, (some, value) in parts.items():
                entries.append(python.entry(python.admit(place.key, is_constant=True), value, some))
                self.entries[id(entries[-1])] = place
            collection = Collection(fact.kind, lanes, entries)
            if isinstance(fact, facts.OpenedMapping):
                self._mappings.append(collection)
            return [(lanes, collection)]
        at_least = [lanes, *(some for some, _ in parts.values()), 0]  # for each number of parts
        values = [value for _, value in parts.values()]
        return [
            (some, Record(fact.kind, values[:length]))
            for length in range(len(values) + 1)
            if (some := at_least[length] ^ at_least[length + 1])
        ]


class Successor:
    """The flips that turn the states of a block into some successors.

    Attributes:
        unknown: The lanes in which the successor has a new fact. Their flips mean nothing.
        first_unknown: For each new fact, the first lane that has it, and perhaps other lanes.
    """

    def __init__(self, block: Block, value: Value, lanes: Lanes) -> None:
        self.unknown = 0
        self.first_unknown = 0
        self._block = block
        # A value may have many cases, so the planes are read only once all of them are written.
        self._written = defaultdict[int, Lanes](int)  # by the mask of the bits that are written
        self._ones = defaultdict[int, Lanes](int)  # by the position of a bit that is then set
        self._write(block.numbering.root, value, lanes)
        self.flips = self._flips()

    def _write(self, place: Place, value: Value, lanes: Lanes) -> None:
        present, loaded = self._block.loaded.get(place, (0, None))
        if value is loaded and present & lanes == lanes:
            return
        for some, shape in cases(value, lanes):
            if not is_plain(shape) and (fact := place.opened.get(shape.kind)):
                self._write_parts(fact, shape, some)
                continue
            for inside, real in self._block.python.keys(shape, some):
                try:
                    self._set(place.mask, self._block.numbering.own(place.encode(real)), inside)
                except NewFactError:
                    self._note_unknown([(inside, real)])

    def _write_parts(self, fact: facts.Opened, shape: Any, lanes: Lanes) -> None:
        block = self._block
        entries: Iterable[Entry]
        if type(shape) is Record:
            entries = (Entry(lanes, part, key) for key, part in enumerate(shape.parts))
        else:
            entries = shape.entries
        written: dict[Place, Lanes] = {}
        kept = 0  # the bits of the entries that are still the loaded ones
        block.python.spend(1 + len(fact.places) // 8)
        for entry in entries:
            place = block.entries.get(id(entry))
            if place and place.owner is fact:
                kept |= place.mask
            elif inside := entry.lanes & lanes:
                if place := fact.place_for(entry.key):
                    self._write(place, entry.value, inside)
                    written[place] = written.get(place, 0) | inside
                elif fact.is_full:
                    raise NotFollowed("a set or a mapping has thousands of different keys")
                else:
                    self._note_unknown(block.python.keys(entry.value, inside))
        for place, inside in written.items():
            self._set(place.mask & ~kept, 0, lanes ^ inside)
            kept |= place.mask
        self._set(fact.place.mask & ~kept, fact.code, lanes)

    def _set(self, mask: int, code: int, lanes: Lanes) -> None:
        """Give the bits of a mask the values that they have in a code."""
        if lanes:
            self._written[mask | code] |= lanes
            for position in positions_in(code):
                self._ones[position] |= lanes

    def _flips(self) -> Flips:
        """Compare the written bits with the planes. A lane has one value, so no writes conflict."""
        block = self._block
        written = defaultdict[int, Lanes](int)
        for mask, lanes in self._written.items():
            for position in positions_in(mask & block.used):
                written[position] |= lanes
        flips = dict(self._ones)
        for position, lanes in written.items():
            flips[position] = (block.plane(position) & lanes) ^ flips.get(position, 0)
        return flips

    def _note_unknown(self, unknown: list[Case]) -> None:
        for lanes, _ in unknown:
            self.unknown |= lanes
            self.first_unknown |= first_lane(lanes)

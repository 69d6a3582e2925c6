"""The visited set: packed states in shards, in the order found, and an exact hash table each.

States are read in the order in which they were found, and a trace is found without a record of
where they came from. So only the hash tables have to be in memory, and most states are in files.
"""

from bisect import bisect_right
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from math import ceil, log
from typing import IO

import numpy as np
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.kernel import states as packed
from paxiom.model_check.explore.engine.kernel import visited
from paxiom.model_check.explore.engine.kernel.maps import mix
from paxiom.model_check.explore.engine.memory import (
    grown,
    in_file,
    release,
    spill_file,
    zeros,
)

FIRST_STATES = 1 << 10  # for which a shard has room
LINE, FEWEST = 64, 4  # bytes of a bucket, one line of the cache; states in it, if these are large
FIRST_WORD, FURTHER_WORD = 63, visited.MOST_BITS  # bits for slots
FIELD_BITS = 28  # at most, of a slot
ALL = 1 << 10  # spare bits: as many as there are
MANY = 1 << 15  # states in a shard: more go into a file
WORTH_IT = 2  # more states in a bucket: then all are packed again
# By what factor a hash table grows, and how full it may be, if it has more than so many states.
GROWTH = {1 << 20: (1.1, 0.93), 1 << 15: (1.3, 0.9), 0: (2.0, 0.9)}


def bits_for(counts: list[int]) -> list[int]:
    """Return the number of bits that the indices of each slot's components need."""
    return [(count - 1).bit_length() for count in counts]


def weights(slots: int) -> NDArray[np.uint64]:
    """Return an odd number without a pattern for each slot."""
    return np.array([mix(np.uint64(slot + 1)) | 1 for slot in range(slots)], np.uint64)


def layout_for(bits: list[int], spare: int = ALL) -> tuple[int, packed.Layout]:
    """Choose bit fields of at least these sizes for the slots, in as few words as possible.

    Returns the number of words and the layout. No field crosses a word. The first slot has the
    lowest bits of the first word, and its highest bit is free for the kernel. So many ``spare``
    bits are shared out, if there are.
    """
    bits = [max(bits[0], packed.SHARD_BITS), *bits[1:]]
    words, room = [[0]], [FIRST_WORD - bits[0]]
    for slot in sorted(range(1, len(bits)), key=lambda slot: (-bits[slot], slot)):
        into = next((at for at, free in enumerate(room) if bits[slot] <= free), len(words))
        if into == len(words):
            words.append([])
            room.append(FURTHER_WORD)
        words[into].append(slot)
        room[into] -= bits[slot]
    place = np.zeros(len(bits), np.uint64)
    shift = np.zeros(len(bits), np.uint64)
    mask = np.zeros(len(bits), np.uint64)
    for number, word in enumerate(words):
        growing = sum(bits[slot] > 0 for slot in word)
        free = min(room[number], spare)
        at = 0
        for slot in word:
            share = -(-free // growing) if bits[slot] else 0
            width = min(bits[slot] + share, FIELD_BITS)
            free, spare = free - (width - bits[slot]), spare - (width - bits[slot])
            growing -= bits[slot] > 0
            place[slot], shift[slot], mask[slot] = number, at, (1 << width) - 1
            at += width
    return len(words), packed.Layout(place, shift, mask, weights(len(bits)))


def form_for(layout: packed.Layout, width: int, states: int) -> NDArray[np.uint64]:
    """Return the form of a hash table with room for so many states: see the kernel."""
    ends = [0] * width
    for word, shift, mask in zip(layout.word, layout.shift, layout.mask, strict=True):
        ends[int(word)] = max(ends[int(word)], int(shift) + int(mask).bit_length())
    bits, further, marks = ends[0] - packed.SHARD_BITS, ends[1:], visited.LANES
    while True:
        buckets = min(-(-states // marks), 1 << bits)
        level = buckets.bit_length() - 1
        upper = max(bits - level + int(visited.DISTANCE_BITS) - 8 * visited.HALF, 0)
        tail = upper + sum(further)
        size = -(-marks * (8 * visited.HALF + tail) // 8)
        if size <= LINE or marks == FEWEST:
            stride = max(size, LINE)
            return np.array([bits, buckets, level, stride, marks, tail, upper, *further], np.uint64)
        marks -= 1


@dataclass
class Shard:
    """The states of one shard, in the order found, and their hash table."""

    words: NDArray[np.uint64]
    table: NDArray[np.uint8]
    form: NDArray[np.uint64]
    most: int  # how many states the table may have
    phase: float  # from 0 to 1: when the table grows, so that not all do at the same time
    count: int = 0
    ends: list[int] = field(default_factory=list)  # of the levels, but for the one being found
    cursor: int = 0  # next state to expand
    stop: int = 0  # states from this one on are not to be expanded yet
    file: IO[bytes] | None = None  # in which the words are

    def level(self, depth: int) -> range:
        """Return the states that are so many steps from the initial one."""
        ends = [0, *self.ends, self.count]
        return range(ends[depth], ends[depth + 1])

    def close(self) -> None:
        """Close the file; its words remain as long as they are used."""
        if self.file:
            self.file.close()

    def reserve(self, size: int) -> None:
        """Make room for so many words; if they are many, in a file."""
        before = self.words
        if size <= MANY:
            self.words = grown(before, size)
            return
        is_there, self.file = self.file is not None, self.file or spill_file()
        self.words = in_file(self.file, size, np.uint64)
        if not is_there:
            self.words[: len(before)] = before


Run = Callable[[Callable[[Shard], None], list[Shard]], None]


def one_by_one(task: Callable[[Shard], None], shards: list[Shard]) -> None:
    """Call ``task`` with each shard, one after the other."""
    for shard in shards:
        task(shard)


class Store:
    """All shards. State ``i`` of shard ``s`` has the global number ``i * SHARDS + s``."""

    def __init__(self, slots: int, own: range = range(packed.SHARDS)) -> None:
        self.slots = slots
        self.packing = [1] * slots, ALL  # bits for each slot, and spare ones
        self.width, self.layout = layout_for(*self.packing)
        self.on_disk = False  # the hash tables, too
        self.shards = [
            Shard(
                zeros(FIRST_STATES * self.width, np.uint64),
                *self._table(FIRST_STATES, phase),
                phase,
            )
            for phase in np.arange(packed.SHARDS) / packed.SHARDS
        ]
        self.own = [self.shards[each] for each in own]  # those of others have only counts

    @property
    def count(self) -> int:
        """The number of states."""
        return sum(shard.count for shard in self.shards)

    @property
    def memory(self) -> int:
        """The bytes of memory in use; capacity beyond the last state has not been touched yet."""
        tables = 0 if self.on_disk else sum(shard.table.nbytes for shard in self.own)
        return tables + sum(
            8 * self.width * shard.count for shard in self.own if shard.file is None
        )

    @property
    def disk(self) -> int:
        """The bytes in files."""
        words = sum(8 * self.width * shard.count for shard in self.own if shard.file)
        return words + self.on_disk * sum(shard.table.nbytes for shard in self.own)

    @property
    def is_large(self) -> bool:
        """Whether states should have no more bits than they need."""
        return self.count > MANY * packed.SHARDS

    def fits(self, counts: list[int]) -> bool:
        """Whether the layout is right for these numbers of components."""
        if any(count - 1 > int(mask) for count, mask in zip(counts, self.layout.mask, strict=True)):
            return False
        if not self.is_large:
            return True
        best = layout_for(*self._packing_for(counts))
        return self._density(self.width, self.layout) + WORTH_IT > self._density(*best)

    def _density(self, width: int, layout: packed.Layout) -> int:
        """Return how many states a bucket of an average hash table can hold."""
        return int(form_for(layout, width, self.count // packed.SHARDS)[visited.MARKS])

    def _packing_for(self, counts: list[int]) -> tuple[list[int], int]:
        """Choose the bits for each slot and the spare ones: many, or as many as cost no memory."""
        if not self.is_large:
            return bits_for([max(count, 2) for count in counts]), ALL  # any slot may change yet
        bits = bits_for([count + count // 16 for count in counts])  # not again soon
        width, layout = layout_for(bits, 0)
        form = form_for(layout, width, self.count // packed.SHARDS)
        entry = 8 * visited.HALF + int(form[visited.TAIL])
        return bits, max(8 * LINE // int(form[visited.MARKS]) - entry, 0)

    def relayout(self, counts: list[int], run: Run = one_by_one) -> None:
        """Make the bit fields right for these numbers of components.

        ``run`` calls a function with each shard, perhaps at the same time.
        """
        old, self.packing = (self.width, self.layout), self._packing_for(counts)
        self.width, self.layout = new = layout_for(*self.packing)

        def repack(shard: Shard) -> None:
            words, ids = shard.words, np.empty(self.slots, np.uint32)
            shard.close()
            shard.words, shard.file = zeros(0, np.uint64), None
            shard.reserve(max(shard.count, FIRST_STATES) * self.width)
            packed.repack(words, *old, self.slots, shard.count, shard.words, *new, ids)
            self._enter_all(shard)

        run(repack, self.own)

    def insert(
        self,
        number: int,
        out: NDArray[np.uint64],
        filled: NDArray[np.uint64],
        noticed: NDArray[np.int64],
        seen: int = 0,
    ) -> int:
        """Insert all successors for a shard; append the ``noticed`` ones to those ``seen`` before.

        Returns how many there are then.
        """
        shard, done = self.shards[number], False
        scratch = np.empty(2 * packed.BATCH + self.width, np.uint64)
        while not done:
            room = len(shard.words) // self.width
            shard.count, seen, done = visited.insert(
                out,
                filled,
                number,
                self.width,
                shard.words,
                shard.table,
                shard.form,
                scratch,
                shard.count,
                min(shard.most, room),
                noticed,
                seen,
            )
            if shard.count == room:
                shard.reserve(2 * len(shard.words))
            elif not done:
                self._enlarge_table(shard)
        return seen

    def _enlarge_table(self, shard: Shard) -> None:
        """Make a larger hash table, with the same states."""
        old, form, states = shard.table, shard.form, shard.most + 1
        is_crowded = shard.count < shard.most
        shard.table, shard.form, shard.most = self._table(states, shard.phase)
        scratch = np.zeros((2, self.width), np.uint64)
        if is_crowded or not visited.copy_table(
            old, form, shard.table, shard.form, self.width, *scratch
        ):
            self._enter_all(shard, states)

    def _enter_all(self, shard: Shard, states: int = FIRST_STATES) -> None:
        """Make a new hash table for the states of a shard, with room for at least so many."""
        states, scratch = max(states, shard.count), np.zeros(self.width, np.uint64)
        done = False
        while not done:
            shard.table, shard.form, shard.most = self._table(states, shard.phase)
            states = shard.most + 1
            done = visited.enter_all(
                shard.words, self.width, shard.count, shard.table, shard.form, scratch
            )

    def _table(
        self, states: int, phase: float
    ) -> tuple[NDArray[np.uint8], NDArray[np.uint64], int]:
        """Return an empty hash table for at least so many states, its form, and its room."""
        least = next(each for each in GROWTH if states > each)
        (growth, full), least = GROWTH[least], max(least, FIRST_STATES)
        steps = ceil(log(states / least, growth) - phase)
        room = ceil(least * growth ** (steps + phase))
        form = form_for(self.layout, self.width, ceil(room / full))
        size = int(form[visited.BUCKETS] * form[visited.STRIDE]) + LINE  # it is read in pieces
        return self._bytes(size), form, room

    def _bytes(self, size: int) -> NDArray[np.uint8]:
        if not self.on_disk:
            return zeros(size, np.uint8)
        with spill_file() as file:
            return in_file(file, size, np.uint8)

    def restore(self, shard: Shard, words: NDArray[np.uint64]) -> None:
        """Fill an empty shard with saved states."""
        shard.reserve(max(len(words), FIRST_STATES * self.width))
        shard.words[: len(words)], shard.count = words, len(words) // self.width
        self._enter_all(shard)

    def close(self) -> None:
        """Close all files."""
        for shard in self.own:
            shard.close()

    def release(self) -> None:
        """Let go of memory whose contents are in files."""
        for shard in self.own:
            if shard.file:
                release(shard.words)
            if self.on_disk:
                release(shard.table)

    def joined(self) -> NDArray[np.uint64]:
        """Put the states of all shards into one array in memory; no more can be inserted."""
        words, at = zeros(self.count * self.width, np.uint64), 0
        for shard in self.shards:
            own = words[at : at + shard.count * self.width]
            own[:] = shard.words[: len(own)]
            shard.close()
            shard.words, shard.file, shard.table = own, None, self._bytes(LINE)
            at += len(own)
        return words

    def move_to_disk(self) -> None:
        """Put the hash tables into files, too."""
        self.on_disk = True
        for shard in self.own:
            table = shard.table
            shard.table = self._bytes(len(table))
            shard.table[:] = table
            release(shard.table)

    def levels(self) -> Iterator[list[range]]:
        """Yield the states of each shard that are 0, 1, 2 ... steps from the initial state."""
        for depth in range(len(self.shards[0].ends) + 1):
            yield [shard.level(depth) for shard in self.shards]

    def depth_of(self, state: int) -> int:
        """Return how many steps a state is from the initial one."""
        return bisect_right(self.shards[state % packed.SHARDS].ends, state // packed.SHARDS)

    def pack(self, ids: NDArray[np.uint32]) -> tuple[int, NDArray[np.uint64]]:
        """Return the shard and the packed words of a state given by component indices."""
        words = np.zeros(self.width, np.uint64)
        for slot, index in enumerate(ids):
            words[self.layout.word[slot]] |= np.uint64(index) << self.layout.shift[slot]
        scratch = np.empty(self.slots, np.uint32)
        total = packed.unpack(words, 0, self.width, self.layout, self.slots, scratch)
        return int(packed.shard_of(np.uint64(total), words[0], self.layout.weight[0])), words

    def components(self, words: NDArray[np.uint64], slots: Sequence[int]) -> NDArray[np.int64]:
        """Return the component indices of some slots of packed states, in a row for each state."""
        fields = words.reshape(-1, self.width)[:, self.layout.word[slots]]
        return (fields >> self.layout.shift[slots] & self.layout.mask[slots]).astype(np.int64)

    def ids(self, state: int) -> NDArray[np.uint32]:
        """Return the component indices of a state, by global number."""
        shard = self.shards[state % packed.SHARDS]
        ids = np.empty(self.slots, np.uint32)
        at = state // packed.SHARDS
        packed.unpack(shard.words, at, self.width, self.layout, self.slots, ids)
        return ids

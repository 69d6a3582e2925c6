"""Native building blocks: mixing, an exact map of 64-bit keys, interned inboxes and components.

Everything here is compiled by Numba and works on flat arrays. Functions that append to an array
first check its capacity. If it is too small, they return which array is short; the caller enlarges
it and calls again.

Numba turns arithmetic between signed and unsigned 64-bit integers into floats, so values are cast
to unsigned on entry.
"""

from typing import NamedTuple

import numpy as np
from numpy import uint32, uint64
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.compiling import entry, inlined, inner
from paxiom.model_check.explore.engine.kernel.encoding import key_high, key_low, make_key

I64 = NDArray[np.int64]
U8 = NDArray[np.uint8]
U32 = NDArray[np.uint32]
U64 = NDArray[np.uint64]
I64Matrix = np.ndarray[tuple[int, int], np.dtype[np.int64]]
U32Matrix = np.ndarray[tuple[int, int], np.dtype[np.uint32]]
U64Matrix = np.ndarray[tuple[int, int], np.dtype[np.uint64]]

NONE = uint32(0xFFFFFFFF)
ZERO, ONE, WORD = uint64(0), uint64(1), uint64(32)
LOW = uint64(0xFFFFFFFF)
GOLDEN = uint64(0x9E3779B97F4A7C15)

ONCE, DUPLICATING, FIFO = 0, 1, 2


class Components(NamedTuple):
    """All interned objects, shared by the shards; read-only while they expand states.

    A component is (local state, inbox) of a slot; slot ``s``'s component number ``i`` has the
    global number ``g = i * slots + s``. ``sizes`` counts: rows, boxes, pool, components in all,
    components with images, results, images, steps of the longest row; from 8 on: components of each
    slot.
    """

    sizes: I64
    local: U32  # g -> local state
    inbox: U32  # g -> inbox
    step_at: U32  # g -> where its steps are in rows, NONE if not built
    transition_at: U32  # g -> where the rows are that the search takes: its steps, or runs of them
    order: U32  # k-th component made -> g
    # [end, then each: new index, action | flags << 16 | count << 24, operations ...]; if they are
    # runs of steps: the same for the runs of each length, then 0
    transitions: U32
    component_map: U64  # local << 32 | box -> index
    inbox_at: U32  # inbox -> first word in pool; its end is the next one's start
    pool: U32  # envelopes, sorted (unordered) or grouped by source (FIFO)
    inbox_map: U32  # open addressing over inbox contents, number + 1
    block: U64  # g -> its block in results, first entry << 5 | log2 of its size; 0: none
    block_fill: U32  # g -> entries taken in its block
    results: U64  # (operation + 1) << 32 | result; open addressing within each block
    outcome_map: U64  # local << 32 | envelope -> first word in outcomes
    outcomes: U32  # [how many | flags, then each: new local, info as in rows, operations ...]
    operation_at: U32  # operation -> first word in operation_pool
    operation_pool: U32  # envelopes to add
    source: U32  # envelope -> sending slot
    idle_flags: U32  # local state -> if it is a history, the flags of a step that records nothing
    profiles: U64  # g * labels + label -> what the component shows of an interchangeable label
    masks: U64  # g -> four bits for each label that matters to the component
    images: U64  # open addressing in pairs: renaming of those labels, (g + 1) << 32 | image
    element_images: U32  # g * elements + element -> index of the image; only of a small group


SIZE_TRANSITIONS, SIZE_INBOXES, SIZE_POOL, SIZE_COMPONENTS, SIZE_IMAGED, SIZE_RESULTS = (
    0,
    1,
    2,
    3,
    4,
    5,
)
SIZE_IMAGES, SIZE_LONGEST = 6, 7
PER_SLOT = 8
BLOCK_BITS = uint64(5)  # low bits of ``Components.block``, which hold log2 of the size


@entry(np.uint64, forceinline=True)
def mix(x):
    """Spread a 64-bit number over all 64 bits."""
    x = x * uint64(0xFF51AFD7ED558CCD)
    x = (x ^ (x >> WORD)) * uint64(0xC4CEB9FE1A85EC53)
    return x ^ (x >> WORD)


@inlined
def home(table, key):
    """Where the search for ``key`` begins, counted in pairs."""
    x = key * GOLDEN
    return (x ^ (x >> WORD)) & uint64(table.shape[0] // 2 - 1)


@entry(U64, np.uint64, forceinline=True)
def find(table, key):
    """Value of ``key`` in an interleaved [key + 1, value] table, or all ones."""
    mask = uint64(table.shape[0] // 2 - 1)
    stored = key + ONE
    at = home(table, key)
    while True:
        there = table[at + at]
        if there == stored:
            return table[at + at + ONE]
        if there == ZERO:
            return ~ZERO
        at = (at + ONE) & mask


@entry(U64, np.uint64, np.uint64)
def put(table, key, value):
    """Set ``key`` to ``value``; the table must have room."""
    mask = uint64(table.shape[0] // 2 - 1)
    stored = key + ONE
    at = home(table, key)
    while table[at + at] != ZERO and table[at + at] != stored:
        at = (at + ONE) & mask
    table[at + at] = stored
    table[at + at + ONE] = value


@entry(U64, U64)
def copy_map(table, bigger):
    """Enter all of a map into a larger, empty one."""
    for at in range(0, table.shape[0], 2):
        if table[at] != ZERO:
            put(bigger, table[at] - ONE, table[at + 1])


@inner
def box_hash(words, start, end):
    """Hash of an inbox's contents."""
    total = GOLDEN
    for at in range(start, end):
        total = mix(total ^ uint64(words[at])) + GOLDEN
    return total


@entry(Components, U32)
def rehash_inboxes(c, bigger):
    """Enter all inboxes into a larger, empty table."""
    mask = uint64(bigger.shape[0] - 1)
    for box in range(c.sizes[SIZE_INBOXES]):
        at = box_hash(c.pool, c.inbox_at[box], c.inbox_at[box + 1]) & mask
        while bigger[at] != 0:
            at = (at + ONE) & mask
        bigger[at] = box + 1


@entry(Components, U32, int)
def intern_inbox(c, words, length):
    """Number of the inbox ``words[:length]``; there must be room for a new one."""
    mask = uint64(c.inbox_map.shape[0] - 1)
    at = box_hash(words, 0, length) & mask
    while c.inbox_map[at] != 0:
        box = c.inbox_map[at] - 1
        start = c.inbox_at[box]
        if c.inbox_at[box + 1] - start == length:
            same = True
            for k in range(length):
                if c.pool[start + k] != words[k]:
                    same = False
                    break
            if same:
                return uint32(box)
        at = (at + ONE) & mask
    box = c.sizes[SIZE_INBOXES]
    start = c.sizes[SIZE_POOL]
    for k in range(length):
        c.pool[start + k] = words[k]
    c.inbox_at[box + 1] = start + length
    c.inbox_map[at] = box + 1
    c.sizes[SIZE_INBOXES] += 1
    c.sizes[SIZE_POOL] += length
    return uint32(box)


@entry(Components, int, int, int, int)
def intern_component(c, slots, slot, local, box):
    """Index within ``slot`` of the component (local, box); there must be room for a new one."""
    key = make_key(local, box)
    known = find(c.component_map, key)
    if known != ~ZERO:
        return uint32(known)
    index = c.sizes[PER_SLOT + slot]
    g = index * slots + slot
    c.local[g] = local
    c.inbox[g] = box
    c.step_at[g] = c.transition_at[g] = NONE
    c.order[c.sizes[SIZE_COMPONENTS]] = g
    c.sizes[SIZE_COMPONENTS] += 1
    c.sizes[PER_SLOT + slot] += 1
    put(c.component_map, key, uint64(index))
    return uint32(index)


# Arrays that may be too small.
ENOUGH, FULL_COMPONENTS, FULL_INBOXES, FULL_POOL, FULL_TRANSITIONS, FULL_RESULTS, FULL_SCRATCH = (
    range(7)
)
FULL_IMAGES, FULL_LISTS = 7, 8


@entry(Components, int, int, int, int, int)
def full_table(c, slots, slot, fresh, words, row_words):
    """Return which array has no room for ``fresh`` components with ``words`` words of inboxes."""
    if (c.sizes[PER_SLOT + slot] + fresh + 1) * slots >= c.local.shape[0]:
        return FULL_COMPONENTS
    if (c.sizes[SIZE_COMPONENTS] + fresh) * 4 >= c.component_map.shape[0]:
        return FULL_COMPONENTS
    if (c.sizes[SIZE_INBOXES] + fresh) * 2 >= c.inbox_map.shape[0]:
        return FULL_INBOXES
    if c.sizes[SIZE_INBOXES] + fresh + 2 >= c.inbox_at.shape[0]:
        return FULL_INBOXES
    if c.sizes[SIZE_POOL] + words >= c.pool.shape[0]:
        return FULL_POOL
    if c.sizes[SIZE_TRANSITIONS] + row_words >= c.transitions.shape[0]:
        return FULL_TRANSITIONS
    return ENOUGH


@inlined
def block_start(block):
    """Return the offset in ``results`` that an entry of ``Components.block`` encodes."""
    return block >> BLOCK_BITS


@inlined
def block_size(block):
    """Return the capacity that a nonzero entry of ``Components.block`` encodes."""
    return ONE << (block & ((ONE << BLOCK_BITS) - ONE))


@entry(Components, np.uint64, np.uint64, forceinline=True)
def find_result(c, g, operation):
    """Result of an operation on a component, or all ones."""
    block = c.block[g]
    first, mask = block_start(block), block_size(block) - ONE
    wanted = operation + ONE
    at = operation & mask
    while block != ZERO:
        entry = c.results[first + at]
        if key_high(entry) == wanted:
            return key_low(entry)
        if entry == ZERO:
            return ~ZERO
        at = (at + ONE) & mask
    return ~ZERO


FIRST_BLOCK = 4  # entries


@entry(Components, int, int, int)
def put_result(c, g, operation, result):
    """Set the result of an operation; says what is short of room if it cannot."""
    if find_result(c, uint64(g), uint64(operation)) != ~ZERO:
        return ENOUGH
    block = uint64(c.block[g])
    size = block_size(block) if block else ZERO
    if uint64(4) * (uint64(c.block_fill[g]) + ONE) > uint64(3) * size:
        wider = max(uint64(2) * size, uint64(FIRST_BLOCK))
        first = (uint64(c.sizes[SIZE_RESULTS]) + wider) // wider * wider
        if first + wider > uint64(c.results.shape[0]):
            return FULL_RESULTS
        c.sizes[SIZE_RESULTS] = first + wider
        bits = ZERO
        while (ONE << bits) < wider:
            bits += ONE
        c.block[g] = (first << BLOCK_BITS) | bits
        for at in range(size):
            entry = c.results[block_start(block) + uint64(at)]
            if entry:
                enter_result(c, g, entry)
    enter_result(c, g, make_key(uint64(operation) + ONE, result))
    c.block_fill[g] += 1
    return ENOUGH


@inner
def enter_result(c, g, entry):
    """Put an entry into a block that has room."""
    block = uint64(c.block[g])
    first, mask = block_start(block), block_size(block) - ONE
    at = (key_high(entry) - ONE) & mask
    while c.results[first + at]:
        at = (at + ONE) & mask
    c.results[first + at] = entry

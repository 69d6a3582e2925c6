"""Native hash tables, and the interning of inboxes and components.

The kernel cannot allocate. Before it appends to an array, it checks the capacity and returns a
FULL_* code if the array is too small; Python then enlarges the array and calls again.

Numba converts mixtures of signed and unsigned 64-bit integers to floats, so functions cast their
operands to unsigned integers.
"""

from typing import NamedTuple

import numpy as np
from numpy import int64, uint32, uint64
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.compiling import entry, inlined, inner
from paxiom.model_check.explore.engine.kernel.encoding import key_high, key_low, make_key

I64 = NDArray[np.int64]
U8 = NDArray[np.uint8]
U32 = NDArray[np.uint32]
U64 = NDArray[np.uint64]
I64Matrix = np.ndarray[tuple[int, int], np.dtype[np.int64]]
U32Cube = np.ndarray[tuple[int, int, int], np.dtype[np.uint32]]
U32Matrix = np.ndarray[tuple[int, int], np.dtype[np.uint32]]
U64Matrix = np.ndarray[tuple[int, int], np.dtype[np.uint64]]

NONE = uint32(0xFFFFFFFF)
ZERO = uint64(0)
ONE = uint64(1)
WORD = uint64(32)
LOW = uint64(0xFFFFFFFF)
GOLDEN = uint64(0x9E3779B97F4A7C15)

ONCE = 0
DUPLICATING = 1
FIFO = 2


class Components(NamedTuple):
    """The interned components and their transitions. They are read-only during expansion.

    G is the capacity of the arrays that are indexed by ``g = index * slots + slot``. Arrays without
    a stated length grow on demand. The capacity of each hash table is a power of two. See
    :mod:`.encoding` for records, headers, results and keys.
    """

    sizes: I64  # [PER_SLOT + slots] the SIZE_* counters, then the number of components per slot
    local: U32  # [G] g -> local state
    inbox: U32  # [G] g -> inbox
    step_at: U32  # [G] g -> offset of its single steps in transitions; NONE if not built
    transition_at: U32  # [G] g -> offset of the steps that the search uses (single or macro)
    order: U32  # [G] the components g, in order of creation
    # Groups of records. Each group is preceded by the offset of its end. A component's single steps
    # form one group. Its macro-steps form one group per length, and a 0 follows the last group.
    transitions: U32
    component_map: U64  # hash table: key (local state, inbox) -> index
    inbox_at: U32  # [inboxes + 1] inbox -> offset in pool; an inbox ends where the next begins
    pool: U32  # the envelopes of each inbox: sorted, or grouped by source on a FIFO network
    inbox_map: U32  # hash set of inbox numbers plus 1, hashed by the contents of the inbox
    block: U64  # [G] g -> offset and size of its block (a hash table) in results; 0 if none
    block_fill: U32  # [G] g -> number of entries in its block
    results: U64  # blocks of entries; an entry packs (operation + 1, result) like a key
    outcome_map: U64  # hash table: key (local state, event) -> offset in outcomes
    outcomes: U32  # the handler cache: a header and records for each (local state, event)
    operation_at: U32  # [operations + 1] operation -> offset in operation_pool
    operation_pool: U32  # the envelopes that each operation adds
    source: U32  # [envelopes] envelope -> slot of its sender
    idle_flags: U32  # [local states] history -> flags of a step that does not extend the history
    bound_of: U32  # [local states] the first Bound that it exceeds, or else the number of bounds
    profiles: U64  # [G * labels] hash of the roles that a label plays in a component
    masks: U64  # [G] g -> bit mask of the labels that its image depends on, 4 bits per label
    images: U64  # hash table; an entry is a masked renaming and the key (g + 1, image's index)
    element_images: U32  # [G * elements] index of the image under an element of a small group


# Indices into ``Components.sizes``. SIZE_IMAGED counts the components whose images or profiles have
# been computed. SIZE_LONGEST is the length of the longest macro-step.
SIZE_TRANSITIONS, SIZE_INBOXES, SIZE_POOL, SIZE_COMPONENTS = range(4)
SIZE_IMAGED, SIZE_RESULTS, SIZE_IMAGES, SIZE_LONGEST = range(4, 8)
PER_SLOT = 8
BLOCK_BITS = uint64(5)  # this many low bits of a ``Components.block`` entry hold log2 of the size


@entry(np.uint64, forceinline=True)
def mix(x):
    """Hash a 64-bit number, bijectively."""
    x = x * uint64(0xFF51AFD7ED558CCD)
    x = (x ^ (x >> WORD)) * uint64(0xC4CEB9FE1A85EC53)
    return x ^ (x >> WORD)


@inlined
def home(table, key):
    """Return the index of the first pair to probe for ``key``.

    table: uint64[2 * capacity], pairs (key + 1, value).
    """
    x = key * GOLDEN
    return (x ^ (x >> WORD)) & uint64(table.shape[0] // 2 - 1)


@entry(U64, np.uint64, forceinline=True)
def find(table, key):
    """Return the value of ``key``, or 2**64 - 1 if the key is absent.

    table: uint64[2 * capacity], pairs (key + 1, value).
    """
    mask = uint64(table.shape[0] // 2 - 1)
    stored = key + ONE
    at = home(table, key)
    while True:
        probed = table[at + at]
        if probed == stored:
            return table[at + at + ONE]
        if probed == ZERO:
            return ~ZERO
        at = (at + ONE) & mask


@entry(U64, U64, I64)
def find_all(table, keys, values):
    """Write the value of each key to ``values``, or -1 if the key is absent.

    table: uint64[2 * capacity], pairs (key + 1, value).
    """
    for at in range(keys.shape[0]):
        values[at] = int64(find(table, keys[at]))


@entry(U64, np.uint64, np.uint64)
def put(table, key, value):
    """Set ``key`` to ``value``.

    table: uint64[2 * capacity], pairs (key + 1, value); mutated. It must have a free pair.
    """
    mask = uint64(table.shape[0] // 2 - 1)
    stored = key + ONE
    at = home(table, key)
    while table[at + at] != ZERO and table[at + at] != stored:
        at = (at + ONE) & mask
    table[at + at] = stored
    table[at + at + ONE] = value


@entry(U64, U64)
def copy_map(table, larger):
    """Insert all entries of one hash table into another.

    table: uint64[2 * capacity], pairs (key + 1, value).
    larger: uint64[2 * new capacity], in the same format; mutated.
    """
    for at in range(0, table.shape[0], 2):
        if table[at] != ZERO:
            put(larger, table[at] - ONE, table[at + 1])


@inner
def inbox_hash(words, start, end):
    """Hash the contents of an inbox.

    words: uint32[n], with the envelopes in ``words[start:end]``.
    """
    total = GOLDEN
    for at in range(start, end):
        total = mix(total ^ uint64(words[at])) + GOLDEN
    return total


@entry(Components, U32)
def rehash_inboxes(c, larger):
    """Build a replacement for ``c.inbox_map``.

    larger: uint32[capacity], zeros on entry; mutated.
    """
    mask = uint64(larger.shape[0] - 1)
    for inbox in range(c.sizes[SIZE_INBOXES]):
        at = inbox_hash(c.pool, c.inbox_at[inbox], c.inbox_at[inbox + 1]) & mask
        while larger[at] != 0:
            at = (at + ONE) & mask
        larger[at] = inbox + 1


@entry(Components, U32, int)
def intern_inbox(c, words, length):
    """Return the number of an inbox, interning it if it is new.

    words: uint32[n], with the envelopes in ``words[:length]``.

    Mutates ``c.pool``, ``c.inbox_at``, ``c.inbox_map`` and ``c.sizes``. The caller must check their
    capacity with :func:`full_table`.
    """
    mask = uint64(c.inbox_map.shape[0] - 1)
    at = inbox_hash(words, 0, length) & mask
    while c.inbox_map[at] != 0:
        inbox = c.inbox_map[at] - 1
        start = c.inbox_at[inbox]
        if c.inbox_at[inbox + 1] - start == length:
            same = True
            for k in range(length):
                if c.pool[start + k] != words[k]:
                    same = False
                    break
            if same:
                return uint32(inbox)
        at = (at + ONE) & mask
    inbox = c.sizes[SIZE_INBOXES]
    start = c.sizes[SIZE_POOL]
    for k in range(length):
        c.pool[start + k] = words[k]
    c.inbox_at[inbox + 1] = start + length
    c.inbox_map[at] = inbox + 1
    c.sizes[SIZE_INBOXES] += 1
    c.sizes[SIZE_POOL] += length
    return uint32(inbox)


@entry(Components, int, int, int, int)
def intern_component(c, slots, slot, local, inbox):
    """Return the index of the component (local, inbox) in ``slot``, interning it if it is new.

    Mutates the per-component arrays of ``c``, ``c.component_map`` and ``c.sizes``. The caller must
    check their capacity with :func:`full_table`.
    """
    key = make_key(local, inbox)
    existing = find(c.component_map, key)
    if existing != ~ZERO:
        return uint32(existing)
    index = c.sizes[PER_SLOT + slot]
    g = index * slots + slot
    c.local[g] = local
    c.inbox[g] = inbox
    c.step_at[g] = c.transition_at[g] = NONE
    c.order[c.sizes[SIZE_COMPONENTS]] = g
    c.sizes[SIZE_COMPONENTS] += 1
    c.sizes[PER_SLOT + slot] += 1
    put(c.component_map, key, uint64(index))
    return uint32(index)


# Status codes: which array, if any, Python must enlarge.
FITS, FULL_COMPONENTS, FULL_INBOXES, FULL_POOL, FULL_TRANSITIONS = range(5)
FULL_RESULTS, FULL_SCRATCH, FULL_IMAGES, FULL_LISTS = range(5, 9)


@entry(Components, int, int, int, int, int)
def full_table(c, slots, slot, components, words, record_words):
    """Return FITS if the tables have room for new entries, or else the code of a full table.

    The caller wants to add ``components`` components to ``slot``. Each of them may need a new
    inbox, and these inboxes hold ``words`` envelopes in total. The new transitions need
    ``record_words`` words.
    """
    if (c.sizes[PER_SLOT + slot] + components + 1) * slots >= c.local.shape[0]:
        return FULL_COMPONENTS
    if (c.sizes[SIZE_COMPONENTS] + components) * 4 >= c.component_map.shape[0]:
        return FULL_COMPONENTS
    if (c.sizes[SIZE_INBOXES] + components) * 2 >= c.inbox_map.shape[0]:
        return FULL_INBOXES
    if c.sizes[SIZE_INBOXES] + components + 2 >= c.inbox_at.shape[0]:
        return FULL_INBOXES
    if c.sizes[SIZE_POOL] + words >= c.pool.shape[0]:
        return FULL_POOL
    if c.sizes[SIZE_TRANSITIONS] + record_words >= c.transitions.shape[0]:
        return FULL_TRANSITIONS
    return FITS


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
    """Look up the result of ``operation`` on component ``g``.

    Returns a result word, NONE if the budgets disable the operation, or 2**64 - 1 if the result has
    not been computed yet.
    """
    block = c.block[g]
    first = block_start(block)
    mask = block_size(block) - ONE
    stored = operation + ONE
    at = operation & mask
    while block != ZERO:
        entry = c.results[first + at]
        if key_high(entry) == stored:
            return key_low(entry)
        if entry == ZERO:
            return ~ZERO
        at = (at + ONE) & mask
    return ~ZERO


INITIAL_BLOCK = 4  # entries


@entry(Components, int, int, int)
def put_result(c, g, operation, result):
    """Store the result of an operation; return FITS or FULL_RESULTS.

    Mutates ``c.results``, ``c.block``, ``c.block_fill`` and ``c.sizes``. A block that would be over
    three quarters full moves to the end of ``c.results`` and doubles in size.
    """
    if find_result(c, uint64(g), uint64(operation)) != ~ZERO:
        return FITS
    block = uint64(c.block[g])
    size = block_size(block) if block else ZERO
    if uint64(4) * (uint64(c.block_fill[g]) + ONE) > uint64(3) * size:
        capacity = max(uint64(2) * size, uint64(INITIAL_BLOCK))
        first = (uint64(c.sizes[SIZE_RESULTS]) + capacity) // capacity * capacity
        if first + capacity > uint64(c.results.shape[0]):
            return FULL_RESULTS
        c.sizes[SIZE_RESULTS] = first + capacity
        bits = ZERO
        while (ONE << bits) < capacity:
            bits += ONE
        c.block[g] = (first << BLOCK_BITS) | bits
        for at in range(size):
            entry = c.results[block_start(block) + uint64(at)]
            if entry:
                insert_result(c, g, entry)
    insert_result(c, g, make_key(uint64(operation) + ONE, result))
    c.block_fill[g] += 1
    return FITS


@inner
def insert_result(c, g, entry):
    """Write an entry to the block of ``g`` in ``c.results``; the block must not be full."""
    block = uint64(c.block[g])
    first = block_start(block)
    mask = block_size(block) - ONE
    at = (key_high(entry) - ONE) & mask
    while c.results[first + at]:
        at = (at + ONE) & mask
    c.results[first + at] = entry

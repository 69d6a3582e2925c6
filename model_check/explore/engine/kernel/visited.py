"""The visited set of one shard: an exact hash table with a few bytes per state.

It uses compact hashing (Cleary, "Compact Hash Tables Using Bidirectional Linear Probing", IEEE
Transactions on Computers 33(9), 1984). A bijection maps the first word of a state to a *key*.
The key's high bits select the home *bucket*, so only the *remainder* is stored, together with the
entry's distance from its home bucket. The state's other words are stored verbatim.

The lowest bits of the first word are omitted, because the shard and the other bits determine them.
Entries are bit-packed to fit as many as possible into a cache line. In this module, ``bucket`` is a
byte offset unless stated otherwise, and ``position`` is an entry's index within its bucket.
"""

from typing import Any

from llvmlite import ir
from numba import types
from numba.extending import intrinsic
from numba.np import arrayobj
from numpy import int64, uint64

from paxiom.model_check.explore.engine.compiling import SEARCH, entry, inlined, inner
from paxiom.model_check.explore.engine.kernel.maps import (
    I64,
    LOW,
    ONE,
    U8,
    U64,
    WORD,
    ZERO,
    U64Matrix,
    mix,
)
from paxiom.model_check.explore.engine.kernel.states import BATCH, SHARD_BITS, SHARDS, prefetch

VISIBLE_BIT = uint64(1 << 63)  # set in a successor's first word if its observation may be new
BYTE_SHIFT = uint64(3)  # turns a bit offset into the offset of its byte
BIT_MASK = uint64(7)  # turns a bit offset into a position within its byte
MULTIPLIER_1 = uint64(0x9E3779B97F4A7C15)
MULTIPLIER_2 = uint64(0xC4CEB9FE1A85EC53)
DISTANCE_BITS = uint64(4)  # the width of the field that holds 1 + distance, or 0 if empty
DISTANCE_MASK = uint64(15)  # selects that field

# A bucket holds the low halves of its remainders side by side, for one SIMD comparison. They are
# followed by the *tail* of each entry, which consists of the used bits of the remainder's high half
# and the state's *further words* (all its words except the first).
#
# A table's geometry holds, at these indices: the bits per key; the number of buckets; the log2 of
# that number, rounded down; the bytes per bucket; the entries per bucket; the bits per tail; and
# the bits in a remainder's high half. The remaining items are the bits in each further word.
BITS, BUCKETS, LEVEL, STRIDE, PER_BUCKET, TAIL, UPPER = range(7)
LANES = 16  # remainders per SIMD comparison
HALF = 4  # bytes in half a remainder
MAX_FIELD_BITS = 57  # so that one 64-bit load covers a field at any bit offset
FIRST_LANE = ir.Constant(ir.IntType(32), 0)


def _pointer(context: Any, builder: Any, signature: Any, arguments: Any, kind: Any) -> Any:
    """Return the address of ``array[index]``, the first two arguments, as a pointer to ``kind``."""
    view = arrayobj.make_array(signature.args[0])(context, builder, arguments[0])
    return builder.bitcast(builder.gep(view.data, [arguments[1]]), kind.as_pointer())


@intrinsic
def load(typing_context: Any, array: Any, index: Any) -> Any:  # noqa: ARG001 - required by Numba
    """Return the unaligned 64-bit word at a byte offset.

    array: uint8[n].
    """

    def generate(context: Any, builder: Any, signature: Any, arguments: Any) -> Any:
        pointer = _pointer(context, builder, signature, arguments, ir.IntType(64))
        return builder.load(pointer, align=1)

    return types.uint64(array, index), generate


@intrinsic
def save(typing_context: Any, array: Any, index: Any, value: Any) -> Any:  # noqa: ARG001
    """Write an unaligned 64-bit word at a byte offset.

    array: uint8[n], mutated.
    """

    def generate(context: Any, builder: Any, signature: Any, arguments: Any) -> Any:
        pointer = _pointer(context, builder, signature, arguments, ir.IntType(64))
        builder.store(arguments[2], pointer, align=1)
        return context.get_dummy_value()

    return types.void(array, index, types.uint64), generate


@intrinsic
def match_lanes(typing_context: Any, array: Any, index: Any, half: Any) -> Any:  # noqa: ARG001
    """Compare LANES 32-bit words at a byte offset with ``half``; return a bit mask of the matches.

    array: uint8[n].
    """

    def generate(context: Any, builder: Any, signature: Any, arguments: Any) -> Any:
        kind = ir.VectorType(ir.IntType(32), LANES)
        pointer = _pointer(context, builder, signature, arguments, kind)
        undefined = ir.Constant(kind, ir.Undefined)
        first_lane = builder.insert_element(
            undefined, builder.trunc(arguments[2], kind.element), FIRST_LANE
        )
        broadcast = builder.shuffle_vector(first_lane, undefined, ir.Constant(kind, [0] * LANES))
        matches = builder.icmp_unsigned("==", builder.load(pointer, align=1), broadcast)
        return builder.zext(builder.bitcast(matches, ir.IntType(LANES)), ir.IntType(64))

    return types.uint64(array, index, types.uint64), generate


@intrinsic
def lowest_set_bit(typing_context: Any, bits: Any) -> Any:  # noqa: ARG001
    """Return the position of the lowest set bit."""

    def generate(_: Any, builder: Any, __: Any, arguments: Any) -> Any:
        return builder.cttz(arguments[0], ir.IntType(1)(1))

    return types.uint64(types.uint64), generate


@inlined
def read_bits(table, bit, size):
    """Return the field of ``size`` bits at offset ``bit``.

    table: uint8[bytes], the hash table.
    """
    return (load(table, bit >> BYTE_SHIFT) >> (bit & BIT_MASK)) & ((ONE << size) - ONE)


@inlined
def swap_bits(table, bit, size, value):
    """Replace the field of ``size`` bits at offset ``bit``; return its old value.

    table: uint8[bytes], the hash table; mutated.
    """
    stored = load(table, bit >> BYTE_SHIFT)
    shift = bit & BIT_MASK
    before = (stored >> shift) & ((ONE << size) - ONE)
    save(table, bit >> BYTE_SHIFT, stored ^ ((before ^ value) << shift))
    return before


@inlined
def tail_at(geometry, bucket, position):
    """Return the bit offset of an entry's tail.

    geometry: uint64[6 + width], the table's dimensions.
    """
    return ((bucket + geometry[PER_BUCKET] * uint64(HALF)) << BYTE_SHIFT) + position * geometry[
        TAIL
    ]


@inner
def permuted_key(words, at, width, bits):
    """Return a state's key, which has ``bits`` bits and is a bijective hash of its first word.

    words: uint64[n], with the state in ``words[at : at + width]``.
    """
    mask = (ONE << bits) - ONE
    half = (bits + ONE) >> ONE
    x = (words[at] & ~VISIBLE_BIT) >> uint64(SHARD_BITS)
    if width > 1:
        others = ZERO
        for k in range(1, width):
            others = mix(others ^ words[at + uint64(k)]) + ONE
        x ^= others & mask
    x = ((x ^ (x >> half)) * MULTIPLIER_1) & mask  # each step is invertible
    x = ((x ^ (x >> half)) * MULTIPLIER_2) & mask
    return x ^ (x >> half)


@inlined
def key_split(geometry):
    """Return by how many bits a key is longer than 32 bits, and by how many it is shorter.

    At least one of the two numbers is 0.

    geometry: uint64[6 + width], the table's dimensions.
    """
    bits = geometry[BITS]
    return (bits - WORD, ZERO) if bits > WORD else (ZERO, WORD - bits)


@inlined
def locate(key, geometry):
    """Return the home bucket of a key, and its remainder at distance 0.

    The key's top 32 bits are multiplied by the number of buckets. The product's high half selects
    the bucket. For keys in the same bucket, distinct products differ in their low halves by at
    least the number of buckets, so the lowest LEVEL bits can be dropped.

    geometry: uint64[6 + width], the table's dimensions.
    """
    low, zeros = key_split(geometry)
    product = (key >> low << zeros) * geometry[BUCKETS]
    offset = (product & LOW) >> (geometry[LEVEL] + zeros)
    key_bits = (offset << low) | (key & ((ONE << low) - ONE))
    return (product >> WORD) * geometry[STRIDE], (key_bits << DISTANCE_BITS) + ONE


@inlined
def key_of(bucket, remainder, geometry):
    """Invert :func:`locate`: return an entry's key, given its bucket's number and its remainder.

    geometry: uint64[6 + width], the table's dimensions.
    """
    low, zeros = key_split(geometry)
    distance = (remainder & DISTANCE_MASK) - ONE
    key_bits = remainder >> DISTANCE_BITS
    home = bucket - distance if bucket >= distance else bucket + geometry[BUCKETS] - distance
    next_half = ((key_bits >> low) + ONE) << (geometry[LEVEL] + zeros)
    highest = ((home << WORD) + next_half - ONE) // geometry[BUCKETS]
    return (highest >> zeros << low) | (key_bits & ((ONE << low) - ONE))


@inlined
def tail_matches(table, geometry, bit, remainder, words, state, width):
    """Whether the tail at offset ``bit`` matches a state and its remainder.

    table: uint8[bytes], the hash table.
    geometry: uint64[6 + width], its dimensions.
    words: uint64[n], with the state in ``words[state : state + width]``.
    """
    if read_bits(table, bit, geometry[UPPER]) != remainder >> WORD:
        return False
    for k in range(1, width):
        bit += geometry[UPPER + k - 1]
        if read_bits(table, bit, geometry[UPPER + k]) != words[state + uint64(k)]:
            return False
    return True


@inlined
def swap_entry(table, geometry, bucket, position, carried, width):
    """Swap the entry at a position, which may be empty, with ``carried``.

    table: uint8[bytes], the hash table; mutated.
    geometry: uint64[6 + width], its dimensions.
    carried: uint64[width], a remainder and the state's further words; mutated.
    """
    at = bucket + position * uint64(HALF)
    remainder = carried[0]
    bit = tail_at(geometry, bucket, position)
    stored = load(table, at)
    save(table, at, (stored & ~LOW) | (remainder & LOW))
    upper = swap_bits(table, bit, geometry[UPPER], remainder >> WORD)
    carried[0] = (stored & LOW) | (upper << WORD)
    for k in range(1, width):
        bit += geometry[UPPER + k - 1]
        carried[k] = swap_bits(table, bit, geometry[UPPER + k], carried[k])


@inlined
def read_entry(table, geometry, bucket, position, entry, width):
    """Read the entry at a position.

    table: uint8[bytes], the hash table.
    geometry: uint64[6 + width], its dimensions.
    entry: uint64[width], receives the remainder (0 if the position is empty) and the further words.
    """
    bit = tail_at(geometry, bucket, position)
    entry[0] = load(table, bucket + position * uint64(HALF)) & LOW
    entry[0] |= read_bits(table, bit, geometry[UPPER]) << WORD
    for k in range(1, width):
        bit += geometry[UPPER + k - 1]
        entry[k] = read_bits(table, bit, geometry[UPPER + k])


PRESENT = 0
NEW = 1
OVERFLOW = 2


@inlined
def insert_state(table, geometry, bucket, remainder, words, state, width, carried):
    """Insert a state unless it is present; return PRESENT, NEW or OVERFLOW.

    table: uint8[bytes], the hash table; mutated.
    geometry: uint64[6 + width], its dimensions.
    words: uint64[n], with the state in ``words[state : state + width]``.
    carried: uint64[width], scratch; overwritten.
    """
    lanes = (ONE << geometry[PER_BUCKET]) - ONE
    matches = match_lanes(table, bucket, remainder) & lanes
    while matches:
        position = lowest_set_bit(matches)
        if tail_matches(
            table, geometry, tail_at(geometry, bucket, position), remainder, words, state, width
        ):
            return PRESENT
        matches &= matches - ONE
    return insert_new(table, geometry, bucket, remainder, words, state, width, carried)


@inlined
def insert_new(table, geometry, bucket, remainder, words, state, width, carried):
    """Insert a state that is not in its home bucket; return PRESENT, NEW or OVERFLOW.

    table: uint8[bytes], the hash table; mutated.
    geometry: uint64[6 + width], its dimensions.
    words: uint64[n], with the state in ``words[state : state + width]``.
    carried: uint64[width], scratch; overwritten.
    """
    free = match_lanes(table, bucket, ZERO) & ((ONE << geometry[PER_BUCKET]) - ONE)
    if not free:
        return insert_displaced(table, geometry, bucket, remainder, words, state, width, carried)
    carried[0] = remainder
    for k in range(1, width):
        carried[k] = words[state + uint64(k)]
    swap_entry(table, geometry, bucket, lowest_set_bit(free), carried, width)
    return NEW


@inner
def insert_displaced(table, geometry, bucket, remainder, words, state, width, carried):
    """Insert a state whose home bucket is full; return PRESENT, NEW or OVERFLOW.

    The state takes the next empty position, or displaces an entry that is closer to its own home
    bucket (Celis, "Robin Hood Hashing", 1986). OVERFLOW means that the maximum distance was
    exceeded: an entry may then have been lost, and the table must be rebuilt.

    table: uint8[bytes], the hash table; mutated.
    geometry: uint64[6 + width], its dimensions.
    words: uint64[n], with the state in ``words[state : state + width]``.
    carried: uint64[width], scratch; overwritten.
    """
    is_new = False
    max_distance = min(DISTANCE_MASK, geometry[BUCKETS])
    while remainder & DISTANCE_MASK < max_distance:
        remainder += ONE
        bucket += geometry[STRIDE]
        if bucket == geometry[BUCKETS] * geometry[STRIDE]:
            bucket = ZERO
        position = geometry[PER_BUCKET]
        least = remainder & DISTANCE_MASK
        for k in range(int64(geometry[PER_BUCKET])):
            stored = load(table, bucket + uint64(k * HALF)) & LOW
            if not is_new and stored == remainder & LOW:
                bit = tail_at(geometry, bucket, uint64(k))
                if tail_matches(table, geometry, bit, remainder, words, state, width):
                    return PRESENT
            if stored & DISTANCE_MASK < least:
                position = uint64(k)
                least = stored & DISTANCE_MASK
        if position < geometry[PER_BUCKET]:
            if not is_new:
                for k in range(1, width):
                    carried[k] = words[state + uint64(k)]
                is_new = True
            carried[0] = remainder
            swap_entry(table, geometry, bucket, position, carried, width)
            remainder = carried[0]
            if remainder == ZERO:
                return NEW
    return OVERFLOW


@entry(U64, U64Matrix, int, int, U64, U8, U64, U64, int, int, I64, int, nogil=True, only_for=SEARCH)
def insert(
    out,
    filled,
    target,
    width,
    words,
    table,
    geometry,
    scratch,
    count,
    max_states,
    visible,
    visible_count,
):
    """Insert the successors that all shards generated for shard ``target``.

    out: uint64[SHARDS * SHARDS * stride], a buffer of packed states per (origin, target).
    filled: uint64[SHARDS, SHARDS], the number of states in each buffer; mutated.
    words: uint64[max_states * width], the shard's states; appended to from state ``count``.
    table: uint8[bytes], the hash table; mutated.
    geometry: uint64[6 + width], its dimensions.
    scratch: uint64[2 * BATCH + width], overwritten.
    visible: int64[n], the new states that have VISIBLE_BIT; appended to from ``visible_count``.

    Returns the new ``count`` and ``visible_count``, and whether all successors were inserted.
    If so, column ``target`` of ``filled`` is reset to 0. Insertion stops early at ``max_states`` or
    when the table overflows; the caller must then enlarge ``words`` or the table, and call again.
    """
    unsigned_width = uint64(width)
    stride = uint64(out.shape[0]) // uint64(SHARDS * SHARDS)
    count = uint64(count)
    max_states = uint64(max_states)
    visible_count = uint64(visible_count)
    carried = scratch[2 * BATCH :]
    for origin in range(SHARDS):
        start = uint64(origin * SHARDS + target) * stride
        stop = start + filled[origin, target] * unsigned_width
        for begin in range(start, stop, uint64(BATCH) * unsigned_width):
            end = min(begin + uint64(BATCH) * unsigned_width, stop)
            scratch_at = ZERO
            for at in range(begin, end, unsigned_width):
                bucket, remainder = locate(permuted_key(out, at, width, geometry[BITS]), geometry)
                prefetch(table, bucket)
                scratch[scratch_at] = bucket
                scratch[scratch_at + ONE] = remainder
                scratch_at += uint64(2)
            scratch_at = ZERO
            for at in range(begin, end, unsigned_width):
                bucket = scratch[scratch_at]
                remainder = scratch[scratch_at + ONE]
                scratch_at += uint64(2)
                if count == max_states:
                    return int64(count), int64(visible_count), False
                status = insert_state(table, geometry, bucket, remainder, out, at, width, carried)
                if status == OVERFLOW:
                    return int64(count), int64(visible_count), False
                if status == NEW:
                    words[count * unsigned_width] = out[at] & ~VISIBLE_BIT
                    for k in range(1, width):
                        words[count * unsigned_width + uint64(k)] = out[at + uint64(k)]
                    if out[at] & VISIBLE_BIT:
                        visible[visible_count] = count
                        visible_count += ONE
                    count += ONE
    for origin in range(SHARDS):
        filled[origin, target] = ZERO
    return int64(count), int64(visible_count), True


@entry(U64, int, int, U8, U64, U64, nogil=True, only_for=SEARCH)
def rehash_states(words, width, count, table, geometry, carried):
    """Insert the first ``count`` states into an empty table; return False if it overflows.

    words: uint64[states * width], packed states.
    table: uint8[bytes], the hash table; mutated.
    geometry: uint64[6 + width], its dimensions.
    carried: uint64[width], scratch; overwritten.
    """
    unsigned_width = uint64(width)
    for begin in range(0, count, BATCH):
        end = min(begin + BATCH, count)
        for state in range(begin, end):
            key = permuted_key(words, uint64(state) * unsigned_width, width, geometry[BITS])
            prefetch(table, locate(key, geometry)[0])
        for state in range(begin, end):
            at = uint64(state) * unsigned_width
            bucket, remainder = locate(permuted_key(words, at, width, geometry[BITS]), geometry)
            if (
                insert_new(table, geometry, bucket, remainder, words, at, width, carried)
                == OVERFLOW
            ):
                return False
    return True


@entry(U8, U64, U8, U64, int, U64, U64, nogil=True, only_for=SEARCH)
def copy_table(old, geometry, table, new_geometry, width, old_entry, carried):
    """Copy a table into a larger, empty table; return False if the new table overflows.

    Both tables are ordered by key, so memory is read and written sequentially.

    old: uint8[bytes], the source.
    table: uint8[new bytes], the destination; mutated.
    geometry, new_geometry: uint64[6 + width], their dimensions.
    old_entry, carried: uint64[width], scratch; overwritten.
    """
    for number in range(int64(geometry[BUCKETS])):
        bucket = uint64(number) * geometry[STRIDE]
        for position in range(int64(geometry[PER_BUCKET])):
            read_entry(old, geometry, bucket, uint64(position), old_entry, width)
            if old_entry[0] == ZERO:
                break
            new_bucket, remainder = locate(
                key_of(uint64(number), old_entry[0], geometry), new_geometry
            )
            if (
                insert_new(
                    table, new_geometry, new_bucket, remainder, old_entry, ZERO, width, carried
                )
                == OVERFLOW
            ):
                return False
    return True

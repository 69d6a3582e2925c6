"""Packed states: bit fields of component indices in a few 64-bit words, sharded by hash."""

from typing import Any, NamedTuple

import numpy as np
from llvmlite import ir
from numba import types
from numba.core import cgutils
from numba.extending import intrinsic
from numba.np import arrayobj
from numpy import int64, uint32, uint64
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.compiling import entry, inner
from paxiom.model_check.explore.engine.kernel.encoding import (
    PRUNED,
    RAISED,
    flags_of,
    make_key,
    operation_count,
    operation_number,
    operation_slot,
    result_flags,
    result_index,
)
from paxiom.model_check.explore.engine.kernel.maps import (
    I64,
    NONE,
    ONE,
    U8,
    U32,
    U64,
    ZERO,
    Components,
    I64Matrix,
    U32Matrix,
    find,
    find_result,
    mix,
    put,
)

SHARD_BITS = 6
SHARDS = 1 << SHARD_BITS
SHARD_MASK = uint64(SHARDS - 1)
BATCH = 64  # successors whose memory is fetched ahead of their insertion


class Layout(NamedTuple):
    """Where each slot's component index is packed, and its weight in the hash."""

    word: U64
    shift: U64
    mask: U64
    weight: U64  # the same in every layout


@intrinsic
def prefetch(typing_context: Any, array: Any, index: Any) -> Any:  # noqa: ARG001 - Numba's protocol
    """Ask the processor to fetch ``array[index]`` into its cache."""

    def generate(context: Any, builder: Any, signature: Any, arguments: Any) -> Any:
        view = arrayobj.make_array(signature.args[0])(context, builder, arguments[0])
        pointer = builder.gep(view.data, [arguments[1]])
        pointer = builder.bitcast(pointer, ir.IntType(8).as_pointer())
        flag = ir.IntType(32)
        kind = ir.FunctionType(ir.VoidType(), [pointer.type, flag, flag, flag])
        function = cgutils.get_or_insert_function(builder.module, kind, "llvm.prefetch.p0")
        builder.call(function, [pointer, flag(0), flag(3), flag(1)])
        return context.get_dummy_value()

    return types.void(array, index), generate


@entry(U64, int, int, Layout, int, U32, forceinline=True)
def unpack(words, state, width, layout, slots, ids):
    """Extract the component indices of a packed state; return the weighted sum for its hash."""
    total = ZERO
    for slot in range(slots):
        field = words[uint64(state) * uint64(width) + layout.word[slot]] >> layout.shift[slot]
        ids[slot] = uint32(field & layout.mask[slot])
        total += uint64(ids[slot]) * layout.weight[slot]
    return total


@entry(np.uint64, np.uint64, np.uint64, forceinline=True)
def shard_of(total, word, weight):
    """Return the shard of a state, by its weighted sum and its first word.

    The lowest bits of that word, which belong to the first slot, can be found from the shard and
    all other bits: the sum without them is known, and what it is mixed to.
    """
    lowest = word & SHARD_MASK
    return (mix(total - lowest * weight) + lowest) & SHARD_MASK


@entry(U64, int, Layout, int, int, U64, int, Layout, U32, nogil=True)
def repack(words, width, layout, slots, count, into, new_width, new_layout, ids):
    """Copy states into another layout."""
    for state in range(count):
        unpack(words, state, width, layout, slots, ids)
        for k in range(new_width):
            into[state * new_width + k] = ZERO
        for slot in range(slots):
            place = state * new_width + new_layout.word[slot]
            into[place] |= uint64(ids[slot]) << new_layout.shift[slot]


@entry(
    Components,
    int,
    Layout,
    int,
    U64,
    I64,
    U32,
    I64Matrix,
    U64,
    U8,
    I64,
    U32Matrix,
    U32,
    int,
    U64,
    nogil=True,
)
def judge(
    c,
    slots,
    layout,
    width,
    words,
    noticed,
    shown,
    groups,
    pairs,
    bad,
    doubtful,
    observed,
    ids,
    radix,
    fine,
):
    """Look up the verdicts on the observations of states; return how many are ``doubtful``.

    A row of ``groups`` is a root and the slots that are checked together, padded with -1.
    ``pairs`` is a trie: (node, next observation) -> node.

    A state is doubtful if one of its groups violates a property or has not been checked yet. What
    its slots show is then ``observed``. What was ``fine`` lately is not looked up again: as one
    number, whose digits in base ``radix`` are what the slots show, unless that is 0.
    """
    count = 0
    for k in range(noticed.shape[0]):
        unpack(words, noticed[k], width, layout, slots, ids)
        whole = ZERO
        for slot in range(slots):
            observed[count, slot] = shown[c.local[int64(ids[slot]) * slots + slot]]
            whole = whole * uint64(radix) + uint64(observed[count, slot])
        home = int64(mix(whole) & uint64(fine.shape[0] - 1))
        if radix and fine[home] == whole + ONE:
            continue
        fine[home] = whole + ONE
        for group in range(groups.shape[0]):
            folded = uint64(groups[group, 0])
            for place in range(1, groups.shape[1]):
                slot = groups[group, place]
                if slot < 0:
                    break
                folded = find(pairs, make_key(folded, observed[count, slot]))
                if folded == ~ZERO:
                    break
            if folded == ~ZERO or bad[folded]:
                doubtful[count] = noticed[k]
                fine[home] = ZERO
                count += 1
                break
    return count


@entry(U64, U8, int, I64Matrix, I64)
def enter_answers(pairs, answers, count, paths, given):
    """Enter answers into a trie of ``count`` nodes, which has room; return how many it has then."""
    for k in range(paths.shape[0]):
        node = uint64(paths[k, 0])
        for place in range(1, paths.shape[1]):
            pair = make_key(node, paths[k, place])
            node = find(pairs, pair)
            if node == ~ZERO:
                node = uint64(count)
                put(pairs, pair, node)
                count += 1
        answers[node] = given[k]
    return count


@entry(Components, int, Layout, int, U64, int, NDArray[np.bool_], U32, nogil=True)
def deadlocks(c, slots, layout, width, words, count, free, ids):
    """Return how many of the first ``count`` states no step leaves, and the first of them.

    ``free`` remembers components with a step that the rest of the state cannot prevent.
    """
    found, first = 0, -1
    for state in range(count):
        unpack(words, state, width, layout, slots, ids)
        leaves = False
        for slot in range(slots - 2):
            leaves |= free[int64(ids[slot]) * slots + slot]
        for slot in range(slots - 2):
            if leaves:
                break
            g = int64(ids[slot]) * slots + slot
            leaves, free[g] = can_leave(c, slots, uint64(slot), ids)
        if not leaves:
            found += 1
            if first < 0:
                first = state
    return found, first


@inner
def can_leave(c, slots, slot, ids):
    """Whether a component has a step to another state or beyond a bound, and whether in any state.

    All results of operations must be known, as after a search.
    """
    own = uint64(ids[slot])
    at = c.transition_at[own * uint64(slots) + slot]
    row, end = uint64(at) + ONE, uint64(c.transitions[at])
    possible = False
    while row < end:
        after, info = uint64(c.transitions[row]), uint64(c.transitions[row + ONE])
        leaves = (flags_of(info) & uint64(PRUNED | RAISED)) != ZERO
        if leaves:
            after = own
        refused, free = False, leaves or after != own
        row += uint64(2)
        stop = row + operation_count(info)
        while row < stop:
            target = operation_slot(c.transitions[row])
            now = uint64(ids[target])
            there = now * uint64(slots) + target
            value = find_result(c, there, operation_number(c.transitions[row]))
            row += ONE
            free &= target != uint64(slots - 1)
            if value >= uint64(NONE):  # refused, or not needed because another one was
                refused = True
                continue
            leaves |= result_flags(value) & uint64(PRUNED) != ZERO
            leaves |= result_index(value) != now
        if free:
            return True, True
        possible |= not refused and (leaves or after != own)
    return possible, False

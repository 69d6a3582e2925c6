"""Successor generation, the innermost loop of the search.

A state's shard is determined by a weighted sum of its component indices, so a transition updates
both the packed state and its hash incrementally. Expansion reads only the shard's own states and
the shared tables, and writes successors to one buffer per target shard. Insertion (:mod:`.visited`)
reads the buffers for one shard and writes only to that shard. Neither phase needs a lock, and the
result does not depend on the number of threads.
"""

from typing import NamedTuple

from numpy import int64, uint64

from paxiom.model_check.explore.engine.compiling import LARGE_GROUPS, SEARCH, entry, inlined, inner
from paxiom.model_check.explore.engine.kernel.encoding import (
    INFO,
    OPERATIONS,
    PRUNED,
    RAISED,
    VIOLATION,
    VISIBLE,
    action_of,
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
    U32,
    U64,
    ZERO,
    Components,
    block_start,
    find_result,
)
from paxiom.model_check.explore.engine.kernel.states import (
    SHARDS,
    Layout,
    prefetch,
    shard_of,
    unpack,
)
from paxiom.model_check.explore.engine.kernel.symmetry import (
    Group,
    Scratch,
    find_representative,
    least_image,
    sum_profiles,
    update_profiles,
)
from paxiom.model_check.explore.engine.kernel.visited import VISIBLE_BIT

PREFETCH_WORDS = uint64(32)  # how far to prefetch ahead of a buffer's write position
SUPERSTEP_QUOTA = 1024  # a shard stops expanding once a buffer holds more successors than this


class Work(NamedTuple):
    """The buffers and counters that one shard mutates while it expands states.

    An *item* is three numbers (state, slot, record): one transition of one component. A negative
    record, -n, stands for all macro-steps of length n. An item that needs a missing table entry is
    deferred to the next superstep. B is the number of successors per buffer. A component's global
    number is g = index * slots + slot.
    """

    io: I64  # [9] the cursor, the lengths of the lists below, and the transition count; see IO_*
    todo: I64  # [12 * B] items to retry
    deferred: I64  # [12 * B] items deferred in this superstep
    missing_operations: U64  # [4 * B] keys (g, operation) without a result
    unbuilt: U32  # [2 * B] components g whose transitions are not built
    violations: I64  # [3 * B] items that violate an action property or raise an exception
    beyond: I64  # [3 * n] pruned items in whose targets the invariants must be checked
    beyond_states: U64  # [n * width] those targets, packed
    actions: I64  # [actions] how often each action was taken
    pruned: I64  # [bounds + 1] transitions pruned by each bound, then by the network's capacity
    out: U64  # [SHARDS * stride] a buffer of packed successors for each target shard
    filled: U64  # [SHARDS] the number of successors in each buffer
    packed: U64  # [width] scratch: the packed successor
    ids: U32  # [slots] scratch: the state being expanded
    successor: U32  # [slots] scratch: its successor, under symmetry only
    canonical: U32  # [slots] scratch: the successor's representative
    missing_images: U32  # [4 * B * slots] states whose representative needs a missing image
    symmetry: Scratch


IO_CURSOR, IO_TODO, IO_DEFERRED, IO_OPERATIONS = range(4)
IO_UNBUILT, IO_VIOLATIONS, IO_TRANSITIONS, IO_IMAGES, IO_BEYOND = range(4, 9)
# An item begins with its state. These are the positions of its other words, and its length.
ITEM_SLOT, ITEM_RECORD, ITEM_WORDS = range(1, 4)


class Expansion(NamedTuple):
    """Which transitions to take in a superstep."""

    length: int  # take the macro-steps of this length
    skip_budget_only: int  # whether to drop successors that differ only in their budgets
    checks_beyond: int  # whether some invariant is checked in the target of a pruned step


@entry(Components, int, Group, Layout, int, U64, int, Expansion, Work, nogil=True, only_for=SEARCH)
def expand(c, slots, group, layout, width, words, end, expansion, work):
    """Generate one shard's successors: retry ``work.todo``, then expand states from the cursor on.

    words: uint64[states * width], packed states.

    Expansion stops before state ``end``, or earlier if a buffer could overflow. Mutates only
    ``work``: appends to ``work.out`` and to the lists of missing entries, and advances
    ``work.io[IO_CURSOR]``.
    """
    expand_with(
        canonicalize_by_elements, c, slots, group, layout, width, words, end, expansion, work
    )


@entry(
    Components,
    int,
    Group,
    Layout,
    int,
    U64,
    int,
    Expansion,
    Work,
    nogil=True,
    only_for=LARGE_GROUPS,
)
def expand_by_colours(c, slots, group, layout, width, words, end, expansion, work):
    """Like :func:`expand`, for a symmetry group that is too large to enumerate.

    words: uint64[states * width], packed states.

    Mutates only ``work``.
    """
    expand_with(
        canonicalize_by_colours, c, slots, group, layout, width, words, end, expansion, work
    )


@inlined
def expand_with(canonicalize, c, slots, group, layout, width, words, end, expansion, work):
    """Implement :func:`expand`, with ``canonicalize`` as the canonicalization function.

    words: uint64[states * width], packed states.

    Mutates only ``work``.
    """
    io = work.io
    capacity = uint64(work.out.shape[0]) // uint64(SHARDS) // uint64(width)
    max_filled = ZERO
    for target_shard in range(SHARDS):
        max_filled = max(max_filled, work.filled[target_shard])
    item = int64(0)
    while item < io[IO_TODO] or io[IO_CURSOR] < end:
        state = io[IO_CURSOR]
        slot = int64(0)
        last_slot = slots - 2
        record = -expansion.length
        if item < io[IO_TODO]:
            state = work.todo[item]
            slot = work.todo[item + ITEM_SLOT]
            record = work.todo[item + ITEM_RECORD]
            last_slot = slot + 1
        base = unpack(words, state, width, layout, slots, work.ids)
        max_steps = (
            step_bound(c, slots, work.ids, slot, last_slot, expansion.length)
            if record < 0
            else int64(1)
        )
        if max_filled + uint64(max_steps) > capacity:
            break
        if may_overflow(work, max_steps + slots, item, record):
            break
        # Stop at the quota even if there is room. A buffer's extra capacity serves only to hold
        # all successors of a single state.
        if max_filled > SUPERSTEP_QUOTA or (
            item >= io[IO_TODO] and io[IO_DEFERRED] > 6 * SUPERSTEP_QUOTA
        ):
            break
        sum_profiles(c, work.ids, group.label_slot.shape[0], work.symmetry.expanded)
        if item < io[IO_TODO]:
            item += ITEM_WORDS
        else:
            io[IO_CURSOR] += 1
            prefetch_tables(c, slots, layout, width, words, state, end, work.canonical)
        while slot < last_slot:
            max_filled = take_steps(
                canonicalize,
                c,
                slots,
                group,
                layout,
                width,
                words,
                work,
                state,
                slot,
                record,
                expansion,
                base,
                max_filled,
            )
            slot += 1
    remaining = io[IO_TODO] - item
    for k in range(remaining):
        work.todo[k] = work.todo[item + k]
    io[IO_TODO] = remaining


@inlined
def prefetch_tables(c, slots, layout, width, words, state, end, ids):
    """Prefetch the table entries of the next states, in a two-stage pipeline.

    The offsets are fetched five states ahead, and the entries at those offsets two states ahead.

    words: uint64[states * width], packed states.
    ids: uint32[slots], scratch; overwritten.
    """
    if state + 5 < end:
        unpack(words, state + 5, width, layout, slots, ids)
        for slot in range(slots - 2):
            g = uint64(ids[slot]) * uint64(slots) + uint64(slot)
            prefetch(c.transition_at, g)
            prefetch(c.block, g)
    if state + 2 < end:
        unpack(words, state + 2, width, layout, slots, ids)
        for slot in range(slots - 2):
            g = uint64(ids[slot]) * uint64(slots) + uint64(slot)
            records = uint64(c.transition_at[g])
            results = block_start(c.block[g])
            for line in range(3):
                prefetch(c.transitions, records + uint64(16 * line))
            for line in range(2):
                prefetch(c.results, results + uint64(8 * line))


@inlined
def transitions_of(c, at, length):
    """Return the start and end of a component's records for macro-steps of ``length`` steps."""
    record = uint64(at) + ONE
    end = uint64(c.transitions[at])
    for _ in range(1, length):
        if c.transitions[end] == 0:
            return end, end
        record = end + ONE
        end = uint64(c.transitions[end])
    return record, end


@inlined
def step_bound(c, slots, ids, first_slot, last_slot, length):
    """Return an upper bound on the number of transitions of a range of slots.

    ids: uint32[slots], component indices.
    """
    max_steps = int64(0)
    for slot in range(first_slot, last_slot):
        at = c.transition_at[uint64(ids[slot]) * uint64(slots) + uint64(slot)]
        if at != NONE:
            record, end = transitions_of(c, at, length)
            max_steps += int64(end - record) + 1
    return max_steps


@inlined
def may_overflow(work, max_steps, item, record):
    """Whether a list in ``work`` other than ``out`` could overflow within ``max_steps`` steps.

    An item for a single record needs no extra space if it is deferred again. The items of newly
    expanded states may fill only half of the deferred list, because an item that stands for many
    records can later split into several items.
    """
    io = work.io
    pending = io[IO_TODO] - item
    deferred = io[IO_DEFERRED] + pending + (ITEM_WORDS * max_steps if record < 0 else 0)
    return (
        deferred > work.todo.shape[0] // (1 if pending else 2)
        or io[IO_OPERATIONS] + max_steps > work.missing_operations.shape[0]
        or io[IO_UNBUILT] + max_steps > work.unbuilt.shape[0]
        or io[IO_IMAGES] + max_steps * work.ids.shape[0] > work.missing_images.shape[0]
        or io[IO_VIOLATIONS] + ITEM_WORDS * max_steps > work.violations.shape[0]
        or io[IO_BEYOND] + ITEM_WORDS * max_steps > work.beyond.shape[0]
    )


@inlined
def take_steps(
    canonicalize,
    c,
    slots,
    group,
    layout,
    width,
    words,
    work,
    state,
    slot,
    only_record,
    expansion,
    base,
    max_filled,
):
    """Take the transitions of one component of ``work.ids``; return the fullest buffer's size.

    words: uint64[states * width], packed states.

    ``only_record`` is either one record or -n for all macro-steps of length n, as in an item of
    :class:`Work`. ``base`` is the state's weighted sum. Mutates only ``work``. Indices are unsigned
    so that Numba omits its negative-index check.
    """
    ids = work.ids
    packed = work.packed
    slot = uint64(slot)
    before = uint64(ids[slot])
    at = c.transition_at[before * uint64(slots) + slot]
    if at == NONE:
        work.unbuilt[work.io[IO_UNBUILT]] = before * uint64(slots) + slot
        work.io[IO_UNBUILT] += 1
        defer(work, state, slot, only_record)
        return max_filled
    if only_record >= 0:
        record = uint64(only_record)
        records_end = uint64(only_record) + ONE
    else:
        record, records_end = transitions_of(c, at, -only_record)
    origin = uint64(state) * uint64(width)
    history = uint64(slots - 2)
    budgets = uint64(slots - 1)
    idle_flags = uint64(c.idle_flags[c.local[uint64(ids[history]) * uint64(slots) + history]])
    symmetric = group.origins.shape[0] > 1 or group.label_slot.shape[0] > 0
    taken_count = int64(0)
    over_budget = NONE
    budget_g = uint64(ids[budgets]) * uint64(slots) + budgets
    while record < records_end:
        record_start = record
        after = uint64(c.transitions[record])
        info = uint64(c.transitions[record + uint64(INFO)])
        flags = flags_of(info)
        record += uint64(OPERATIONS)
        stop = record + operation_count(info)
        if record < stop and operation_slot(c.transitions[record]) == budgets:
            cost = c.transitions[record]
            if cost == over_budget or find_result(c, budget_g, operation_number(cost)) == NONE:
                record = stop
                over_budget = cost
                continue
        if flags & uint64(RAISED):
            after = before  # the record's target is not a component index in this case
        hashed = base + (after - before) * layout.weight[slot]
        for k in range(width):
            packed[k] = words[origin + uint64(k)]
        packed[layout.word[slot]] ^= (before ^ after) << layout.shift[slot]
        if symmetric:
            for k in range(slots):
                work.successor[k] = ids[k]
            work.successor[slot] = after
        missing = False
        extends_history = False
        changed = after != before
        while record < stop:
            word = c.transitions[record]
            target = operation_slot(word)
            if target == slot:
                break  # the remaining words are the actions of merged macro-steps
            record += ONE
            extends_history |= target == history
            target_index = uint64(ids[target])
            target_g = target_index * uint64(slots) + target
            operation = operation_number(word)
            value = find_result(c, target_g, operation)
            if value == ~ZERO:
                work.missing_operations[work.io[IO_OPERATIONS]] = make_key(target_g, operation)
                work.io[IO_OPERATIONS] += 1
                missing = True
                if target == budgets:
                    break  # the budgets may disable the step, so its other results can wait
            else:
                index = result_index(value)
                changed |= index != target_index and not (
                    expansion.skip_budget_only and target == budgets
                )
                flags |= result_flags(value)
                hashed += (index - target_index) * layout.weight[target]
                packed[layout.word[target]] ^= (target_index ^ index) << layout.shift[target]
                if symmetric:
                    work.successor[target] = index
        merged_actions = record
        record = stop
        if not extends_history:
            flags |= idle_flags
        if missing:
            defer(work, state, slot, record_start)
            continue
        if symmetric and changed and not flags & uint64(PRUNED | RAISED):
            if not canonicalize(c, slots, group, work):
                defer(work, state, slot, record_start)
                continue
            hashed = pack(slots, layout, width, work)
        if flags & uint64(VIOLATION):
            append(work.violations, work.io, IO_VIOLATIONS, state, slot, record_start)
        if flags & uint64(PRUNED):
            work.pruned[c.bound_of[c.local[after * uint64(slots) + slot]]] += 1
            if flags & uint64(VISIBLE) and expansion.checks_beyond:
                keep_beyond(work, width, state, slot, record_start)
        if flags & uint64(PRUNED | RAISED):
            continue
        taken_count += 1
        work.actions[action_of(info)] += 1
        while merged_actions < stop:
            work.actions[action_of(c.transitions[merged_actions])] += 1
            merged_actions += ONE
        if not changed:
            continue
        target_shard = shard_of(hashed, packed[0], layout.weight[0])
        max_filled = max(max_filled, emit(work, width, target_shard, flags))
    work.io[IO_TRANSITIONS] += taken_count
    return max_filled


@inlined
def emit(work, width, target_shard, flags):
    """Append ``work.packed`` to the buffer for ``target_shard``; return the buffer's new size.

    Mutates ``work.out`` and ``work.filled``.
    """
    capacity = uint64(work.out.shape[0]) // uint64(SHARDS)
    offset = target_shard * capacity + work.filled[target_shard] * uint64(width)
    prefetch(work.out, offset + PREFETCH_WORDS)
    for k in range(width):
        work.out[offset + uint64(k)] = work.packed[k]
    if flags & uint64(VISIBLE):
        work.out[offset] |= VISIBLE_BIT
    work.filled[target_shard] += ONE
    return work.filled[target_shard]


@inner
def keep_beyond(work, width, state, slot, record):
    """Append a pruned item to ``work.beyond``, and ``work.packed`` to ``work.beyond_states``."""
    offset = work.io[IO_BEYOND] // ITEM_WORDS * width
    for k in range(width):
        work.beyond_states[offset + k] = work.packed[k]
    append(work.beyond, work.io, IO_BEYOND, state, slot, record)


@inner
def canonicalize_by_elements(c, slots, group, work):  # noqa: ARG001 - used interchangeably
    """Write the representative of ``work.successor`` to ``work.canonical``; return True."""
    least_image(c, group.origins, work.successor, work.canonical)
    return True


@inner
def canonicalize_by_colours(c, slots, group, work):
    """Write the representative of ``work.successor`` to ``work.canonical``.

    If an image is missing, appends the state to ``work.missing_images`` and returns False. Also
    mutates ``work.symmetry`` and ``work.io``.
    """
    labels = group.label_slot.shape[0]
    scratch = work.symmetry
    update_profiles(c, work.ids, work.successor, labels, scratch.expanded, scratch.colours)
    if find_representative(c, group, work.successor, work.canonical, scratch):
        return True
    for slot in range(slots):
        work.missing_images[work.io[IO_IMAGES] + slot] = work.successor[slot]
    work.io[IO_IMAGES] += slots
    return False


@inner
def pack(slots, layout, width, work):
    """Pack ``work.canonical`` into ``work.packed``; return its weighted sum."""
    for k in range(width):
        work.packed[k] = ZERO
    total = ZERO
    for slot in range(slots):
        index = work.canonical[slot]
        total += uint64(index) * layout.weight[slot]
        work.packed[layout.word[slot]] |= uint64(index) << layout.shift[slot]
    return total


@inlined
def defer(work, state, slot, record):
    """Append an item to ``work.deferred``, and count it in ``work.io``."""
    append(work.deferred, work.io, IO_DEFERRED, state, slot, record)


@inlined
def append(items, io, length, state, slot, record):
    """Append an item to a list, whose length is ``io[length]``.

    items: int64[3 * n]; mutated.
    io: int64[9]; mutated.
    """
    at = io[length]
    items[at] = state
    items[at + ITEM_SLOT] = slot
    items[at + ITEM_RECORD] = record
    io[length] += ITEM_WORDS

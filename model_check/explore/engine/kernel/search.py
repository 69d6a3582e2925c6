"""The inner loop: expand states into successors.

States are packed: component indices in bit fields of a few 64-bit words. What assigns a state to a
shard is the weighted sum of its indices, so that a step updates both incrementally. Expansion reads
only the shard's own states and the shared tables, and writes successors to one buffer per target
shard. Insertion (:mod:`.visited`) reads the buffers for its shard and writes only there. Neither
needs a lock, and the result does not depend on the number of threads.
"""

from typing import NamedTuple

from numpy import int64, uint64

from paxiom.model_check.explore.engine.compiling import LARGE_GROUPS, entry, inlined, inner
from paxiom.model_check.explore.engine.kernel.encoding import (
    OVERWRITES,
    OVERWRITES_OWN,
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
from paxiom.model_check.explore.engine.kernel.visited import NOTICED

AHEAD = uint64(32)  # words from where a buffer is written to where memory is fetched for writing
ROUND_QUOTA = 1024  # successors from one shard to another, after which a shard ends its round


class Work(NamedTuple):
    """What one shard's expansion reads and writes besides the tables.

    A deferred item is (state, slot, row): one row of one component, to be retried once the missing
    table entries are there; row -n means all that consist of n steps. ``io`` holds: cursor, items
    in, items out, missing operations, missing rows, fatal rows, transitions.
    """

    io: I64
    todo: I64  # deferred items in, three numbers each
    deferred: I64  # deferred items out
    missing_operations: U64  # g << 32 | operation
    missing_rows: U32  # g
    fatal: I64  # items whose row violates a step property or raised
    actions: I64  # action -> times taken
    cuts: I64  # bound -> steps cut off
    out: U64  # the buffers of the target shards, one after the other
    filled: U64  # successors in the buffer of each target shard
    packed: U64  # scratch: a state
    ids: U32  # scratch: component indices, as are the following
    trial: U32
    following: U32
    unrepresented: U32  # states whose representatives take images that are missing
    symmetry: Scratch


IO_CURSOR, IO_TODO, IO_DEFERRED, IO_OPERATIONS, IO_ROWS, IO_FATAL, IO_TRANSITIONS = range(7)
IO_UNREPRESENTED = 7


class Runs(NamedTuple):
    """Which rows to take, and how."""

    length: int  # steps that each consists of
    lost: int  # messages that it overwrites, which were lost in as many steps before
    frugal: int  # whether a step that only uses up budgets leads nowhere new


@entry(Components, int, Group, Layout, int, U64, int, Runs, Work, nogil=True)
def expand(c, slots, group, layout, width, words, end, runs, work):
    """Expand the deferred items, then states from the cursor to ``end``, while there is room."""
    expand_with(represent_by_elements, c, slots, group, layout, width, words, end, runs, work)


@entry(Components, int, Group, Layout, int, U64, int, Runs, Work, nogil=True, only_for=LARGE_GROUPS)
def expand_by_colours(c, slots, group, layout, width, words, end, runs, work):
    """Do the same for a group with too many elements to try each of them."""
    expand_with(represent_by_colours, c, slots, group, layout, width, words, end, runs, work)


@inlined
def expand_with(represent, c, slots, group, layout, width, words, end, runs, work):
    """Expand states, finding representatives by ``represent``."""
    io = work.io
    room = uint64(work.out.shape[0]) // uint64(SHARDS) // uint64(width)
    fullest = ZERO
    for into in range(SHARDS):
        fullest = max(fullest, work.filled[into])
    item = int64(0)
    while item < io[IO_TODO] or io[IO_CURSOR] < end:
        state, slot, last_slot, row = io[IO_CURSOR], int64(0), slots - 2, -runs.length
        if item < io[IO_TODO]:
            state, slot, row = work.todo[item], work.todo[item + 1], work.todo[item + 2]
            last_slot = slot + 1
        base = unpack(words, state, width, layout, slots, work.ids)
        most = most_steps(c, slots, work.ids, slot, last_slot, runs.length) if row < 0 else int64(1)
        if fullest + uint64(most) > room or is_short(work, most + slots, item, row):
            break
        # Buffers that were enlarged for one state with many steps are not filled by many states.
        if fullest > ROUND_QUOTA or (item >= io[IO_TODO] and io[IO_DEFERRED] > 6 * ROUND_QUOTA):
            break
        sum_profiles(c, work.ids, group.label_slot.shape[0], work.symmetry.expanded)
        if item < io[IO_TODO]:
            item += 3
        else:
            io[IO_CURSOR] += 1
            fetch_ahead(c, slots, layout, width, words, state, end, work.following)
        while slot < last_slot:
            fullest = take_steps(
                represent,
                c,
                slots,
                group,
                layout,
                width,
                words,
                work,
                state,
                slot,
                row,
                runs,
                base,
                fullest,
            )
            slot += 1
    left = io[IO_TODO] - item
    for k in range(left):
        work.todo[k] = work.todo[item + k]
    io[IO_TODO] = left


@inlined
def fetch_ahead(c, slots, layout, width, words, state, end, ids):
    """Let the processor fetch what it takes to expand the next states, while one is expanded.

    Where the tables of a state are must be there before the tables themselves can be fetched.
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
            rows, results = uint64(c.transition_at[g]), block_start(c.block[g])
            for line in range(3):
                prefetch(c.transitions, rows + uint64(16 * line))
            for line in range(2):
                prefetch(c.results, results + uint64(8 * line))


@inlined
def rows_of(c, at, length):
    """Return where the rows that consist of ``length`` steps begin and end."""
    row, end = uint64(at) + ONE, uint64(c.transitions[at])
    for _ in range(1, length):
        if c.transitions[end] == 0:
            return end, end
        row, end = end + ONE, uint64(c.transitions[end])
    return row, end


@inlined
def most_steps(c, slots, ids, first_slot, last_slot, length):
    """Return an upper bound on the steps of the components of these slots."""
    most = int64(0)
    for slot in range(first_slot, last_slot):
        at = c.transition_at[uint64(ids[slot]) * uint64(slots) + uint64(slot)]
        if at != NONE:
            row, end = rows_of(c, at, length)
            most += int64(end - row) + 1
    return most


@inlined
def is_short(work, most, item, row):
    """Whether the lists might overflow after ``most`` more steps; successors aside.

    A single row that is deferred again takes no more room than before. New states may fill only
    half of the list, so that items which become several find room later.
    """
    io = work.io
    waiting = io[IO_TODO] - item
    deferred = io[IO_DEFERRED] + waiting + (3 * most if row < 0 else 0)
    return (
        deferred > work.todo.shape[0] // (1 if waiting else 2)
        or io[IO_OPERATIONS] + most > work.missing_operations.shape[0]
        or io[IO_ROWS] + most > work.missing_rows.shape[0]
        or io[IO_UNREPRESENTED] + most * work.ids.shape[0] > work.unrepresented.shape[0]
        or io[IO_FATAL] + 3 * most > work.fatal.shape[0]
    )


@inlined
def take_steps(
    represent,
    c,
    slots,
    group,
    layout,
    width,
    words,
    work,
    state,
    slot,
    only_row,
    runs,
    base,
    fullest,
):
    """Take all steps of one component, or only one; return the size of the fullest buffer.

    Indices are unsigned, so that Numba omits the check for negative ones.
    """
    ids, packed, slot = work.ids, work.packed, uint64(slot)
    own = uint64(ids[slot])
    at = c.transition_at[own * uint64(slots) + slot]
    if at == NONE:
        work.missing_rows[work.io[IO_ROWS]] = own * uint64(slots) + slot
        work.io[IO_ROWS] += 1
        defer(work, state, slot, only_row)
        return fullest
    if only_row >= 0:
        row, row_end = uint64(only_row), uint64(only_row) + ONE
    else:
        row, row_end = rows_of(c, at, -only_row)
    origin, history, budgets = uint64(state) * uint64(width), uint64(slots - 2), uint64(slots - 1)
    silent = uint64(c.idle_flags[c.local[uint64(ids[history]) * uint64(slots) + history]])
    symmetric = group.origins.shape[0] > 1 or group.label_slot.shape[0] > 0
    taken, too_dear = int64(0), NONE
    there = uint64(ids[budgets]) * uint64(slots) + budgets
    while row < row_end:
        here, info, after = row, uint64(c.transitions[row + ONE]), uint64(c.transitions[row])
        flags = flags_of(info)
        row += uint64(2)
        stop = row + operation_count(info)
        if (
            row < stop and operation_slot(c.transitions[row]) == budgets
        ):  # which may refuse the step
            cost = c.transitions[row]
            if cost == too_dear or find_result(c, there, operation_number(cost)) == NONE:
                row, too_dear = stop, cost
                continue
        short = uint64(runs.lost) - uint64(flags & uint64(OVERWRITES_OWN) != ZERO)
        if short > stop - row:  # it cannot overwrite so many messages, or must overwrite one
            row = stop
            continue
        if flags & uint64(PRUNED | RAISED):
            after = own  # there is no new state: the word names a bound, or nothing
        hashed = base + (after - own) * layout.weight[slot]
        for k in range(width):
            packed[k] = words[origin + uint64(k)]
        packed[layout.word[slot]] ^= (own ^ after) << layout.shift[slot]
        if symmetric:
            for k in range(slots):
                work.trial[k] = ids[k]
            work.trial[slot] = after
        missing, recorded, changed = False, False, after != own
        while row < stop:
            word = c.transitions[row]
            target = operation_slot(word)
            if target == slot:
                break  # the rest are further kinds of steps that do the same
            row += ONE
            recorded |= target == history
            now = uint64(ids[target])
            place, operation = now * uint64(slots) + target, operation_number(word)
            value = find_result(c, place, operation)
            if value == ~ZERO:
                work.missing_operations[work.io[IO_OPERATIONS]] = make_key(place, operation)
                work.io[IO_OPERATIONS] += 1
                missing = True
                if target == budgets:
                    break  # it may refuse: the rest would then be asked for in vain
            else:
                index = result_index(value)
                changed |= index != now and not (runs.frugal and target == budgets)
                flags |= result_flags(value) & ~uint64(OVERWRITES)
                short -= uint64(result_flags(value) & uint64(OVERWRITES) != ZERO)
                hashed += (index - now) * layout.weight[target]
                packed[layout.word[target]] ^= (now ^ index) << layout.shift[target]
                if symmetric:
                    work.trial[target] = index
        kinds, row = row, stop
        if not recorded:
            flags |= silent
        if missing:
            defer(work, state, slot, here)
            continue
        if short != ZERO:
            continue
        if symmetric and changed and not flags & uint64(PRUNED | RAISED):
            if not represent(c, slots, group, work):
                defer(work, state, slot, here)
                continue
            hashed = pack(slots, layout, width, work)
        if flags & uint64(PRUNED | RAISED | VIOLATION) and stops_at(
            c, work, state, slot, here, flags
        ):
            continue
        taken += 1
        if runs.lost:
            work.cuts[-1] += 1  # until there is room
        work.actions[action_of(info)] += 1
        while kinds < stop:
            work.actions[action_of(c.transitions[kinds])] += 1
            kinds += ONE
        if not changed:
            continue
        into = shard_of(hashed, packed[0], layout.weight[0])
        fullest = max(fullest, emit(work, width, into, flags))
    work.io[IO_TRANSITIONS] += taken
    return fullest


@inlined
def emit(work, width, into, flags):
    """Append ``work.packed`` to the buffer of a shard; return the size of that buffer."""
    room = uint64(work.out.shape[0]) // uint64(SHARDS)
    place = into * room + work.filled[into] * uint64(width)
    prefetch(work.out, place + AHEAD)
    for k in range(width):
        work.out[place + uint64(k)] = work.packed[k]
    if flags & uint64(VISIBLE):
        work.out[place] |= NOTICED
    work.filled[into] += ONE
    return work.filled[into]


@inner
def stops_at(c, work, state, slot, row, flags):
    """Record a step that a bound cuts off or that is fatal; return whether it has no next state.

    The row names the bound, unless it is the last one, on messages.
    """
    if flags & uint64(PRUNED):
        own = flags_of(c.transitions[row + ONE]) & uint64(PRUNED)
        last = uint64(work.cuts.shape[0] - 1)
        work.cuts[min(uint64(c.transitions[row]), last) if own else last] += 1
        return True
    at = work.io[IO_FATAL]
    work.fatal[at], work.fatal[at + 1], work.fatal[at + 2] = state, slot, row
    work.io[IO_FATAL] += 3
    return bool(flags & uint64(RAISED))


@inner
def represent_by_elements(c, slots, group, work):  # noqa: ARG001 - as the other
    """Write the representative of ``work.trial`` to ``work.following``."""
    least_image(c, group.origins, work.trial, work.following)
    return True


@inner
def represent_by_colours(c, slots, group, work):
    """Write the representative of ``work.trial`` to ``work.following``; False to retry later."""
    labels, scratch = group.label_slot.shape[0], work.symmetry
    update_profiles(c, work.ids, work.trial, labels, scratch.expanded, scratch.colours)
    if find_representative(c, group, work.trial, work.following, scratch):
        return True
    for slot in range(slots):
        work.unrepresented[work.io[IO_UNREPRESENTED] + slot] = work.trial[slot]
    work.io[IO_UNREPRESENTED] += slots
    return False


@inner
def pack(slots, layout, width, work):
    """Pack the state in ``work.following``; return the weighted sum for its hash."""
    for k in range(width):
        work.packed[k] = ZERO
    total = ZERO
    for slot in range(slots):
        index = work.following[slot]
        total += uint64(index) * layout.weight[slot]
        work.packed[layout.word[slot]] |= uint64(index) << layout.shift[slot]
    return total


@inlined
def defer(work, state, slot, row):
    """Keep an item until the missing table entries are there."""
    at = work.io[IO_DEFERRED]
    work.deferred[at], work.deferred[at + 1], work.deferred[at + 2] = state, slot, row
    work.io[IO_DEFERRED] += 3

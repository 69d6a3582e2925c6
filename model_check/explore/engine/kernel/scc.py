"""Loops that a fair run can take for ever, found without ever storing all steps.

After a search all tables are full, so the steps of a state are look-ups. One depth-first search
(Tarjan 1972) takes them once. States from which every step leads to finished ones are finished at
once; the steps of a state are only kept for as long as it may still turn out to lie on a loop. When
a component is complete, its states and steps lie on top of the stacks, and fairness is decided.

States are numbered without gaps here, those of the first shard first.
"""

from typing import NamedTuple

import numpy as np
from numpy import int64, uint8, uint32, uint64
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.compiling import TEMPORAL, entry, inlined, inner
from paxiom.model_check.explore.engine.kernel.encoding import (
    PRUNED,
    action_of,
    flags_of,
    make_key,
    operation_count,
    operation_number,
    operation_slot,
    record_size,
    result_flags,
    result_index,
)
from paxiom.model_check.explore.engine.kernel.maps import (
    I64,
    NONE,
    ONE,
    SIZE_COMPONENTS,
    U8,
    U32,
    U64,
    WORD,
    ZERO,
    Components,
    find,
    find_result,
    mix,
)
from paxiom.model_check.explore.engine.kernel.states import (
    BATCH,
    SHARDS,
    Layout,
    prefetch,
    unpack,
)

U16 = NDArray[np.uint16]

# What is known of a state.
GOAL, START = uint8(1), uint8(2)  # it satisfies the property; runs are judged from here on
MISSES, STARTS_BEYOND = uint8(4), uint8(8)  # a bound cuts off a step to a state that is no goal
HITS = uint8(16)  # a bound cuts off a step to a goal
WAITING = uint8(32)  # it is to be visited once more

# Marks: 0 for a state that was not visited, 1 + its place while it is on the stack, or else:
DONE = uint32(1 << 31)
TO_GOAL, BEYOND, FAIR = uint32(1), uint32(2), uint32(4)  # a run leads there, or may remain here
NUMBER = uint32(3)  # the bits above are the number of its component, if that has several states
OUTSIDE = uint32(0xFFFFFFFF)  # a mark: not to be visited; a next state: it does not matter which

WEAK, STRONG = uint8(1), uint8(2)


class Visited(NamedTuple):
    """All states of a search; arrays of shards lie one after the other."""

    words: U64
    table: U32  # hash table: a state's number + 1 in the low bits, and a tag above
    first: U64  # shard -> its first state


class Steps(NamedTuple):
    """The steps that change one state."""

    to: U32  # OUTSIDE if a bound cuts it off
    kind: U16
    kinds: U16  # action -> kind
    packed: U64  # scratch, as are the following
    hashes: U64
    ids: U32


class Walk(NamedTuple):
    """A depth-first search. The arrays are as long as could be needed, and mostly untouched."""

    io: I64
    mark: U32  # by state
    again: U32  # states to visit again
    state: U32  # by place on the stack, as are the following
    parent: U32  # 1 + place
    low: U32
    reach: U32  # marks TO_GOAL and BEYOND
    begin: U64  # its first step
    cursor: U64  # its next one to follow
    to: U32  # steps of the states on the stack
    kind: U16


IO_ROOT, IO_TOP, IO_CURRENT, IO_AGAIN, IO_OWED, IO_FAIR, IO_NUMBER = range(7)


class Kinds(NamedTuple):
    """Kinds of step, and what is known of them in one component."""

    fair: U8
    possible: U32  # in how many states
    last: U32  # 1 + place of the last of these
    taken: U8
    met: U32


@entry(U64, int, Layout, int, int, U32, U32, U64, only_for=TEMPORAL)
def enter_states(words, width, layout, slots, count, table, ids, hashes):
    """Enter the first ``count`` states into an empty hash table."""
    mask = uint64(table.shape[0] - 1)
    for begin in range(0, count, BATCH):
        end = min(begin + BATCH, count)
        for state in range(begin, end):
            hashed = mix(unpack(words, state, width, layout, slots, ids)) >> WORD
            hashes[state - begin] = hashed
            prefetch(table, hashed & mask)
        for state in range(begin, end):
            hashed = hashes[state - begin]
            place = hashed & mask
            while table[place] != 0:
                place = (place + ONE) & mask
            table[place] = (hashed & ~mask) | uint64(state + 1)


# --- steps -------------------------------------------------------------------------------------


@inner
def take_all(c, slots, layout, width, visited, state, steps):
    """Find all steps that change a state; return how many there are."""
    words, ids, packed = visited.words, steps.ids, steps.packed
    base = unpack(words, state, width, layout, slots, ids)
    origin, wide = uint64(state) * uint64(width), uint64(width)
    count = ZERO
    for each in range(slots - 2):
        slot = uint64(each)
        own = uint64(ids[slot])
        at = c.transition_at[own * uint64(slots) + slot]
        row, row_end = uint64(at) + ONE, uint64(c.transitions[at])
        while row < row_end:
            info, after = uint64(c.transitions[row + ONE]), uint64(c.transitions[row])
            flags = flags_of(info) & uint64(PRUNED)
            row += uint64(2)
            stop = row + operation_count(info)
            if flags:
                after = own
            hashed = base + (after - own) * layout.weight[slot]
            place = count * wide
            for k in range(width):
                packed[place + uint64(k)] = words[origin + uint64(k)]
            packed[place + layout.word[slot]] ^= (own ^ after) << layout.shift[slot]
            refused = False
            while row < stop:
                target = operation_slot(c.transitions[row])
                now = uint64(ids[target])
                there, operation = (
                    now * uint64(slots) + target,
                    operation_number(c.transitions[row]),
                )
                row += ONE
                value = find_result(c, there, operation)
                if value >= uint64(NONE):  # refused, or not needed because another one was
                    refused = True
                    continue
                index = result_index(value)
                flags |= result_flags(value) & uint64(PRUNED)
                hashed += (index - now) * layout.weight[target]
                packed[place + layout.word[target]] ^= (now ^ index) << layout.shift[target]
            if refused:
                continue
            difference = flags
            for k in range(width):
                difference |= packed[place + uint64(k)] ^ words[origin + uint64(k)]
            if difference == ZERO:
                continue
            steps.kind[count] = steps.kinds[action_of(info)]
            steps.to[count] = OUTSIDE if flags else uint32(0)
            steps.hashes[count] = mix(hashed) >> WORD
            count += ONE
    find_states(visited, wide, steps, count)
    return count


@inlined
def find_states(visited, wide, steps, count):
    """Look up the states that the steps lead to.

    All of them were visited. So where only one state has the right tag, it is that.
    """
    table, hashes = visited.table, steps.hashes
    mask = uint64(table.shape[0] - 1)
    for k in range(count):
        prefetch(table, hashes[k] & mask)
    for k in range(count):
        if steps.to[k] == OUTSIDE:
            continue
        place, found, several = hashes[k] & mask, ZERO, False
        while table[place] != 0 and not several:
            if (uint64(table[place]) ^ hashes[k]) <= mask:
                several = found != ZERO
                found = uint64(table[place]) & mask
            place = (place + ONE) & mask
        if several:
            found = find_packed(visited, wide, steps, k)
        steps.to[k] = uint32(found - ONE)


@inner
def find_packed(visited, wide, steps, k):
    """Return 1 + the state to which a step leads, comparing all of it."""
    table, hashed = visited.table, steps.hashes[k]
    mask = uint64(table.shape[0] - 1)
    place = hashed & mask
    while True:
        found = uint64(table[place]) & mask
        if found and (uint64(table[place]) ^ hashed) <= mask:
            same = True
            for q in range(wide):
                same &= visited.words[(found - ONE) * wide + q] == steps.packed[k * wide + q]
            if same:
                return found
        place = (place + ONE) & mask


@entry(Components, int, Layout, int, Visited, int, Steps, only_for=TEMPORAL)
def steps_of(c, slots, layout, width, visited, state, steps):
    """Find all steps that change a state; return how many there are."""
    return int64(take_all(c, slots, layout, width, visited, state, steps))


@entry(Components, int, Layout, int, Visited, Steps, U8, int, U8, only_for=TEMPORAL, nogil=True)
def mark_enabled(c, slots, layout, width, visited, steps, wanted, begin, enabled):
    """Set ``enabled[k]`` if a step of a ``wanted`` kind changes state ``begin + k``."""
    for k in range(enabled.shape[0]):
        for step in range(take_all(c, slots, layout, width, visited, begin + k, steps)):
            enabled[k] |= wanted[steps.kind[step]]


# --- goals -------------------------------------------------------------------------------------


class Question(NamedTuple):
    """A property of some slots, as far as it was evaluated.

    ``pairs`` is a trie of what they show: (node, next observation) -> node.
    """

    places: U64  # the slots
    shown: U32  # g -> what the component shows
    pairs: U64
    answers: U8  # node -> GOAL | START
    asked: U32  # what is shown and was not evaluated yet


class Cuts(NamedTuple):
    """The steps that a bound may cut off."""

    first: U32  # g -> where its steps are in rows, or 0
    rows: U32  # of each: its row, and the local state that it leads to; after the last, 0


@entry(Components, int, U64, Cuts, only_for=TEMPORAL)
def list_cuts(c, limited, after, cuts):
    """List the steps that a bound may cut off: if messages are ``limited``, it may be any.

    ``after`` is a map: local << 32 | action -> local.
    """
    filled = 1
    for k in range(c.sizes[SIZE_COMPONENTS]):
        g = c.order[k]
        if c.transition_at[g] == NONE:
            continue
        begun, row, end = (
            filled,
            int64(c.transition_at[g]) + 1,
            int64(c.transitions[c.transition_at[g]]),
        )
        while row < end:
            info = c.transitions[row + 1]
            if limited or flags_of(info) & PRUNED:
                key = make_key(c.local[g], action_of(info))
                cuts.rows[filled], cuts.rows[filled + 1] = row, find(after, key)
                filled += 2
            row += int64(record_size(info))
        if filled > begun:
            cuts.first[g] = begun
            filled += 1


@entry(
    Components,
    int,
    Layout,
    int,
    U64,
    int,
    int,
    Question,
    Cuts,
    U32,
    U8,
    U32,
    only_for=TEMPORAL,
    nogil=True,
)
def judge_states(c, slots, layout, width, words, begin, end, question, cuts, shown, known, ids):
    """Write what is known of the states from ``begin`` on; return where an answer is missing.

    The states to which ``cuts`` lead are judged as well; ``shown`` is what local states show.
    """
    for state in range(begin, end):
        node, origin = ZERO, uint64(state) * uint64(width)
        for place in question.places:
            field = words[origin + layout.word[place]] >> layout.shift[place]
            g = (field & layout.mask[place]) * uint64(slots) + place
            node = find(question.pairs, make_key(node, question.shown[g]))
            if node == ~ZERO:
                break
        if node == ~ZERO or cuts.first.shape[0]:
            unpack(words, state, width, layout, slots, ids)
        if node == ~ZERO:
            for k in range(question.places.shape[0]):
                place = question.places[k]
                question.asked[k] = question.shown[uint64(ids[place]) * uint64(slots) + place]
            return state
        flags = question.answers[node]
        if cuts.first.shape[0]:
            for slot in range(slots - 2):
                more = judge_beyond(c, slots, uint64(slot), question, cuts, shown, flags, ids)
                if more == ~ZERO:
                    return state
                flags |= uint8(more)
        known[state] = flags
    return end


@inner
def judge_beyond(c, slots, slot, question, cuts, shown, here, ids):
    """Return what is known of the states to which bounds cut the steps of a slot off.

    ``here`` is what is known of the state itself: most of them show the same.
    """
    wide, history = uint64(slots), uint64(slots - 2)
    g = uint64(ids[slot]) * wide + slot
    at, flags = uint64(cuts.first[g]), uint8(0)
    while at and cuts.rows[at]:
        row, after = uint64(cuts.rows[at]), shown[cuts.rows[at + ONE]]
        at += uint64(2)
        info = c.transitions[row + ONE]
        cut, refused = flags_of(info) & PRUNED != 0, False
        past = uint64(ids[history]) * wide + history
        future = past
        row += uint64(2)
        stop = row + operation_count(info)
        while row < stop:
            target = operation_slot(c.transitions[row])
            there = uint64(ids[target]) * wide + target
            value = find_result(c, there, operation_number(c.transitions[row]))
            row += ONE
            if value >= uint64(NONE):
                refused = True
                continue
            cut |= result_flags(value) & uint64(PRUNED) != ZERO
            if target == history:
                future = result_index(value) * wide + history
        if refused or not cut:
            continue
        found = here & (GOAL | START)
        if after != question.shown[g] or question.shown[future] != question.shown[past]:
            node = ZERO
            for k in range(question.places.shape[0]):
                place = question.places[k]
                seen = question.shown[uint64(ids[place]) * wide + place]
                if place == slot:
                    seen = after
                elif place == history:
                    seen = question.shown[future]
                question.asked[k] = seen
                if node != ~ZERO:
                    node = find(question.pairs, make_key(node, seen))
            if node == ~ZERO:
                return node
            found = question.answers[node]
        if found & GOAL:
            flags |= HITS
        else:
            flags |= MISSES
            if found & START:
                flags |= STARTS_BEYOND
    return uint64(flags)


# --- the search --------------------------------------------------------------------------------


@entry(
    Components,
    int,
    Layout,
    int,
    Visited,
    Steps,
    Kinds,
    U8,
    Walk,
    int,
    only_for=TEMPORAL,
    nogil=True,
)
def find_loops(c, slots, layout, width, visited, steps, kinds, known, walk, most):
    """Visit up to ``most`` states from those that are a START on; return whether all are done.

    Marks tell the states that a fair run can visit again and again.
    """
    for _ in range(most):
        state = int64(-1)
        while walk.io[IO_CURRENT] and state < 0:
            state = next_state(walk)
            if state < 0:
                leave(kinds, known, walk)
        if state < 0:
            state = next_root(visited, known, walk)
            if state < 0:
                return True
        count = take_all(c, slots, layout, width, visited, state, steps)
        enter(kinds, known, walk, state, steps, count)
    return False


@inner
def next_root(visited, known, walk):
    """Return a state to begin with, or -1. The farthest come first, so that paths remain short."""
    io = walk.io
    while io[IO_AGAIN]:
        io[IO_AGAIN] -= 1
        state = int64(walk.again[io[IO_AGAIN]])
        known[state] &= ~WAITING
        if walk.mark[state] == 0:
            return state
    while io[IO_ROOT]:
        io[IO_ROOT] -= 1
        shard, at = io[IO_ROOT] % SHARDS, io[IO_ROOT] // SHARDS
        state = int64(visited.first[shard]) + at
        fresh = state < int64(visited.first[shard + 1]) and walk.mark[state] == 0
        if fresh and known[state] & START:
            return state
    return int64(-1)


@inlined
def next_state(walk):
    """Follow the steps of the current state to one that was not visited, or return -1."""
    place = uint64(walk.io[IO_CURRENT] - 1)
    cursor, end = walk.cursor[place], walk.begin[place + ONE]
    low, reach = walk.low[place], walk.reach[place]
    following = int64(-1)
    while cursor < end and following < 0:
        to = walk.to[cursor]
        cursor += ONE
        if to != OUTSIDE:
            mark = walk.mark[to]
            if mark == 0:
                following = int64(to)
            elif mark & DONE:
                reach |= mark & (TO_GOAL | BEYOND)
            else:
                low = min(low, mark)
    walk.cursor[place], walk.low[place], walk.reach[place] = cursor, low, reach
    return following


@inlined
def enter(kinds, known, walk, state, steps, count):
    """Put a state on the stack, with its steps."""
    place = uint64(walk.io[IO_TOP])
    filled = walk.begin[place]
    walk.cursor[place] = filled
    reach = uint32(0)
    if known[state] & HITS:
        reach |= TO_GOAL
    if known[state] & MISSES:
        reach |= BEYOND
    for k in range(count):
        to, kind = steps.to[k], steps.kind[k]
        if to != OUTSIDE and walk.mark[to] & DONE:
            reach |= walk.mark[to] & (TO_GOAL | BEYOND)
            to = OUTSIDE
        if to != OUTSIDE or kinds.fair[kind]:
            walk.to[filled], walk.kind[filled] = to, kind
            filled += ONE
    walk.begin[place + ONE] = filled
    walk.state[place], walk.reach[place] = state, reach
    walk.parent[place] = walk.io[IO_CURRENT]
    walk.low[place] = walk.mark[state] = uint32(place + ONE)
    walk.io[IO_TOP] = walk.io[IO_CURRENT] = int64(place) + 1


@inlined
def leave(kinds, known, walk):
    """Return from the current state to the one before; its component may be complete."""
    place = walk.io[IO_CURRENT] - 1
    parent, low, reach = int64(walk.parent[place]), walk.low[place], walk.reach[place]
    if int64(low) == place + 1:
        complete(kinds, known, walk, place, reach | DONE)
    walk.io[IO_CURRENT] = parent
    if parent:
        walk.low[parent - 1] = min(walk.low[parent - 1], low)
        walk.reach[parent - 1] |= reach


@inner
def complete(kinds, known, walk, bottom, mark):
    """Take a component from the stack, and decide whether a fair run can remain in it.

    If a fair kind is possible everywhere and never taken within it, no part of it can do better. If
    a strongly fair kind is possible somewhere and never taken, a fair run avoids these states; the
    rest is visited again.
    """
    io, top = walk.io, walk.io[IO_TOP]
    met, size = int64(0), uint32(top - bottom)
    for place in range(bottom, top):
        for step in range(walk.begin[place], walk.begin[place + 1]):
            kind, to = walk.kind[step], walk.to[step]
            if not kinds.fair[kind]:
                continue
            if not kinds.possible[kind]:
                kinds.met[met] = kind
                met += 1
            if kinds.last[kind] != uint32(place + 1):
                kinds.last[kind] = uint32(place + 1)
                kinds.possible[kind] += uint32(1)
            if to != OUTSIDE and not walk.mark[to] & DONE:  # the others are complete
                kinds.taken[kind] = 1
    unfair, starved = False, False
    for k in range(met):
        kind = kinds.met[k]
        if not kinds.taken[kind]:
            unfair |= kinds.possible[kind] == size
            starved |= kinds.fair[kind] == STRONG
    if not (unfair or starved):
        mark |= FAIR
        io[IO_FAIR] += 1
        if size > 1:
            io[IO_NUMBER] += 1
            mark |= uint32(io[IO_NUMBER]) << NUMBER
    io[IO_OWED] += top - bottom
    for place in range(bottom, top):
        state = walk.state[place]
        walk.mark[state] = mark
        if starved and not unfair and not is_starved(kinds, walk, place):
            walk.mark[state] = 0
            io[IO_OWED] -= 1
            if not known[state] & WAITING:
                known[state] |= WAITING
                walk.again[io[IO_AGAIN]] = state
                io[IO_AGAIN] += 1
    for k in range(met):
        kind = kinds.met[k]
        kinds.possible[kind] = kinds.last[kind] = kinds.taken[kind] = 0
    io[IO_TOP] = bottom


@inner
def is_starved(kinds, walk, place):
    """Whether a strongly fair kind is possible in a state, but never taken in its component."""
    for step in range(walk.begin[place], walk.begin[place + 1]):
        kind = walk.kind[step]
        if kinds.fair[kind] == STRONG and not kinds.taken[kind]:
            return True
    return False


# --- paths -------------------------------------------------------------------------------------


@entry(
    Components,
    int,
    Layout,
    int,
    Visited,
    Steps,
    U8,
    I64,
    U32,
    U32,
    int,
    only_for=TEMPORAL,
    nogil=True,
)
def spread(c, slots, layout, width, visited, steps, known, io, order, before, most):
    """Visit up to ``most`` states in order of distance, except goals; return whether all are done.

    ``order`` holds the states found, of which ``io`` counts those visited and all. ``before`` is
    1 + the state before each, or OUTSIDE where it begins.
    """
    for _ in range(most):
        if io[0] == io[1]:
            return True
        state = int64(order[io[0]])
        io[0] += 1
        for k in range(take_all(c, slots, layout, width, visited, state, steps)):
            to = steps.to[k]
            if to != OUTSIDE and before[to] == 0 and not known[to] & GOAL:
                before[to] = state + 1
                order[io[1]] = to
                io[1] += 1
    return False

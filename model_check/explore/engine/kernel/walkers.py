"""The state of random walks, and a sample of the distinct states that they visit."""

from typing import NamedTuple

import numpy as np
from numpy import int64, uint64
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.compiling import inlined, inner
from paxiom.model_check.explore.engine.kernel.maps import (
    FIFO,
    I64,
    ONE,
    U64,
    ZERO,
    I64Matrix,
    U32Matrix,
    U64Matrix,
    mix,
)

WALKING, ENDED, STUCK, FAILED = range(4)  # on its way, at its limit, no step left, fatal step
MAX_UNCHECKED = (
    16  # states that a walker keeps for the properties before it waits for them to be judged
)
MAX_MISSES = 32  # calls of Python that a walker requests at a time
UNKNOWN, TWO = ~ZERO, uint64(2)
ALL_STEPS = int64(1 << 62)  # above any weight: to weigh all steps and choose none


class WalkConfig(NamedTuple):
    """The network, and the number of words of a packed state."""

    slots: int
    delivery: int
    capacity: int  # of an inbox
    width: int


class WalkData(NamedTuple):
    """Data on local states, envelopes and actions, by number."""

    local_prints: U64  # fingerprints
    envelope_prints: U64
    weights: I64  # of a kind of step, in a choice


class Walkers(NamedTuple):
    """Walks in progress: each array has a row for each walker."""

    ids: U32Matrix  # local states of the nodes, then components of history and budgets
    inboxes: np.ndarray[
        tuple[int, int, int], np.dtype[np.uint32]
    ]  # inbox of each node, as in the tables' pool
    inbox_size: I64Matrix  # messages in each
    key: U64  # what its random numbers are made of
    length: I64  # steps taken
    status: NDArray[np.uint8]
    unchecked: I64  # how many states it keeps for the properties
    unchecked_at: I64Matrix  # after how many steps it was in each of them
    words: U64  # those states with all inboxes empty, packed, all walkers' one after the other


class WalkStats(NamedTuple):
    """The counters and the scratch space of one worker.

    ``io`` holds: questions, operations requested, steps, level and size of the sample, whether an
    inbox is too small, and how many steps ``options`` lists. The sample is a set of fingerprints of
    states (row 0; row 1 is scratch space). At level k it keeps those that begin with k zero bits:
    one state in 2**k.
    """

    io: I64
    missing_outcomes: U64  # local << 32 | event
    missing_operations: U64  # g << 32 | operation
    actions: I64
    pruned: I64  # bound -> steps that it cut off from states walked through
    sample: U64Matrix
    pruned_here: I64  # scratch: bound -> steps that it cuts off from the present state
    options: I64Matrix  # scratch: as many possible steps as fit, and the weight up to each
    chosen: I64  # scratch: slot, place in the inbox or -1, place of the outcome


IO_OUTCOMES, IO_OPERATIONS, IO_STEPS, IO_LEVEL, IO_KEPT, IO_INBOX_FULL, IO_OPTIONS = range(7)
IO_COUNT = 7


@inner
def note(tally, fingerprint):
    """Add a state to the sample if its fingerprint qualifies; thin out the sample if it is full."""
    level, room = uint64(tally.io[IO_LEVEL]), tally.sample.shape[1]
    fingerprint = max(fingerprint, ONE)  # zero is an empty place
    if level and fingerprint >> (uint64(64) - level):
        return
    if not enter(tally.sample, fingerprint):
        return
    tally.io[IO_KEPT] += 1
    while 2 * tally.io[IO_KEPT] > room:
        level += ONE
        for at in range(room):
            tally.sample[1, at], tally.sample[0, at] = tally.sample[0, at], ZERO
        tally.io[IO_LEVEL], tally.io[IO_KEPT] = level, 0
        for at in range(room):
            kept = tally.sample[1, at]
            if kept and not kept >> (uint64(64) - level):
                enter(tally.sample, kept)
                tally.io[IO_KEPT] += 1


@inlined
def enter(sample, fingerprint):
    """Add a fingerprint to the set; return whether it is new."""
    mask = uint64(sample.shape[1] - 1)
    at = fingerprint & mask
    while sample[0, at] != ZERO:
        if sample[0, at] == fingerprint:
            return False
        at = (at + ONE) & mask
    sample[0, at] = fingerprint
    return True


@inner
def fingerprint_of(c, rules, facts, walkers, walker):
    """Return the fingerprint of a walker's state; it depends only on the contents of the state."""
    total, ids, slots = ZERO, walkers.ids[walker], uint64(rules.slots)
    for slot in range(slots - TWO):
        part, box = facts.local_prints[ids[slot]], walkers.inboxes[walker, slot]
        for at in range(uint64(walkers.inbox_size[walker, slot])):
            word = facts.envelope_prints[box[at]]
            part = mix(part ^ word) if rules.delivery == FIFO else part + word
        total += mix(part)
    for slot in range(slots - TWO, slots):
        total += mix(facts.local_prints[c.local[uint64(ids[slot]) * slots + slot]])
    return mix(total)

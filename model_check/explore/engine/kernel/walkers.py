"""The state of random walks, and a sample of the distinct states that they visit."""

from typing import NamedTuple

from numpy import int64, uint64

from paxiom.model_check.explore.engine.compiling import inlined, inner
from paxiom.model_check.explore.engine.kernel.maps import (
    FIFO,
    I64,
    ONE,
    U8,
    U64,
    ZERO,
    I64Matrix,
    U32Cube,
    U32Matrix,
    U64Matrix,
    mix,
)

# A walk is still running, has reached the depth limit, is deadlocked, or has found a violation.
WALKING, ENDED, STUCK, FAILED = range(4)
MAX_UNCHECKED = 16  # after saving this many states, a walker waits until they have been checked
MAX_MISSES = 32  # a walker reports at most this many handler-cache misses at a time
UNKNOWN = ~ZERO
TWO = uint64(2)
ALL_STEPS = int64(1 << 62)  # exceeds every total weight, so that weigh_steps() chooses no step


class WalkConfig(NamedTuple):
    """The number of slots, the network's semantics, and the words per packed state."""

    slots: int
    delivery: int
    capacity: int  # the maximum number of messages in an inbox
    width: int
    has_scouts: int  # whether pruned steps are checked


class WalkData(NamedTuple):
    """Read-only lookup tables for random walks."""

    local_fingerprints: U64  # [local states] fingerprints
    envelope_fingerprints: U64  # [envelopes] fingerprints
    weights: I64  # [actions] relative probability of choosing the action


class Walkers(NamedTuple):
    """The state of W random walks. Inboxes have capacity C, which Python doubles on demand."""

    ids: U32Matrix  # [W, slots] the nodes' local states, then the indices of history and budgets
    inboxes: U32Cube  # [W, nodes, C] envelopes, ordered as in ``Components.pool``
    inbox_size: I64Matrix  # [W, nodes]
    key: U64  # [W] the seed of the walk's random numbers
    length: I64  # [W] steps taken
    status: U8  # [W] WALKING, ENDED, STUCK or FAILED
    unchecked: I64  # [W] the number of states saved for invariant checking
    unchecked_at: I64Matrix  # [W, MAX_UNCHECKED] the length of the walk at each of those states
    words: U64  # [W * MAX_UNCHECKED * width] those states, packed, with empty inboxes


class WalkStats(NamedTuple):
    """The counters and scratch space of one worker, which advances W walkers.

    ``io`` holds, in the order of IO_*: the lengths of the two lists of misses; the number of steps
    taken; the sample's level and size; whether an inbox is full; and the length of ``options``. At
    level k the sample keeps the fingerprints that start with k zero bits: one state in 2**k.
    """

    io: I64  # [IO_COUNT]
    missing_outcomes: U64  # [W * MAX_MISSES] keys (local state, event)
    missing_operations: U64  # [W * 4] keys (g, operation)
    actions: I64  # [actions] how often each action was taken
    pruned: I64  # [bounds + 1] steps pruned by each bound, summed over the visited states
    sample: U64Matrix  # [2, capacity] row 0 is a hash set of fingerprints; row 1 is scratch space
    pruned_here: I64  # [bounds + 1] scratch: steps pruned in the current state
    options: I64Matrix  # [n, 4] scratch: each enabled step as in ``chosen``, then the weight so far
    chosen: I64  # [3] scratch: slot, position in the inbox or -1, offset in ``outcomes``
    chosen_pruned: I64  # [3] scratch: likewise, one of the pruned steps


IO_OUTCOMES, IO_OPERATIONS, IO_STEPS, IO_LEVEL, IO_KEPT, IO_INBOX_FULL, IO_OPTIONS = range(7)
IO_COUNT = 7
# The columns of ``WalkStats.options``. The first three also index ``WalkStats.chosen``.
STEP_SLOT, STEP_INBOX_INDEX, STEP_OUTCOME, WEIGHT_SO_FAR = range(4)


@inner
def sample_state(stats, fingerprint):
    """Add a fingerprint to the sample if it qualifies at the sample's current level.

    If the sample is then more than half full, its level is raised. Mutates ``stats.sample`` and
    ``stats.io``.
    """
    level = uint64(stats.io[IO_LEVEL])
    capacity = stats.sample.shape[1]
    fingerprint = max(fingerprint, ONE)  # zero marks an empty entry
    if level and fingerprint >> (uint64(64) - level):
        return
    if not insert_sample(stats.sample, fingerprint):
        return
    stats.io[IO_KEPT] += 1
    while 2 * stats.io[IO_KEPT] > capacity:
        level += ONE
        for at in range(capacity):
            stats.sample[1, at] = stats.sample[0, at]
            stats.sample[0, at] = ZERO
        stats.io[IO_LEVEL] = level
        stats.io[IO_KEPT] = 0
        for at in range(capacity):
            kept = stats.sample[1, at]
            if kept and not kept >> (uint64(64) - level):
                insert_sample(stats.sample, kept)
                stats.io[IO_KEPT] += 1


@inlined
def insert_sample(sample, fingerprint):
    """Add a fingerprint to the sample; return whether it is new.

    sample: uint64[2, capacity], with the hash set in row 0; mutated.
    """
    mask = uint64(sample.shape[1] - 1)
    at = fingerprint & mask
    while sample[0, at] != ZERO:
        if sample[0, at] == fingerprint:
            return False
        at = (at + ONE) & mask
    sample[0, at] = fingerprint
    return True


@inner
def fingerprint_of(c, config, data, walkers, walker):
    """Return the fingerprint of a walker's state. It does not depend on the order of interning."""
    total = ZERO
    ids = walkers.ids[walker]
    slots = uint64(config.slots)
    for slot in range(slots - TWO):
        part = data.local_fingerprints[ids[slot]]
        inbox = walkers.inboxes[walker, slot]
        for at in range(uint64(walkers.inbox_size[walker, slot])):
            word = data.envelope_fingerprints[inbox[at]]
            part = mix(part ^ word) if config.delivery == FIFO else part + word
        total += mix(part)
    for slot in range(slots - TWO, slots):
        total += mix(data.local_fingerprints[c.local[uint64(ids[slot]) * slots + slot]])
    return mix(total)

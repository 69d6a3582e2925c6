"""The inner loops of separation, compiled by Numba. All arrays are contiguous and of int64.

``facts``, shape (facts, ARGUMENTS + maximum arity)
    Each row is a predicate or its negation, applied to elements. Its columns are named below.
``bits``, ``starts``, ``sizes``: sampled states, in *blocks* of 64
    ``bits[starts[block, predicate] + cell]`` is a word with the truth value of a predicate in each
    state of the block, where ``cell`` is the row-major position of its arguments.
    ``sizes[block, element]`` is the size, in that block, of the element's sort.
A *match* of a set of facts
    A row that names a block, some states of it, and an image for each element (or UNMAPPED), such
    that the facts hold of the images in those states. Elements may share an image.
"""

from collections.abc import Callable
from contextlib import suppress
from typing import Any

import numpy as np
from numba import njit, types
from numba.core import event

from paxiom.proofs.inference.cancellation import checkpoint

# The columns of a fact. SIGN is 0, or -1 if the predicate is negated.
PREDICATE, SIGN, COST, ARITY, ARGUMENTS = range(5)
BLOCK, STATES, IMAGES = range(3)  # the columns of a match
SETS, WORK = range(2)  # the entries of ``counters``
UNMAPPED = -1

MAX_VARIABLES = 7  # universally quantified variables of a lemma
MATCHES_PER_SET = 12  # the best of these many matches yields the next set to hit
CHEAP_COST = 2  # a fact of at most this cost is cheap
CHEAP_WEIGHT = 3  # how many times a missed fact counts if it is cheap
STRIDE = 100_003  # a prime, so that stepping by it visits all blocks in a scattered order
INFINITY = 1 << 30

_inlined = njit(forceinline=True)


def _kernel(function: Callable[..., Any]) -> Any:
    compiled = njit(nogil=True)(function)
    with suppress(RuntimeError):  # no directory is writable, so each process compiles it again
        compiled.enable_caching()
    return compiled


@_inlined
def _truth(facts, i, images, bits, starts, sizes, block):
    """Return the word of the states of a block in which fact ``i`` holds of ``images``."""
    cell = 0
    for k in range(ARGUMENTS, ARGUMENTS + facts[i, ARITY]):
        cell = cell * sizes[block, facts[i, k]] + images[facts[i, k]]
    return bits[starts[block, facts[i, PREDICATE]] + cell] ^ facts[i, SIGN]


@_inlined
def _popcount(word):
    """Count the set bits; LLVM compiles this idiom to one instruction."""
    word -= word >> 1 & 0x5555555555555555
    word = (word & 0x3333333333333333) + (word >> 2 & 0x3333333333333333)
    return ((word + (word >> 4)) & 0x0F0F0F0F0F0F0F0F) * 0x0101010101010101 >> 56


@_kernel
def find_matches(cube, bits, starts, sizes, limit, seed):
    """Return up to ``limit`` matches of the facts ``cube``, at most one per block.

    The search backtracks over the images of the elements, in order of first occurrence, and tests
    each fact as soon as its elements are mapped. ``seed`` selects the first block. The result has
    the shape (matches, IMAGES + elements).
    """
    elements = sizes.shape[1]
    element_at = np.zeros(elements + 1, np.int64)  # by depth, from 1
    depth_of = np.zeros(elements, np.int64)
    tested_at = np.zeros(len(cube), np.int64)
    deepest = 0
    for i in range(len(cube)):
        for k in range(ARGUMENTS, ARGUMENTS + cube[i, ARITY]):
            element = cube[i, k]
            if not depth_of[element]:
                deepest += 1
                element_at[deepest] = element
                depth_of[element] = deepest
            tested_at[i] = max(tested_at[i], depth_of[element])
    matches = np.empty((limit, IMAGES + elements), np.int64)
    found = 0
    alive = np.full(elements + 2, -1)  # by depth: the states that satisfy the facts tested above
    images = np.full(elements, UNMAPPED)
    for step in range(len(starts)):
        block = (seed + step * STRIDE) % len(starts)
        depth = 0
        while found < limit:
            states = alive[depth]
            for i in range(len(cube)):
                if tested_at[i] == depth and states:
                    states &= _truth(cube, i, images, bits, starts, sizes, block)
            if states and depth == deepest:
                matches[found, BLOCK] = block
                matches[found, STATES] = states
                for element in range(elements):
                    matches[found, IMAGES + element] = images[element]
                found += 1
                break
            if states:
                depth += 1
                alive[depth] = states
                images[element_at[depth]] = sizes[block, element_at[depth]]
            while depth and images[element_at[depth]] == 0:
                depth -= 1
            if not depth:
                break
            images[element_at[depth]] -= 1
    return matches[:found]


@_kernel
def _mark_missed(facts, atoms, matches, bits, starts, sizes, missed):
    """Extend one of the matches to all elements, and mark the facts that fail in it.

    Hill climbing seeks the extension that satisfies most of the first ``atoms`` facts, because a
    small set prunes more. ``missed`` is a bit set of facts, initially empty.
    """
    best = 0
    least = INFINITY
    for m in range(len(matches)):
        block = matches[m, BLOCK]
        images = matches[m, IMAGES:]
        score = INFINITY - 1
        free = [element for element in range(len(images)) if images[element] == UNMAPPED]
        for element in free:
            images[element] = np.random.randint(sizes[block, element])
        for element in free + free:
            kept = images[element]
            for image in range(sizes[block, element]):
                images[element] = image
                states = matches[m, STATES]
                penalty = 0
                for i in range(atoms):
                    remaining = states & _truth(facts, i, images, bits, starts, sizes, block)
                    if remaining:
                        states = remaining
                    else:
                        penalty += CHEAP_WEIGHT if facts[i, COST] <= CHEAP_COST else 1
                        if penalty >= score:
                            break
                if penalty < score:
                    score = penalty
                    kept = image
            images[element] = kept
        if score < least:
            best = m
            least = score
    block = matches[best, BLOCK]
    states = matches[best, STATES]
    images = matches[best, IMAGES:]
    for i in range(len(facts)):
        remaining = states & _truth(facts, i, images, bits, starts, sizes, block)
        if remaining:
            states = remaining
        else:
            missed[i // 64] |= 1 << i % 64


@_kernel
def find_cube(facts, atoms, budget, sets, counters, bits, starts, sizes, seed, cancelled):
    """Return the positions of facts that have no match and cost at most ``budget`` in total.

    This is a depth-first search for a hitting set of ``sets``, which branches on the set with the
    fewest allowed facts. If a hitting set has a match, the facts missed there become a new set.

    Args:
        facts: Sorted by cost, which is positive.
        atoms: The number of facts, from the first, that guide the extension of matches.
        budget: The maximum total cost.
        sets: Shape (capacity, words): bit sets of facts, zero beyond the known ones. Updated.
        counters: The number of known SETS, and the WORK left, in word operations. Updated.
        bits: See the module.
        starts: Shape (blocks, predicates).
        sizes: Shape (blocks, elements).
        seed: For the random choice of matches.
        cancelled: Shape (1,). Another thread may set it to end the search.

    Returns:
        An empty array if there is no such cube, or if the work or the capacity is exhausted.
    """
    np.random.seed(seed)
    capacity, words = sets.shape
    depths = budget + 2
    affordable = np.zeros((depths, words), np.int64)  # by remaining budget: a bit set of facts
    elements_of = np.zeros(len(facts), np.int64)  # by fact: a bit set of elements
    for i in range(len(facts)):
        for cost in range(facts[i, COST], depths):
            affordable[cost, i // 64] |= 1 << i % 64
        for k in range(ARGUMENTS, ARGUMENTS + facts[i, ARITY]):
            elements_of[i] |= 1 << facts[i, k] % 64

    # The stack, by depth.
    cube = np.zeros(depths, np.int64)  # the chosen fact
    left = np.full(depths, budget)  # the remaining budget
    used = np.zeros(depths, np.int64)  # the elements of the facts above
    allowed = np.full((depths, words), -1)  # the facts that no earlier branch has covered
    branches = np.zeros((depths, words), np.int64)  # the facts still to try
    unhit = np.empty((depths, capacity), np.int64)  # the sets that the facts above do not hit
    unhit_count = np.zeros(depths, np.int64)
    for known in range(counters[SETS]):
        unhit[0, known] = known
    unhit_count[0] = counters[SETS]
    depth = 0
    is_new = True

    while depth >= 0 and counters[WORK] > 0 and counters[SETS] < capacity and not cancelled[0]:
        if is_new:
            is_new = False
            if not unhit_count[depth]:
                limit = np.int64(MATCHES_PER_SET)
                first = np.random.randint(len(starts))
                matches = find_matches(facts[cube[:depth]], bits, starts, sizes, limit, first)
                if not len(matches):
                    return cube[:depth]
                _mark_missed(facts, atoms, matches, bits, starts, sizes, sets[counters[SETS]])
                for above in range(depth + 1):
                    unhit[above, unhit_count[above]] = counters[SETS]
                    unhit_count[above] += 1
                counters[SETS] += 1
            best = 0
            least = INFINITY
            end = 0
            for k in range(words):
                allowed[depth, k] &= affordable[left[depth], k]
                end = k + 1 if allowed[depth, k] else end
            for j in range(unhit_count[depth]):
                size = 0
                for k in range(end):
                    size += _popcount(sets[unhit[depth, j], k] & allowed[depth, k])
                counters[WORK] -= end
                if size < least:
                    best = unhit[depth, j]
                    least = size
                    if not size:
                        break
            for k in range(words):
                branches[depth, k] = sets[best, k] & allowed[depth, k]

        k = 0
        while k < words and not branches[depth, k]:
            k += 1
        if k == words:
            depth -= 1
            continue
        bit = branches[depth, k] & -branches[depth, k]
        branches[depth, k] ^= bit
        allowed[depth, k] ^= bit
        fact = cube[depth] = 64 * k + (_popcount(bit - 1) if bit > 0 else 63)
        left[depth + 1] = left[depth] - facts[fact, COST]
        used[depth + 1] = used[depth] | elements_of[fact]
        if _popcount(used[depth + 1]) > MAX_VARIABLES:
            continue
        remaining = 0
        for j in range(unhit_count[depth]):
            if not sets[unhit[depth, j], k] & bit:
                unhit[depth + 1, remaining] = unhit[depth, j]
                remaining += 1
                if not left[depth + 1]:
                    break
        counters[WORK] -= 2 * remaining + words
        if left[depth + 1] or not remaining:
            for k in range(words):
                allowed[depth + 1, k] = allowed[depth, k]
            unhit_count[depth + 1] = remaining
            depth = depth + 1
            is_new = True
    return cube[:0]


class _Checkpoints(event.Listener):  # type: ignore[misc]  # Numba is not typed
    def on_start(self, _: Any) -> None:
        checkpoint()

    def on_end(self, _: Any) -> None:
        pass


def compile_kernels() -> None:
    """Load the kernels from Numba's cache, or compile them, with a checkpoint before each pass."""
    number = types.int64
    vector = types.int64[::1]
    matrix = types.int64[:, ::1]
    samples = vector, matrix, matrix
    with event.install_listener("numba:run_pass", _Checkpoints()):
        find_matches.compile((matrix, *samples, number, number))
        find_cube.compile((matrix, number, number, matrix, vector, *samples, number, vector))

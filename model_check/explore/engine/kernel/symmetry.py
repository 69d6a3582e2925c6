"""Symmetry reduction: the canonical representative of a state under permutations of labels.

A small group is enumerated. For a large group, the representative is found by individualization and
refinement. Each label gets a *colour* that does not depend on its name: a hash of its roles in the
state's components. Labels are then sorted by colour. The order of labels with equal colours is
irrelevant if swapping them leaves the state unchanged. Otherwise each of these labels is
individualized in turn, and the least resulting state is the representative.

A component's *profile* is its contribution to the colour of each label. A *cell* is a set of labels
with the same colour.

A *renaming* is a permutation packed into four bits per label. The images of components are cached.
The cache key contains the *masked* renaming, which is restricted to the labels that the image
depends on. A cache miss is reported in ``Scratch.missing``.

``Scratch.colours`` holds one colouring for each depth of the search tree. The parameter ``at`` is
the offset of the current colouring.
"""

from typing import NamedTuple

import numpy as np
from numpy import int64, uint32, uint64

from paxiom.model_check.explore.engine.compiling import entry, inlined, inner
from paxiom.model_check.explore.engine.kernel.encoding import key_high, key_low
from paxiom.model_check.explore.engine.kernel.maps import (
    GOLDEN,
    I64,
    NONE,
    ONE,
    U32,
    U64,
    WORD,
    ZERO,
    Components,
    I64Matrix,
    mix,
)

IDENTITY = uint64(0xFEDCBA9876543210)
LABEL = uint64(15)
# Two hash multipliers.
OWN = uint64(0x9FB21C651E98DF25)
OTHER = uint64(0xD6E8FEB86659FD93)

INDIVIDUALIZED = uint64(0xA0761D64)  # added to the colour of an individualized label
UNKNOWN = int64(0)
SWAPPABLE = int64(1)
DIFFERENT = int64(2)
NO_LABEL = int64(-1)
IMAGE_MISSING = int64(-2)


class Group(NamedTuple):
    """A symmetry group, given by its elements if it is small, or else by its symmetry sets."""

    slot_label: I64  # [slots] the label that names a slot, or -1
    label_slot: I64  # [labels] the slot that a label names, or -1
    first: I64  # [labels] the first label of the same symmetry set
    end: I64  # [labels] one past the last label of the same symmetry set
    origins: I64Matrix  # [elements, slots] the slot that an element maps to this slot
    products: I64Matrix  # [elements, elements] the row's element followed by the column's element


class Scratch(NamedTuple):
    """Scratch space for canonicalizing one state."""

    expanded: U64  # [labels] the colours in the state being expanded
    colours: U64  # [(labels + 1) * labels] the colours at each depth of individualization
    refined: U64  # [labels] the colours after one refinement pass
    swappable: I64  # [labels * labels] UNKNOWN, SWAPPABLE or DIFFERENT
    cell: I64  # [labels + 1] depth -> a label of the cell that is being split
    next: I64  # [labels + 1] depth -> the next label to individualize
    image: U32  # [slots] a candidate for the representative
    position: I64  # [labels] each label's position in the order of colours
    missing: U64  # [2] a component g, and the renaming under which its image is missing


# Indices into ``Scratch.missing``.
MISSING_COMPONENT, MISSING_RENAMING = range(2)


def new_scratch(slots: int, labels: int) -> Scratch:
    """Allocate scratch space; this function runs in Python."""
    return Scratch(
        expanded=np.zeros(labels, np.uint64),
        colours=np.zeros((labels + 1) * labels, np.uint64),
        refined=np.zeros(labels, np.uint64),
        swappable=np.zeros(labels * labels, np.int64),
        cell=np.zeros(labels + 1, np.int64),
        next=np.zeros(labels + 1, np.int64),
        image=np.zeros(slots, np.uint32),
        position=np.zeros(labels, np.int64),
        missing=np.zeros(2, np.uint64),
    )


@entry(Components, I64Matrix, U32, U32)
def least_image(c, origins, ids, best):
    """Find the lexicographically least image of a state under a small group.

    Each image is compared with the best one while it is being computed, because most images can be
    rejected at the first slot.

    origins: int64[elements, slots], as in :class:`Group`.
    ids: uint32[slots], component indices.
    best: uint32[slots], receives the least image.
    """
    elements, slots = origins.shape
    for slot in range(slots):
        best[slot] = ids[slot]
    for element in range(1, elements):
        is_less = False
        for slot in range(slots):
            origin = uint64(origins[element, slot])
            component = uint64(ids[origin]) * uint64(slots) + origin
            image = c.element_images[component * uint64(elements) + uint64(element)]
            if image > best[slot] and not is_less:
                break
            is_less |= image < best[slot]
            best[slot] = image


@inner
def sum_profiles(c, ids, labels, colours):
    """Colour the labels of a state.

    ids: uint32[slots], component indices.
    colours: uint64[labels or more], receives the colours.
    """
    slots = ids.shape[0]
    for label in range(labels):
        colours[label] = ZERO
    for slot in range(slots):
        first = (int64(ids[slot]) * slots + slot) * labels
        for label in range(labels):
            colours[label] += c.profiles[first + label]


@inner
def update_profiles(c, before, ids, labels, expanded, colours):
    """Colour the labels of a state incrementally, from its predecessor's colours.

    before, ids: uint32[slots], the component indices of the predecessor and of the state.
    expanded: uint64[labels], the predecessor's colours.
    colours: uint64[labels or more], receives the state's colours.
    """
    slots = ids.shape[0]
    for label in range(labels):
        colours[label] = expanded[label]
    for slot in range(slots):
        if ids[slot] != before[slot]:
            old = (int64(before[slot]) * slots + slot) * labels
            new = (int64(ids[slot]) * slots + slot) * labels
            for label in range(labels):
                colours[label] += c.profiles[new + label] - c.profiles[old + label]


@inner
def find_representative(c, group, ids, best, work):
    """Canonicalize a state whose colours are in ``work``; return False if an image is missing.

    ids: uint32[slots], component indices.
    best: uint32[slots], receives the representative.

    Mutates ``work``.
    """
    labels = group.label_slot.shape[0]
    colours = work.colours
    tied = False
    for label in range(labels):
        for other in range(group.first[label], label):
            tied |= colours[other] == colours[label]
    if not tied:
        return sorted_image(c, group, ids, work, int64(0), best)
    for pair in range(labels * labels):
        work.swappable[pair] = UNKNOWN
    cell = target_cell(c, group, ids, work, int64(0))
    if cell >= 0:
        refine(c, group, ids, work, int64(0))
        cell = target_cell(c, group, ids, work, int64(0))
    if cell == IMAGE_MISSING:
        return False
    if cell == NO_LABEL:
        return sorted_image(c, group, ids, work, int64(0), best)
    return individualize(c, group, ids, best, work, cell)


@inner
def sorted_image(c, group, ids, work, at, into):
    """Rename a state so that its labels are sorted by colour; return False if an image is missing.

    ids: uint32[slots], component indices.
    into: uint32[slots], receives the image.

    Mutates ``work.position`` and ``work.missing``.
    """
    labels = group.label_slot.shape[0]
    slots = ids.shape[0]
    colours = work.colours
    renaming = ZERO
    for label in range(labels):
        colour = colours[at + label]
        position = group.first[label]
        for other in range(group.first[label], label):
            if colours[at + other] <= colour:
                position += 1
        for other in range(label + 1, group.end[label]):
            if colours[at + other] < colour:
                position += 1
        work.position[label] = position
        renaming |= uint64(position) << uint64(4 * label)
    for slot in range(slots):
        g = int64(ids[slot]) * slots + slot
        image = find_image(c, g, ids[slot], renaming)
        if image == NONE:
            work.missing[MISSING_COMPONENT] = uint64(g)
            work.missing[MISSING_RENAMING] = renaming
            return False
        label = group.slot_label[slot]
        into[group.label_slot[work.position[label]] if label >= 0 else slot] = image
    return True


@inlined
def image_home(images, g, masked_renaming):
    """Return the index of the first pair to probe for an image.

    images: uint64[2 * capacity], as ``Components.images``.
    """
    x = (masked_renaming ^ (masked_renaming >> uint64(29)) ^ (g * OWN)) * GOLDEN
    return (x ^ (x >> WORD)) & uint64(images.shape[0] // 2 - 1)


@inlined
def find_image(c, g, index, renaming):
    """Return the index of the image of component ``g``, or NONE if it is not cached."""
    mask = c.masks[g]
    masked_renaming = renaming & mask
    if masked_renaming == IDENTITY & mask:
        return uint32(index)
    last = uint64(c.images.shape[0] // 2 - 1)
    at = image_home(c.images, uint64(g), masked_renaming)
    while True:
        entry = c.images[at + at + ONE]
        if entry == ZERO:
            return NONE
        if c.images[at + at] == masked_renaming and key_high(entry) == uint64(g) + ONE:
            return uint32(key_low(entry))
        at = (at + ONE) & last


# --- labels of the same colour -------------------------------------------------------------------


@inner
def are_swappable(c, group, ids, work, one, other):
    """Return SWAPPABLE if the state is invariant under swapping two labels, or else DIFFERENT.

    ids: uint32[slots], component indices.

    Returns UNKNOWN if an image is missing. Mutates ``work.swappable`` and ``work.missing``.
    """
    labels = group.label_slot.shape[0]
    slots = ids.shape[0]
    known = work.swappable[one * labels + other]
    if known != UNKNOWN:
        return known
    change = uint64(one ^ other)
    renaming = IDENTITY ^ (change << uint64(4 * one)) ^ (change << uint64(4 * other))
    result = SWAPPABLE
    for slot in range(slots):
        label = group.slot_label[slot]
        to = slot
        if label == one:
            to = group.label_slot[other]
        elif label == other:
            to = group.label_slot[one]
        g = int64(ids[slot]) * slots + slot
        image = find_image(c, g, ids[slot], renaming)
        if image == NONE:
            work.missing[MISSING_COMPONENT] = uint64(g)
            work.missing[MISSING_RENAMING] = renaming
            return UNKNOWN
        if image != ids[to]:
            result = DIFFERENT
            break
    work.swappable[one * labels + other] = result
    work.swappable[other * labels + one] = result
    return result


@inner
def target_cell(c, group, ids, work, at):
    """Among the cells whose labels are not all swappable, choose the one with the least colour.

    ids: uint32[slots], component indices.

    Returns a label of that cell, NO_LABEL if there is no such cell, or IMAGE_MISSING on a cache
    miss. Swappability is transitive, so each label is compared only with the first label of its
    cell. Mutates ``work.swappable`` and ``work.missing``.
    """
    colours = work.colours
    best_label = NO_LABEL
    for label in range(group.label_slot.shape[0]):
        other = group.first[label]
        while colours[at + other] != colours[at + label]:
            other += 1
        if other == label:
            continue
        result = are_swappable(c, group, ids, work, other, int64(label))
        if result == UNKNOWN:
            return IMAGE_MISSING
        if result == DIFFERENT and (
            best_label < 0 or colours[at + label] < colours[at + best_label]
        ):
            best_label = int64(label)
    return best_label


@inner
def refine(c, group, ids, work, at):
    """Refine each label's colour by the colours of its neighbours, until no cell splits.

    ids: uint32[slots], component indices.

    Mutates ``work.colours`` and ``work.refined``.
    """
    labels = group.label_slot.shape[0]
    slots = ids.shape[0]
    colours = work.colours
    previous_count = int64(0)
    while True:
        count = int64(0)
        for label in range(labels):
            other = group.first[label]
            while colours[at + other] != colours[at + label]:
                other += 1
            if other == label:
                count += 1
        if count in (labels, previous_count):
            return
        previous_count = count
        for label in range(labels):
            total = mix(colours[at + label])
            for slot in range(slots):
                owner = group.slot_label[slot]
                if owner >= 0:
                    role = c.profiles[(int64(ids[slot]) * slots + slot) * labels + label]
                    total += mix(role ^ (colours[at + owner] * OTHER))
            slot = group.label_slot[label]
            if slot >= 0:
                first = (int64(ids[slot]) * slots + slot) * labels
                for other in range(labels):
                    total += mix((c.profiles[first + other] * OWN) ^ colours[at + other])
            work.refined[label] = total
        for label in range(labels):
            colours[at + label] = work.refined[label]


@inner
def individualize(c, group, ids, best, work, cell):
    """Individualize each label of the target cell in turn, depth first, and keep the least image.

    ids: uint32[slots], component indices.
    best: uint32[slots], receives the least image.

    Returns False if an image is missing. Mutates ``work``.
    """
    labels = group.label_slot.shape[0]
    slots = ids.shape[0]
    colours = work.colours
    has_best = False
    depth = int64(0)
    work.cell[0] = cell
    work.next[0] = group.first[cell]
    while depth >= 0:
        at = depth * labels
        picked = next_to_individualize(c, group, ids, work, at, work.cell[depth], work.next[depth])
        if picked == IMAGE_MISSING:
            return False
        if picked == NO_LABEL:
            depth -= 1
            continue
        work.next[depth] = picked + 1
        child_at = at + labels
        for label in range(labels):
            colours[child_at + label] = colours[at + label]
        colours[child_at + picked] = mix(colours[at + picked] + INDIVIDUALIZED)
        refine(c, group, ids, work, child_at)
        cell = target_cell(c, group, ids, work, child_at)
        if cell == IMAGE_MISSING:
            return False
        if cell >= 0:
            depth += 1
            work.cell[depth] = cell
            work.next[depth] = group.first[cell]
            continue
        if not sorted_image(c, group, ids, work, child_at, work.image):
            return False
        is_less = not has_best
        for slot in range(slots):
            if not is_less and work.image[slot] > best[slot]:
                break
            is_less |= work.image[slot] < best[slot]
            if is_less:
                best[slot] = work.image[slot]
        has_best = True
    return True


@inner
def next_to_individualize(c, group, ids, work, at, cell, first):
    """Return the next label of the cell to individualize, starting at label ``first``.

    ids: uint32[slots], component indices.

    A label is skipped if it is swappable with an earlier label of the cell. Returns NO_LABEL if no
    label is left, or IMAGE_MISSING on a cache miss. Mutates ``work.swappable`` and
    ``work.missing``.
    """
    colours = work.colours
    for label in range(first, group.end[cell]):
        if colours[at + label] != colours[at + cell]:
            continue
        is_distinct = True
        for other in range(group.first[cell], label):
            if is_distinct and colours[at + other] == colours[at + cell]:
                result = are_swappable(c, group, ids, work, other, label)
                if result == UNKNOWN:
                    return IMAGE_MISSING
                is_distinct = result == DIFFERENT
        if is_distinct:
            return int64(label)
    return NO_LABEL

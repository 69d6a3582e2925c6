"""The representative of a state under permutations of interchangeable labels.

For a small group, every element is tried. Otherwise each label gets a *colour* that does not depend
on its name: the sum of the roles it plays in the components of the state. Labels are sorted by
colour. If some have the same colour, exchanging two of them is tried on the state; if that changes
nothing, their order is irrelevant. If it does, each of them in turn is singled out, and the least
of the resulting states is the representative.

A renaming is packed into four bits per label. Images of components are stored only under the labels
that matter to the component. A missing image is reported in ``Scratch.missing``.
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
OWN, OTHER, SINGLED = uint64(0x9FB21C651E98DF25), uint64(0xD6E8FEB86659FD93), uint64(0xA0761D64)
UNKNOWN, ALIKE, DIFFERENT = int64(0), int64(1), int64(2)
NO_LABEL, NOT_KNOWN = int64(-1), int64(-2)


class Group(NamedTuple):
    """Where the elements move slots, if they are few; otherwise the positions of the labels."""

    slot_label: I64  # the label that names a slot, or -1
    label_slot: I64  # the slot that a label names, or -1
    first: I64  # label -> first label of its set
    end: I64  # label -> end of its set
    origins: I64Matrix  # element, slot -> slot whose component comes there
    products: I64Matrix  # element, another -> the one that does both, in this order


class Scratch(NamedTuple):
    """The scratch space of one search for a representative."""

    expanded: U64  # colours in the state that is expanded
    colours: U64  # depth * labels + label
    refined: U64
    alike: I64  # one label * labels + another -> whether they can be exchanged
    cell: I64  # depth -> a label of the colour that is split there
    next: I64  # depth -> the next label to single out
    image: U32
    place: I64
    missing: U64  # a component and the renaming under which it has no image yet


def new_scratch(slots: int, labels: int) -> Scratch:
    """Allocate the arrays."""
    return Scratch(
        expanded=np.zeros(labels, np.uint64),
        colours=np.zeros((labels + 1) * labels, np.uint64),
        refined=np.zeros(labels, np.uint64),
        alike=np.zeros(labels * labels, np.int64),
        cell=np.zeros(labels + 1, np.int64),
        next=np.zeros(labels + 1, np.int64),
        image=np.zeros(slots, np.uint32),
        place=np.zeros(labels, np.int64),
        missing=np.zeros(2, np.uint64),
    )


@entry(Components, I64Matrix, U32, U32)
def least_image(c, origins, ids, best):
    """Write the least image of ``ids``, in the order of slots, to ``best``.

    Images are compared while they are computed: most differ in their first slot.
    """
    elements, slots = origins.shape
    for slot in range(slots):
        best[slot] = ids[slot]
    for element in range(1, elements):
        lower = False
        for slot in range(slots):
            origin = uint64(origins[element, slot])
            component = uint64(ids[origin]) * uint64(slots) + origin
            image = c.element_images[component * uint64(elements) + uint64(element)]
            if image > best[slot] and not lower:
                break
            lower |= image < best[slot]
            best[slot] = image


@inner
def sum_profiles(c, ids, labels, colours):
    """Colour the labels of a state."""
    slots = ids.shape[0]
    for label in range(labels):
        colours[label] = ZERO
    for slot in range(slots):
        first = (int64(ids[slot]) * slots + slot) * labels
        for label in range(labels):
            colours[label] += c.profiles[first + label]


@inner
def update_profiles(c, before, ids, labels, expanded, colours):
    """Colour the labels of a state that differs in a few slots from ``before``."""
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
    """Write the representative of coloured ``ids`` to ``best``; False if an image is missing."""
    labels = group.label_slot.shape[0]
    colours = work.colours
    tied = False
    for label in range(labels):
        for other in range(group.first[label], label):
            tied |= colours[other] == colours[label]
    if not tied:
        return arrange(c, group, ids, work, int64(0), best)
    for pair in range(labels * labels):
        work.alike[pair] = UNKNOWN
    cell = find_mixed(c, group, ids, work, int64(0))
    if cell >= 0:
        refine(c, group, ids, work, int64(0))
        cell = find_mixed(c, group, ids, work, int64(0))
    if cell == NOT_KNOWN:
        return False
    if cell == NO_LABEL:
        return arrange(c, group, ids, work, int64(0), best)
    return single_out(c, group, ids, best, work, cell)


@inner
def arrange(c, group, ids, work, at, into):
    """Write the image of a state, its labels sorted by colour, to ``into``."""
    labels, slots = group.label_slot.shape[0], ids.shape[0]
    colours, renaming = work.colours, ZERO
    for label in range(labels):
        colour, place = colours[at + label], group.first[label]
        for other in range(group.first[label], label):
            place += colours[at + other] <= colour
        for other in range(label + 1, group.end[label]):
            place += colours[at + other] < colour
        work.place[label] = place
        renaming |= uint64(place) << uint64(4 * label)
    for slot in range(slots):
        g = int64(ids[slot]) * slots + slot
        image = find_image(c, g, ids[slot], renaming)
        if image == NONE:
            work.missing[0], work.missing[1] = uint64(g), renaming
            return False
        label = group.slot_label[slot]
        into[group.label_slot[work.place[label]] if label >= 0 else slot] = image
    return True


@inlined
def image_home(images, g, wanted):
    """Return where the search for an image begins, counted in pairs."""
    x = (wanted ^ (wanted >> uint64(29)) ^ (g * OWN)) * GOLDEN
    return (x ^ (x >> WORD)) & uint64(images.shape[0] // 2 - 1)


@inlined
def find_image(c, g, index, renaming):
    """Return the index of the image of a component, or all ones."""
    mask = c.masks[g]
    wanted = renaming & mask
    if wanted == IDENTITY & mask:
        return uint32(index)
    last = uint64(c.images.shape[0] // 2 - 1)
    at = image_home(c.images, uint64(g), wanted)
    while True:
        entry = c.images[at + at + ONE]
        if entry == ZERO:
            return NONE
        if c.images[at + at] == wanted and key_high(entry) == uint64(g) + ONE:
            return uint32(key_low(entry))
        at = (at + ONE) & last


# --- labels of the same colour -------------------------------------------------------------------


@inner
def are_alike(c, group, ids, work, one, other):
    """Return whether exchanging two labels leaves the state unchanged, or UNKNOWN."""
    labels, slots = group.label_slot.shape[0], ids.shape[0]
    known = work.alike[one * labels + other]
    if known != UNKNOWN:
        return known
    change = uint64(one ^ other)
    renaming = IDENTITY ^ (change << uint64(4 * one)) ^ (change << uint64(4 * other))
    answer = ALIKE
    for slot in range(slots):
        label, to = group.slot_label[slot], slot
        if label == one:
            to = group.label_slot[other]
        elif label == other:
            to = group.label_slot[one]
        g = int64(ids[slot]) * slots + slot
        image = find_image(c, g, ids[slot], renaming)
        if image == NONE:
            work.missing[0], work.missing[1] = uint64(g), renaming
            return UNKNOWN
        if image != ids[to]:
            answer = DIFFERENT
            break
    work.alike[one * labels + other] = answer
    work.alike[other * labels + one] = answer
    return answer


@inner
def find_mixed(c, group, ids, work, at):
    """Find a label of the least colour whose labels are not all alike.

    Returns NO_LABEL if there is none, NOT_KNOWN if an image is missing. Being alike is transitive,
    so each label is compared only with the first of its colour.
    """
    colours, found = work.colours, NO_LABEL
    for label in range(group.label_slot.shape[0]):
        other = group.first[label]
        while colours[at + other] != colours[at + label]:
            other += 1
        if other == label:
            continue
        answer = are_alike(c, group, ids, work, other, int64(label))
        if answer == UNKNOWN:
            return NOT_KNOWN
        if answer == DIFFERENT and (found < 0 or colours[at + label] < colours[at + found]):
            found = int64(label)
    return found


@inner
def refine(c, group, ids, work, at):
    """Distinguish labels by the colours of those they occur with, until no new colours arise."""
    labels, slots = group.label_slot.shape[0], ids.shape[0]
    colours, before = work.colours, int64(0)
    while True:
        count = int64(0)
        for label in range(labels):
            other = group.first[label]
            while colours[at + other] != colours[at + label]:
                other += 1
            count += other == label
        if count in (labels, before):
            return
        before = count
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
def single_out(c, group, ids, best, work, cell):
    """Give each label of a mixed colour its own colour, in turn; keep the least state."""
    labels, slots = group.label_slot.shape[0], ids.shape[0]
    colours, found, depth = work.colours, False, int64(0)
    work.cell[0], work.next[0] = cell, group.first[cell]
    while depth >= 0:
        at = depth * labels
        picked = next_to_single_out(c, group, ids, work, at, work.cell[depth], work.next[depth])
        if picked == NOT_KNOWN:
            return False
        if picked == NO_LABEL:
            depth -= 1
            continue
        work.next[depth] = picked + 1
        below = at + labels
        for label in range(labels):
            colours[below + label] = colours[at + label]
        colours[below + picked] = mix(colours[at + picked] + SINGLED)
        refine(c, group, ids, work, below)
        cell = find_mixed(c, group, ids, work, below)
        if cell == NOT_KNOWN:
            return False
        if cell >= 0:
            depth += 1
            work.cell[depth], work.next[depth] = cell, group.first[cell]
            continue
        if not arrange(c, group, ids, work, below, work.image):
            return False
        lower = not found
        for slot in range(slots):
            if not lower and work.image[slot] > best[slot]:
                break
            lower |= work.image[slot] < best[slot]
            if lower:
                best[slot] = work.image[slot]
        found = True
    return True


@inner
def next_to_single_out(c, group, ids, work, at, cell, first):
    """Find the next label of a colour, from ``first`` on, that is not like an earlier one."""
    colours = work.colours
    for label in range(first, group.end[cell]):
        if colours[at + label] != colours[at + cell]:
            continue
        fresh = True
        for other in range(group.first[cell], label):
            if fresh and colours[at + other] == colours[at + cell]:
                answer = are_alike(c, group, ids, work, other, label)
                if answer == UNKNOWN:
                    return NOT_KNOWN
                fresh = answer == DIFFERENT
        if fresh:
            return int64(label)
    return NO_LABEL

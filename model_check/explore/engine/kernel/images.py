"""Images and profiles of components, computed between rounds to find representatives."""

from numpy import int64, uint64

from paxiom.model_check.explore.engine.compiling import LARGE_GROUPS, entry, inner
from paxiom.model_check.explore.engine.kernel.encoding import key_high, key_low, make_key
from paxiom.model_check.explore.engine.kernel.maps import (
    ENOUGH,
    FIFO,
    FULL_IMAGES,
    FULL_SCRATCH,
    NONE,
    ONE,
    SIZE_COMPONENTS,
    SIZE_IMAGED,
    SIZE_IMAGES,
    U32,
    U64,
    ZERO,
    Components,
    I64Matrix,
    U32Matrix,
    full_table,
    intern_component,
    intern_inbox,
    mix,
)
from paxiom.model_check.explore.engine.kernel.symmetry import (
    IDENTITY,
    LABEL,
    OTHER,
    Group,
    Scratch,
    find_representative,
    image_home,
    sum_profiles,
)
from paxiom.model_check.explore.engine.kernel.tables import add_message


@inner
def moved_slot(group, element, slot):
    """Return where an element moves the component of ``slot``."""
    there = 0
    while group.origins[element, there] != slot:
        there += 1
    return there


@entry(Components, int, int, Group, U32, U32, U32)
def make_element_images(c, slots, delivery, group, local_images, message_images, scratch):
    """Store the image of every new component under every element; return what is short of room.

    The images of one component determine those of its whole orbit.
    """
    elements = group.origins.shape[0]
    while c.sizes[SIZE_IMAGED] < c.sizes[SIZE_COMPONENTS]:
        g = int64(c.order[c.sizes[SIZE_IMAGED]])
        c.sizes[SIZE_IMAGED] += 1
        if g >= slots and c.element_images[g * elements] == g // slots:  # all images are known
            continue
        start, end = int64(c.inbox_at[c.inbox[g]]), int64(c.inbox_at[c.inbox[g] + 1])
        for slot in range(slots):
            short = full_table(c, slots, slot, elements, elements * (end - start), 0)
            if short != ENOUGH:
                c.sizes[SIZE_IMAGED] -= 1
                return short
        for element in range(elements):
            count = 0
            for at in range(start, end):
                image = message_images[int64(c.pool[at]) * elements + element]
                count = add_message(c, delivery, scratch, count, image)
            box = intern_inbox(c, scratch, count)
            local = local_images[int64(c.local[g]) * elements + element]
            slot = moved_slot(group, element, g % slots)
            c.element_images[g * elements + element] = intern_component(c, slots, slot, local, box)
        for element in range(1, elements):
            index = int64(c.element_images[g * elements + element])
            there = index * slots + moved_slot(group, element, g % slots)
            for other in range(elements):
                known = c.element_images[g * elements + group.products[element, other]]
                c.element_images[there * elements + other] = known
    return ENOUGH


@entry(Components, int, int, U32, U64, U32, U64, only_for=LARGE_GROUPS)
def make_profiles(c, labels, delivery, local_roles, local_masks, message_roles, message_masks):
    """Sum up the role of each label in every new component, and select the labels that matter."""
    while c.sizes[SIZE_IMAGED] < c.sizes[SIZE_COMPONENTS]:
        g = int64(c.order[c.sizes[SIZE_IMAGED]])
        local, box = int64(c.local[g]), c.inbox[g]
        start, end = int64(c.inbox_at[box]), int64(c.inbox_at[box + 1])
        mask = local_masks[local]
        for label in range(labels):
            c.profiles[g * labels + label] = mix(uint64(local_roles[local * labels + label]) + ONE)
        place = ZERO
        for at in range(start, end):
            message = int64(c.pool[at])
            mask |= message_masks[message]
            place += ONE
            if delivery != FIFO or at == start or c.source[message] != c.source[c.pool[at - 1]]:
                place = ZERO
            for label in range(labels):
                role = uint64(message_roles[message * labels + label]) + ONE
                c.profiles[g * labels + label] += mix(role * OTHER + place)
        c.masks[g] = mask
        c.sizes[SIZE_IMAGED] += 1


@entry(
    Components, int, int, Group, U32, U32, U32Matrix, int, U32, Scratch, U32, only_for=LARGE_GROUPS
)
def make_missing_images(
    c,
    slots,
    delivery,
    group,
    local_exchanges,
    message_exchanges,
    states,
    begin,
    best,
    work,
    scratch,
):
    """Find the representatives of ``states[begin:]``, computing missing images.

    Returns how far it got and what is short of room; the last representative is in ``best``.
    """
    labels = group.label_slot.shape[0]
    for position in range(begin, states.shape[0]):
        sum_profiles(c, states[position], labels, work.colours)
        while not find_representative(c, group, states[position], best, work):
            g, renaming = int64(work.missing[0]), work.missing[1]
            slot, start = g % slots, int64(c.inbox_at[c.inbox[g]])
            end = int64(c.inbox_at[c.inbox[g] + 1])
            label = group.slot_label[slot]
            if label >= 0:
                slot = group.label_slot[int64((renaming >> uint64(4 * label)) & LABEL)]
            if end - start > scratch.shape[0]:
                return position, FULL_SCRATCH
            short = full_table(c, slots, slot, 1, end - start, 0)
            if short != ENOUGH:
                return position, short
            if 4 * (c.sizes[SIZE_IMAGES] + 1) > c.images.shape[0]:
                return position, FULL_IMAGES
            count = 0
            for at in range(start, end):
                message = renamed(message_exchanges, c.pool[at], renaming, labels)
                count = add_message(c, delivery, scratch, count, message)
            box = intern_inbox(c, scratch, count)
            local = renamed(local_exchanges, c.local[g], renaming, labels)
            index = intern_component(c, slots, slot, local, box)
            put_image(c.images, uint64(g), renaming & c.masks[g], index)
            c.sizes[SIZE_IMAGES] += 1
            sum_profiles(c, states[position], labels, work.colours)
    return states.shape[0], ENOUGH


@inner
def renamed(exchanges, number, renaming, labels):
    """Return the image of a local state or message, by exchanging two labels at a time."""
    now = IDENTITY
    for label in range(labels):
        here = int64((now >> uint64(4 * label)) & LABEL)
        there = int64((renaming >> uint64(4 * label)) & LABEL)
        if here != there:
            number = exchanges[(int64(number) * labels + here) * labels + there]
            for other in range(label, labels):
                image = int64((now >> uint64(4 * other)) & LABEL)
                if image in (here, there):
                    now ^= uint64(here ^ there) << uint64(4 * other)
    return number


@inner
def put_image(images, g, wanted, index):
    """Store an image; there must be room."""
    last = uint64(images.shape[0] // 2 - 1)
    at = image_home(images, g, wanted)
    while images[at + at + ONE] != ZERO:
        at = (at + ONE) & last
    images[at + at] = wanted
    images[at + at + ONE] = make_key(g + ONE, index)


@entry(U64, U64, only_for=LARGE_GROUPS)
def copy_images(images, bigger):
    """Copy all images into a larger, empty map."""
    for at in range(0, images.shape[0], 2):
        entry = images[at + 1]
        if entry != ZERO:
            put_image(bigger, key_high(entry) - ONE, images[at], key_low(entry))


@entry(U32Matrix, I64Matrix, U32Matrix, I64Matrix, int, only_for=LARGE_GROUPS)
def number_roles(images, moves, roles, waiting, count):
    """Number the roles that labels play in objects: the orbits of the pairs (object, label).

    ``images`` and ``moves`` give the images of objects and labels under each generator. Writes the
    role of each label in each object, numbered from ``count`` on, where ``roles`` has NONE; returns
    the next free number. ``waiting`` is scratch space with a row for each role.
    """
    generators, labels = moves.shape
    for first in range(roles.shape[0]):
        for named in range(labels):
            if roles[first, named] != NONE:
                continue
            roles[first, named] = count
            waiting[0, 0], waiting[0, 1] = first, named
            left = 1
            while left:
                left -= 1
                here, label = waiting[left, 0], waiting[left, 1]
                for generator in range(generators):
                    there, moved = int64(images[generator, here]), moves[generator, label]
                    if roles[there, moved] == NONE:
                        roles[there, moved] = count
                        waiting[left, 0], waiting[left, 1] = there, moved
                        left += 1
            count += 1
    return count

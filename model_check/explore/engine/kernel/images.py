"""Images and profiles of components under symmetry, computed between supersteps.

A *label* is a value that the symmetry permutes, such as a node's name. The *image* of an object is
the result of permuting its labels. The *role* of a label in an object is the orbit of the pair
(object, label) under the symmetry group. A component's *profile* holds, for each label, a hash of
the roles that the label plays in the component.
"""

from numpy import int64, uint64

from paxiom.model_check.explore.engine.compiling import LARGE_GROUPS, SMALL_GROUPS, entry, inner
from paxiom.model_check.explore.engine.kernel.encoding import key_high, key_low, make_key
from paxiom.model_check.explore.engine.kernel.maps import (
    FIFO,
    FITS,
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
    MISSING_COMPONENT,
    MISSING_RENAMING,
    OTHER,
    Group,
    Scratch,
    find_representative,
    image_home,
    sum_profiles,
)
from paxiom.model_check.explore.engine.kernel.tables import add_message

# The columns of the stack in :func:`number_roles`.
STACK_OBJECT, STACK_LABEL = range(2)


@inner
def moved_slot(group, element, slot):
    """Return the slot to which a group element maps ``slot``."""
    target = 0
    while group.origins[element, target] != slot:
        target += 1
    return target


@entry(Components, int, int, Group, U32, U32, U32, only_for=SMALL_GROUPS)
def make_element_images(c, slots, delivery, group, local_images, message_images, scratch):
    """Compute the image of each new component under each element of a small group.

    local_images: uint32[local states * elements], the image of each local state.
    message_images: uint32[envelopes * elements], the image of each envelope.
    scratch: uint32[n], scratch space for one inbox; overwritten.

    The images of one component determine the images of every component in its orbit. Mutates ``c``:
    fills ``element_images`` and interns the images. Returns FITS or the code of the array to
    enlarge.
    """
    elements = group.origins.shape[0]
    while c.sizes[SIZE_IMAGED] < c.sizes[SIZE_COMPONENTS]:
        g = int64(c.order[c.sizes[SIZE_IMAGED]])
        c.sizes[SIZE_IMAGED] += 1
        if g >= slots and c.element_images[g * elements] == g // slots:  # all images are known
            continue
        start = int64(c.inbox_at[c.inbox[g]])
        end = int64(c.inbox_at[c.inbox[g] + 1])
        for slot in range(slots):
            full = full_table(c, slots, slot, elements, elements * (end - start), 0)
            if full != FITS:
                c.sizes[SIZE_IMAGED] -= 1
                return full
        for element in range(elements):
            count = 0
            for at in range(start, end):
                image = message_images[int64(c.pool[at]) * elements + element]
                count = add_message(c, delivery, scratch, count, image)
            inbox = intern_inbox(c, scratch, count)
            local = local_images[int64(c.local[g]) * elements + element]
            slot = moved_slot(group, element, g % slots)
            c.element_images[g * elements + element] = intern_component(
                c, slots, slot, local, inbox
            )
        for element in range(1, elements):
            index = int64(c.element_images[g * elements + element])
            image_g = index * slots + moved_slot(group, element, g % slots)
            for other in range(elements):
                image_index = c.element_images[g * elements + group.products[element, other]]
                c.element_images[image_g * elements + other] = image_index
    return FITS


@entry(Components, int, int, U32, U64, U32, U64, only_for=LARGE_GROUPS)
def make_profiles(c, labels, delivery, local_roles, local_masks, message_roles, message_masks):
    """Compute each new component's profile, and the mask of labels that its image depends on.

    local_roles: uint32[local states * labels], the role of each label in each local state.
    local_masks: uint64[local states], as in ``c.masks``.
    message_roles: uint32[envelopes * labels], the role of each label in each envelope.
    message_masks: uint64[envelopes], as in ``c.masks``.

    Mutates ``c.profiles``, ``c.masks`` and ``c.sizes``.
    """
    while c.sizes[SIZE_IMAGED] < c.sizes[SIZE_COMPONENTS]:
        g = int64(c.order[c.sizes[SIZE_IMAGED]])
        local = int64(c.local[g])
        inbox = c.inbox[g]
        start = int64(c.inbox_at[inbox])
        end = int64(c.inbox_at[inbox + 1])
        mask = local_masks[local]
        for label in range(labels):
            c.profiles[g * labels + label] = mix(uint64(local_roles[local * labels + label]) + ONE)
        queue_position = ZERO
        for at in range(start, end):
            message = int64(c.pool[at])
            mask |= message_masks[message]
            queue_position += ONE
            if delivery != FIFO or at == start or c.source[message] != c.source[c.pool[at - 1]]:
                queue_position = ZERO
            for label in range(labels):
                role = uint64(message_roles[message * labels + label]) + ONE
                c.profiles[g * labels + label] += mix(role * OTHER + queue_position)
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
    """Canonicalize some states, computing each missing image on demand.

    local_exchanges: uint32[local states * labels * labels], the images under each transposition.
    message_exchanges: uint32[envelopes * labels * labels], the same for envelopes.
    states: uint32[states, slots], component indices; rows before ``begin`` are skipped.
    best: uint32[slots], receives the representative of the last state.
    scratch: uint32[n], scratch space for one inbox; overwritten.

    Mutates ``work`` and ``c``: fills ``images`` and interns the images. Returns the position at
    which to resume, and FITS or the code of the array to enlarge.
    """
    labels = group.label_slot.shape[0]
    for position in range(begin, states.shape[0]):
        sum_profiles(c, states[position], labels, work.colours)
        while not find_representative(c, group, states[position], best, work):
            g = int64(work.missing[MISSING_COMPONENT])
            renaming = work.missing[MISSING_RENAMING]
            slot = g % slots
            start = int64(c.inbox_at[c.inbox[g]])
            end = int64(c.inbox_at[c.inbox[g] + 1])
            label = group.slot_label[slot]
            if label >= 0:
                slot = group.label_slot[int64((renaming >> uint64(4 * label)) & LABEL)]
            if end - start > scratch.shape[0]:
                return position, FULL_SCRATCH
            full = full_table(c, slots, slot, 1, end - start, 0)
            if full != FITS:
                return position, full
            if 4 * (c.sizes[SIZE_IMAGES] + 1) > c.images.shape[0]:
                return position, FULL_IMAGES
            count = 0
            for at in range(start, end):
                message = renamed(message_exchanges, c.pool[at], renaming, labels)
                count = add_message(c, delivery, scratch, count, message)
            inbox = intern_inbox(c, scratch, count)
            local = renamed(local_exchanges, c.local[g], renaming, labels)
            index = intern_component(c, slots, slot, local, inbox)
            put_image(c.images, uint64(g), renaming & c.masks[g], index)
            c.sizes[SIZE_IMAGES] += 1
            sum_profiles(c, states[position], labels, work.colours)
    return states.shape[0], FITS


@inner
def renamed(exchanges, number, renaming, labels):
    """Return the image of a local state or envelope, by applying a product of transpositions.

    exchanges: uint32[objects * labels * labels], the images under each transposition.
    """
    applied = IDENTITY
    for label in range(labels):
        current = int64((applied >> uint64(4 * label)) & LABEL)
        target = int64((renaming >> uint64(4 * label)) & LABEL)
        if current != target:
            number = exchanges[(int64(number) * labels + current) * labels + target]
            for other in range(label, labels):
                image = int64((applied >> uint64(4 * other)) & LABEL)
                if image in (current, target):
                    applied ^= uint64(current ^ target) << uint64(4 * other)
    return number


@inner
def put_image(images, g, renaming, index):
    """Store ``index`` as the image of component ``g`` under ``renaming``, which is already masked.

    images: uint64[2 * capacity], as ``Components.images``; mutated. It must have a free pair.
    """
    mask = uint64(images.shape[0] // 2 - 1)
    at = image_home(images, g, renaming)
    while images[at + at + ONE] != ZERO:
        at = (at + ONE) & mask
    images[at + at] = renaming
    images[at + at + ONE] = make_key(g + ONE, index)


@entry(U64, U64, only_for=LARGE_GROUPS)
def copy_images(images, larger):
    """Rehash a table of images.

    images: uint64[2 * capacity], as ``Components.images``.
    larger: uint64[2 * new capacity], zeros on entry; mutated.
    """
    for at in range(0, images.shape[0], 2):
        entry = images[at + 1]
        if entry != ZERO:
            put_image(larger, key_high(entry) - ONE, images[at], key_low(entry))


@entry(U32Matrix, I64Matrix, U32Matrix, I64Matrix, int, only_for=LARGE_GROUPS)
def number_roles(images, moves, roles, stack, count):
    """Number the *roles*, the orbits of pairs (object, label); return the next unused number.

    images: uint32[generators, objects], the image of each object under each generator.
    moves: int64[generators, labels], the image of each label under each generator.
    roles: uint32[objects, labels], mutated: each NONE is replaced by its role's number.
    stack: int64[objects * labels, 2], scratch; overwritten.

    New roles are numbered consecutively from ``count``.
    """
    generators, labels = moves.shape
    for root in range(roles.shape[0]):
        for root_label in range(labels):
            if roles[root, root_label] != NONE:
                continue
            roles[root, root_label] = count
            stack[0, STACK_OBJECT] = root
            stack[0, STACK_LABEL] = root_label
            height = 1
            while height:
                height -= 1
                current = stack[height, STACK_OBJECT]
                label = stack[height, STACK_LABEL]
                for generator in range(generators):
                    image = int64(images[generator, current])
                    image_label = moves[generator, label]
                    if roles[image, image_label] == NONE:
                        roles[image, image_label] = count
                        stack[height, STACK_OBJECT] = image
                        stack[height, STACK_LABEL] = image_label
                        height += 1
            count += 1
    return count

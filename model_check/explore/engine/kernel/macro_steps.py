"""Runs of steps: those that only their own node can tell are taken together with the next one.

A step is private if it sends nothing, records nothing, costs nothing and shows nothing. So votes
stay in the inbox until a quorum of them makes a difference, and then count in one step.
docs/explanation/reduction.md argues why nothing is lost.
"""

from numpy import int64

from paxiom.model_check.explore.engine.compiling import entry, inner
from paxiom.model_check.explore.engine.kernel.encoding import (
    LOST,
    MAX_RECORD_OPERATIONS,
    PRUNED,
    RAISED,
    action_of,
    flags_of,
    make_info,
    make_operation,
    operation_count,
    record_size,
)
from paxiom.model_check.explore.engine.kernel.maps import (
    ENOUGH,
    FULL_LISTS,
    FULL_TRANSITIONS,
    I64,
    NONE,
    SIZE_LONGEST,
    SIZE_TRANSITIONS,
    U32,
    Components,
)
from paxiom.model_check.explore.engine.kernel.tables import has_cost

MOST_PRIVATE = 6  # steps in a row; the next one is taken as if others could tell
MOST_FOUND = 64  # components that private steps lead to; others are reached by runs of their own


@inner
def includes(c, exact, one, other):
    """Whether component ``one`` is ``other``, perhaps with further messages in its inbox.

    It can then do all that ``other`` can: one need never arrive. That is not so if messages come in
    order, or take up room: ``exact`` then asks for the same inbox.
    """
    if c.local[one] != c.local[other]:
        return False
    if c.inbox[one] == c.inbox[other]:
        return True
    if exact:
        return False
    at, end = int64(c.inbox_at[c.inbox[one]]), int64(c.inbox_at[c.inbox[one] + 1])
    for k in range(int64(c.inbox_at[c.inbox[other]]), int64(c.inbox_at[c.inbox[other] + 1])):
        while at < end and c.pool[at] < c.pool[k]:
            at += 1
        if at == end or c.pool[at] != c.pool[k]:
            return False
        at += 1
    return True


@inner
def is_included(c, exact, found, count, other):
    """Whether one of the components ``found[:count]`` includes ``other``."""
    for k in range(count):  # noqa: SIM110 - Numba has no generators in any()
        if includes(c, exact, found[k], other):
            return True
    return False


@inner
def is_private(info):
    """Whether only the node itself can tell that a step was taken."""
    return not (operation_count(info) | flags_of(info) & ~LOST)


@inner
def follow(c, slots, exact, g, most, found, far, sure, missing):
    """List the components that up to ``most`` private steps lead to, and how many it takes.

    Returns how many were found; 0 if steps of some are not built. Those are added to ``missing``,
    whose first word says how many there are. Unless it is ``sure`` that ``g`` can be reached,
    nothing is built for it, and perhaps less is found.
    """
    found[0], far[0] = g, 0
    count, at, built = 1, 0, True
    while at < count and far[at] < most:
        here = found[at]
        if c.step_at[here] == NONE:
            built &= not sure
            if sure and missing[0] + 1 < missing.shape[0]:
                missing[0] += 1
                missing[missing[0]] = here
            at += 1
            continue
        row = int64(c.step_at[here]) + 1
        end = int64(c.transitions[row - 1])
        while row < end and count < MOST_FOUND:
            info = c.transitions[row + 1]
            after = int64(c.transitions[row]) * slots + g % slots
            row += int64(record_size(info))
            if is_private(info) and not is_included(c, exact, found, count, after):
                found[count], far[count] = after, far[at] + 1
                count += 1
        at += 1
    return count if built else 0


@inner
def list_runs(c, slots, exact, found, far, count, last, steps):
    """List the runs that end with a step that others can tell, or that no run found goes on from.

    Writes to ``last`` the row of the last step, and to ``steps`` how many there are. Returns the
    number of runs, or -1 if there is no room.
    """
    total = 0
    for k in range(count):
        row = int64(c.step_at[found[k]]) + 1
        end = int64(c.transitions[row - 1])
        while row < end:
            info = c.transitions[row + 1]
            after = int64(c.transitions[row]) * slots + found[k] % slots
            pointless = not exact and flags_of(info) & LOST  # it need never arrive
            if not pointless and is_private(info):
                pointless = is_included(c, exact, found, count, after)
            if not pointless:
                if total == last.shape[0]:
                    return -1
                last[total], steps[total] = row, far[k] + 1
                total += 1
            row += int64(record_size(info))
    return total


@inner
def is_same_elsewhere(c, one, other):
    """Whether two steps do the same outside their node, of whatever kind they are."""
    differ = c.transitions[one + 1] ^ c.transitions[other + 1]
    if flags_of(differ) | operation_count(differ):
        return False
    for k in range(int64(operation_count(c.transitions[one + 1]))):
        if c.transitions[one + 2 + k] != c.transitions[other + 2 + k]:
            return False
    return True


@inner
def drop_needless(c, slots, exact, slot, last, steps, total, found, far, missing):
    """Set the steps of each run to 0 that another one, not longer, makes needless.

    That is one whose last step does the same elsewhere, if so many private steps after it as the
    other run is longer lead to where that ends. Returns whether all was known that this takes.
    """
    known = True
    for one in range(total):
        if steps[one] == 0:
            continue
        spare = -1
        for other in range(total):
            if other != one and steps[other] - steps[one] > spare and is_alike(c, last, one, other):
                spare = steps[other] - steps[one]
        if spare < 0:
            continue
        here = int64(c.transitions[last[one]]) * slots + slot
        leads_on = not flags_of(c.transitions[last[one] + 1]) & (PRUNED | RAISED)
        count, far[0], found[0] = int64(leads_on), 0, here
        if leads_on and spare > 0:
            sure = not has_cost(slots, c.transitions, last[one])
            count = follow(c, slots, exact, here, spare, found, far, sure, missing)
            known &= count > 0
        for other in range(total):
            if other == one or steps[other] < steps[one] or not is_alike(c, last, one, other):
                continue
            there, near = int64(c.transitions[last[other]]) * slots + slot, 0
            while near < count and far[near] <= steps[other] - steps[one]:
                near += 1  # the nearest come first
            if here == there or is_included(c, exact, found, near, there):
                steps[other] = 0
    return known


@inner
def is_alike(c, last, one, other):
    """Whether the last steps of two runs are of one kind, and do the same outside their node."""
    differ = action_of(c.transitions[last[one] + 1] ^ c.transitions[last[other] + 1])
    return not differ and is_same_elsewhere(c, last[one], last[other])


@inner
def write_runs(c, slot, last, steps, total):
    """Append the runs as rows, those of each length together; return where, or -1 without room.

    Runs that do the same become one row, which names the kinds of the others as if they were
    operations on the node itself.
    """
    longest, words = 0, 1
    for k in range(total):
        longest = max(longest, int(steps[k]))
        words += int(record_size(c.transitions[last[k] + 1]))
    begun = int64(c.sizes[SIZE_TRANSITIONS])
    if begun + words + longest + 1 >= c.transitions.shape[0]:
        return -1
    row = begun
    for length in range(1, max(longest, 1) + 1):
        head = row
        row += 1
        for k in range(total):
            if steps[k] != length:
                continue
            begin = row + 2
            for at in range(last[k], last[k] + int64(record_size(c.transitions[last[k] + 1]))):
                c.transitions[row] = c.transitions[at]
                row += 1
            for other in range(k + 1, total):
                same = (
                    steps[other] == length and c.transitions[last[k]] == c.transitions[last[other]]
                )
                if (
                    same
                    and row - begin < MAX_RECORD_OPERATIONS
                    and is_same_elsewhere(c, last[k], last[other])
                ):
                    c.transitions[row] = make_operation(
                        slot, action_of(c.transitions[last[other] + 1])
                    )
                    row += 1
                    steps[other] = 0
            info = c.transitions[begin - 1]
            c.transitions[begin - 1] = make_info(action_of(info), flags_of(info), row - begin)
        c.transitions[head] = row
    c.transitions[row] = 0
    c.sizes[SIZE_TRANSITIONS] = row + 1
    c.sizes[SIZE_LONGEST] = max(c.sizes[SIZE_LONGEST], longest)
    return begun


@entry(Components, int, int, U32, int, I64, I64, I64, I64, I64)
def build_macro_steps(c, slots, exact, wanted, begin, missing, found, far, last, steps):
    """Build the runs of ``wanted[begin:]``; return how far it got and what is short of room.

    Leaves out components for which steps of others are ``missing``.
    """
    for position in range(begin, wanted.shape[0]):
        g = int64(wanted[position])
        if c.transition_at[g] != NONE:
            continue
        count = follow(c, slots, exact, g, MOST_PRIVATE, found, far, True, missing)  # noqa: FBT003
        if count == 0:
            continue
        while far[count - 1] == MOST_PRIVATE:
            count -= 1  # a run ends there
        total = list_runs(c, slots, exact, found, far, count, last, steps)
        if total < 0:
            return position, FULL_LISTS
        slot = g % slots
        if drop_needless(c, slots, exact, slot, last, steps, total, found, far, missing):
            row = write_runs(c, slot, last, steps, total)
            if row < 0:
                return position, FULL_TRANSITIONS
            c.transition_at[g] = row
    return wanted.shape[0], ENOUGH

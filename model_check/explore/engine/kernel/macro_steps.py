"""Partial-order reduction: merge a node's invisible steps into its next visible step.

A step is invisible if it sends nothing to other nodes and leaves the node's observation, the
history and the budgets unchanged. For example, votes stay in the inbox until they form a quorum,
and are then counted in one *macro-step*. For the soundness argument, see
docs/reduction.md.

The *closure* of a component consists of the components that it can reach by invisible steps. The
flag ``exact`` is set on FIFO and bounded networks, where an additional message can disable a step.
"""

from numpy import int64

from paxiom.model_check.explore.engine.compiling import REDUCED, entry, inner
from paxiom.model_check.explore.engine.kernel.encoding import (
    INFO,
    LOST,
    MAX_RECORD_OPERATIONS,
    OPERATIONS,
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
    FITS,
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

MAX_INVISIBLE = 6  # this many consecutive invisible steps end a macro-step
MAX_CLOSURE = 64  # the maximum number of components in a closure
MISSING_COUNT = 0  # the position in ``missing`` of the number of components that follow


@inner
def subsumes(c, exact, one, other):
    """Whether component ``one`` can simulate component ``other``.

    Both must have the same local state, and the inbox of ``one`` must contain that of ``other``.
    Extra messages do not matter, because they need never be delivered. If ``exact`` is set, the
    inboxes must be equal.
    """
    if c.local[one] != c.local[other]:
        return False
    if c.inbox[one] == c.inbox[other]:
        return True
    if exact:
        return False
    at = int64(c.inbox_at[c.inbox[one]])
    end = int64(c.inbox_at[c.inbox[one] + 1])
    for k in range(int64(c.inbox_at[c.inbox[other]]), int64(c.inbox_at[c.inbox[other] + 1])):
        while at < end and c.pool[at] < c.pool[k]:
            at += 1
        if at == end or c.pool[at] != c.pool[k]:
            return False
        at += 1
    return True


@inner
def is_subsumed(c, exact, closure, count, other):
    """Whether one of ``closure[:count]`` subsumes component ``other``.

    closure: int64[n], components g.
    """
    for k in range(count):  # noqa: SIM110 - Numba cannot compile any() over a generator
        if subsumes(c, exact, closure[k], other):
            return True
    return False


@inner
def is_invisible(info):
    """Whether the step with this info word is invisible to properties and to other nodes."""
    # Every operation affects another slot. LOST is the only flag that concerns just this node.
    visible_flags = flags_of(info) & ~LOST
    return operation_count(info) == 0 and visible_flags == 0


@inner
def invisible_closure(c, slots, exact, g, max_distance, closure, distance, reachable, missing):
    """List the components within ``max_distance`` invisible steps of ``g``, breadth first.

    closure: int64[n], receives the components; n is at least MAX_CLOSURE.
    distance: int64[n], receives the number of steps from ``g`` to each component.
    missing: int64[1 + m], a count followed by components whose steps are not built; appended to.

    Returns the number of components, or 0 if some steps must be built first. ``reachable`` says
    whether ``g`` is known to be reachable. If ``reachable`` is false, components whose steps are
    not built go unreported, and the closure may be incomplete.
    """
    closure[0] = g
    distance[0] = 0
    count = 1
    at = 0
    built = True
    while at < count and distance[at] < max_distance:
        current = closure[at]
        if c.step_at[current] == NONE:
            # Only request steps that can occur. Otherwise the closure stays smaller, which is sound
            # because it then subsumes fewer macro-steps.
            if reachable:
                built = False
                if missing[MISSING_COUNT] + 1 < missing.shape[0]:
                    missing[MISSING_COUNT] += 1
                    missing[missing[MISSING_COUNT]] = current
            at += 1
            continue
        group = int64(c.step_at[current])
        end = int64(c.transitions[group])  # A group begins with the offset of its end.
        record = group + 1
        while record < end and count < MAX_CLOSURE:
            info = c.transitions[record + INFO]
            successor = int64(c.transitions[record]) * slots + g % slots
            record += int64(record_size(info))
            if is_invisible(info) and not is_subsumed(c, exact, closure, count, successor):
                closure[count] = successor
                distance[count] = distance[at] + 1
                count += 1
        at += 1
    return count if built else 0


@inner
def list_macro_steps(c, slots, exact, closure, distance, count, last, lengths):
    """List the macro-steps through a closure; return their number, or -1 if ``last`` is full.

    A macro-step ends with a visible step, or with an invisible step that leaves the closure.

    closure, distance: int64[n], the ``count`` components of the closure and their distances.
    last: int64[n], receives the record of each macro-step's last step.
    lengths: int64[n], receives the length of each macro-step.
    """
    total = 0
    for k in range(count):
        group = int64(c.step_at[closure[k]])
        end = int64(c.transitions[group])  # A group begins with the offset of its end.
        record = group + 1
        while record < end:
            info = c.transitions[record + INFO]
            successor = int64(c.transitions[record]) * slots + closure[k] % slots
            # Unless ``exact`` is set, losing a message is equivalent to never delivering it.
            redundant = not exact and (flags_of(info) & LOST) != 0
            if not redundant and is_invisible(info):
                redundant = is_subsumed(c, exact, closure, count, successor)
            if not redundant:
                if total == last.shape[0]:
                    return -1
                last[total] = record
                lengths[total] = distance[k] + 1
                total += 1
            record += int64(record_size(info))
    return total


@inner
def same_effects(c, one, other):
    """Whether two records have the same flags and operations; their actions may differ."""
    difference = c.transitions[one + INFO] ^ c.transitions[other + INFO]
    if flags_of(difference) | operation_count(difference):
        return False
    for k in range(int64(operation_count(c.transitions[one + INFO]))):
        if c.transitions[one + OPERATIONS + k] != c.transitions[other + OPERATIONS + k]:
            return False
    return True


@inner
def drop_subsumed(c, slots, exact, slot, last, lengths, total, closure, distance, missing):
    """Drop each macro-step that another one subsumes; return False if some steps are unbuilt.

    Macro-step A subsumes macro-step B if two conditions hold. First, their last steps have the same
    action and effects. Second, A can be extended with invisible steps, to at most the length of B,
    so that its target subsumes the target of B.

    last: int64[n], the last record of each of the ``total`` macro-steps.
    lengths: int64[n], their lengths; set to 0 for those that are dropped.
    closure, distance: int64[n], scratch; overwritten.
    missing: int64[1 + m], appended to as in :func:`invisible_closure`.
    """
    complete = True
    for one in range(total):
        if lengths[one] == 0:
            continue
        # Find the slack: by how many steps the longest comparable macro-step exceeds this one.
        slack = -1
        for other in range(total):
            if (
                other != one
                and lengths[other] - lengths[one] > slack
                and are_comparable(c, last, one, other)
            ):
                slack = lengths[other] - lengths[one]
        if slack < 0:
            continue
        # List the components that this one's target reaches within that many invisible steps.
        target = int64(c.transitions[last[one]]) * slots + slot
        has_successor = not flags_of(c.transitions[last[one] + INFO]) & (PRUNED | RAISED)
        count = int64(1) if has_successor else int64(0)
        distance[0] = 0
        closure[0] = target
        if has_successor and slack > 0:
            # The budgets may disable a step that has a cost, so its target may never occur.
            reachable = not has_cost(slots, c.transitions, last[one])
            count = invisible_closure(
                c, slots, exact, target, slack, closure, distance, reachable, missing
            )
            if count == 0:
                complete = False
        # Drop each comparable macro-step whose target is subsumed within its own length.
        for other in range(total):
            if (
                other == one
                or lengths[other] < lengths[one]
                or not are_comparable(c, last, one, other)
            ):
                continue
            other_target = int64(c.transitions[last[other]]) * slots + slot
            within_slack = 0
            while within_slack < count and distance[within_slack] <= lengths[other] - lengths[one]:
                within_slack += 1  # the closure is sorted by distance
            if target == other_target or is_subsumed(c, exact, closure, within_slack, other_target):
                lengths[other] = 0
    return complete


@inner
def are_comparable(c, last, one, other):
    """Whether the last steps of two macro-steps have the same action and effects.

    last: int64[n], the last record of each macro-step.
    """
    difference = action_of(c.transitions[last[one] + INFO] ^ c.transitions[last[other] + INFO])
    return not difference and same_effects(c, last[one], last[other])


@inner
def write_macro_steps(c, slot, last, lengths, total):
    """Append macro-steps to ``c.transitions``; return their offset, or -1 if they do not fit.

    The macro-steps are grouped by length. Those that differ only in their action share one record,
    which lists the additional actions as operations on the node's own slot. Also mutates
    ``c.sizes``.

    last: int64[n], the last record of each of the ``total`` macro-steps.
    lengths: int64[n], their lengths; set to 0 for those merged into another record.
    """
    # Check for room, assuming that no records are merged.
    longest = 0
    words = 1
    for k in range(total):
        longest = max(longest, int(lengths[k]))
        words += int(record_size(c.transitions[last[k] + INFO]))
    head = int64(c.sizes[SIZE_TRANSITIONS])
    if head + words + longest + 1 >= c.transitions.shape[0]:
        return -1
    # Write a group for each length. Its first word is reserved for the offset of its end.
    record = head
    for length in range(1, max(longest, 1) + 1):
        group = record
        record += 1
        for k in range(total):
            if lengths[k] != length:
                continue
            # Copy the record of the macro-step's last step.
            info_at = record + INFO
            operations_at = record + OPERATIONS
            for at in range(last[k], last[k] + int64(record_size(c.transitions[last[k] + INFO]))):
                c.transitions[record] = c.transitions[at]
                record += 1
            # Merge into it the later macro-steps that differ only in their action.
            for other in range(k + 1, total):
                same = (
                    lengths[other] == length
                    and c.transitions[last[k]] == c.transitions[last[other]]
                )
                if (
                    same
                    and record - operations_at < MAX_RECORD_OPERATIONS
                    and same_effects(c, last[k], last[other])
                ):
                    c.transitions[record] = make_operation(
                        slot, action_of(c.transitions[last[other] + INFO])
                    )
                    record += 1
                    lengths[other] = 0
            # Count the merged actions among the record's operations.
            info = c.transitions[info_at]
            c.transitions[info_at] = make_info(
                action_of(info), flags_of(info), record - operations_at
            )
        c.transitions[group] = record
    # A 0 follows the last group.
    c.transitions[record] = 0
    c.sizes[SIZE_TRANSITIONS] = record + 1
    c.sizes[SIZE_LONGEST] = max(c.sizes[SIZE_LONGEST], longest)
    return head


@entry(Components, int, int, U32, int, I64, I64, I64, I64, I64, only_for=REDUCED)
def build_macro_steps(c, slots, exact, requested, begin, missing, closure, distance, last, lengths):
    """Build the macro-steps of some components, skipping those that depend on unbuilt steps.

    requested: uint32[components], the components g; those before ``begin`` are skipped.
    missing: int64[1 + m], a count followed by components whose steps are not built; appended to.
    closure, distance, last, lengths: int64[n], scratch; overwritten.

    Mutates ``c.transitions``, ``c.transition_at`` and ``c.sizes``. Returns the position at which to
    resume, and FITS or the code of the array to enlarge.
    """
    for position in range(begin, requested.shape[0]):
        g = int64(requested[position])
        if c.transition_at[g] != NONE:
            continue
        count = invisible_closure(
            c, slots, exact, g, MAX_INVISIBLE, closure, distance, True, missing  # noqa: FBT003
        )  # fmt: skip
        if count == 0:
            continue
        while distance[count - 1] == MAX_INVISIBLE:
            count -= 1  # exclude this component, so that a macro-step ends when it gets there
        total = list_macro_steps(c, slots, exact, closure, distance, count, last, lengths)
        if total < 0:
            return position, FULL_LISTS
        slot = g % slots
        if drop_subsumed(c, slots, exact, slot, last, lengths, total, closure, distance, missing):
            record = write_macro_steps(c, slot, last, lengths, total)
            if record < 0:
                return position, FULL_TRANSITIONS
            c.transition_at[g] = record
    return requested.shape[0], FITS

"""Native composition: steps of components, and operations on them."""

from numpy import int64, uint32, uint64

from paxiom.model_check.explore.engine.compiling import entry, inner
from paxiom.model_check.explore.engine.kernel.encoding import (
    ELIMINATED,
    LIVE,
    LOCAL_EVENTS,
    LOST,
    OVERWRITES,
    OVERWRITES_OWN,
    PRUNED,
    RAISED,
    SPECULATIVE,
    SPECULATIVE_MISS,
    action_of,
    flags_of,
    key_high,
    key_low,
    make_info,
    make_key,
    make_result,
    operation_count,
    operation_number,
    operation_slot,
    outcome_count,
    record_size,
)
from paxiom.model_check.explore.engine.kernel.maps import (
    DUPLICATING,
    ENOUGH,
    FIFO,
    FULL_SCRATCH,
    NONE,
    SIZE_LONGEST,
    SIZE_TRANSITIONS,
    U32,
    U64,
    ZERO,
    Components,
    find,
    full_table,
    intern_component,
    intern_inbox,
    put_result,
)


@inner
def deliverable(c, delivery, start, at):
    """Whether the envelope at ``at`` can come next: no copy of the last, or head of its queue.

    So can the node's own events, for which ``at`` is before the first envelope.
    """
    if at <= start:
        return True
    if delivery == FIFO:
        return c.source[c.pool[at]] != c.source[c.pool[at - 1]]
    return c.pool[at] != c.pool[at - 1]


@inner
def event_key(c, g, start, at):
    """Return the key of the outcomes of an envelope, or of the node's own events."""
    event = LOCAL_EVENTS if at < start else uint64(c.pool[at])
    return make_key(c.local[g], event)


@inner
def inbox_after(c, slots, delivery, g, at, outcome, scratch):
    """Write the inbox of ``g`` after an outcome of the event at ``at``; return its length.

    It includes what the node sends itself.
    """
    box, info = c.inbox[g], c.outcomes[outcome + 1]
    stays = delivery == DUPLICATING and not flags_of(info) & LOST
    length = 0
    for k in range(int64(c.inbox_at[box]), int64(c.inbox_at[box + 1])):
        if k != at or stays:
            scratch[length] = c.pool[k]
            length += 1
    return add_own(c, slots, delivery, g, outcome, scratch, length)


@inner
def add_own(c, slots, delivery, g, outcome, scratch, length):
    """Add what the node sends itself to its inbox ``scratch[:length]``; return the new length."""
    info = c.outcomes[outcome + 1]
    for k in range(int64(operation_count(info))):
        word = c.outcomes[outcome + 2 + k]
        if int64(operation_slot(word)) == g % slots:
            length = add_messages(c, delivery, scratch, length, int64(operation_number(word)))
    return length


@inner
def add_messages(c, delivery, words, length, operation):
    """Add the envelopes of an operation to the inbox ``words[:length]``; return the new length."""
    for k in range(int64(c.operation_at[operation]), int64(c.operation_at[operation + 1])):
        length = add_message(c, delivery, words, length, c.operation_pool[k])
    return length


@inner
def add_message(c, delivery, words, length, envelope):
    """Put an envelope into its place in the inbox ``words[:length]``; return the new length."""
    at = length
    if delivery == FIFO:
        while at > 0 and c.source[words[at - 1]] > c.source[envelope]:
            at -= 1
    else:
        while at > 0 and words[at - 1] > envelope:
            at -= 1
        if delivery == DUPLICATING and at > 0 and words[at - 1] == envelope:
            return length
    for q in range(length, at, -1):
        words[q] = words[q - 1]
    words[at] = envelope
    return length + 1


@inner
def forget(c, local, words, length):
    """Drop the messages that cannot affect a node in this state, now or later."""
    kept = 0
    for k in range(length):
        first = find(c.outcome_map, make_key(local, words[k]))
        if c.outcomes[first] & LIVE:
            words[kept] = words[k]
            kept += 1
        else:
            c.outcomes[first] |= ELIMINATED
    return kept


@entry(Components, int, int, int, U32, U64, U32)
def find_missing_outcomes(c, slots, delivery, forgetful, wanted, missing, scratch):
    """List what steps of the ``wanted`` components need from Python; return how many.

    Each is a key of the outcomes, local << 32 | envelope. To forget messages takes those of what
    the steps lead to, as far as there is room: ask again until there are none. They are SPECULATIVE_MISS if
    a budget may refuse the step.
    """
    count = 0
    for g in wanted:
        start, end = int64(c.inbox_at[c.inbox[g]]), int64(c.inbox_at[c.inbox[g] + 1])
        for at in range(start - 1, end):
            if not deliverable(c, delivery, start, at):
                continue
            key = event_key(c, int64(g), start, at)
            first = find(c.outcome_map, key)
            if first == ~ZERO or c.outcomes[first] & SPECULATIVE:
                missing[count] = key
                count += 1
            elif forgetful:
                outcome = int64(first) + 1
                for _ in range(int64(outcome_count(c.outcomes[first]))):
                    local, info = c.outcomes[outcome], c.outcomes[outcome + 1]
                    if not flags_of(info) & (PRUNED | RAISED):
                        length = inbox_after(c, slots, delivery, int64(g), at, outcome, scratch)
                        unsure = has_cost(slots, c.outcomes, outcome)
                        count = find_unknown(c, local, scratch, length, unsure, missing, count)
                    outcome += int64(record_size(info))
            if count + scratch.shape[0] > missing.shape[0]:
                return count
    return count


@entry(Components, U64, U64)
def find_missing_arrivals(c, keys, missing):
    """List what operations ``keys`` need from Python to forget messages; return how many."""
    count = 0
    for key in keys:
        operation = int64(key_low(key))
        first, last = int64(c.operation_at[operation]), int64(c.operation_at[operation + 1])
        local = c.local[key_high(key)]
        sent = c.operation_pool[first:last]
        count = find_unknown(c, local, sent, last - first, False, missing, count)  # noqa: FBT003
    return count


@inner
def has_cost(slots, words, at):
    """Whether a budget may refuse the step that is described at ``words[at]``."""
    costs = operation_count(words[at + 1]) and int64(operation_slot(words[at + 2])) == slots - 1
    return bool(costs)


@inner
def find_unknown(c, local, words, length, unsure, missing, count):
    """Add the events of ``words[:length]`` whose outcomes are not known to ``missing``."""
    for k in range(length):
        key = make_key(local, words[k])
        first = find(c.outcome_map, key)
        if first == ~ZERO or (c.outcomes[first] & SPECULATIVE and not unsure):
            missing[count] = key | SPECULATIVE_MISS if unsure else key
            count += 1
    return count


@inner
def count_words(c, first):
    """Return how many outcomes start at ``first``, the words of their rows, and messages sent."""
    count, sent = int64(outcome_count(c.outcomes[first])), int64(0)
    at = int64(first) + 1
    for _ in range(count):
        operations = int64(operation_count(c.outcomes[at + 1]))
        for k in range(operations):
            operation = int64(operation_number(c.outcomes[at + 2 + k]))
            sent += int64(c.operation_at[operation + 1] - c.operation_at[operation])
        at += 2 + operations
    return count, at - int64(first) - 1, sent


@inner
def write_steps(c, slots, delivery, capacity, forgetful, overwriting, g, at, first, scratch):
    """Append the outcomes that start at ``first``, of the event at ``at``, as rows of ``g``."""
    outcome, row = int64(first) + 1, int64(c.sizes[SIZE_TRANSITIONS])
    for _ in range(int64(outcome_count(c.outcomes[first]))):
        local, info = c.outcomes[outcome], c.outcomes[outcome + 1]
        if overwriting and flags_of(info) & LOST:
            outcome += int64(record_size(info))
            continue
        after = local  # if it is cut off: the number of the bound
        if not flags_of(info) & (PRUNED | RAISED):
            length = inbox_after(c, slots, delivery, g, at, outcome, scratch)
            if forgetful:
                length = forget(c, local, scratch, length)
            if overwriting and length > capacity and at < int64(c.inbox_at[c.inbox[g]]):
                length = add_own(c, slots, delivery, g, outcome, scratch, 0)
                info |= make_info(0, OVERWRITES_OWN, 0)
            if length > capacity:
                after, info = NONE, info | make_info(0, PRUNED, 0)
            else:
                box = intern_inbox(c, scratch, length)
                after = intern_component(c, slots, g % slots, local, box)
        written = 0
        for k in range(int64(operation_count(info))):
            word = c.outcomes[outcome + 2 + k]
            if int64(operation_slot(word)) != g % slots:
                c.transitions[row + 2 + written] = word
                written += 1
        if overwriting:
            own = int64(flags_of(info) & OVERWRITES_OWN != 0)
            c.sizes[SIZE_LONGEST] = max(c.sizes[SIZE_LONGEST], 1 + own + written)
        c.transitions[row] = after
        c.transitions[row + 1] = make_info(action_of(info), flags_of(info), written)
        outcome += int64(record_size(info))
        row += 2 + written
    c.sizes[SIZE_TRANSITIONS] = row


@entry(Components, int, int, int, int, int, U32, int, U32)
def build_steps(c, slots, delivery, capacity, forgetful, overwriting, wanted, begin, scratch):
    """Build the steps of ``wanted[begin:]``; return how far it got and what is short of room."""
    for position in range(begin, wanted.shape[0]):
        g = int64(wanted[position])
        if c.step_at[g] != NONE:
            continue
        start, end = int64(c.inbox_at[c.inbox[g]]), int64(c.inbox_at[c.inbox[g] + 1])
        fresh, row_words, most = 0, 0, 0
        for at in range(start - 1, end):
            if deliverable(c, delivery, start, at):
                first = find(c.outcome_map, event_key(c, g, start, at))
                count, words, sent = count_words(c, first)
                fresh += count
                row_words += words
                most = max(most, end - start + sent)
        if most > scratch.shape[0]:
            return position, FULL_SCRATCH
        short = full_table(c, slots, g % slots, fresh, fresh * most, row_words + 1)
        if short != ENOUGH:
            return position, short
        begun = c.sizes[SIZE_TRANSITIONS]
        c.sizes[SIZE_TRANSITIONS] += 1
        for at in range(start - 1, end):
            if deliverable(c, delivery, start, at):
                first = find(c.outcome_map, event_key(c, g, start, at))
                write_steps(
                    c, slots, delivery, capacity, forgetful, overwriting, g, at, first, scratch
                )
        c.transitions[begun] = c.sizes[SIZE_TRANSITIONS]
        c.step_at[g] = begun
    return wanted.shape[0], ENOUGH


@entry(Components, int, int, int, int, int, U64, int, U32)
def apply_operations(c, slots, delivery, capacity, forgetful, overwriting, keys, begin, scratch):
    """Carry out operations ``keys[begin:]`` (g << 32 | operation) on components of nodes."""
    for position in range(begin, keys.shape[0]):
        key = keys[position]
        g = int64(key_high(key))
        operation = int64(key_low(key))
        start, end = int64(c.inbox_at[c.inbox[g]]), int64(c.inbox_at[c.inbox[g] + 1])
        length = end - start + int64(c.operation_at[operation + 1] - c.operation_at[operation])
        if length > scratch.shape[0]:
            return position, FULL_SCRATCH
        short = full_table(c, slots, g % slots, 1, length, 0)
        if short != ENOUGH:
            return position, short
        for k in range(start, end):
            scratch[k - start] = c.pool[k]
        length = add_messages(c, delivery, scratch, end - start, operation)
        if forgetful:
            length = forget(c, c.local[g], scratch, length)
        flags = uint32(0)
        if overwriting and length > capacity:
            flags = OVERWRITES
            length = add_messages(c, delivery, scratch, 0, operation)
        if length > capacity:
            result = make_result(0, PRUNED)
        else:
            box = intern_inbox(c, scratch, length)
            result = make_result(intern_component(c, slots, g % slots, c.local[g], box), flags)
        short = put_result(c, g, operation, result)
        if short != ENOUGH:
            return position, short
    return keys.shape[0], ENOUGH

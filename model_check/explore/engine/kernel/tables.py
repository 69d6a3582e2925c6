"""Build the transitions of components from cached handler outcomes, and apply operations.

An event of a component is identified by a position ``at`` in ``c.pool``. A position within the
inbox stands for the delivery of that envelope, and the position just before the inbox stands for
the node's local events. ``outcome`` is the offset of a record in ``c.outcomes``, and ``first`` is
the offset of a header. ``drop_dead`` enables dead-message elimination. ``shows_messages`` says that
a property reads messages, so that the target of a pruned step needs its inboxes.
"""

from numpy import int64, uint64

from paxiom.model_check.explore.engine.compiling import entry, inner
from paxiom.model_check.explore.engine.kernel.encoding import (
    ELIMINATED,
    INFO,
    LIVE,
    LOCAL_EVENTS,
    LOST,
    OPERATIONS,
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
    FIFO,
    FITS,
    FULL_SCRATCH,
    NONE,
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
def is_deliverable(c, delivery, start, at):
    """Whether the event at ``at`` is enabled, in the inbox that begins at ``start``.

    Local events are always enabled. On a FIFO network, only the head of each queue is enabled. On
    other networks, only the first of several equal envelopes is enabled, because the others have
    the same outcomes.
    """
    if at <= start:
        return True
    if delivery == FIFO:
        return c.source[c.pool[at]] != c.source[c.pool[at - 1]]
    return c.pool[at] != c.pool[at - 1]


@inner
def event_key(c, g, start, at):
    """Return the key in ``c.outcome_map`` of the event at ``at`` of component ``g``."""
    event = LOCAL_EVENTS if at < start else uint64(c.pool[at])
    return make_key(c.local[g], event)


@inner
def inbox_after(c, slots, delivery, g, at, outcome, scratch):
    """Compute the inbox of ``g`` after an outcome of the event at ``at``; return its length.

    scratch: uint32[n], receives the inbox, including messages that the node sends to itself.
    """
    inbox = c.inbox[g]
    info = c.outcomes[outcome + INFO]
    stays_in_inbox = delivery == DUPLICATING and not flags_of(info) & LOST
    length = 0
    for k in range(int64(c.inbox_at[inbox]), int64(c.inbox_at[inbox + 1])):
        if k != at or stays_in_inbox:
            scratch[length] = c.pool[k]
            length += 1
    for k in range(int64(operation_count(info))):
        word = c.outcomes[outcome + OPERATIONS + k]
        if int64(operation_slot(word)) == g % slots:
            length = add_messages(c, delivery, scratch, length, int64(operation_number(word)))
    return length


@inner
def add_messages(c, delivery, words, length, operation):
    """Add the envelopes of an operation to an inbox; return the new length.

    words: uint32[n], with the inbox in ``words[:length]``; mutated.
    """
    for k in range(int64(c.operation_at[operation]), int64(c.operation_at[operation + 1])):
        length = add_message(c, delivery, words, length, c.operation_pool[k])
    return length


@inner
def add_message(c, delivery, words, length, envelope):
    """Insert an envelope into an inbox, in canonical order; return the new length.

    words: uint32[n], with the inbox in ``words[:length]``; mutated.
    """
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
def drop_dead_messages(c, local, words, length):
    """Remove the messages that are dead in local state ``local``; return the new length.

    words: uint32[n], with the inbox in ``words[:length]``; mutated.

    Sets ELIMINATED in ``c.outcomes`` for each message removed.
    """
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
def find_missing_outcomes(c, slots, delivery, drop_dead, requested, missing, scratch):
    """List the handler-cache misses that prevent building some components; return their number.

    requested: uint32[components], the components g.
    missing: uint64[m], receives the keys (local state, event).
    scratch: uint32[n], scratch space for one inbox; overwritten.

    Dead-message elimination also needs the outcome of each message in each successor. The keys of
    these outcomes have SPECULATIVE_MISS set if the budgets may disable the step to the successor.
    This function returns early when ``missing`` is nearly full, so call it until it returns 0.
    """
    count = 0
    for g in requested:
        start = int64(c.inbox_at[c.inbox[g]])
        end = int64(c.inbox_at[c.inbox[g] + 1])
        for at in range(start - 1, end):
            if not is_deliverable(c, delivery, start, at):
                continue
            key = event_key(c, int64(g), start, at)
            first = find(c.outcome_map, key)
            if first == ~ZERO or c.outcomes[first] & SPECULATIVE:
                missing[count] = key
                count += 1
            elif drop_dead:
                outcome = int64(first) + 1
                for _ in range(int64(outcome_count(c.outcomes[first]))):
                    local = c.outcomes[outcome]
                    info = c.outcomes[outcome + INFO]
                    if not flags_of(info) & (PRUNED | RAISED):
                        length = inbox_after(c, slots, delivery, int64(g), at, outcome, scratch)
                        speculative = has_cost(slots, c.outcomes, outcome)
                        count = add_misses(c, local, scratch, length, speculative, missing, count)
                    outcome += int64(record_size(info))
            if count + scratch.shape[0] > missing.shape[0]:
                return count
    return count


@entry(Components, U64, U64)
def find_missing_arrivals(c, keys, missing):
    """List the cache misses that prevent deciding whether new messages are dead; return how many.

    keys: uint64[operations], the keys (g, operation) that add the messages.
    missing: uint64[m], receives the keys (local state, envelope); m >= number of messages.
    """
    count = 0
    for key in keys:
        operation = int64(key_low(key))
        first = int64(c.operation_at[operation])
        last = int64(c.operation_at[operation + 1])
        local = c.local[key_high(key)]
        sent = c.operation_pool[first:last]
        count = add_misses(c, local, sent, last - first, False, missing, count)  # noqa: FBT003
    return count


@inner
def has_cost(slots, words, at):
    """Whether the record at ``words[at]`` charges the budgets, which may disable its step.

    words: uint32[n], either ``c.outcomes`` or ``c.transitions``.
    """
    if operation_count(words[at + INFO]) == 0:
        return False
    budget_slot = slots - 1  # An operation on this slot comes first in its record.
    return int64(operation_slot(words[at + OPERATIONS])) == budget_slot


@inner
def add_misses(c, local, words, length, speculative, missing, count):
    """Report the envelopes without a cached outcome in ``local``; return the new ``count``.

    words: uint32[n], with the envelopes in ``words[:length]``.
    missing: uint64[m], keys; appended to from index ``count``.
    """
    for k in range(length):
        key = make_key(local, words[k])
        first = find(c.outcome_map, key)
        if first == ~ZERO or (c.outcomes[first] & SPECULATIVE and not speculative):
            missing[count] = key | SPECULATIVE_MISS if speculative else key
            count += 1
    return count


@inner
def count_words(c, first):
    """Count the records after the header at ``first``, their words, and the messages they send."""
    count = int64(outcome_count(c.outcomes[first]))
    sent = int64(0)
    at = int64(first) + 1
    for _ in range(count):
        operations = int64(operation_count(c.outcomes[at + INFO]))
        for k in range(operations):
            operation = int64(operation_number(c.outcomes[at + OPERATIONS + k]))
            sent += int64(c.operation_at[operation + 1] - c.operation_at[operation])
        at += OPERATIONS + operations
    return count, at - int64(first) - 1, sent


@inner
def write_steps(c, slots, delivery, capacity, drop_dead, shows_messages, g, at, first, scratch):
    """Append the outcomes of the event at ``at`` to ``c.transitions``, as steps of ``g``.

    scratch: uint32[n], scratch space for one inbox; overwritten.

    Also mutates ``c`` by interning the successors and marking eliminated messages.
    """
    outcome = int64(first) + 1
    record = int64(c.sizes[SIZE_TRANSITIONS])
    for _ in range(int64(outcome_count(c.outcomes[first]))):
        local = c.outcomes[outcome]
        info = c.outcomes[outcome + INFO]
        after = local
        if not flags_of(info) & RAISED:
            length = inbox_after(c, slots, delivery, g, at, outcome, scratch)
            if drop_dead and not flags_of(info) & PRUNED:
                length = drop_dead_messages(c, local, scratch, length)
            if length > capacity:
                info = info | make_info(0, PRUNED, 0)
            if flags_of(info) & PRUNED and not shows_messages:
                length = 0
            inbox = intern_inbox(c, scratch, length)
            after = intern_component(c, slots, g % slots, local, inbox)
        written = 0
        for k in range(int64(operation_count(info))):
            word = c.outcomes[outcome + OPERATIONS + k]
            if int64(operation_slot(word)) != g % slots:
                c.transitions[record + OPERATIONS + written] = word
                written += 1
        c.transitions[record] = after
        c.transitions[record + INFO] = make_info(action_of(info), flags_of(info), written)
        outcome += int64(record_size(info))
        record += OPERATIONS + written
    c.sizes[SIZE_TRANSITIONS] = record


@entry(Components, int, int, int, int, int, U32, int, U32)
def build_steps(c, slots, delivery, capacity, drop_dead, shows_messages, requested, begin, scratch):
    """Build the single steps of some components, whose outcomes must be cached.

    requested: uint32[components], the components g; those before ``begin`` are skipped.
    scratch: uint32[n], scratch space for one inbox; overwritten.

    Mutates ``c``: appends to ``transitions``, sets ``step_at`` and interns the successors. Returns
    the position at which to resume, and FITS or the code of the array to enlarge.
    """
    for position in range(begin, requested.shape[0]):
        g = int64(requested[position])
        if c.step_at[g] != NONE:
            continue
        start = int64(c.inbox_at[c.inbox[g]])
        end = int64(c.inbox_at[c.inbox[g] + 1])
        components = 0
        record_words = 0
        max_length = 0
        for at in range(start - 1, end):
            if is_deliverable(c, delivery, start, at):
                first = find(c.outcome_map, event_key(c, g, start, at))
                count, words, sent = count_words(c, first)
                components += count
                record_words += words
                max_length = max(max_length, end - start + sent)
        if max_length > scratch.shape[0]:
            return position, FULL_SCRATCH
        full = full_table(
            c, slots, g % slots, components, components * max_length, record_words + 1
        )
        if full != FITS:
            return position, full
        head = c.sizes[SIZE_TRANSITIONS]
        c.sizes[SIZE_TRANSITIONS] += 1
        for at in range(start - 1, end):
            if is_deliverable(c, delivery, start, at):
                first = find(c.outcome_map, event_key(c, g, start, at))
                write_steps(
                    c, slots, delivery, capacity, drop_dead, shows_messages, g, at, first, scratch
                )
        c.transitions[head] = c.sizes[SIZE_TRANSITIONS]
        c.step_at[g] = head
    return requested.shape[0], FITS


@entry(Components, int, int, int, int, int, U64, int, U32)
def apply_operations(c, slots, delivery, capacity, drop_dead, shows_messages, keys, begin, scratch):
    """Compute the results of operations that add messages to inboxes.

    keys: uint64[operations], the keys (g, operation); those before ``begin`` are skipped.
    scratch: uint32[n], scratch space for one inbox; overwritten.

    Mutates ``c``: stores the results and interns the new components. Returns the position at which
    to resume, and FITS or the code of the array to enlarge.
    """
    for position in range(begin, keys.shape[0]):
        key = keys[position]
        g = int64(key_high(key))
        operation = int64(key_low(key))
        start = int64(c.inbox_at[c.inbox[g]])
        end = int64(c.inbox_at[c.inbox[g] + 1])
        length = end - start + int64(c.operation_at[operation + 1] - c.operation_at[operation])
        if length > scratch.shape[0]:
            return position, FULL_SCRATCH
        full = full_table(c, slots, g % slots, 1, length, 0)
        if full != FITS:
            return position, full
        for k in range(start, end):
            scratch[k - start] = c.pool[k]
        length = add_messages(c, delivery, scratch, end - start, operation)
        if drop_dead:
            length = drop_dead_messages(c, c.local[g], scratch, length)
        index = g // slots
        if length <= capacity or shows_messages:
            inbox = intern_inbox(c, scratch, length)
            index = int64(intern_component(c, slots, g % slots, c.local[g], inbox))
        result = make_result(index, PRUNED if length > capacity else 0)
        full = put_result(c, g, operation, result)
        if full != FITS:
            return position, full
    return keys.shape[0], FITS

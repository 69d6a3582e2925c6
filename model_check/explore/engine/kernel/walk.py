"""Random walks: advance many walkers, each until it needs a result from Python.

A *walker* is one random walk in progress. Walkers use the same caches as the exhaustive search: the
handler cache, and the cached results of operations on histories and budgets. Each walker stores its
own inboxes: a walk sees most inboxes only once, so interning them would dominate the running time.

A walker chooses among the transitions that the search would take. There is one transition per
outcome of each event at each node, including crashes within a step. A transition is excluded if a
budget or a bound disables it. The choice is weighted by action, and a stuttering step has the same
low weight as a fault. Random numbers depend only on the walker's seed and step count, so waiting
for Python does not change a walk. A 32-bit random number is scaled to the total weight w, so each
step's probability has a relative error of at most w / 2**32.

In each state, the walker's *scout* takes one of the pruned steps, whose target is then checked. The
walker itself stays within the bounds. A scout's ``length`` is that of its walker plus one once it
has done so.

``begin`` and ``end`` delimit the operation words of a record in ``c.outcomes``. ``inbox_index`` is
the position of the delivered message in its inbox, or -1 for a local event.
"""

from numpy import int64, uint8, uint32, uint64

from paxiom.model_check.explore.engine.compiling import WALKS, entry, inlined, inner
from paxiom.model_check.explore.engine.kernel.encoding import (
    INFO,
    LOCAL_EVENTS,
    LOST,
    OPERATIONS,
    PRUNED,
    RAISED,
    VIOLATION,
    VISIBLE,
    action_of,
    flags_of,
    make_key,
    operation_count,
    operation_number,
    operation_slot,
    outcome_count,
    result_flags,
    result_index,
)
from paxiom.model_check.explore.engine.kernel.maps import (
    DUPLICATING,
    FIFO,
    GOLDEN,
    NONE,
    ONE,
    WORD,
    ZERO,
    Components,
    find,
    find_result,
    mix,
)
from paxiom.model_check.explore.engine.kernel.states import Layout
from paxiom.model_check.explore.engine.kernel.tables import add_message
from paxiom.model_check.explore.engine.kernel.walkers import (
    ALL_STEPS,
    ENDED,
    FAILED,
    IO_INBOX_FULL,
    IO_OPERATIONS,
    IO_OPTIONS,
    IO_OUTCOMES,
    IO_STEPS,
    MAX_MISSES,
    MAX_UNCHECKED,
    STEP_INBOX_INDEX,
    STEP_OUTCOME,
    STEP_SLOT,
    STUCK,
    UNKNOWN,
    WALKING,
    WEIGHT_SO_FAR,
    WalkConfig,
    WalkData,
    Walkers,
    WalkStats,
    fingerprint_of,
    sample_state,
)

# --- one step ----------------------------------------------------------------------------------


@inlined
def result_of(c, config, walkers, walker, word, stats):
    """Return the result of an operation on the history or the budgets, or UNKNOWN.

    A cache miss is appended to ``stats.missing_operations``.
    """
    target = operation_slot(word)
    g = uint64(walkers.ids[walker, target]) * uint64(config.slots) + target
    operation = operation_number(word)
    value = find_result(c, g, operation)
    if value == UNKNOWN:
        stats.missing_operations[stats.io[IO_OPERATIONS]] = make_key(g, operation)
        stats.io[IO_OPERATIONS] += 1
    return value


@inlined
def is_over_budget(c, config, walkers, walker, begin, end, stats):
    """Return ONE if the budgets disable these operations, ZERO if not, or UNKNOWN.

    Only budget operations can disable a step, so the others are not looked up. Reports a cache miss
    in ``stats``.
    """
    for at in range(begin, end):
        if int64(operation_slot(c.outcomes[at])) == config.slots - 1:
            value = result_of(c, config, walkers, walker, c.outcomes[at], stats)
            if value == UNKNOWN:
                return UNKNOWN
            if value == uint64(NONE):
                return ONE
    return ZERO


@inner
def overflows(c, config, walkers, walker, slot, inbox_index, begin, end):
    """Whether these operations would exceed the network's capacity for some inbox."""
    for at in range(begin, end):
        word = c.outcomes[at]
        target = int64(operation_slot(word))
        operation = operation_number(word)
        if target >= config.slots - 2:
            continue
        consumed = target == slot and inbox_index >= 0 and config.delivery != DUPLICATING
        count = walkers.inbox_size[walker, target] - int64(consumed)
        first = c.operation_at[operation]
        last = c.operation_at[operation + 1]
        for k in range(first, last):
            new = True
            if config.delivery == DUPLICATING:
                new = k == first or c.operation_pool[k] != c.operation_pool[k - 1]
                for q in range(walkers.inbox_size[walker, target]):
                    new &= walkers.inboxes[walker, target, q] != c.operation_pool[k]
            if new:
                count += 1
        if count > config.capacity:
            return True
    return False


@inner
def is_stuttering(c, config, walkers, walker, begin, end, stats):
    """Return ONE if these operations change nothing, ZERO if they change the state, or UNKNOWN.

    Reports a cache miss in ``stats``.
    """
    for at in range(begin, end):
        word = c.outcomes[at]
        target = int64(operation_slot(word))
        operation = operation_number(word)
        if target >= config.slots - 2:
            value = result_of(c, config, walkers, walker, word, stats)
            if value == UNKNOWN:
                return UNKNOWN
            if result_index(value) != uint64(walkers.ids[walker, target]):
                return ZERO
            continue
        for k in range(c.operation_at[operation], c.operation_at[operation + 1]):
            in_inbox = False
            for q in range(walkers.inbox_size[walker, target]):
                in_inbox |= walkers.inboxes[walker, target, q] == c.operation_pool[k]
            if not in_inbox or config.delivery != DUPLICATING:
                return ZERO
    return ONE


@inlined
def is_deliverable(c, config, inbox, at):
    """Whether the message at ``at`` is first in its FIFO queue, or first among its copies.

    inbox: uint32[capacity], a walker's inbox.
    """
    if at == 0:
        return True
    if config.delivery == FIFO:
        return c.source[inbox[at - ONE]] != c.source[inbox[at]]
    return inbox[at - ONE] != inbox[at]


@inner
def weigh_steps(c, config, data, walkers, walker, number, stats):
    """Return the total weight of the enabled steps, or -1 after reporting a miss in ``stats``.

    Stops at the first step at which the running total exceeds ``number``, and writes that step to
    ``stats.chosen``. If ``number`` is ALL_STEPS, fills ``stats.options``, ``stats.pruned_here`` and
    ``stats.chosen_pruned`` instead.
    """
    total = int64(0)
    pruned = ZERO
    known = True
    listing = number == ALL_STEPS
    if listing:
        stats.io[IO_OPTIONS] = 0
        stats.chosen_pruned[STEP_SLOT] = -1
        for bound in range(stats.pruned_here.shape[0]):
            stats.pruned_here[bound] = 0
    max_misses = stats.io[IO_OUTCOMES] + MAX_MISSES
    for slot in range(config.slots - 2):
        local = walkers.ids[walker, slot]
        inbox = walkers.inboxes[walker, slot]
        for inbox_index in range(-1, walkers.inbox_size[walker, slot]):
            event = LOCAL_EVENTS
            if inbox_index >= 0:
                if not is_deliverable(c, config, inbox, uint64(inbox_index)):
                    continue
                event = uint64(inbox[uint64(inbox_index)])
            first = find(c.outcome_map, make_key(local, event))
            if first == UNKNOWN:
                if stats.io[IO_OUTCOMES] < max_misses:
                    stats.missing_outcomes[stats.io[IO_OUTCOMES]] = make_key(local, event)
                    stats.io[IO_OUTCOMES] += 1
                known = False
            if not known:
                continue
            at = first + ONE
            for _ in range(outcome_count(c.outcomes[first])):
                info = uint64(c.outcomes[at + uint64(INFO)])
                flags = flags_of(info)
                begin = at + uint64(OPERATIONS)
                end = begin + operation_count(info)
                disabled = is_over_budget(c, config, walkers, walker, begin, end, stats)
                if disabled == UNKNOWN:
                    return int64(-1)
                if disabled:
                    pass
                elif flags & uint64(PRUNED) or overflows(
                    c, config, walkers, walker, slot, inbox_index, begin, end
                ):
                    if listing:
                        stats.pruned_here[c.bound_of[c.outcomes[at]]] += 1
                        pruned += ONE
                        if (
                            mix(random_number(walkers, walker) + pruned) % pruned == ZERO
                        ):  # a reservoir
                            choose(stats.chosen_pruned, slot, inbox_index, int64(at))
                else:
                    weight = data.weights[action_of(info)]
                    keeps_local = c.outcomes[at] == walkers.ids[walker, slot]
                    if (
                        weight > 1
                        and keeps_local
                        and (inbox_index < 0 or config.delivery == DUPLICATING)
                    ):
                        stutters = is_stuttering(c, config, walkers, walker, begin, end, stats)
                        if stutters == UNKNOWN:
                            return int64(-1)
                        weight = int64(1) if stutters else weight
                    total += weight
                    if listing:
                        list_option(stats, slot, inbox_index, int64(at), total)
                    elif total > number:
                        choose(stats.chosen, slot, inbox_index, int64(at))
                        return total
                at = end
    return total if known else int64(-1)


@inlined
def list_option(stats, slot, inbox_index, outcome, total):
    """Append an enabled step to ``stats.options``, unless the array is full."""
    at = stats.io[IO_OPTIONS]
    if at < stats.options.shape[0]:
        stats.options[at, STEP_SLOT] = slot
        stats.options[at, STEP_INBOX_INDEX] = inbox_index
        stats.options[at, STEP_OUTCOME] = outcome
        stats.options[at, WEIGHT_SO_FAR] = total
        stats.io[IO_OPTIONS] += 1


@inner
def pick(c, config, data, walkers, walker, number, stats):
    """Write the step at cumulative weight ``number`` to ``stats.chosen``.

    If that step did not fit in ``stats.options``, calls :func:`weigh_steps` again to find it.
    """
    for at in range(stats.io[IO_OPTIONS]):
        if stats.options[at, WEIGHT_SO_FAR] > number:
            choose(
                stats.chosen,
                stats.options[at, STEP_SLOT],
                stats.options[at, STEP_INBOX_INDEX],
                stats.options[at, STEP_OUTCOME],
            )
            return
    weigh_steps(c, config, data, walkers, walker, number, stats)


@inlined
def choose(chosen, slot, inbox_index, outcome):
    """Write a step to ``chosen``.

    chosen: int64[3]; overwritten.
    """
    chosen[STEP_SLOT] = slot
    chosen[STEP_INBOX_INDEX] = inbox_index
    chosen[STEP_OUTCOME] = outcome


@inlined
def random_number(walkers, walker):
    """Return 64 random bits for the next step of a walker."""
    return mix(walkers.key[walker] + uint64(walkers.length[walker] + 1) * GOLDEN)


@inner
def is_ready(c, config, walkers, walker, begin, end, stats):
    """Whether the inbox arrays can hold the new messages and all results are known.

    Reports cache misses and full inboxes in ``stats``.
    """
    ready = True
    for at in range(begin, end):
        word = c.outcomes[at]
        target = int64(operation_slot(word))
        operation = operation_number(word)
        if target >= config.slots - 2:
            ready &= result_of(c, config, walkers, walker, word, stats) != UNKNOWN
            continue
        added = int64(c.operation_at[operation + 1]) - int64(c.operation_at[operation])
        if walkers.inbox_size[walker, target] + added > walkers.inboxes.shape[2]:
            stats.io[IO_INBOX_FULL] = 1
            ready = False
    return ready


@inner
def remove_message(walkers, walker, slot, inbox_index):
    """Remove a message, mutating ``walkers.inboxes`` and ``walkers.inbox_size``."""
    walkers.inbox_size[walker, slot] -= 1
    for at in range(inbox_index, walkers.inbox_size[walker, slot]):
        walkers.inboxes[walker, slot, at] = walkers.inboxes[walker, slot, at + 1]


@inner
def apply_operation(c, config, walkers, walker, word, stats):
    """Apply an operation to a walker; return the flags of its result.

    The result of an operation on the history or the budgets must already be cached.
    Mutates ``walkers.ids``, or ``walkers.inboxes`` and ``walkers.inbox_size``.
    """
    target = int64(operation_slot(word))
    operation = operation_number(word)
    if target >= config.slots - 2:
        value = result_of(c, config, walkers, walker, word, stats)
        walkers.ids[walker, target] = uint32(result_index(value))
        return result_flags(value)
    inbox = walkers.inboxes[walker, target]
    for k in range(c.operation_at[operation], c.operation_at[operation + 1]):
        size = walkers.inbox_size[walker, target]
        envelope = c.operation_pool[k]
        walkers.inbox_size[walker, target] = add_message(c, config.delivery, inbox, size, envelope)
    return ZERO


@inner
def take(c, config, walkers, walker, chosen, stats):
    """Take a step; return its flags, or UNKNOWN if the walker must wait.

    chosen: int64[3], the step.

    Mutates the walker's state in ``walkers``, and reports cache misses in ``stats``.
    """
    slot = chosen[STEP_SLOT]
    inbox_index = chosen[STEP_INBOX_INDEX]
    at = uint64(chosen[STEP_OUTCOME])
    info = uint64(c.outcomes[at + uint64(INFO)])
    flags = flags_of(info)
    if flags & uint64(RAISED):
        return flags
    begin = at + uint64(OPERATIONS)
    end = begin + operation_count(info)
    if not is_ready(c, config, walkers, walker, begin, end, stats):
        return UNKNOWN
    walkers.ids[walker, slot] = c.outcomes[at]
    if inbox_index >= 0 and (config.delivery != DUPLICATING or flags & uint64(LOST)):
        remove_message(walkers, walker, slot, inbox_index)
    history = uint64(config.slots - 2)
    history_g = uint64(walkers.ids[walker, history]) * uint64(config.slots) + history
    idle_flags = uint64(c.idle_flags[c.local[history_g]])
    for k in range(begin, end):
        if operation_slot(c.outcomes[k]) == history:
            idle_flags = ZERO
        flags |= apply_operation(c, config, walkers, walker, c.outcomes[k], stats)
    return flags | idle_flags


# --- walks -------------------------------------------------------------------------------------


@inner
def save_for_checking(c, config, layout, walkers, walker):
    """Save a walker's state for invariant checking. Omit the inboxes, which no property reads.

    Mutates ``walkers.words``, ``walkers.unchecked`` and ``walkers.unchecked_at``.
    """
    position = walkers.unchecked[walker]
    origin = uint64((walker * MAX_UNCHECKED + position) * config.width)
    for k in range(config.width):
        walkers.words[origin + uint64(k)] = ZERO
    for slot in range(config.slots):
        index = uint64(walkers.ids[walker, slot])
        if slot < config.slots - 2:
            index = find(c.component_map, make_key(index, 0))  # inbox 0 is the empty inbox
        walkers.words[origin + layout.word[slot]] |= index << layout.shift[slot]
    walkers.unchecked_at[walker, position] = walkers.length[walker]
    walkers.unchecked[walker] += 1


@inner
def send_scout(c, config, layout, walkers, scouts, walker, stats):
    """Let a scout take ``stats.chosen_pruned``; return whether its walker may go on.

    If the step may violate an action property, the walker waits where it is until Python has
    looked. Mutates ``stats`` and that walker's entries in ``scouts``.
    """
    if scouts.length[walker] > walkers.length[walker]:
        return True
    if scouts.unchecked[walker] == MAX_UNCHECKED:
        return False
    for slot in range(config.slots):
        scouts.ids[walker, slot] = walkers.ids[walker, slot]
    for slot in range(config.slots - 2):
        scouts.inbox_size[walker, slot] = walkers.inbox_size[walker, slot]
        for at in range(walkers.inbox_size[walker, slot]):
            scouts.inboxes[walker, slot, at] = walkers.inboxes[walker, slot, at]
    flags = take(c, config, scouts, walker, stats.chosen_pruned, stats)
    if flags == UNKNOWN:
        return False
    scouts.length[walker] = walkers.length[walker] + 1
    if flags & uint64(VIOLATION):
        scouts.status[walker] = FAILED
        return False
    if flags & uint64(VISIBLE):
        save_for_checking(c, config, layout, scouts, walker)
    return True


@inner
def advance(c, config, data, layout, walkers, scouts, walker, limit, stats):
    """Advance one walker as far as possible; return its new status.

    Mutates ``stats`` and that walker's entries in ``walkers`` and ``scouts``.
    """
    if walkers.length[walker] == 0:
        sample_state(stats, fingerprint_of(c, config, data, walkers, walker))
    while walkers.length[walker] < limit:
        if walkers.unchecked[walker] == MAX_UNCHECKED:
            return WALKING
        total = weigh_steps(c, config, data, walkers, walker, ALL_STEPS, stats)
        if total < 0:
            return WALKING
        if (
            config.has_scouts
            and stats.chosen_pruned[STEP_SLOT] >= 0
            and not send_scout(c, config, layout, walkers, scouts, walker, stats)
        ):
            return WALKING
        flags = ZERO
        if total > 0:
            drawn = random_number(walkers, walker) >> WORD
            number = int64((drawn * uint64(total)) >> WORD)
            pick(c, config, data, walkers, walker, number, stats)
            flags = take(c, config, walkers, walker, stats.chosen, stats)
        if flags == UNKNOWN:
            return WALKING
        for bound in range(stats.pruned_here.shape[0]):
            stats.pruned[bound] += stats.pruned_here[bound]
        if total == 0:
            return STUCK
        walkers.length[walker] += 1
        if not flags & uint64(RAISED):
            stats.actions[action_of(c.outcomes[stats.chosen[STEP_OUTCOME] + INFO])] += 1
            stats.io[IO_STEPS] += 1
        if flags & uint64(VIOLATION):
            return FAILED
        sample_state(stats, fingerprint_of(c, config, data, walkers, walker))
        if flags & uint64(VISIBLE):
            save_for_checking(c, config, layout, walkers, walker)
    return ENDED


@entry(
    Components,
    WalkConfig,
    WalkData,
    Layout,
    Walkers,
    Walkers,
    int,
    int,
    int,
    WalkStats,
    nogil=True,
    only_for=WALKS,
)
def walk(c, config, data, layout, walkers, scouts, begin, end, limit, stats):
    """Advance the walkers in ``range(begin, end)`` until each has ended or must wait for Python.

    A walker waits on a cache miss, on a full inbox array, and after saving MAX_UNCHECKED states.
    Mutates ``stats`` and those walkers' entries in ``walkers`` and ``scouts``.
    """
    for walker in range(begin, end):
        if walkers.status[walker] == WALKING:
            walkers.status[walker] = uint8(
                advance(c, config, data, layout, walkers, scouts, walker, limit, stats)
            )

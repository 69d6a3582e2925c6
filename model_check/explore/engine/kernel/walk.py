"""Random walks: many walkers, each advanced until it needs a result from Python.

Walkers share with the explorer the outcomes of events at local states, and of operations on
histories and budgets. They carry their inboxes themselves: a walk sees most inboxes only once, and
interning them would dominate the time.

A walker chooses among the steps that the explorers would take from its state: one for each outcome
of each event at each node, including crashes within a step, unless a budget is spent or a bound
exceeded. It chooses by weight, uniformly if all weights are equal; a step that changes nothing
weighs as little as a fault. Random numbers depend only on the walker's key and the number of steps
taken, so a walker that waits for Python continues as if nothing had happened. (Scaling a 32-bit
random number to the total weight w prefers no step by more than w / 2**32.)
"""

from numpy import int64, uint8, uint32, uint64

from paxiom.model_check.explore.engine.compiling import entry, inlined, inner
from paxiom.model_check.explore.engine.kernel.encoding import (
    LOCAL_EVENTS,
    LOST,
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
    STUCK,
    UNKNOWN,
    WALKING,
    WalkConfig,
    WalkData,
    Walkers,
    WalkStats,
    fingerprint_of,
    note,
)

# --- one step ----------------------------------------------------------------------------------


@inlined
def result_of(c, rules, walkers, walker, word, tally):
    """Return the result of an operation on the history or the budgets, or UNKNOWN."""
    target = operation_slot(word)
    g = uint64(walkers.ids[walker, target]) * uint64(rules.slots) + target
    operation = operation_number(word)
    value = find_result(c, g, operation)
    if value == UNKNOWN:
        tally.missing_operations[tally.io[IO_OPERATIONS]] = make_key(g, operation)
        tally.io[IO_OPERATIONS] += 1
    return value


@inlined
def is_refused(c, rules, walkers, walker, begin, end, tally):
    """Whether the budgets refuse these operations: ONE if so, UNKNOWN if Python must answer first.

    Nothing but a budget ever refuses, so nothing else has to be looked up to know what is possible.
    """
    for at in range(begin, end):
        if int64(operation_slot(c.outcomes[at])) == rules.slots - 1:
            value = result_of(c, rules, walkers, walker, c.outcomes[at], tally)
            if value == UNKNOWN:
                return UNKNOWN
            if value == uint64(NONE):
                return ONE
    return ZERO


@inner
def overflows(c, rules, walkers, walker, slot, place, begin, end):
    """Whether these operations put more messages into an inbox than there is room for."""
    for at in range(begin, end):
        word = c.outcomes[at]
        target, operation = int64(operation_slot(word)), operation_number(word)
        if target >= rules.slots - 2:
            continue
        gone = target == slot and place >= 0 and rules.delivery != DUPLICATING
        count = walkers.inbox_size[walker, target] - int64(gone)
        first, last = c.operation_at[operation], c.operation_at[operation + 1]
        for k in range(first, last):
            new = True
            if rules.delivery == DUPLICATING:
                new = k == first or c.operation_pool[k] != c.operation_pool[k - 1]
                for q in range(walkers.inbox_size[walker, target]):
                    new &= walkers.inboxes[walker, target, q] != c.operation_pool[k]
            count += int64(new)
        if count > rules.capacity:
            return True
    return False


@inner
def is_idle(c, rules, walkers, walker, begin, end, tally):
    """Whether these operations change nothing: ONE if so, UNKNOWN if Python must answer first."""
    for at in range(begin, end):
        word = c.outcomes[at]
        target, operation = int64(operation_slot(word)), operation_number(word)
        if target >= rules.slots - 2:
            value = result_of(c, rules, walkers, walker, word, tally)
            if value == UNKNOWN:
                return UNKNOWN
            if result_index(value) != uint64(walkers.ids[walker, target]):
                return ZERO
            continue
        for k in range(c.operation_at[operation], c.operation_at[operation + 1]):
            there = False
            for q in range(walkers.inbox_size[walker, target]):
                there |= walkers.inboxes[walker, target, q] == c.operation_pool[k]
            if not there or rules.delivery != DUPLICATING:
                return ZERO
    return ONE


@inlined
def can_come(c, rules, box, at):
    """Whether the message at ``at`` can arrive next: no duplicate, or the head of its queue."""
    if at == 0:
        return True
    if rules.delivery == FIFO:
        return c.source[box[at - ONE]] != c.source[box[at]]
    return box[at - ONE] != box[at]


@inner
def weigh(c, rules, facts, walkers, walker, number, tally):
    """Return the total weight of the possible steps, or -1 if a result from Python is missing.

    Stops when the total exceeds ``number``, and writes the last step to ``tally.chosen``. With
    ALL_STEPS it lists the steps, and counts those that bounds cut off.
    """
    total, known, whole = int64(0), True, number == ALL_STEPS
    if whole:
        tally.io[IO_OPTIONS] = 0
        for bound in range(tally.pruned_here.shape[0]):
            tally.pruned_here[bound] = 0
    most = tally.io[IO_OUTCOMES] + MAX_MISSES
    for slot in range(rules.slots - 2):
        local, box = walkers.ids[walker, slot], walkers.inboxes[walker, slot]
        for place in range(-1, walkers.inbox_size[walker, slot]):
            event = LOCAL_EVENTS
            if place >= 0:
                if not can_come(c, rules, box, uint64(place)):
                    continue
                event = uint64(box[uint64(place)])
            first = find(c.outcome_map, make_key(local, event))
            if first == UNKNOWN:
                if tally.io[IO_OUTCOMES] < most:
                    tally.missing_outcomes[tally.io[IO_OUTCOMES]] = make_key(local, event)
                    tally.io[IO_OUTCOMES] += 1
                known = False
            if not known:
                continue
            at = first + ONE
            for _ in range(outcome_count(c.outcomes[first])):
                info = uint64(c.outcomes[at + ONE])
                flags = flags_of(info)
                begin = at + uint64(2)
                end = begin + operation_count(info)
                refused = is_refused(c, rules, walkers, walker, begin, end, tally)
                if refused == UNKNOWN:
                    return int64(-1)
                if refused:
                    pass
                elif flags & uint64(PRUNED):
                    tally.pruned_here[c.outcomes[at]] += int64(whole)
                elif overflows(c, rules, walkers, walker, slot, place, begin, end):
                    tally.pruned_here[tally.pruned_here.shape[0] - 1] += int64(whole)
                else:
                    weight = facts.weights[action_of(info)]
                    stays = c.outcomes[at] == walkers.ids[walker, slot]
                    if weight > 1 and stays and (place < 0 or rules.delivery == DUPLICATING):
                        idle = is_idle(c, rules, walkers, walker, begin, end, tally)
                        if idle == UNKNOWN:
                            return int64(-1)
                        weight = int64(1) if idle else weight
                    total += weight
                    if whole:
                        list_option(tally, slot, place, int64(at), total)
                    elif total > number:
                        choose(tally, slot, place, int64(at))
                        return total
                at = end
    return total if known else int64(-1)


@inlined
def list_option(tally, slot, place, outcome, total):
    """List a possible step, if there is room."""
    at = tally.io[IO_OPTIONS]
    if at < tally.options.shape[0]:
        tally.options[at, 0], tally.options[at, 1] = slot, place
        tally.options[at, 2], tally.options[at, 3] = outcome, total
        tally.io[IO_OPTIONS] += 1


@inner
def pick(c, rules, facts, walkers, walker, number, tally):
    """Choose the step that ``number`` selects, from the list or by weighing again."""
    for at in range(tally.io[IO_OPTIONS]):
        if tally.options[at, 3] > number:
            choose(tally, tally.options[at, 0], tally.options[at, 1], tally.options[at, 2])
            return
    weigh(c, rules, facts, walkers, walker, number, tally)


@inlined
def choose(tally, slot, place, outcome):
    """Record which step is taken."""
    tally.chosen[0], tally.chosen[1], tally.chosen[2] = slot, place, outcome


@inner
def can_be_taken(c, rules, walkers, walker, begin, end, tally):
    """Whether there is room for all messages, and all results of operations are known."""
    possible = True
    for at in range(begin, end):
        word = c.outcomes[at]
        target, operation = int64(operation_slot(word)), operation_number(word)
        if target >= rules.slots - 2:
            possible &= result_of(c, rules, walkers, walker, word, tally) != UNKNOWN
            continue
        added = int64(c.operation_at[operation + 1]) - int64(c.operation_at[operation])
        if walkers.inbox_size[walker, target] + added > walkers.inboxes.shape[2]:
            tally.io[IO_INBOX_FULL] = 1
            possible = False
    return possible


@inner
def take_out(walkers, walker, slot, place):
    """Remove a message from an inbox."""
    walkers.inbox_size[walker, slot] -= 1
    for at in range(place, walkers.inbox_size[walker, slot]):
        walkers.inboxes[walker, slot, at] = walkers.inboxes[walker, slot, at + 1]


@inner
def operate(c, rules, walkers, walker, word, tally):
    """Apply an operation whose result is known; return the flags that it adds."""
    target, operation = int64(operation_slot(word)), operation_number(word)
    if target >= rules.slots - 2:
        value = result_of(c, rules, walkers, walker, word, tally)
        walkers.ids[walker, target] = uint32(result_index(value))
        return result_flags(value)
    box = walkers.inboxes[walker, target]
    for k in range(c.operation_at[operation], c.operation_at[operation + 1]):
        held = walkers.inbox_size[walker, target]
        envelope = c.operation_pool[k]
        walkers.inbox_size[walker, target] = add_message(c, rules.delivery, box, held, envelope)
    return ZERO


@inner
def take(c, rules, walkers, walker, tally):
    """Take the chosen step; return its flags, or UNKNOWN if it must wait."""
    slot, place, at = tally.chosen[0], tally.chosen[1], uint64(tally.chosen[2])
    info = uint64(c.outcomes[at + ONE])
    flags = flags_of(info)
    if flags & uint64(RAISED):
        return flags
    begin = at + uint64(2)
    end = begin + operation_count(info)
    if not can_be_taken(c, rules, walkers, walker, begin, end, tally):
        return UNKNOWN
    walkers.ids[walker, slot] = c.outcomes[at]
    if place >= 0 and (rules.delivery != DUPLICATING or flags & uint64(LOST)):
        take_out(walkers, walker, slot, place)
    history = uint64(rules.slots - 2)
    past = uint64(walkers.ids[walker, history]) * uint64(rules.slots) + history
    silent = uint64(c.idle_flags[c.local[past]])
    for k in range(begin, end):
        if operation_slot(c.outcomes[k]) == history:
            silent = ZERO
        flags |= operate(c, rules, walkers, walker, c.outcomes[k], tally)
    flags |= silent
    tally.actions[action_of(info)] += 1
    tally.io[IO_STEPS] += 1
    return flags


# --- walks -------------------------------------------------------------------------------------


@inner
def keep_for_judgement(c, rules, layout, walkers, walker):
    """Keep a state with a new observation for the properties, which do not see its inboxes."""
    look = walkers.unchecked[walker]
    origin = uint64((walker * MAX_UNCHECKED + look) * rules.width)
    for k in range(rules.width):
        walkers.words[origin + uint64(k)] = ZERO
    for slot in range(rules.slots):
        index = uint64(walkers.ids[walker, slot])
        if slot < rules.slots - 2:
            index = find(c.component_map, make_key(index, 0))  # with the empty inbox, number 0
        walkers.words[origin + layout.word[slot]] |= index << layout.shift[slot]
    walkers.unchecked_at[walker, look] = walkers.length[walker]
    walkers.unchecked[walker] += 1


@inner
def advance(c, rules, facts, layout, walkers, walker, limit, tally):
    """Advance one walker as far as possible; return its new status."""
    if walkers.length[walker] == 0:
        note(tally, fingerprint_of(c, rules, facts, walkers, walker))
    while walkers.length[walker] < limit:
        if walkers.unchecked[walker] == MAX_UNCHECKED:
            return WALKING
        total = weigh(c, rules, facts, walkers, walker, ALL_STEPS, tally)
        if total < 0:
            return WALKING
        flags = ZERO
        if total > 0:
            drawn = mix(walkers.key[walker] + uint64(walkers.length[walker] + 1) * GOLDEN) >> WORD
            number = int64((drawn * uint64(total)) >> WORD)
            pick(c, rules, facts, walkers, walker, number, tally)
            flags = take(c, rules, walkers, walker, tally)
        if flags == UNKNOWN:
            return WALKING
        for bound in range(tally.pruned_here.shape[0]):
            tally.pruned[bound] += tally.pruned_here[bound]
        if total == 0:
            return STUCK
        walkers.length[walker] += 1
        if flags & uint64(VIOLATION):
            return FAILED
        note(tally, fingerprint_of(c, rules, facts, walkers, walker))
        if flags & uint64(VISIBLE):
            keep_for_judgement(c, rules, layout, walkers, walker)
    return ENDED


@entry(Components, WalkConfig, WalkData, Layout, Walkers, int, int, int, WalkStats, nogil=True)
def walk(c, rules, facts, layout, walkers, begin, end, limit, tally):
    """Advance walkers ``begin`` to ``end`` until each has ended or waits for Python.

    They wait if a result is missing, if an inbox is too small, and if they have kept as many states
    for the properties as they may.
    """
    for walker in range(begin, end):
        if walkers.status[walker] == WALKING:
            walkers.status[walker] = uint8(
                advance(c, rules, facts, layout, walkers, walker, limit, tally)
            )

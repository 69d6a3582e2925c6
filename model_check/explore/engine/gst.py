"""Hands the states of the engine's search to the search after GST.

**Dead messages that survive GST.** Such a message must arrive after GST. If it has no effect then
either, its arrival is a stuttering step: it only delays the end of its wave, and there are finitely
many such steps. The behaviours from a state with dead messages are thus those from the state
without them, with some discards added.

But the engine knows only the local states before GST. Afterwards a node goes beyond the bounds, a
message that it ignores may still be a heartbeat, and further action properties apply. So once the
search after GST has ended, each dropped message is tried in all local states to which that search
has led from one in which the message was dropped. If it matters in one, it is marked as live, and
both searches are repeated.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from functools import cache, partial
from typing import Any

import numpy as np
from numpy.typing import NDArray

from paxiom.impl.names import NodeId
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.after_gst.search import SearchAfterGst
from paxiom.model_check.explore.after_gst.tables import Numbering
from paxiom.model_check.explore.engine.kernel import maps
from paxiom.model_check.explore.engine.kernel.encoding import make_key
from paxiom.model_check.explore.engine.kernel.states import SHARDS
from paxiom.model_check.explore.engine.search import Search, ViolationSite
from paxiom.model_check.explore.engine.tables.outcomes import has_effect
from paxiom.model_check.explore.engine.tables.steps import Tables
from paxiom.model_check.explore.engine.tracing import inbox_of, trace_of
from paxiom.model_check.explore.liveness.discards import DeadMessagesMatterError
from paxiom.model_check.explore.reference.gst import AtGst
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.budgets import Budgets
from paxiom.model_check.semantics.channels import channels_of
from paxiom.model_check.semantics.declarations import Envelope, LocalState, OptionalEnvelope
from paxiom.model_check.semantics.gst import allows_gst, budgets_at_gst, state_at_gst
from paxiom.model_check.semantics.outcomes import OUTCOMES, speculative_outcomes
from paxiom.model_check.semantics.purity.calls import polled, with_log
from paxiom.model_check.semantics.purity.snapshots import Snapshots
from paxiom.model_check.semantics.queries import exceeded_bound, is_heartbeat
from paxiom.model_check.semantics.states import Flight, GlobalState
from paxiom.model_check.semantics.timing import is_discarded
from paxiom.model_check.semantics.trace import Trace

STATES_AT_ONCE = 1 << 16

# For each local state of one node, its successors. They are keys, which unlike a set have an order.
Steps = dict[LocalState, dict[LocalState, None]]


def at_gst(search: Search) -> AtGst:
    """Return the states at GST of a breadth-first search."""
    tables = search.tables
    has_dropped = tables.handlers.dead_messages and not search.model.empty_at_gst
    return AtGst(
        partial(_states_at_gst, search),
        tables.symmetry,
        stand_for_orbits=True,
        confirm=partial(_confirm_dead_messages, tables) if has_dropped else None,
    )


def _states_at_gst(search: Search) -> Iterator[tuple[GlobalState, Callable[[], Trace]]]:
    """Yield each state at GST, with the trace to the shallowest state that gives it."""
    tables = search.tables
    model = search.model

    @cache
    def component(slot: int, index: int) -> tuple[Any, Flight]:
        at = index * tables.slots + slot
        value = tables.objects.value(int(tables.arrays.local[at]))
        inbox = _envelopes_in(tables, at) if slot < tables.history_slot else ()
        return value, channels_of(model).add(frozenset(), inbox)

    for state, ids in polled(_sources_at_gst(search)):
        components = map(component, range(tables.slots), ids)
        (*nodes, history, budgets), inboxes = zip(*components, strict=True)
        before = GlobalState(tuple(nodes), frozenset().union(*inboxes), history, budgets)
        if allows_gst(model, before):
            yield state_at_gst(model, before), partial(trace_of, search, ViolationSite(0, state))


def _envelopes_in(tables: Tables, component: int) -> list[Envelope]:
    messages = inbox_of(tables.arrays, int(tables.arrays.inbox[component]))
    return [tables.objects.envelopes[message] for message in messages]


def _sources_at_gst(search: Search) -> Iterator[tuple[int, list[int]]]:
    """Yield the shallowest of each set of states that are equivalent after GST, nearest first.

    Each comes with the indices of its components.
    """
    tables = search.tables
    store = search.store
    after_gst = search.model.last_phase
    slots = [*range(tables.history_slot), tables.budget_slot]
    if after_gst.has_monitor:
        slots.append(tables.history_slot)
    classes = _classes_at_gst(tables)
    delays_gst = _components_that_delay_gst(tables, search.model)
    seen: set[bytes] = set()  # for each set, the classes of its components
    for level in store.levels():
        found: list[NDArray[np.int64]] = []
        for number, (shard, states) in enumerate(zip(store.shards, level, strict=True)):
            for first in polled(states[::STATES_AT_ONCE]):
                end = min(first + STATES_AT_ONCE, states.stop)
                words = shard.words[first * store.width : end * store.width]
                ids = store.components(words, range(store.slots))
                indices = ids[:, slots] * store.slots + slots
                eligible = np.flatnonzero(~delays_gst[indices].any(axis=1))
                new = eligible[_add_rows(seen, classes[indices[eligible]])]
                found.append(np.column_stack([(first + new) * SHARDS + number, ids[new]]))
        if found:
            rows = np.concatenate(found)
            for state, *components in map(np.ndarray.tolist, rows[np.argsort(rows[:, 0])]):
                yield state, components


def _add_rows(seen: set[bytes], rows: NDArray[np.uint32]) -> list[int]:
    """Add some rows to a set, and return the positions of those that were new."""
    keys = np.ascontiguousarray(rows).view(f"V{rows.itemsize * rows.shape[1]}").ravel().tolist()
    positions = []
    for position, key in enumerate(keys):
        if key not in seen:
            seen.add(key)
            positions.append(position)
    return positions


def _components_that_delay_gst(tables: Tables, model: Model) -> NDArray[np.bool_]:
    """Mark the components with messages that must arrive before GST."""
    arrays = tables.arrays
    delays = np.zeros(len(arrays.local), np.bool_)
    if model.drains_before_gst:
        for index in polled(arrays.order[: arrays.sizes[maps.SIZE_COMPONENTS]].tolist()):
            local = tables.objects.value(int(arrays.local[index]))
            if isinstance(local, LocalState) and local.status is not Status.STOPPED:
                delays[index] = arrays.inbox[index]
    return delays


def _classes_at_gst(tables: Tables) -> NDArray[np.uint32]:
    """Map each component to a class number; the members of a class are equivalent after GST."""
    model = tables.model
    after = model.last_phase
    arrays = tables.arrays
    classes = arrays.local.copy()
    components = arrays.order[: arrays.sizes[maps.SIZE_COMPONENTS]]
    slots = components % tables.slots
    numbers = Numbering[object]()
    for index in components[slots == tables.budget_slot].tolist():
        budgets = tables.objects.value(int(arrays.local[index]))
        assert isinstance(budgets, Budgets)
        classes[index] = numbers[budgets_at_gst(model, budgets)]
    if model.empty_at_gst:  # no inbox survives, so only the local state of a node counts
        return classes
    for index in polled(components[slots < tables.history_slot].tolist()):
        number = int(arrays.local[index])
        local = tables.objects.value(number)
        assert isinstance(local, LocalState)
        inbox = _envelopes_in(tables, index)
        if after.drops_only_stale:
            inbox = [envelope for envelope in inbox if not is_discarded(after, local, envelope)]
        required = (envelope for envelope in inbox if not isinstance(envelope, OptionalEnvelope))
        classes[index] = numbers[number, *required]
    return classes


# --- dead messages -------------------------------------------------------------------------------


def _confirm_dead_messages(tables: Tables, later: SearchAfterGst) -> None:
    """Raise DeadMessagesMatterError if a dropped message is live after GST, and mark it so."""
    dead_messages = tables.handlers.dead_messages
    assert dead_messages
    if later.forbids_stuttering():
        raise DeadMessagesMatterError("after GST, a discarded message can violate a property")
    steps = _local_steps(later)
    model = with_log(later.model, None)  # speculative calls are no part of the search
    objects = tables.objects
    speculator = tables.handlers.speculator

    def matters(envelope: Envelope, local: LocalState) -> bool:
        arguments = Snapshots((local.state, envelope.message))
        try:
            is_live = speculator.call(_matters, model, local, envelope)
        except ModelError:
            is_live = True
        return arguments.are_modified() or bool(is_live)

    with speculator.watched():
        for message, numbers in dead_messages.presumed_dead().items():
            envelope = objects.envelopes[message]
            if isinstance(envelope, OptionalEnvelope):  # it does not survive GST
                continue
            roots: dict[Any, int] = {objects.value(number): number for number in numbers}
            for local in _leading_to(partial(matters, envelope), roots, steps[envelope.to]):
                (orbit,) = tables.encoder.orbits([make_key(roots[local], message)])
                dead_messages.mark_live(orbit)
    if dead_messages.misspeculated:
        raise DeadMessagesMatterError


def _local_steps(later: SearchAfterGst) -> dict[NodeId, Steps]:
    """Return the steps that a node may take while a message from before GST is in flight."""
    model = later.model
    if model.rounds:
        _follow_waves(later)
    steps: dict[NodeId, Steps] = {node: defaultdict(dict) for node in model.nodes}
    for (node, local, _), outcomes in polled(OUTCOMES.of(model).items()):
        for outcome in outcomes:
            if not (outcome.error or exceeded_bound(model, outcome.local)):
                steps[node][local][outcome.local] = None
    return steps


def _follow_waves(later: SearchAfterGst) -> None:
    """Deliver each inbox with its real rounds.

    The search renumbers the rounds after each step, but a dropped message still has its real round.
    With rounds it arrives in the first wave, or not at all.
    """
    for part, _ in polled(enumerate(later.tables.parts.by_number)):  # the list grows meanwhile
        later.tables.deliveries(part)


def _matters(model: Model, local: LocalState, envelope: Envelope) -> bool:
    return any(
        has_effect(local, outcome) or is_heartbeat(model, outcome.local, envelope)
        for outcome in speculative_outcomes(model, local, envelope)
    )


def _leading_to(
    is_wanted: Callable[[LocalState], bool], roots: Iterable[LocalState], steps: Steps
) -> set[LocalState]:
    """Return the roots from which zero or more steps lead to a wanted local state."""
    reached = _closure(roots, steps)
    backwards: Steps = defaultdict(dict)
    for local in reached:
        for successor in steps[local]:
            backwards[successor][local] = None
    return set(roots).intersection(_closure(filter(is_wanted, polled(reached)), backwards))


def _closure(starts: Iterable[LocalState], steps: Steps) -> list[LocalState]:
    reached = list(starts)
    seen = set(reached)
    for local in reached:  # the list grows during the loop
        new = [successor for successor in steps[local] if successor not in seen]
        seen.update(new)
        reached += new
    return reached

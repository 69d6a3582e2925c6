"""The history variable, which the model's monitor computes from the events of each step."""

from collections.abc import Hashable
from functools import partial
from typing import cast

from paxiom.impl.protocol import Send
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.model.events import Emitted, Monitor, MonitorEvent
from paxiom.model_check.model.model import Cache, Model
from paxiom.model_check.model.paired import Paired, PairedMonitor, receives
from paxiom.model_check.semantics.declarations import Concurrent, MonitorEvents
from paxiom.model_check.semantics.effects import interleaved
from paxiom.model_check.semantics.purity.calls import call_pure, call_user_code, evaluate, intern
from paxiom.model_check.semantics.purity.dependencies import describe, runs_user_code

_HISTORIES = Cache[Hashable, Hashable]()  # interns them

_RECORDED = Cache[Hashable, Hashable]()  # the next history, with a part for each event

_RECEIVES = Cache[tuple[int, MonitorEvent], bool]()  # by the id() of one of two paired monitors


def initial_history(model: Model) -> Hashable:
    """Return the history variable before the first step."""
    history: Hashable = call_user_code(lambda: "the monitor's initial()", model.monitor.initial)
    return intern(_HISTORIES.of(model), lambda: "the monitor's history", history)


def canonical_history(model: Model, history: Hashable) -> Hashable:
    """Return the first history of a model that equals ``history``, which has been checked."""
    return _HISTORIES.of(model).setdefault(history, history)


def extend_history(model: Model, history: Hashable, events: MonitorEvents) -> Hashable:
    """Return the history variable after the monitor has recorded ``events``."""
    for event in events:
        if isinstance(event, frozenset):
            history = _record_concurrent(model, history, event)
        else:
            history = _record(model, history, event)
    return history


def history_at_gst(model: Model, history: Hashable) -> Hashable:
    """Return what the phase after GST keeps of a history."""
    if not model.last_phase.has_monitor:
        return None
    return cast("Paired", history).own if model.keeps_only_own_history else history


def _record(model: Model, before: Hashable, event: MonitorEvent) -> Hashable:
    """Record one event, with each monitor that receives it."""
    monitor = model.monitor
    if not isinstance(monitor, PairedMonitor):
        return _record_with(model, monitor, before, event)

    def record(part: Monitor, half: Hashable) -> Hashable:
        known = _RECEIVES.of(model)
        key = id(part), event
        if key not in known:
            known[key] = evaluate(model, lambda: "the monitor's watches()", receives, part, event)
        return _record_with(model, part, half, event) if known[key] else half

    return canonical_history(model, monitor.with_each(record, cast("Paired", before)))


def _record_with(model: Model, monitor: Monitor, before: Hashable, event: MonitorEvent) -> Hashable:
    """Call one monitor. Results are cached, since interrupted steps share their first events."""

    def where() -> str:
        return f"the monitor's record({event!r})"

    is_own = not model.refinement or monitor is model.refinement.original.monitor
    known = _RECORDED.of(model, (event, is_own))
    if before in known:
        return known[before]
    record = monitor.record
    # The monitor is one of paxiom's own refinement mappings, whose purity needs no check.
    if not (is_own or runs_user_code(record)):
        history = call_user_code(where, record, before, event)
        return known.setdefault(before, canonical_history(model, history))
    call = partial(call_pure, model, once=_only_stores_calls(monitor))
    history = call_user_code(where, call, where, record, before, event)
    if history is None and before is not None:
        raise ModelError(f"{where()} returned None; is a return statement missing?")
    history = intern(_HISTORIES.of(model), lambda: "the monitor's history", history)
    return known.setdefault(before, history)


def _only_stores_calls(monitor: Monitor) -> bool:
    """Whether a monitor is ``CallMonitor()``, which stores the user's values without reading them.

    No order of a set can then change its result, so its calls need not be repeated.
    """
    from paxiom.model_check.model.monitors import CallMonitor  # noqa: PLC0415 - the properties

    if type(monitor) is not CallMonitor or runs_user_code(monitor.record):
        return False
    return monitor.observe_command is CallMonitor().observe_command


def _record_concurrent(model: Model, history: Hashable, sends: Concurrent) -> Hashable:
    """Record messages sent in no particular order; reject a monitor that depends on their order.

    ``sends`` has one tuple of events for each receiver. The search records them in one canonical
    order, which is sound only if no other order gives another history. To test a user's monitor for
    that, each receiver is put first in turn.
    """

    def position_of_receiver(channel: tuple[Emitted, ...]) -> int:
        first_send = cast("Send", channel[0].effect)
        return model.nodes.index(first_send.to)

    channels = sorted(sends, key=position_of_receiver)
    after = extend_history(model, history, interleaved(channels))
    if not runs_user_code(model.monitor.record):
        return after
    for first in range(len(channels)):
        order = sum((*channels[first:], *channels[:first]), ())
        other = extend_history(model, history, order)
        if other != after:
            monitor = model.monitor
            if isinstance(monitor, PairedMonitor):
                is_own = cast("Paired", other).own != cast("Paired", after).own
                monitor = monitor.own if is_own else monitor.mapping
            raise ModelError(
                f"{describe(monitor.record)} depends on the order of consecutive messages to "
                "different nodes. That order is undefined with symmetry=, in built-in protocols "
                "and in a loop over a set. Record the messages in a set, or separately for each "
                f"receiver.\n  first:  {after!r}\n  second: {other!r}"
            )
    return after

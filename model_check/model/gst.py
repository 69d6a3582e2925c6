"""Adds a global stabilization time (GST) to a model, or removes it.

:func:`after_gst` derives the later *phase* from the user's model, and stores it in the field of the
same name. model.py says which properties that phase inherits, and semantics/timing.py what a step
means there.
"""

from collections.abc import Iterable
from dataclasses import replace
from enum import Enum
from typing import Any, cast

from frozendict import frozendict

from paxiom.model_check.base.errors import ModelError, not_a_tuple
from paxiom.model_check.model.environment import (
    Delivery,
    Faults,
    Heartbeats,
    Network,
    PartialSynchrony,
    Undeliverable,
)
from paxiom.model_check.model.events import NoMonitor
from paxiom.model_check.model.model import Model, kind_name
from paxiom.spec.property import Property

# The fields of a model that after_gst() may change, with backlog, and those that it may not.
OF_ONE_PHASE = (
    *("protocol", "network", "faults", "requests", "monitor", "observe", "bounds", "timer_budgets"),
    *("rounds", "skew", "fair_restarts", "assumptions", "backlog"),
)

OF_BOTH_PHASES = ("name", "symmetry", "expected_actions", "accept")

Name = str | Enum | type  # names a kind of timer: see kind_name


def after_gst(
    model: Model,
    *properties: Property,
    election_timers: tuple[Name, ...] = (),
    heartbeats: Heartbeats = None,
    empty_at_gst: bool = False,
    **changes: Any,
) -> Model:
    """Return ``model`` with properties to check under partial synchrony.

    The global stabilization time (GST) of Dwork, Lynch and Stockmeyer (1988) may occur in any
    reachable state. After it, no node fails, no message is lost and the network is synchronous.

    Args:
        model: The model before GST. Its invariants and action properties are also checked after
            GST, unless they read messages in flight, a replaced ``observe``, or a history that
            ends at GST. To keep the history, pass ``monitor=model.monitor``.
        properties: Checked on the suffix of each behaviour that starts at GST. The history that
            they read includes the events before GST.
        election_timers: The timers that heartbeats reset, by their names in action coverage. An
            enum member or a class stands for its name. Nodes fire these timers in turn.
        heartbeats: ``heartbeats(state, source, message)`` says whether a message resets them, in
            place of :meth:`Protocol.is_heartbeat`; ``()`` if none does. For existing code,
            ``state`` is the node. Every heartbeat that arrives restarts them. The method or the
            predicate is required if timers send messages between the nodes of one role.
        empty_at_gst: Assume that no message is in flight at GST, which leaves far fewer states.
            On a lossless FIFO network, GST then waits for empty channels. Any other network loses
            the messages in flight at GST.
        changes: Overrides fields of the model after GST, which by default has no bounds and no
            partition. May also set ``backlog``, which defaults to the network's capacity. Once
            ``backlog`` copies of a message are in flight, a step that leaves its node unchanged
            sends no further copy. On a FIFO network, a crashed node whose queue is longer than
            ``backlog`` restarts before any timer fires.

    Raises:
        ModelError: If ``model`` already has a GST or has Byzantine nodes. Also if ``changes``
            replaces the monitor, sets a field that has no effect after GST, or allows a kind of
            step that ``model`` lacks. The search raises it if the name of a timer matches nothing.

    Example:
        >>> from paxiom import after_gst
        >>> from paxiom.impl.raft import Timer
        >>> from paxiom.protocols import raft
        >>> from paxiom.spec.properties.replicated_log import leader_exists
        >>> model = after_gst(raft(), leader_exists, election_timers=(Timer.ELECTION,))
        >>> leader_exists in model.all_properties
        True

    """
    _require_first_gst(model)
    _require_changeable(changes)
    if changes.get("rounds", model.rounds):
        undeliverable = Undeliverable.DISCARDED
    elif model.network.delivery is Delivery.DUPLICATING:
        undeliverable = Undeliverable.MERGED
    else:
        undeliverable = Undeliverable.KEPT
    if not model.has_monitor:  # the history after GST includes the events before it
        model = replace(model, monitor=changes.get("monitor", model.monitor))
    unchecked: tuple[object, ...] = properties  # Model later rejects items of any other type
    reads_history = any(p.subject.reads_history for p in unchecked if isinstance(p, Property))
    is_fifo = model.network.delivery is Delivery.FIFO
    defaults: dict[str, Any] = {
        "properties": properties,
        "network": Network(
            delivery=Delivery.FIFO if is_fifo else Delivery.ONCE,
            senders=model.network.senders,
            keeps_ignored=model.network.keeps_ignored,
        ),
        "faults": Faults(),
        "fair_restarts": True,
        # Without bounds, a history could grow forever, so it is kept only on demand.
        "monitor": model.monitor if reads_history else NoMonitor(),
        "bounds": (),
        "timer_budgets": frozendict(),
        "symmetry": (),
        "expected_actions": (),
        "synchrony": PartialSynchrony(
            election_timers=_timer_names(election_timers),
            heartbeats=heartbeats,
            empty_at_gst=empty_at_gst,
            undeliverable=undeliverable,
            backlog=changes.pop("backlog", model.network.capacity),
            protocols=(model.protocol, changes.get("protocol", model.protocol)),
        ),
    }
    return replace(model, after_gst=replace(model, **defaults | changes))


def without_gst(model: Model, **changes: Any) -> Model:
    """Return only the phase before GST. Reports still say which properties end at GST."""
    return replace(model, after_gst=None, _skips_gst=model.after_gst is not None, **changes)


def _require_first_gst(model: Model) -> None:
    if model.after_gst or model.synchrony:
        raise ModelError(
            f"model {model.name!r} already has a GST, whose properties and assumptions a second "
            "after_gst() would drop. Pass all properties to one call, or add yours with "
            "dataclasses.replace: after = model.after_gst; "
            "after = replace(after, properties=(*after.properties, YOURS)); "
            "model = replace(model, after_gst=after)"
        )


def _require_changeable(changes: Iterable[str]) -> None:
    for name in changes:
        if name == "properties":
            raise ModelError("after_gst() takes its properties as positional arguments")
        if name in OF_BOTH_PHASES:
            raise ModelError(f"after_gst: {name}= cannot change at GST: give it to the model")
        if name not in OF_ONE_PHASE:
            known = ", ".join(OF_ONE_PHASE)
            raise ModelError(f"after_gst() does not take {name}=: it can change {known}")


def _timer_names(given: object) -> tuple[str, ...]:
    """Return the name that each entry of ``election_timers`` stands for."""
    if type(given) not in (tuple, list):
        raise ModelError(f"after_gst: election_timers= {not_a_tuple(given)}")
    names = []
    for timer in cast("Iterable[object]", given):
        if not isinstance(timer, Name):
            raise ModelError(
                f"after_gst: election_timers= takes names, not {timer!r}: "
                f"write {kind_name(timer)!r}"
            )
        names.append(timer.__name__ if isinstance(timer, type) else kind_name(timer))
    return tuple(names)

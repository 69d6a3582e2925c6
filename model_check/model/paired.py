"""The history of a refined model that also has a monitor of its own.

A refinement reads the facts that its mapping records, and a property such as agreement reads what
``ConsensusMonitor`` records. To check both in one search, the history is a pair of the two. Each
monitor and each property sees only its own half.

The pair adds few states, because the facts mostly determine the other history. For example,
``raft --refinement --nodes 2 --max-log 2 --values 1`` has 3,829 states with the facts alone, and
3,862 with the pair.
"""
# ruff: noqa: D102 - the methods are documented in Monitor

from collections.abc import Callable, Hashable
from typing import NamedTuple

from paxiom.model_check.model.events import Emitted, Entered, Monitor, MonitorEvent, OutOfOrder


class Paired(NamedTuple):
    """The facts of a refinement mapping, and the history of the model's own monitor."""

    facts: Hashable
    own: Hashable


class PairedMonitor(Monitor[Paired]):
    """Runs a refinement ``mapping`` beside the model's ``own`` monitor."""

    def __init__(self, mapping: Monitor, own: Monitor) -> None:
        self.mapping = mapping
        self.own = own
        self.watches_states = mapping.watches_states or own.watches_states
        self.checks_apply_order = own.checks_apply_order

    def initial(self) -> Paired:
        return Paired(self.mapping.initial(), self.own.initial())

    def watches(self, event: MonitorEvent, /) -> bool:
        return receives(self.mapping, event) or receives(self.own, event)

    def record(self, history: Paired, event: MonitorEvent, /) -> Paired:
        def record(monitor: Monitor, half: Hashable) -> Hashable:
            return monitor.record(half, event) if receives(monitor, event) else half

        return self.with_each(record, history)

    def with_each(self, change: Callable[[Monitor, Hashable], Hashable], history: Paired) -> Paired:
        """Return the history after ``change`` was given each monitor and its half."""
        return Paired(change(self.mapping, history.facts), change(self.own, history.own))


def receives(monitor: Monitor, event: MonitorEvent) -> bool:
    """Whether a monitor records an event, which may exist only because the other asked for it."""
    match event:
        case Entered() if not monitor.watches_states:
            return False
        case Emitted(effect=OutOfOrder()) if not monitor.checks_apply_order:
            return False
        case _:
            return monitor.watches(event)


def own_monitor(monitor: Monitor) -> Monitor:
    """Return the model's own half of a paired monitor, or else the monitor itself."""
    return monitor.own if isinstance(monitor, PairedMonitor) else monitor


def facts_in(history: Hashable) -> Hashable:
    """Return the facts of a paired history, or else the history itself."""
    return history.facts if isinstance(history, Paired) else history

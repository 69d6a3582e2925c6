"""Monitors: histories for properties to read."""
# ruff: noqa: D102 - the methods are those of Monitor, explained there

from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import replace
from functools import partial
from itertools import count, takewhile
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Apply, Decide, Lead, Reply
from paxiom.impl.requests import Read, Request, Write
from paxiom.impl.service import Response, SessionExpired, read_only
from paxiom.model_check.model.model import Emitted, Monitor, MonitorEvent, OutOfOrder, Requested
from paxiom.spec.properties import linearizability
from paxiom.spec.properties import replicated_log as replication
from paxiom.spec.properties.consensus import ConsensusHistory


class ConsensusMonitor(Monitor):
    """Records proposals and decisions."""

    def initial(self) -> ConsensusHistory:
        return ConsensusHistory()

    def watches(self, event: MonitorEvent) -> bool:
        match event:
            case Requested() | Emitted(effect=Decide()):
                return True
            case _:
                return False

    def record(self, history: Hashable, event: MonitorEvent) -> ConsensusHistory:
        assert isinstance(history, ConsensusHistory)
        match event:
            case Requested(_, command):
                return history.propose(command)
            case Emitted(node, Decide(value)):
                return history.decide(node, value)
            case _:
                return history


class LogMonitor(Monitor):
    """Records leaders, client commands and applied entries."""

    checks_apply_order = True

    def __init__(
        self, shown: Callable[[Any], Hashable] = lambda entry: entry, asked: Iterable[Hashable] = ()
    ) -> None:
        """``asked`` are commands that clients have sent before the first step."""
        self.shown, self.asked = shown, frozenset(asked)

    def initial(self) -> replication.LogHistory:
        return replication.LogHistory(proposed=self.asked)

    def watches(self, event: MonitorEvent) -> bool:
        match event:
            case Requested() | Emitted(effect=Lead() | Apply() | OutOfOrder()):
                return True
            case _:
                return False

    def record(self, history: Hashable, event: MonitorEvent) -> replication.LogHistory:
        assert isinstance(history, replication.LogHistory)
        match event:
            case Requested(_, command):
                return history.propose(command)
            case Emitted(node, Lead(term)):
                return history.lead(term, node)
            case Emitted(effect=Apply(index, entry, term)):
                return history.apply(index, self.shown(entry), term)
            case Emitted(node, OutOfOrder(index, expected)) if not history.misapplied:
                return replace(history, misapplied=replication.Misapplied(node, index, expected))
            case _:
                return history


class LoggedCallMonitor(Monitor):
    """Records what the monitor ``calls`` does, and the first entry applied out of order."""

    checks_apply_order = True

    def __init__(self, calls: "CallMonitor | RequestMonitor") -> None:
        self.calls = calls

    def initial(self) -> replication.LoggedCalls:
        return replication.LoggedCalls()

    def watches(self, event: MonitorEvent) -> bool:
        is_ghost = isinstance(event, Emitted) and isinstance(event.effect, OutOfOrder)
        return is_ghost or self.calls.watches(event)

    def record(self, history: Hashable, event: MonitorEvent) -> linearizability.Calls:
        assert isinstance(history, replication.LoggedCalls)
        match event:
            case Emitted(node, OutOfOrder(index, expected)) if not history.misapplied:
                return replace(history, misapplied=replication.Misapplied(node, index, expected))
            case _:
                return self.calls.record(history, event)


class CallMonitor(Monitor):
    """Records the calls of clients, and what they return.

    A node may accept a call while an earlier one is open or was lost in a crash. It is then
    recorded as the call of another client, since each client has one open call at a time. What a
    node returns belongs to its last open call.
    """

    def initial(self) -> linearizability.Calls:
        return linearizability.Calls()

    def watches(self, event: MonitorEvent) -> bool:
        match event:
            case Requested() | Emitted(effect=Reply()):
                return True
            case _:
                return False

    def record(self, history: Hashable, event: MonitorEvent) -> linearizability.Calls:
        assert isinstance(history, linearizability.Calls)
        match event:
            case Requested(node, Write(value)):
                return history.invoke(_idle(history, node), linearizability.Write(value))
            case Requested(node, Read()):
                return history.invoke(_idle(history, node), linearizability.Read())
            case Emitted(node, Reply(value)):
                return history.respond(_waiting(history, node), value)
            case _:
                return history


def _clients(node: NodeId) -> Iterator[Hashable]:
    yield node
    yield from ((node, number) for number in count(2))


def _waits(calls: linearizability.Calls, client: Hashable) -> bool:
    own = dict(calls.of).get(client)
    return own is not None and own[-1].result is None


def _idle(calls: linearizability.Calls, node: NodeId) -> Hashable:
    return next(client for client in _clients(node) if not _waits(calls, client))


def _waiting(calls: linearizability.Calls, node: NodeId) -> Hashable:
    waiting = [*takewhile(partial(_waits, calls), _clients(node))]
    return waiting[-1] if waiting else node


class RequestMonitor(Monitor):
    """Records the requests of clients, which may send one again, and what they are answered.

    Each request is one call, whose first answer counts. An answer that differs from it is recorded
    as that of a further call. What only reads is a further call each time: it may be answered
    differently.
    """

    def initial(self) -> linearizability.Calls:
        return linearizability.Calls()

    def watches(self, event: MonitorEvent) -> bool:
        match event:
            case Requested(command=Request(operation=operation)):
                return operation is not None
            case Emitted(effect=Reply(Response(value=value))):
                return not isinstance(value, SessionExpired)
            case _:
                return False

    def record(self, history: Hashable, event: MonitorEvent) -> linearizability.Calls:
        assert isinstance(history, linearizability.Calls)
        calls = dict(history.of)
        match event:
            case Requested(node, Request(client, number, operation) as asked):
                request = Request(client, number)
                if not read_only(asked):
                    return history if request in calls else history.invoke(request, operation)
                is_open = _waits(history, (request, node))
                return history if is_open else history.invoke((request, node), operation)
            case Emitted(node, Reply(Response(client, number, value))):
                request = Request(client, number)
                if read := calls.get((request, node)):
                    return history if read[-1].result else history.respond((request, node), value)
                own = calls.get(request, ())
                if not own or any(call.result and call.result.value == value for call in own):
                    return history
                if own[-1].result:
                    history = history.invoke(request, own[0].operation)
                return history.respond(request, value)
            case _:
                return history

"""Clients that write and read a register, in a model that also checks the log beneath it."""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from typing import Any, ClassVar

from paxiom.impl.names import values
from paxiom.impl.raft import Entry, Log
from paxiom.impl.requests import Client, Read, Request, Write
from paxiom.impl.service import Open, Sessions
from paxiom.model_check.model.events import MonitorEvent
from paxiom.model_check.model.monitors import LogMonitor, RequestMonitor
from paxiom.model_check.protocols.raft.extensions.reads import Variable
from paxiom.model_check.protocols.raft.sessions import Preloaded
from paxiom.spec.properties.linearizability import Calls, linearizable
from paxiom.spec.properties.replicated_log import LogHistory
from paxiom.spec.property import Subject, always


def client_requests(writers: int, readers: int) -> tuple[Request, ...]:
    """Return one request for each client. The writers come first, and write different values."""
    writes = list(map(Write, values(writers))) if writers else []
    operations = enumerate([*writes, *[Read()] * readers], start=1)
    return tuple(Request(Client(f"c{number}"), 1, operation) for number, operation in operations)


@dataclass(frozen=True, slots=True)
class RecordingRegister:
    """A register with a session for each of its ``clients``, whose state is the applied log.

    Properties can thus recover the compacted entries from a snapshot.
    """

    initial: ClassVar[Log] = ()
    clients: int

    def apply(self, state: Log, operation: Entry | Request) -> tuple[Log, Hashable]:
        """Apply a log entry, or serve a read."""
        if isinstance(operation, Entry):
            return (*state, operation), self.response(state, operation.command)
        return state, self.response(state, operation)

    def response(self, applied: Log, command: Hashable) -> Any:
        """Return the response to a client's request after these entries; None for other entries."""
        if not isinstance(command, Request):
            return None
        opens = [Request(Client("c"), 1, Open())] * self.clients
        writes = [entry.command for entry in applied if isinstance(entry.command, Request)]
        register = Preloaded(Sessions(service=Variable(), lifetime=0), (*opens, *writes))
        return register.apply(register.initial, command)[1]


@dataclass(frozen=True, slots=True)
class ClientHistory(LogHistory):
    """The history of a log, and the ``calls`` of its clients."""

    calls: Calls = Calls()  # noqa: RUF009 - it is frozen


class ClientMonitor(LogMonitor):
    """Records what a LogMonitor and a RequestMonitor record."""

    def initial(self) -> ClientHistory:
        """Return an empty history."""
        return ClientHistory()

    def watches(self, event: MonitorEvent) -> bool:
        """Watch the events of both monitors."""
        return super().watches(event) or RequestMonitor().watches(event)

    def record(self, history: Hashable, event: MonitorEvent) -> ClientHistory:
        """Show the event to both monitors."""
        history = super().record(history, event)
        assert isinstance(history, ClientHistory)
        return replace(history, calls=RequestMonitor().record(history.calls, event))


_OF_CALLS: Any = linearizable(Variable())


@always(Subject.HISTORY, explain=lambda history: _OF_CALLS.explain(history.calls))
def linearizability(history: ClientHistory) -> bool:
    """Every call takes effect atomically between its invocation and its response."""
    return bool(_OF_CALLS(history.calls))

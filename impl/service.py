"""Replicated services: a state machine on top of any protocol that keeps a log.

Source: Fred Schneider, "Implementing Fault-Tolerant Services Using the State Machine Approach: A
Tutorial", ACM Computing Surveys 22(4), 1990.

A :class:`Service` is the user's state machine. :class:`Replicated` makes each node of a log
protocol a *replica* of it. All replicas start in the same state and apply the same commands in the
same order, so they return the same results.

:class:`Sessions` wraps a service to deduplicate requests. A client that gets no response cannot
tell whether its request was executed, and retries, perhaps at another leader. The client's session
ensures that the request is executed only once; a retry receives the cached response.
"""

from collections.abc import Hashable, Iterable
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Final, runtime_checkable
from typing import Protocol as Interface

from paxiom.impl.interruptions import reraise_from_service
from paxiom.impl.log_protocol import LogProtocol
from paxiom.impl.maps import Map
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import (
    SNAPSHOT,
    Apply,
    Effect,
    Fairness,
    Reply,
    Restore,
    Step,
    at_most_one,
    exactly_one,
)
from paxiom.impl.requests import Client, ConfChange, Members, Rejection, Request

MAX_REASON = 1_000  # characters
MAX_SESSIONS = 10_000


@runtime_checkable
class Service(Interface):
    """A sequential state machine: it applies one operation at a time.

    States, operations and results are immutable values. ``apply`` must be deterministic: no clock,
    no random numbers, no I/O, and no variable outside the state that it both writes and reads.
    """

    @property
    def initial(self) -> Any:
        """The state before any operation."""
        ...

    def apply(self, state: Any, operation: Any, /) -> tuple[Any, Any]:
        """Return the state after ``operation``, and its result."""
        ...


@dataclass(frozen=True, slots=True)
class Failure:
    """The result of an operation that raised an exception: its type name and message."""

    kind: str
    reason: str

    @staticmethod
    def of(error: BaseException) -> Failure:
        """Describe ``error`` in a short string that can always be stored."""
        reason = ""
        with suppress(Exception):  # __str__ is the user's code too
            reason = str(error)[:MAX_REASON].encode(errors="replace").decode()
        return Failure(type(error).__name__, reason)


def attempt(service: Service, state: Any, operation: Any) -> tuple[Any, Any]:
    """Apply ``operation``; on an exception, return the old state and a Failure."""
    try:
        after, result = service.apply(state, operation)
        if not getattr(operation, "read_only", False):
            return after, result
        if after is state or after == state:
            return state, result
        return state, Failure(
            "ValueError", f"{operation} is declared read-only, but changes the state"
        )
    except SystemExit as error:
        reraise_from_service(error)
        # Either the service or a signal handler raised this. Only the service would do so again.
        try:
            with suppress(Exception):
                service.apply(state, operation)
        except SystemExit:
            return state, Failure.of(error)
        raise
    except BaseException as error:  # noqa: BLE001 - otherwise every replay of the log would crash
        reraise_from_service(error)
        return state, Failure.of(error)


@dataclass(frozen=True, slots=True)
class CatchingService:
    """A ``service`` that returns its exceptions as results, which is how clients see them."""

    service: Service

    @property
    def initial(self) -> Any:
        """The state before any operation."""
        return self.service.initial

    def apply(self, state: Any, operation: Any) -> tuple[Any, Any]:
        """Apply an operation; if it raises, leave the state unchanged."""
        return attempt(self.service, state, operation)


@dataclass(frozen=True, slots=True)
class Batch:
    """Several requests in one log entry, applied in order.

    ``size`` is their approximate encoded size in bytes.
    """

    requests: tuple[Request, ...]
    size: int = 0

    def __hash__(self) -> int:
        """Return a cheap hash; the enclosing request's client and number identify the batch."""
        return len(self.requests)


def operations_in(command: Any) -> tuple[Any, ...]:
    """Return the operations in a command: none for a no-op, several for a batch."""
    match command:
        case None:
            return ()
        case Request(_, _, Batch(requests)):
            return requests
        case _:
            return (command,)


def size_of(command: Any) -> int:
    """Return the size of a batch in bytes, and 0 for any other command."""
    match command:
        case Request(_, _, Batch(_, size)):
            return size
        case _:
            return 0


@dataclass(frozen=True, slots=True)
class OwnReply(Reply):
    """A reply to a request that bypassed the log, so that only this replica produces it."""


def read_only(command: Any) -> bool:
    """Return whether all operations in a command are declared read-only."""
    operations = operations_in(command)
    return bool(operations) and all(
        getattr(
            operation.operation if isinstance(operation, Request) else operation, "read_only", False
        )
        for operation in operations
    )


# --- replicas -----------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Replica:
    """A replica of a service.

    ``server`` is the state of the log protocol. ``machine`` is the state of the service after the
    entries up to index ``applied``.
    """

    server: Any
    machine: Any
    applied: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Replicated(LogProtocol[Replica, Any]):
    """A ``service`` whose operations are the commands in the log of another protocol.

    Every replica replies to every operation that it applies, since the client may be waiting at any
    of them. A :class:`Response` names its client.
    """

    log: LogProtocol[Any, Any]
    service: Service

    def __post_init__(self) -> None:
        if self.log.is_own_service:
            name = type(self.log).__name__
            raise TypeError(f"{name} executes its commands itself: use it without Replicated")

    @property
    def nodes(self) -> tuple[NodeId, ...]:  # type: ignore[override]
        """The nodes that keep the log."""
        return self.log.nodes

    def start(self, node: NodeId) -> Step[Replica]:
        """Boot with the initial state of the service."""
        return self.follow(Replica(None, self.service.initial), exactly_one(self.log.start(node)))

    def recover(self, node: NodeId, record: Hashable) -> Step[Replica]:
        """Restart with the initial state: the log will be applied again."""
        return self.follow(
            Replica(None, self.service.initial), exactly_one(self.log.recover(node, record))
        )

    def receive(self, state: Replica, source: NodeId, message: Hashable) -> Step[Replica] | None:
        """Handle a message of the log protocol."""
        step = at_most_one(self.log.receive(state.server, source, message))
        return step and self.follow(state, step)

    def timers(self, state: Replica) -> Iterable[Hashable]:
        """Return the timers of the log."""
        return self.log.timers(state.server) or ()

    def fairness(self, timer: Hashable) -> Fairness:
        """Return the fairness that the log declares for its timer."""
        return self.log.fairness(timer)

    def fire(self, state: Replica, timer: Hashable) -> Step[Replica] | None:
        """Handle a timer of the log protocol, or compact its log."""
        if timer == SNAPSHOT:
            return self.follow(state, self.log.compact(state.server, self.snapshot(state)))
        step = at_most_one(self.log.fire(state.server, timer))
        return step and self.follow(state, step)

    def snapshot(self, replica: Replica) -> Any:
        """A snapshot contains the entire state, including the sessions."""
        return replica.machine

    def request(self, state: Replica, command: Hashable) -> Step[Replica] | None:
        """Propose a client's operation, or pass a read-only one to the protocol's read path."""
        handle = self.log.read if read_only(command) else self.log.request
        step = at_most_one(handle(state.server, command))
        return step and self.follow(state, step)

    def tick(self, state: Replica) -> Step[Replica]:
        """Handle a tick of the clock."""
        return self.follow(state, exactly_one(self.log.tick(state.server)))

    def disconnected(self, state: Replica, peer: NodeId) -> Step[Replica] | None:
        """Tell the log protocol that a connection has broken."""
        step = at_most_one(self.log.disconnected(state.server, peer))
        return step and self.follow(state, step)

    def command(self, entry: Hashable) -> Hashable:
        """Return the operation in an entry of the log, or None if there is none."""
        return self.log.command(entry)

    def members(self, state: Replica) -> Members:
        """Return the members of the log protocol."""
        return self.log.members(state.server)

    def rejection(self, state: Replica, change: ConfChange) -> Rejection | None:
        """Return the log protocol's reason to reject a configuration change, or None."""
        return self.log.rejection(state.server, change)

    def leader_hint(self, state: Replica) -> NodeId | None:
        """Return the leader, if this node knows it, so that clients can be redirected."""
        return self.log.leader_hint(state.server)

    def is_heartbeat(self, state: Replica, source: NodeId, message: Hashable) -> bool:
        """Whether a message resets the election timeout of the log."""
        return self.log.is_heartbeat(state.server, source, message)

    def follow(self, replica: Replica, step: Step[Any]) -> Step[Replica]:
        """Apply the entries committed by a step of the log protocol, and emit the replies."""
        machine = replica.machine
        applied = replica.applied
        effects: list[Effect] = []
        commands: list[Hashable] = []
        for effect in step.effects:
            match effect:
                case Restore(applied, machine):
                    effects.append(effect)
                case Apply(applied, entry):
                    effects.append(effect)
                    command = self.command(entry)
                    commands.append(command)
                    for operation in operations_in(command):
                        machine, result = attempt(self.service, machine, operation)
                        effects.append(Reply(result))
                    effects += self.after_entry(applied, machine)
                case Reply(command) if command in commands:
                    pass  # some protocols emit Reply for an applied command themselves
                case Reply(command) if read_only(command):
                    effects += (
                        OwnReply(self.read(machine, query)) for query in operations_in(command)
                    )
                case Reply(command):
                    effects += self.replies_to_retry(machine, command)
                case _:
                    effects.append(effect)
        return Step(Replica(step.state, machine, applied), tuple(effects))

    def after_entry(self, index: int, machine: Any) -> tuple[Effect, ...]:
        """Return further effects once the entry at ``index`` is applied: none by default."""
        return ()

    def replies_to_retry(self, machine: Any, command: Hashable) -> list[OwnReply]:
        """Answer a write that the log recognizes as executed, as VR does (VRR 4.1, step 2).

        Only :class:`Sessions` remembers the result. Without it, the retry gets no reply.
        """
        if not isinstance(self.service, Sessions):
            return []
        return [
            OwnReply(self.service.recall(machine, operation))
            for operation in operations_in(command)
        ]

    def read(self, machine: Any, operation: Hashable) -> Any:
        """Return the result of a read in this replica's current state."""
        return attempt(self.service, machine, operation)[1]


# --- sessions -----------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Response:
    """The response to the ``number``-th request of a client; ``value`` is the result."""

    client: Client
    number: int
    value: Any


@dataclass(frozen=True, slots=True)
class Open:
    """A request for a session; its result is the session's name.

    The request's ``client`` field is a random token, which becomes part of that name. All
    tokens must have the same length, or two names could be equal.
    """


@dataclass(frozen=True, slots=True)
class Close:
    """A request to end the client's session, and drop its cached response."""


@dataclass(frozen=True, slots=True)
class SessionExpired:
    """The result of a request whose response is no longer cached; it may have been applied.

    The session has expired, or its client has since sent a later request.
    """


CLOCK: Final = Client("clock")


def time_request(now: int) -> Request:
    """Return the request that records the time in the log, so that all replicas agree on it."""
    return Request(CLOCK, now)


@dataclass(frozen=True, slots=True)
class Session:
    """A client's cached last response, and the time of its last request in the log."""

    last: Response
    used: int


@dataclass(frozen=True, slots=True)
class Table:
    """The state of a service with sessions.

    ``machine`` is the state of the wrapped service. ``opened`` counts the sessions ever opened, and
    ``time`` is the latest time recorded in the log.
    """

    machine: Any
    sessions: Map[Client, Session]
    opened: int = 0
    time: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Sessions:
    """A ``service`` that applies each :class:`~paxiom.impl.requests.Request` at most once.

    Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", PhD thesis, Stanford, 2014,
    section 6.3 (cited as OD). A client numbers its requests, and sends the next one only after the
    previous one has completed or timed out. A session expires ``lifetime`` seconds after its last
    request in the log: a read that bypasses the log does not renew it.
    """

    service: Service
    lifetime: int

    @property
    def initial(self) -> Table:
        """The initial state of the wrapped service, with no sessions."""
        return Table(self.service.initial, Map())

    # Rules.

    def session_of(self, table: Table, client: Client) -> Session | None:
        """Never create a session implicitly: an earlier session may have expired (OD §6.3)."""
        return table.sessions.get(client)

    def is_duplicate(self, session: Session, request: Request) -> bool:
        """Apply a request only if it is later than the client's last (OD §6.3)."""
        return request.number <= session.last.number

    def cached_response(self, session: Session, request: Request) -> Response:
        """Repeat the cached response; only that of the latest request is kept (OD §6.3)."""
        if request.number == session.last.number:
            return session.last
        return Response(request.client, request.number, SessionExpired())

    # Requests.

    def apply(self, state: Table, operation: Request) -> tuple[Table, Response]:
        """Handle a request."""
        client = operation.client
        number = operation.number
        if client == CLOCK:
            return self.expire(state, number), Response(client, number, None)
        if isinstance(operation.operation, Open):
            return self.open(state, operation)
        if isinstance(operation.operation, Close):
            closed = replace(state, sessions=state.sessions.discard(client))
            return closed, Response(client, number, None)
        session = self.session_of(state, client)
        if session is None:
            return state, Response(client, number, SessionExpired())
        if self.is_duplicate(session, operation):
            return state, self.cached_response(session, operation)
        machine, value = attempt(self.service, state.machine, operation.operation)
        response = Response(client, number, value)
        sessions = state.sessions.insert(client, Session(response, state.time))
        return Table(machine, sessions, state.opened, state.time), response

    def recall(self, table: Table, request: Request) -> Response:
        """Return the response to a request that was applied earlier, if it is still cached."""
        if session := self.session_of(table, request.client):
            return self.cached_response(session, request)
        return Response(request.client, request.number, SessionExpired())

    def open(self, table: Table, request: Request) -> tuple[Table, Response]:
        """Open a session under a name that no client has had (OD §6.3).

        The counter makes the name unique in this log; the random token keeps it unique after a
        restore from a backup. If the table is full, the least recently used half is evicted.
        """
        sessions = table.sessions
        opened = table.opened + 1
        if len(sessions) >= MAX_SESSIONS:
            by_age = sorted(sessions.items(), key=lambda item: item[1].used)
            sessions = Map(by_age[MAX_SESSIONS // 2 :])
        client = Client(f"{request.client}{opened}")
        session = Session(Response(client, 0, None), table.time)
        table = replace(table, sessions=sessions.insert(client, session), opened=opened)
        return table, Response(request.client, request.number, client)

    def expire(self, table: Table, now: int) -> Table:
        """Expire idle sessions, using the log's timestamps as a monotonic clock (OD §6.3)."""
        time = max(table.time, now)
        sessions = table.sessions
        for client, session in table.sessions.items():
            if time - session.used > self.lifetime:
                sessions = sessions.remove(client)
        return replace(table, sessions=sessions, time=time)

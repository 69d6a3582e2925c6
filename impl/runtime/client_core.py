"""The logic of a client, without I/O: sessions, redirects, retries and timeouts.

The real client (:mod:`paxiom.impl.runtime.client`) and the deterministic simulator both drive this
core, through a clock and a transport.

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", PhD thesis, Stanford, 2014,
sections 6.1 to 6.3.
"""

from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import count
from typing import Any, Protocol

from paxiom.impl.names import NodeId
from paxiom.impl.requests import Client, ConfChange, Request
from paxiom.impl.runtime.cluster import LIFETIME
from paxiom.impl.runtime.messages import (
    ConfChangeResponse,
    NotLeader,
    StaleRead,
    StaleReadResponse,
    Status,
    StatusRequest,
    Welcome,
)
from paxiom.impl.runtime.ports import Clock
from paxiom.impl.service import Close, Open, Response, SessionExpired, read_only

ATTEMPT = 1.0  # seconds until another node is tried, on a fast network
BACKOFF = 1.5  # by which that time grows with each attempt
PAUSE = 0.02  # seconds before a node is asked again, and between two checks of the deadlines

Done = Callable[[Any, Exception | None], object]  # called with a result or an error


class UnknownOutcome(Exception):  # noqa: N818 - nothing need be wrong
    """The call timed out. The operation may have been executed, or may still be.

    Example:
        >>> import asyncio
        >>> from paxiom import UnknownOutcome, connect, serve
        >>> from paxiom.impl.services.kv import KeyValueStore, Put
        >>> async def main():
        ...     peers = {"n1": "127.0.0.1:7001", "n2": "127.0.0.1:7002"}  # n2 is down: no quorum
        ...     async with serve(KeyValueStore, name="n1", peers=peers, data="n1"):
        ...         async with connect(KeyValueStore, peers["n1"], timeout=2) as client:
        ...             try:
        ...                 await client.call(Put("x", "a"))
        ...             except UnknownOutcome:
        ...                 print("a retry could execute it twice")
        >>> asyncio.run(main())
        a retry could execute it twice

    """


class Transport(Protocol):
    """Connections to nodes, which report to the core's ``receive`` and ``disconnected`` later."""

    def connect(self, address: str) -> None:
        """Open a connection. A Welcome follows, or else ``disconnected``."""
        ...

    def send(self, address: str, message: Hashable) -> None:
        """Send a message on an open connection."""
        ...

    def close(self, address: str) -> None:
        """End a connection; ``disconnected`` follows."""
        ...


@dataclass(slots=True)
class ClientSession:
    """A session, for one request at a time: the last had ``number``, and was sent at ``used``."""

    client: Client
    used: float
    number: int = 0


@dataclass(slots=True, eq=False)
class Call:
    """What the application waits for, until ``deadline``: one message after the other.

    The current ``message`` is due at ``address``, and was sent ``sends`` times. A ``pinned`` call
    tries no other node. ``respond`` is called with the response.
    """

    done: Done
    timeout: float
    deadline: float
    pinned: bool = False
    session: ClientSession | None = None
    message: Any = None
    respond: Callable[[Any], object] = lambda _: None
    address: str = ""
    sends: int = 0
    attempt_timeout: float = ATTEMPT  # seconds that the current attempt may take
    retry_at: float = 0
    is_sent: bool = False
    is_paused: bool = False  # between two attempts
    has_reached: bool = False
    problem: str = ""


def key_of(message: Any) -> tuple[Client, int] | int | None:
    """Return what a request or a stale read has in common with its response."""
    match message:
        case Request(client, number) | Response(client, number) | NotLeader(client, number):
            return client, number
        case StaleRead(number) | StaleReadResponse(number):
            return number
        case _:
            return None


class ClientCore:
    """A client of one group; many calls may be under way at once.

    Args:
        nodes: Addresses of nodes; it learns the others.
        clock: The time, and timers.
        transport: The connections.
        token: Returns a random string that no other client uses.
        follower_reads: Send read-only operations to all nodes in turn.
    """

    def __init__(
        self,
        nodes: Sequence[str],
        clock: Clock,
        transport: Transport,
        token: Callable[[], str],
        *,
        follower_reads: bool = False,
    ) -> None:
        self.clock, self.transport, self.token, self.follower_reads = (
            clock,
            transport,
            token,
            follower_reads,
        )
        self.nodes = list(nodes)
        self.named: dict[NodeId, str] = {}
        self.best = self.nodes[0]  # the leader's address, as far as is known
        self.welcome: Welcome | None = None  # the latest
        self.connecting: dict[str, float] = {}  # since when
        self.connected: set[str] = set()
        self.handshake = 0.0  # seconds that the last one took: a measure of the round trip
        self.calls: dict[Hashable, Call] = {}  # by the key of their current message
        self.idle: list[ClientSession] = []
        self.numbers = count(1)
        self.is_polling = False

    @property
    def attempt_timeout(self) -> float:
        """The seconds to wait for the response to a first attempt."""
        return ATTEMPT + 2 * self.handshake

    # Calls.

    def call(self, operation: Any, timeout: float, done: Done, *, stale: bool = False) -> Call:
        """Execute ``operation`` at most once, and pass its answer to ``done``.

        After ``timeout`` seconds, the error is ConnectionError if nothing was sent to any node,
        and otherwise UnknownOutcome.
        """
        call = Call(done, timeout, self.clock.now() + timeout)
        if stale:
            read_stale = StaleRead(next(self.numbers), operation)
            self.ask(call, read_stale, self.best, lambda seen: self.finish(call, seen.value))
        else:
            self.execute(call, operation)
        return call

    def execute(self, call: Call, operation: Any) -> None:
        """Send ``operation`` in an idle session, or open one first."""
        now = self.clock.now()
        if self.idle and now > self.idle[-1].used + LIFETIME / 2:
            self.idle.clear()  # they may expire before the next request arrives
        if not self.idle:
            opening = Request(Client(self.token()), 1, Open())
            self.ask(call, opening, self.best, partial(self.opened, call, operation))
            return
        session = call.session = self.idle.pop()
        session.number, session.used = session.number + 1, now
        is_spread = self.follower_reads and read_only(operation)
        address = self.nodes[next(self.numbers) % len(self.nodes)] if is_spread else self.best
        request = Request(session.client, session.number, operation)
        self.ask(call, request, address, partial(self.answered, call, operation))

    def opened(self, call: Call, operation: Any, answer: Response) -> None:
        """Continue a call in its new session."""
        self.idle.append(ClientSession(answer.value, self.clock.now()))
        self.execute(call, operation)

    def answered(self, call: Call, operation: Any, answer: Response) -> None:
        """Finish a call; if its session has expired, repeat it only if it cannot have executed."""
        if not isinstance(answer.value, SessionExpired):
            self.finish(call, answer.value)
            return
        call.session = None
        if call.sends == 1 or read_only(operation):
            self.execute(call, operation)
        else:
            self.finish(call, error=UnknownOutcome("the session expired before the answer came"))

    def query(
        self, address: str, message: StatusRequest | ConfChange, timeout: float, done: Done
    ) -> Call:
        """Send ``message`` once, to one node; the error is a ConnectionError."""
        call = Call(done, timeout, self.clock.now() + timeout, pinned=True)
        self.ask(call, message, address, partial(self.finish, call))
        return call

    def finish(self, call: Call, result: Any = None, error: Exception | None = None) -> None:
        """End a call, and report its outcome."""
        self.cancel(call)
        call.done(result, error)

    def cancel(self, call: Call) -> None:
        """Stop retrying. Once its session sends a later request, this one can no longer execute."""
        self.calls.pop(key_of(call.message) or call, None)
        if call.session:
            self.idle.append(call.session)
            call.session = None

    def close(self, timeout: float, done: Callable[[], object]) -> None:
        """Fail the calls under way and close all sessions, if a node is connected."""
        for call in list(self.calls.values()):
            self.finish(call, error=UnknownOutcome("the client was closed"))
        sessions, self.idle = self.idle if self.connected else [], []
        deadline = self.clock.now() + min(timeout, self.attempt_timeout)
        for session in sessions:
            call = Call(lambda *_: self.calls or done(), timeout, deadline)
            request = Request(session.client, session.number + 1, Close())
            self.ask(call, request, self.best, partial(self.finish, call))
        if not sessions:
            done()

    # Attempts.

    def ask(self, call: Call, message: Any, address: str, respond: Callable[[Any], object]) -> None:
        """Send ``message`` to ``address``, and then to other nodes until there is a response."""
        call.message, call.address, call.respond = message, address, respond
        call.sends, call.attempt_timeout = 0, self.attempt_timeout
        self.calls[key_of(message) or call] = call
        if not self.is_polling:
            self.is_polling = True
            self.clock.call_at(self.clock.now() + PAUSE, self.poll)
        self.attempt(call)

    def attempt(self, call: Call) -> None:
        """Send the message of a call, or connect first."""
        now, address = self.clock.now(), call.address
        call.is_sent, call.is_paused, call.retry_at = False, False, now + call.attempt_timeout
        if address in self.connected:
            call.is_sent = call.has_reached = True
            call.sends += 1
            self.transport.send(address, call.message)
        elif address not in self.connecting:
            self.connecting[address] = now
            self.transport.connect(address)

    def retry(self, call: Call, leader: NodeId | None = None) -> None:
        """Try ``leader`` at once, or else the next node after a pause."""
        is_redirected = self.redirect(call.address, leader)
        call.address = self.best
        if is_redirected:
            self.attempt(call)
        else:
            call.is_sent, call.is_paused, call.retry_at = False, True, self.clock.now() + PAUSE

    def redirect(self, address: str, leader: NodeId | None) -> bool:
        """Choose a node other than the one at ``address``; return whether it is said to lead."""
        found = self.named.get(leader) if leader else None
        if leader and not found and address in self.connected:
            self.transport.close(address)  # it has joined since; the next Welcome has its address
        if self.best == address:
            self.best = found or self.nodes[(self.nodes.index(address) + 1) % len(self.nodes)]
        return found not in (None, address)

    def poll(self) -> None:
        """End the calls and the attempts that are out of time."""
        now = self.clock.now()
        for call in [
            each for each in self.calls.values() if min(each.deadline, each.retry_at) <= now
        ]:
            if call.deadline <= now:
                self.time_out(call)
            elif call.is_paused:
                self.attempt(call)
            elif not call.pinned:
                call.attempt_timeout *= BACKOFF
                call.problem = f"; {call.address}: no response"
                self.retry(call)
        self.is_polling = bool(self.calls)
        if self.is_polling:
            self.clock.call_at(now + PAUSE, self.poll)

    def time_out(self, call: Call) -> None:
        """Fail a call at its deadline."""
        within = f"within {call.timeout:g} seconds{call.problem}"
        if call.pinned:
            self.finish(call, error=ConnectionError(f"no response {within}"))
        elif call.has_reached:
            self.finish(call, error=UnknownOutcome(f"no answer {within}"))
        else:
            self.finish(call, error=ConnectionError(f"no node can be reached {within}"))

    # Called by the transport.

    def receive(self, address: str, message: Any) -> None:
        """Handle a message from the node at ``address``. A late answer is as good as any."""
        match message:
            case Welcome():
                self.welcomed(address, message)
            case NotLeader(_, _, leader):
                call = self.calls.get(key_of(message))
                if call and call.is_sent and call.address == address:
                    self.retry(call, leader)
            case Status() | ConfChangeResponse():
                asked = StatusRequest if isinstance(message, Status) else ConfChange
                for call in self.calls_at(address):
                    if isinstance(call.message, asked):
                        call.respond(message)
                        break
            case _:
                if call := self.calls.pop(key_of(message), None):
                    call.respond(message)

    def welcomed(self, address: str, welcome: Welcome) -> None:
        """Learn the members, and send what has waited for the connection."""
        self.handshake = self.clock.now() - self.connecting.pop(address)
        self.connected.add(address)
        self.welcome, self.named = welcome, dict(welcome.nodes)
        self.nodes = list(dict.fromkeys([*self.nodes, *self.named.values()]))
        for call in self.calls_at(address):
            call.attempt_timeout = max(call.attempt_timeout, self.attempt_timeout)
            self.attempt(call)

    def disconnected(self, address: str, reason: str) -> None:
        """Move the calls at ``address`` to another node."""
        self.connecting.pop(address, None)
        self.connected.discard(address)
        for call in self.calls_at(address):
            call.problem = f"; {address}: {reason}"
            if call.pinned:
                self.finish(call, error=ConnectionError(reason))
            else:
                self.retry(call)

    def calls_at(self, address: str) -> list[Call]:
        """Return the calls whose current attempt is at ``address``."""
        return [
            each for each in self.calls.values() if each.address == address and not each.is_paused
        ]

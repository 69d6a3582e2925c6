"""Accepting connections, within a budget of file descriptors.

asyncio's own servers accept any number of connections, even if none completes a handshake. Here a
connection is *pending* until its handshake succeeds. A pending connection has a deadline, and the
oldest is closed to make room for a new one, so unauthenticated peers can neither exhaust the
descriptors nor lock out new connections.
"""

import asyncio
import logging
import resource
import socket
from collections.abc import Callable
from errno import EADDRNOTAVAIL, EAFNOSUPPORT
from functools import partial
from ssl import SSLCertVerificationError, SSLContext

from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.network.addresses import parse
from paxiom.impl.runtime.network.frames import MAX_HANDSHAKE_FRAME, Connection, tune

log = logging.getLogger("paxiom")

MAX_PENDING = 256
MAX_CLIENTS = 1_000
HANDSHAKE = 10.0  # seconds allowed for the TLS handshake and the Hello
PAUSE = 0.1  # seconds to wait after ``accept`` has failed

Admit = Callable[[], object]


def share_of_descriptors(divisor: int, at_most: int) -> int:
    """Return the process's limit on open files divided by ``divisor``, capped at ``at_most``."""
    limit, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    return at_most if limit == resource.RLIM_INFINITY else min(at_most, limit // divisor)


class Listener:
    """The listening sockets of a node, and its pending connections."""

    def __init__(self) -> None:
        self.loop = asyncio.get_running_loop()
        self.sockets: list[socket.socket] = []
        self.pending: dict[asyncio.Task[None], bool] = {}  # oldest first; True while closing
        self.retries: dict[socket.socket, asyncio.TimerHandle] = {}
        # Why certificates were rejected. OpenSSL has few such messages, so nobody can flood this.
        self.certificate_errors: list[str] = []

    def listen(
        self, address: str, protocol: Callable[[Admit], Connection], tls: SSLContext | None = None
    ) -> None:
        """Listen on ``address``.

        ``protocol`` creates each Connection. Its argument is a callback to call once the connection
        is admitted, and so is no longer pending.
        """
        servers = []
        problem = OSError()
        try:
            candidates = socket.getaddrinfo(*parse(address), type=socket.SOCK_STREAM)
            for family, at in dict.fromkeys(
                (candidate[0], candidate[4]) for candidate in candidates
            ):
                try:
                    servers.append(socket.create_server(at, family=family, backlog=1024))
                    self.sockets.append(servers[-1])
                except OSError as error:
                    # Tolerate these two: localhost may resolve to ::1 on a host without IPv6.
                    if error.errno not in (EADDRNOTAVAIL, EAFNOSUPPORT):
                        raise
                    problem = error
            if not servers:
                raise problem
        except OSError as error:
            reason = (error.strerror or "").partition(" (while")[0]
            raise RefusedError(f"cannot listen on {address}: {reason}") from None
        for server in servers:
            server.setblocking(False)  # noqa: FBT003 - it takes no keyword
            self.loop.add_reader(server, self.accept, server, protocol, tls)

    def accept(
        self, server: socket.socket, protocol: Callable[[Admit], Connection], tls: SSLContext | None
    ) -> None:
        """Accept a single connection, so that an evicted connection closes before the next call."""
        try:
            accepted, _ = server.accept()
        except BlockingIOError, ConnectionError:
            return
        except OSError:  # the host application has used up the descriptors
            self.loop.remove_reader(server)
            retry = partial(self.loop.add_reader, server, self.accept, server, protocol, tls)
            self.retries[server] = self.loop.call_later(PAUSE, retry)
            return
        if len(self.pending) >= share_of_descriptors(8, MAX_PENDING):
            oldest = next(
                (task for task, is_closing in self.pending.items() if not is_closing), None
            )
            if oldest:
                self.pending[oldest] = oldest.cancel()
        admitted = asyncio.Event()
        connection = protocol(admitted.set)
        task = self.loop.create_task(self.handshake(accepted, connection, admitted, tls))
        task.add_done_callback(partial(self.end_handshake, accepted, connection, admitted))
        self.pending[task] = False

    async def handshake(
        self,
        accepted: socket.socket,
        connection: Connection,
        admitted: asyncio.Event,
        tls: SSLContext | None,
    ) -> None:
        """Wait until the connection is admitted, has failed, or has timed out."""
        try:
            async with asyncio.timeout(HANDSHAKE):
                tune(accepted)
                await self.loop.connect_accepted_socket(lambda: connection, accepted, ssl=tls)
                await admitted.wait()
        except SSLCertVerificationError as error:
            if error.verify_message not in self.certificate_errors:
                self.certificate_errors.append(error.verify_message)
                log.warning("rejected the certificate of a connection: %s", error.verify_message)
        except OSError:
            pass  # such as a port scan

    def end_handshake(
        self,
        accepted: socket.socket,
        connection: Connection,
        admitted: asyncio.Event,
        task: asyncio.Task[None],
    ) -> None:
        """Close a connection that is no longer pending, unless it was admitted."""
        del self.pending[task]
        if not admitted.is_set():
            connection.close()
            if connection.transport is None:
                accepted.close()

    async def close(self) -> None:
        """Stop listening, and close the pending connections."""
        for retry in self.retries.values():
            retry.cancel()
        for server in self.sockets:
            self.loop.remove_reader(server)
            server.close()
        for task in self.pending:
            task.cancel()
        await asyncio.gather(*self.pending, return_exceptions=True)


class Scrape(Connection):
    """A connection that answers one HTTP request for ``/metrics`` with the result of ``page``.

    The connection counts as pending until it closes.
    """

    def __init__(self, page: Callable[[], str], admit: Admit) -> None:
        super().__init__()
        self.page = page
        self.closed = lambda _: admit()

    def process_input(self) -> None:
        """Respond once the request is complete."""
        if b"\r\n\r\n" in self.inbox:
            is_metrics = self.inbox.startswith(b"GET /metrics ")
            status, body = (
                ("200 OK", self.page()) if is_metrics else ("404 Not Found", "GET /metrics\n")
            )
            self.transport.write(
                f"HTTP/1.1 {status}\r\nContent-Type: text/plain; version=0.0.4\r\n"
                f"Content-Length: {len(body)}\r\nConnection: close\r\n\r\n{body}".encode()
            )
            self.transport.close()
        elif len(self.inbox) > MAX_HANDSHAKE_FRAME:
            self.close()

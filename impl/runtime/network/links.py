"""Connections to the other nodes. Each node opens a send-only connection to each peer."""

import asyncio
import time
from collections.abc import Callable, Hashable, Mapping
from contextlib import suppress
from functools import partial

from paxiom.impl.names import NodeId
from paxiom.impl.runtime.encoding.codec import Codec
from paxiom.impl.runtime.messages import Refusal, Welcome
from paxiom.impl.runtime.network.addresses import Certificates, common_name, parse
from paxiom.impl.runtime.network.frames import MAX_UNSENT, Connection, dial
from paxiom.impl.runtime.network.same_user import Dialer
from paxiom.impl.runtime.ports import Random

MIN_BACKOFF = 0.05  # the shortest pause between attempts to connect, in seconds
MAX_BACKOFF = 1.0  # the longest such pause

decode_greeting = Codec(Refusal, Welcome).decoder(Refusal | Welcome)


class Links:
    """The :class:`~paxiom.impl.runtime.ports.Network` of a node.

    Links are opened lazily: the first message to a node in ``addresses`` causes a call of
    ``connect``, which creates the link.
    """

    def __init__(
        self,
        connect: Callable[[NodeId, str], Link],
        addresses: Mapping[NodeId, str],
        codec: Codec,
    ) -> None:
        self.connect = connect
        self.addresses = addresses
        self.codec = codec
        self.links: dict[NodeId, Link] = {}
        self.tasks: set[asyncio.Task[None]] = set()
        self.is_open = False
        self.last: tuple[Hashable, bytes] = None, b""

    def send(self, to: NodeId, message: Hashable) -> None:
        """Send ``message``, unless there is no connection."""
        if link := self.link(to):
            if message != self.last[0]:  # encode a broadcast only once
                self.last = message, self.codec.encode(message)
            link.send(self.last[1])

    def link(self, node: NodeId) -> Link | None:
        """Return the link to ``node`` at its current address, if that is known."""
        link = self.links.get(node)
        address = self.addresses.get(node)
        if self.is_open and address and not (link and link.address == address):
            if link:
                link.task.cancel()
            link = self.links[node] = self.connect(node, address)
            link.task = asyncio.get_running_loop().create_task(link.maintain())
            self.tasks.add(link.task)
            link.task.add_done_callback(self.tasks.discard)
        return link

    async def close(self) -> None:
        """End all connections."""
        self.is_open = False
        for task in self.tasks:
            task.cancel()
        await asyncio.gather(*self.tasks, return_exceptions=True)


class Link:
    """A connection to ``node`` that is reopened, with backoff, whenever it ends.

    ``hello`` returns the first message for a node. ``on_refusal`` is called when the peer has
    rejected that message. With ``needs_proof``, the peer must show that it runs as this user.
    """

    task: asyncio.Task[None]

    def __init__(
        self,
        node: NodeId,
        address: str,
        hello: Callable[[NodeId], bytes],
        on_refusal: Callable[[NodeId, Refusal], object],
        random: Random,
        certificates: Certificates | None,
        *,
        needs_proof: bool,
    ) -> None:
        self.node = node
        self.address = address
        self.hello = hello
        self.random = random
        self.certificates = certificates
        self.needs_proof = needs_proof
        self.on_refusal = on_refusal
        self.connection: Connection | None = None  # set once the peer has admitted this node
        self.peer_connected = asyncio.Event()  # set when the peer connects; ends the backoff
        self.lost = 0  # the number of dropped messages
        self.failure = "no answer yet"  # why there is no connection

    def send(self, payload: bytes) -> None:
        """Send a message, or drop it if the connection is down or congested.

        Dropping is safe, because the protocol tolerates message loss.
        """
        if self.connection and self.connection.buffered <= MAX_UNSENT:
            self.connection.send(payload)
        else:
            self.lost += 1

    async def maintain(self) -> None:
        """Reconnect forever."""
        backoff = MIN_BACKOFF
        while True:
            start = time.monotonic()
            self.failure = await self.connect()
            backoff = (
                MIN_BACKOFF
                if time.monotonic() > start + MAX_BACKOFF
                else min(2 * backoff, MAX_BACKOFF)
            )
            with suppress(TimeoutError):
                async with asyncio.timeout(self.random.uniform(backoff / 2, backoff)):
                    await self.peer_connected.wait()
            self.peer_connected.clear()

    async def connect(self) -> str:
        """Connect once, wait until the connection ends, and return the reason."""
        try:
            connection = await dial(parse(self.address), self.certificates)
        except OSError as error:
            return error.strerror or str(error) or "timed out"
        # dial has checked the issuer of the certificate.
        if self.certificates and (name := common_name(connection.transport)) != self.node:
            connection.close()
            return f"the certificate at that address is for {name}"
        closed: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        connection.closed = lambda reason: None if closed.done() else closed.set_result(reason)
        receive = partial(self.on_greeting, connection)
        Dialer(connection, receive, needs_proof=self.needs_proof).greet(self.hello(self.node))
        try:
            return connection.reason if connection.is_closed else await closed
        finally:
            self.connection = None
            connection.close()

    def on_greeting(self, connection: Connection, payload: bytes) -> None:
        """Handle the response to the Hello, which is the only message that the peer sends."""
        greeting = decode_greeting(payload)
        if isinstance(greeting, Refusal):
            connection.close(greeting.reason)
            self.on_refusal(self.node, greeting)
        else:
            self.connection = connection

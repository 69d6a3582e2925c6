"""A minimal etcd client that keeps the load generator cheap: one connection, handwritten gRPC.

It implements only the parts of HTTP/2 (RFC 9113) and HPACK (RFC 7541) that ``Put`` and ``Range``
need.
"""

import asyncio
import struct
from typing import Any

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 4, 6, 8
ACK = END_STREAM = 1
END_HEADERS = 4
HEADER_SIZE = 9  # bytes in a frame header
MAX_WINDOW = 2**31 - 1  # responses are short, so this flow-control window is never used up


def frame(kind: int, flags: int, stream: int, content: bytes) -> bytes:
    """Return an HTTP/2 frame."""
    return struct.pack(">I", len(content))[1:] + struct.pack(">BBI", kind, flags, stream) + content


def field(name: bytes, value: bytes) -> bytes:
    """Return a literal header field without indexing."""
    return b"\x00" + bytes([len(name)]) + name + bytes([len(value)]) + value


def bytes_field(number: int, value: bytes) -> bytes:
    """Return a length-delimited protobuf field of at most 127 bytes."""
    return bytes([number << 3 | 2, len(value)]) + value


def headers(method: bytes) -> bytes:
    """Return the header fields of a call."""
    return b"".join(
        (
            field(b":method", b"POST"),
            field(b":scheme", b"http"),
            field(b":path", b"/etcdserverpb.KV/" + method),
            field(b":authority", b"localhost"),
            field(b"content-type", b"application/grpc"),
            field(b"te", b"trailers"),
        )
    )


PUT, RANGE = headers(b"Put"), headers(b"Range")


class Etcd(asyncio.Protocol):
    """A connection to one node."""

    def __init__(self) -> None:
        self.transport: Any = None
        self.incoming = bytearray()
        self.waiting: dict[int, asyncio.Future[None]] = {}
        self.stream = -1
        self.outgoing: list[bytes] = []

    def connection_made(self, transport: Any) -> None:
        """Send the connection preface, and open the flow-control windows fully."""
        self.transport = transport
        settings = frame(SETTINGS, 0, 0, struct.pack(">HI", 4, MAX_WINDOW))
        window = frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", MAX_WINDOW - 65_535))
        transport.write(PREFACE + settings + window)

    async def put(self, key: str, value: str) -> None:
        """Write a key."""
        await self.call(PUT, bytes_field(1, key.encode()) + bytes_field(2, value.encode()))

    async def get(self, key: str) -> None:
        """Read a key; the value is ignored."""
        await self.call(RANGE, bytes_field(1, key.encode()))

    async def call(self, headers: bytes, message: bytes) -> None:
        """Call a method, and wait for the response."""
        loop = asyncio.get_running_loop()
        self.stream += 2
        done = self.waiting[self.stream] = loop.create_future()
        if not self.outgoing:
            loop.call_soon(self.flush)
        self.outgoing += (
            frame(HEADERS, END_HEADERS, self.stream, headers),
            frame(DATA, END_STREAM, self.stream, struct.pack(">BI", 0, len(message)) + message),
        )
        await done

    def flush(self) -> None:
        """Send the frames queued in this iteration of the event loop."""
        self.transport.write(b"".join(self.outgoing))
        self.outgoing.clear()

    def data_received(self, data: bytes) -> None:
        """Handle the frames that are complete."""
        self.incoming += data
        while len(self.incoming) >= HEADER_SIZE:
            high, low, kind, flags, stream = struct.unpack_from(">BHBBI", self.incoming)
            end = HEADER_SIZE + (high << 16 | low)
            if len(self.incoming) < end:
                return
            content = bytes(self.incoming[HEADER_SIZE:end])
            del self.incoming[:end]
            if kind in (SETTINGS, PING) and not flags & ACK:
                self.transport.write(frame(kind, ACK, 0, content if kind == PING else b""))
            elif kind == DATA:
                self.waiting.pop(stream).set_result(None)
            elif stream in self.waiting and flags & END_STREAM:
                self.waiting.pop(stream).set_exception(RuntimeError(repr(content)))

"""Splits snapshots into chunks that are small enough not to delay heartbeats."""

from collections.abc import Sequence
from typing import Any

from paxiom.impl.runtime.encoding.codec import Codec

CHUNK_BYTES = 1 << 18  # bytes in a chunk


class Chunks:
    """Encodes states as chunks with ``codec``, and decodes them."""

    def __init__(self, codec: Codec) -> None:
        self.codec = codec
        self.last: tuple[Any, Sequence[bytes]] = None, ()

    def cut(self, state: Any) -> Sequence[bytes]:
        """Return the chunks of ``state``; cache them, since they are requested one by one."""
        if state is not self.last[0]:
            content = self.codec.encode(state)
            self.last = (
                state,
                [content[at : at + CHUNK_BYTES] for at in range(0, len(content), CHUNK_BYTES)],
            )
        return self.last[1]

    def join(self, chunks: Sequence[bytes]) -> Any:
        """Decode a state from its ``chunks``."""
        return self.codec.decoder(Any)(b"".join(chunks))

"""The journal, a write-ahead log: a single file that holds a node's latest persisted record.

The file starts with a full record, followed by :mod:`differences
<paxiom.impl.runtime.encoding.differences>`. Once the file has grown to two or three times its
initial size, it is replaced by a new file that contains only the latest record.

An entry consists of a header (payload length, sequence number and payload checksum), a checksum of
the header, and the payload. If the file ends inside an entry, that entry is a *torn write*: it was
never acknowledged, and is dropped. Nothing else counts as a torn write. A wrong checksum, even in
the last entry, means that acknowledged data may be corrupt, so the node must not start.
"""

import logging
import struct
from collections.abc import Hashable
from functools import partial
from typing import Any
from zlib import crc32

from paxiom.impl.runtime.encoding.codec import Codec
from paxiom.impl.runtime.encoding.differences import difference, patch
from paxiom.impl.runtime.ports import Disk, Done, Random

log = logging.getLogger("paxiom")

FORMAT = b"paxiom journal 3"
HEADER = struct.Struct("<QQI")
CHECKSUM = struct.Struct("<I")
MAX_SMALL_ENTRY = 1 << 8  # bytes; on a full disk, only smaller entries may use the reserve


class DamagedJournalError(Exception):
    """A journal is corrupt or missing."""


class Journal:
    """Keeps a record on ``disk``. ``is_new`` is true until the first record is written.

    ``codec`` must know the types of the record, and those in ``Difference``. ``sequence`` counts
    the records that have been synced; it is not reset when the file is replaced.

    Raises:
        DamagedJournalError: The file is corrupt.
        MalformedError: The file is intact, but has a value that ``codec`` cannot decode.
    """

    min_size = 1 << 19  # bytes: a smaller file is not worth replacing

    def __init__(self, disk: Disk, codec: Codec, random: Random) -> None:
        self.disk = disk
        self.codec = codec
        self.record: Any = None
        self.growth_factor = random.uniform(2, 3)  # so that nodes take snapshots at different times
        self.size = self.limit = self.sequence = 0  # the file is replaced once size reaches limit
        content = disk.read()
        self.is_new = not content
        if content:
            self.recover(content)

    @property
    def is_full(self) -> bool:
        """Return whether the next write replaces the file, so that a snapshot is due."""
        return self.size >= self.limit

    def write(self, record: Hashable, done: Done) -> None:
        """Replace the record. The previous write must have completed."""
        if self.is_full:
            file = self.file_with(record)
            on_written = partial(
                self.on_written, record, len(file), self.limit_after(len(file)), done
            )
            self.disk.replace(file, on_written)
        else:
            entry = self.entry(difference(self.record, record))
            on_written = partial(self.on_written, record, self.size + len(entry), self.limit, done)
            self.disk.append(entry, on_written)

    def file_with(self, record: Hashable) -> bytes:
        """Return the content of a new file that has only ``record``."""
        return FORMAT + self.entry(record)

    def is_small(self, record: Hashable) -> bool:
        """Return whether the delta to ``record`` is small, as when only a vote has changed."""
        return len(self.codec.encode(difference(self.record, record))) < MAX_SMALL_ENTRY

    def on_written(
        self, record: Hashable, size: int, limit: int, done: Done, error: OSError | None
    ) -> None:
        """Record the outcome of a write."""
        if error is None:
            self.record = record
            self.size = size
            self.limit = limit
            self.is_new = False
            self.sequence += 1
        done(error)

    def entry(self, value: Hashable) -> bytes:
        """Encode ``value`` as the next entry, with its header and checksums."""
        payload = self.codec.encode(value)
        header = HEADER.pack(len(payload), self.sequence + 1, crc32(payload))
        return header + CHECKSUM.pack(crc32(header)) + payload

    def limit_after(self, size: int) -> int:
        """Return the size at which to replace a file whose initial size is ``size`` bytes."""
        return int(self.growth_factor * max(size, self.min_size))

    # Recovery.

    def recover(self, file: bytes) -> None:
        """Replay the entries, and drop a torn write at the end."""
        if not file.startswith(FORMAT):
            raise DamagedJournalError("its header is corrupt, or from another version of paxiom")
        self.size = len(FORMAT)
        decode = self.codec.decoder(Any)
        while (payload := self.read_entry(file)) is not None:
            self.record = patch(self.record, decode(payload))
            self.limit = self.limit or self.limit_after(self.size)
        if not self.limit:  # the first entry is written atomically, so it cannot be torn
            raise DamagedJournalError("its first entry is incomplete")
        if torn_bytes := len(file) - self.size:
            log.warning("dropping a %d-byte torn write at the end of the journal", torn_bytes)
            self.limit = 0  # the next write replaces the file

    def read_entry(self, file: bytes) -> bytes | None:
        """Consume the next entry and return its payload, or None if the file ends first."""
        start = self.size + HEADER.size + CHECKSUM.size
        if start > len(file):
            return None
        header = file[self.size : self.size + HEADER.size]
        length, sequence, checksum = HEADER.unpack(header)
        is_intact = file[start - CHECKSUM.size : start] == CHECKSUM.pack(crc32(header))
        if is_intact and start + length > len(file):
            return None
        payload = file[start : start + length]
        if not is_intact or crc32(payload) != checksum or self.sequence not in (0, sequence - 1):
            raise DamagedJournalError(f"the entry at byte {self.size} of {len(file)} is corrupt")
        self.size = start + length
        self.sequence = sequence
        return payload

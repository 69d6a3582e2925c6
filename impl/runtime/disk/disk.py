"""The journal's file, on a real disk.

Writes and syncs run in a separate thread, so that a node with a slow disk still receives messages.
"""

import fcntl
import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from errno import EDQUOT, EINVAL, ENOTSUP, ENOTTY, EOPNOTSUPP
from functools import partial
from pathlib import Path
from queue import SimpleQueue
from threading import Thread
from time import monotonic, perf_counter

from paxiom.impl.runtime.metrics import Histogram
from paxiom.impl.runtime.ports import NO_SPACE, Done

JOURNAL_FILE = "journal"
RESERVE = 1 << 20  # bytes set aside so that a node can still vote when its disk is full
QUOTA_MEMORY = 3.0  # seconds for which a quota counts as used up, after it has rejected a write
UNSUPPORTED = ENOTSUP, EOPNOTSUPP, ENOTTY, EINVAL  # how the file systems of macOS decline a request

Job = tuple[Callable[[bytes], None], bytes, Done]
Post = Callable[[Callable[[], object]], object]


def sync(file: int, *, metadata: bool = False) -> None:
    """Make what was written to ``file`` durable."""
    if hasattr(fcntl, "F_FULLFSYNC"):  # on macOS, fsync leaves data in the drive's cache; untested
        try:
            fcntl.fcntl(file, fcntl.F_FULLFSYNC)
        except OSError as error:
            if error.errno not in UNSUPPORTED:
                raise  # data may be lost, and a second sync need not report that again
            os.fsync(file)  # as on an SMB volume
    elif metadata:
        os.fsync(file)
    else:
        os.fdatasync(file)


@contextmanager
def naming(file: Path) -> Iterator[None]:
    """Add ``file`` to an error that names none, as that of a write or a sync does not."""
    try:
        yield
    except OSError as error:
        error.filename = error.filename or str(file)
        raise


class FileDisk:
    """The journal's file in ``directory``: a :class:`~paxiom.impl.runtime.ports.Disk`.

    ``post`` schedules a call on the node's thread.
    """

    def __init__(self, directory: Path, post: Post) -> None:
        self.directory = directory
        self.post = post
        self.syncs = Histogram()
        self.last_sync = 0.0
        self.rejected_size = 0  # the bytes of the last write for which there was no space
        self.over_quota_until = 0.0
        self.path = directory / JOURNAL_FILE
        self.reserve = directory / "reserve"
        self.file = self.open()
        with naming(self.path):
            sync(self.file)  # a killed process may have left a record in the page cache only
        sync_directory(directory)
        self.has_space()
        self.jobs: SimpleQueue[Job | None] = SimpleQueue()
        self.thread = Thread(target=self.run_writes, name="disk", daemon=True)
        self.thread.start()

    def open(self) -> int:
        """Open the file for appending."""
        return os.open(self.path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)

    def read(self) -> bytes:
        """Return the content of the file."""
        with naming(self.path):
            return self.path.read_bytes()

    def has_space(self) -> bool:
        """Return whether there is free space beyond the reserve, which is created if missing."""
        try:
            if not self.reserve.exists():
                self.reserve.touch(0o600)
                self.reserve.write_bytes(bytes(RESERVE))
        except PermissionError:  # no amount of free space cures that
            raise
        except OSError:
            self.reserve.unlink(missing_ok=True)
            return False
        return True

    def is_full(self) -> bool:
        """Return whether a write has failed for lack of space, and might fail again."""
        if not self.rejected_size:
            return False
        if monotonic() < self.over_quota_until:  # the free space says nothing about a quota
            return True
        return shutil.disk_usage(self.directory).free < self.rejected_size + RESERVE

    def append(self, content: bytes, done: Done) -> None:
        """Append ``content``."""
        self.jobs.put((self.append_now, content, done))

    def replace(self, content: bytes, done: Done) -> None:
        """Replace the whole file."""
        self.jobs.put((self.replace_now, content, done))

    def close(self) -> None:
        """Finish all writes, and close the file."""
        if self.thread.is_alive():
            self.jobs.put(None)
            self.thread.join()
            os.close(self.file)

    # These methods run in the writer thread.

    def run_writes(self) -> None:
        """Perform the queued writes in order."""
        while job := self.jobs.get():
            write, content, done = job
            start = perf_counter()
            error = None
            try:
                with naming(self.path):
                    write(content)
            except OSError as caught:
                error = caught
                if error.errno == EDQUOT:
                    self.over_quota_until = monotonic() + QUOTA_MEMORY
                if error.errno in NO_SPACE:
                    self.rejected_size = len(content)
                    self.reserve.unlink(missing_ok=True)
            self.last_sync = perf_counter() - start
            self.syncs.observe(self.last_sync)
            self.post(partial(done, error))

    def append_now(self, content: bytes) -> None:
        """Append ``content``; on a full disk, leave the file unchanged."""
        size = os.fstat(self.file).st_size
        try:
            write_all(self.file, content)
            sync(self.file)
        except OSError as error:
            if error.errno in NO_SPACE:
                os.ftruncate(self.file, size)
            raise

    def replace_now(self, content: bytes) -> None:
        """Replace the file, and append to the new one from now on."""
        replace_file(self.path, content)
        os.close(self.file)
        self.file = self.open()


def replace_file(path: Path, content: bytes) -> None:
    """Replace a file atomically and durably."""
    new = path.with_suffix(".new")
    new.unlink(missing_ok=True)  # a process of another user may have left it behind
    try:
        with (
            naming(path),
            open(new, "wb", buffering=0, opener=partial(os.open, mode=0o600)) as file,
        ):
            write_all(file.fileno(), content)
            sync(file.fileno(), metadata=True)
    except OSError:
        with suppress(OSError):
            new.unlink()
        raise
    new.replace(path)
    sync_directory(path.parent)


def sync_directory(path: Path) -> None:
    """Make a directory's entries durable."""
    directory = os.open(path, os.O_RDONLY)
    try:
        sync(directory, metadata=True)
    finally:
        os.close(directory)


def write_all(file: int, content: bytes) -> None:
    """Write all of ``content``: a single ``os.write`` may write only part of it."""
    rest = memoryview(content)
    while rest:
        rest = rest[os.write(file, rest) :]

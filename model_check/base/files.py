"""Reads the files that a user names, and writes each output file."""

import errno
import os
import stat
import sys
import zlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext, suppress
from pathlib import Path
from typing import IO, Any
from uuid import uuid4

from paxiom.model_check.base.errors import UserError

CHUNK = 1 << 20  # read(n) allocates n bytes, however short the file is
# The errors by which the system forbids an operation, as opposed to running out of room.
REFUSALS = (
    errno.EACCES,  # the directory is another user's
    errno.EPERM,  # the directory is sticky, or only root may give a file away
    errno.EROFS,  # the directory is read-only, though a file that is mounted in it may not be
    errno.EBUSY,  # the file is a mount point
    errno.EINVAL,  # the owner has no id in this user namespace
    errno.ENOTSUP,  # the file system cannot change an owner or a mode
)

Opener = Callable[[Path, str], IO[Any]]


class FileError(UserError):
    """A file cannot be read or written. The message names it, and the cause."""


@contextmanager
def reading(path: Path | None, limit: int, opener: Opener = open) -> Iterator[bytearray]:
    """Yield the content of a file of at most ``limit`` bytes, or of standard input without a path.

    Parse it inside the block, which refuses the file if its values do not fit in memory.
    """
    name = path or "standard input"
    try:
        yield _read(path, limit, opener)
    except MemoryError:
        raise FileError(f"cannot read {name}: it does not fit in memory") from None


def _read(path: Path | None, limit: int, opener: Opener) -> bytearray:
    name = path or "standard input"
    content = bytearray()
    try:
        with opener(path, "rb") if path else nullcontext(sys.stdin.buffer) as file:
            size = path.stat().st_size if path else 0
            while max(size, len(content)) <= limit:
                if not (chunk := file.read(CHUNK)):
                    return content
                content += chunk
    except (EOFError, zlib.error) as error:
        remedy = "the file is cut or damaged, so decompress as much of it as you can"
        raise FileError(f"cannot read {name}: {error}; {remedy}") from None
    except (OSError, ValueError) as error:  # a path may have a null byte
        raise FileError(f"cannot read {name}: {_cause(error)}") from None
    raise FileError(f"cannot read {name}: it is larger than {limit // 10**6:,} MB")


def write_file(path: Path, content: str | bytes, *, append: bool = False) -> None:
    """Write all of ``content``, or else raise FileError. A file keeps its owner, group and mode.

    A full disk leaves the old file as it was, unless the content is appended, as it is to a stream.
    """
    raw = content if isinstance(content, bytes) else content.encode(errors="backslashreplace")
    try:
        if (descriptor := _own_descriptor(path)) is not None:
            _write_through(descriptor, raw)
        elif append or is_stream(path):
            with path.open("ab") as stream:
                stream.write(raw)
        else:
            _rewrite(path.resolve(), raw)
    except (OSError, ValueError) as error:
        raise FileError(f"cannot write {path}: {_cause(error)}") from None


def require_writable(path: Path) -> None:
    """Raise FileError if the system would refuse :func:`write_file`. This changes no file."""
    try:
        problem = _why_not_writable(path)
    except (OSError, ValueError) as error:
        problem = str(_cause(error))
    if problem:
        raise FileError(f"cannot write to {path}: {problem}")


def _why_not_writable(path: Path) -> str:
    if path.is_dir():
        return "it is a directory"
    if not path.parent.is_dir():
        return f"there is no directory {path.parent}"
    if (descriptor := _own_descriptor(path)) is not None:
        os.write(descriptor, b"")
    elif path.is_fifo():  # opening it would wait for a reader, and closing it would end its input
        return "" if os.access(path, os.W_OK) else os.strerror(errno.EACCES)
    elif _writable_status(path) is None:
        _try_creating(path.resolve().parent)
    return ""


def require_writable_directory(directory: Path) -> None:
    """Raise FileError unless a file can be created in ``directory``."""
    try:
        _try_creating(directory)
    except OSError as error:
        raise FileError(f"cannot write to the directory {directory}: {_cause(error)}") from None


def _try_creating(directory: Path) -> None:
    temporary = _temporary_in(directory)
    temporary.touch(exist_ok=False)
    temporary.unlink()


# --- streams -----------------------------------------------------------------------------------


def is_stream(path: Path) -> bool:
    """Whether a path is a device, a pipe or a descriptor's file, which must not be replaced."""
    is_descriptor = _named_descriptor(path) is not None or _own_descriptor(path) is not None
    return is_descriptor or (path.exists() and not path.is_file())


def _own_descriptor(path: Path) -> int | None:
    """Return 1 or 2 if a path is that output by any name, or else our descriptor that it names."""
    if path == Path("-"):
        return 1
    candidates = [1, 2]
    if (named := _named_descriptor(path)) is not None:
        candidates.append(named)
    for descriptor in candidates:
        with suppress(OSError, ValueError):  # the file is missing, or the descriptor is closed
            status = path.stat()
            # On Windows, all devices and pipes have the inode 0.
            if status.st_ino and os.path.samestat(status, os.fstat(descriptor)):
                return descriptor
    return None


def _named_descriptor(path: Path) -> int | None:
    """Return 3 for /dev/fd/3, for /proc/PID/fd/3 of any process, and for a link to those."""
    while path.exists():  # a loop of links does not
        directory = path.parent.resolve()
        if directory == Path("/dev/fd") or directory.full_match("/proc/**/fd"):
            return int(path.name)
        if not path.is_symlink():
            break
        path = directory / path.readlink()
    return None


def _write_through(descriptor: int, content: bytes) -> None:
    """Write at the descriptor's own position, so that later output does not overwrite this."""
    for printed in (sys.stdout, sys.stderr):
        if printed:
            printed.flush()
    with open(descriptor, "wb", closefd=False) as stream:
        stream.write(content)


# --- regular files -----------------------------------------------------------------------------


def _rewrite(path: Path, content: bytes) -> None:
    """Replace a file atomically, or write it in place if the system refuses that."""
    old = _writable_status(path)
    if old and old.st_nlink > 1:  # its other names would keep the old content
        _overwrite(path, content)
        return
    try:
        _replace(path, content, old)
    except OSError as error:
        if old is None or error.errno not in REFUSALS:
            raise
        _overwrite(path, content)


def _writable_status(path: Path) -> os.stat_result | None:
    """Return the status of a file, or None if it is missing. Raise OSError if it is read-only."""
    try:
        os.close(os.open(path, os.O_WRONLY))
        return path.stat()
    except FileNotFoundError:
        return None


def _replace(path: Path, content: bytes, old: os.stat_result | None) -> None:
    temporary = _temporary_in(path.parent)
    try:
        with temporary.open("xb") as file:
            if old:
                _inherit(file.fileno(), old)  # before it has any content, which may be private
            file.write(content)
        temporary.replace(path)
    finally:
        temporary.unlink(missing_ok=True)


def _inherit(descriptor: int, old: os.stat_result) -> None:
    new = os.fstat(descriptor)
    if (new.st_uid, new.st_gid) != (old.st_uid, old.st_gid):
        os.fchown(descriptor, old.st_uid, old.st_gid)
    os.fchmod(descriptor, stat.S_IMODE(old.st_mode))


def _overwrite(path: Path, content: bytes) -> None:
    """Write the part beyond the old length first, since only that needs room on the disk."""
    length = path.stat().st_size
    try:
        _write_at(path, length, content[length:])
    except BaseException:
        os.truncate(path, length)
        raise
    _write_at(path, 0, content[:length])
    os.truncate(path, len(content))


def _write_at(path: Path, offset: int, content: bytes) -> None:
    def open_existing(name: str, flags: int) -> int:  # "r+b" would need the right to read
        return os.open(name, flags & ~(os.O_CREAT | os.O_TRUNC))

    with open(path, "wb", opener=open_existing) as file:
        file.seek(offset)
        file.write(content)


def _temporary_in(directory: Path) -> Path:
    return directory / f".paxiom-{uuid4().hex}"


def _cause(error: Exception) -> object:
    return getattr(error, "strerror", None) or error

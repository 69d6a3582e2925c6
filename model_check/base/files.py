"""Reads the files that a user names, and writes each output file."""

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
DEVICES = Path("/dev"), Path("/dev/fd")
DESCRIPTORS = {Path("/dev/stdout"): 1, Path("/dev/stderr"): 2}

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


def write_file(path: Path, content: str | bytes) -> None:
    """Write all of ``content``, or else leave the file as it was and raise FileError."""
    raw = content if isinstance(content, bytes) else content.encode(errors="backslashreplace")
    try:
        if is_stream(path):
            # Our own output may go to a file, which has other text and gets more of it later.
            own = DESCRIPTORS.get(path)
            with open(own or path, "ab", closefd=not own) as stream:
                stream.write(raw)
        else:
            _replace(path.resolve(), raw)
    except (OSError, ValueError) as error:
        raise FileError(f"cannot write {path}: {_cause(error)}") from None


def is_stream(path: Path) -> bool:
    """Whether a path, such as /dev/stdout or a pipe, cannot be replaced by another file."""
    return path.parent in DEVICES or (path.exists() and not path.is_file())


def _replace(path: Path, content: bytes) -> None:
    mode = None
    with suppress(FileNotFoundError):
        os.close(os.open(path, os.O_WRONLY))  # a file that is read-only stays
        mode = stat.S_IMODE(path.stat().st_mode)
    temporary = path.with_name(f".paxiom-{uuid4().hex}")
    try:
        with temporary.open("xb") as file:
            if mode is not None:
                temporary.chmod(mode)  # before it has any content, which may be private
            file.write(content)
        temporary.replace(path)
    finally:
        temporary.unlink(missing_ok=True)


def _cause(error: Exception) -> object:
    return getattr(error, "strerror", None) or error

"""The on-disk cache of compiled kernel functions.

Loading a cached file executes its content, so a file is accepted only if it is a regular file with
a valid checksum. On POSIX systems the file and its directory must also belong to the current user
and must not be writable by others. Windows relies on the access control list of the user's profile.
"""

import hashlib
import os
import stat
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from platformdirs import user_cache_path

CHECKSUM_BYTES = hashlib.sha256().digest_size  # the checksum precedes the code in each file
# These flags keep ``open`` from following a symbolic link or blocking on a named pipe.
SAFE_OPEN = getattr(os, "O_NOFOLLOW", 0) | getattr(os, "O_NONBLOCK", 0)
WRITABLE_BY_OTHERS = stat.S_IWGRP | stat.S_IWOTH


class CodeCache:
    """A directory of compiled functions, under ``PAXIOM_CACHE`` or the user's cache directory."""

    def __init__(self, name: str) -> None:
        """Locate the cache; ``directory`` is None if the user has no home directory."""
        self.directory: Path | None = None
        self._warned = False
        with suppress(RuntimeError):
            root = os.environ.get("PAXIOM_CACHE") or user_cache_path("paxiom", appauthor=False)
            self.directory = Path(root, name).expanduser()

    def read(self, names: list[str]) -> dict[str, bytes]:
        """Return the code cached under these names, omitting missing and untrusted files."""
        codes = {}
        for name in names:
            try:
                codes[name] = self._read(name)
            except FileNotFoundError, NotADirectoryError:
                continue
            except OSError as error:
                if not self._warned:
                    warn(f"recompiling: rejected {self.directory}/{name}: {error.strerror}")
                self._warned = True
        return codes

    def _read(self, name: str) -> bytes:
        if not self.directory:
            raise FileNotFoundError
        path = self.directory / name
        _require_trusted(self.directory.lstat(), stat.S_IFDIR)
        if not SAFE_OPEN:
            _require_trusted(path.lstat(), stat.S_IFREG)
        with open(path, "rb", opener=lambda path, flags: os.open(path, flags | SAFE_OPEN)) as file:
            _require_trusted(os.fstat(file.fileno()), stat.S_IFREG)
            content = file.read()
        code = content[CHECKSUM_BYTES:]
        if content[:CHECKSUM_BYTES] != self._checksum(name, code):
            raise OSError(None, "checksum mismatch")
        return code

    def write(self, codes: dict[str, bytes]) -> None:
        """Store code under these names. Each file is written atomically."""
        reason = "there is no home directory"
        try:
            if self.directory:
                _require_trusted(self.directory.lstat(), stat.S_IFDIR)
                for name, code in codes.items():
                    with tempfile.NamedTemporaryFile(dir=self.directory, delete=False) as file:
                        file.write(self._checksum(name, code) + code)
                    Path(file.name).replace(self.directory / name)
                return
        except OSError as error:
            reason = f"{self.directory}: {error.strerror}"
        warn(f"cannot cache compiled code; set PAXIOM_CACHE to a directory you own ({reason})")

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Create the directory and lock it, so that only one process compiles the kernel."""
        from filelock import FileLock  # noqa: PLC0415 - slow to import, and rarely needed

        with ExitStack() as stack:
            # Continue without a lock if the file system is read-only or does not support locks.
            with suppress(OSError, NotImplementedError):
                if self.directory:
                    self.directory.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
                    self.directory.mkdir(mode=0o700, exist_ok=True)
                    _require_trusted(self.directory.lstat(), stat.S_IFDIR)
                    stack.enter_context(FileLock(self.directory / "lock", mode=0o600))
            yield

    def _checksum(self, name: str, code: bytes) -> bytes:
        """Hash the code with its name and the directory's name, which identifies the sources."""
        assert self.directory
        return hashlib.sha256(f"{self.directory.name}/{name} ".encode() + code).digest()


def _require_trusted(status: os.stat_result, file_type: int) -> None:
    """Raise OSError if a file has the wrong type, or another user may have written it."""
    if stat.S_IFMT(status.st_mode) != file_type:
        raise OSError(None, "it is a symbolic link or has the wrong file type")
    if hasattr(os, "getuid") and (
        status.st_uid != os.getuid() or status.st_mode & WRITABLE_BY_OTHERS
    ):
        raise OSError(None, "another user may have written it")


def warn(message: str) -> None:
    """Write a line to standard error."""
    sys.stderr.write(f"paxiom: {message}\n")

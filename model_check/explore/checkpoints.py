"""A directory of checkpoints, from which a killed or interrupted search can be resumed.

A manifest records the length and checksum of each file. Because the manifest is replaced atomically
once everything else is on disk, the last complete checkpoint is always intact.
"""

import hashlib
import json
import os
import time
import zlib
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import IO, Any, NoReturn, Self

from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.base.files import FileError, require_writable, require_writable_directory
from paxiom.model_check.base.json_values import read_json, to_json
from paxiom.model_check.explore.limits import Reason
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.constants import HASH_SEED_ADVICE

FORMAT = "paxiom checkpoint"
MANIFEST = "manifest.json"
NEW_MANIFEST = "manifest.new"
CHUNK_BYTES = 1 << 24
IF_UNCHANGED = f"The hash seed can also cause this: {HASH_SEED_ADVICE}"
OTHER_MODEL = f"for another model, other bounds or another symmetry. {IF_UNCHANGED}"

Manifest = dict[str, Any]


def fingerprint(model: Model, *, symmetric: bool) -> str:
    """Return a digest of the model's parameters and bound names that is stable across processes.

    The code of handlers, bounds, the monitor and properties is not included, because a resumed
    search runs that code again.
    """
    protocol = to_json(model.protocol)
    parts = (
        model.name,
        {name: parameter for name, parameter in protocol.items() if not name.startswith("$")},
        to_json((model.network, model.faults, model.requests, model.skew)),
        [bound.name for bound in model.bounds],
        sorted(model.timer_budgets.items()),
        to_json(model.symmetry_sets if symmetric else ()),
    )
    return hashlib.sha256(json.dumps(parts).encode()).hexdigest()


def source_digest(*folders: Path) -> str:
    """Identify the version of an explorer, since no other version can read what it has saved."""
    digest = hashlib.sha256()
    for folder in folders:
        for path in sorted(folder.rglob("*.py")):
            digest.update(path.read_bytes())
    return digest.hexdigest()


class CheckpointDirectory:
    """A directory in which a search is saved periodically. It is locked until it is closed.

    Attributes:
        files: The length and the checksum of each file that belongs to the checkpoint.
    """

    def __init__(self, directory: Path, seconds: float, *, locks: bool = True) -> None:
        """Create and lock the directory. With ``locks=False``, another process has done both."""
        from filelock import FileLock, Timeout  # noqa: PLC0415 - slow to import

        self.directory = directory
        self.seconds = seconds
        self.files: dict[str, list[int]] = {}
        self._saved_at = time.monotonic()
        self._lock = FileLock(directory / "lock")
        if not locks:
            return
        try:
            directory.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise ModelError(f"cannot write checkpoints to {directory}: {error.strerror}") from None
        try:
            self._lock.acquire(blocking=False)
        except Timeout:
            raise ModelError(
                f"another search is using {directory}: wait for it, or choose another directory"
            ) from None
        except OSError, NotImplementedError:
            pass  # the file system is read-only, or has no locks

    @classmethod
    @contextmanager
    def locking(cls, options: Options) -> Iterator[tuple[Self | None, Self | None]]:
        """Lock and yield the directories to read from and to write to, which may be the same."""
        with ExitStack() as stack:
            seconds = options.checkpoint_seconds
            reader = None
            if options.resume:
                reader = stack.enter_context(closing(cls(Path(options.resume), seconds)))
            writer = reader
            if options.checkpoint:
                target = Path(options.checkpoint).resolve()
                if not reader or reader.directory.resolve() != target:
                    writer = stack.enter_context(closing(cls(Path(options.checkpoint), seconds)))
                    writer.require_empty()
            if writer:
                writer.require_writable()
            yield reader, writer

    def close(self) -> None:
        """Unlock the directory."""
        self._lock.release()

    def require_empty(self) -> None:
        """Raise ModelError if the directory holds a checkpoint, which would be overwritten."""
        if (self.directory / MANIFEST).exists():
            raise ModelError(
                f"{self.directory} already holds a checkpoint: resume it (--resume), remove it, or "
                "choose another directory"
            )

    def require_writable(self) -> None:
        """Raise ModelError if the next checkpoint would be refused, before any work is lost."""
        manifest = self.read_manifest() or {}
        try:
            require_writable_directory(self.directory)
            for name in manifest.get("files", ()):  # a resumed search appends to them
                require_writable(self.directory / name)
        except FileError as error:
            raise ModelError(f"{error}; name another directory with --checkpoint") from None

    def is_due(self) -> bool:
        """Whether it is time for the next checkpoint."""
        return time.monotonic() - self._saved_at >= self.seconds

    # --- writing -------------------------------------------------------------------------------

    @contextmanager
    def appending(self, name: str) -> Iterator[IO[bytes]]:
        """Yield a file at the end of its saved part; then sync it, and update its checksum."""
        start, checksum = self.files.get(name, (0, 0))
        with (self.directory / name).open("r+b" if start else "w+b") as file:
            file.seek(start)
            file.truncate()
            yield file
            _flush(file)
            end = file.seek(0, os.SEEK_END)
            file.seek(start)
            self.files[name] = [end, _checksum(file, end - start, checksum)]

    def write_new_manifest(self, version: str, content: Manifest) -> None:
        """Write a manifest for :meth:`adopt_new_manifest`, beside the present one."""
        manifest = {"format": FORMAT, "engine": version, "files": self.files, **content}
        with (self.directory / NEW_MANIFEST).open("w") as text:
            json.dump(manifest | {"checksum": _manifest_checksum(manifest)}, text)
            _flush(text)

    def adopt_new_manifest(self) -> None:
        """Replace the manifest atomically, which completes a checkpoint."""
        (self.directory / NEW_MANIFEST).replace(self.directory / MANIFEST)
        if hasattr(os, "O_DIRECTORY"):  # Windows cannot open or sync a directory
            directory = os.open(self.directory, os.O_RDONLY | os.O_DIRECTORY)
            try:
                os.fsync(directory)
            finally:
                os.close(directory)
        self._saved_at = time.monotonic()

    def failure(self, error: OSError) -> Reason:
        """Return the reason to stop after an error in writing."""
        return Reason(f"cannot write a checkpoint to {self.directory}: {error.strerror or error}")

    # --- reading -------------------------------------------------------------------------------

    def read_manifest(self, name: str = MANIFEST) -> Manifest | None:
        """Return a manifest, or None if it is missing or damaged."""
        try:
            manifest: Manifest = read_json((self.directory / name).read_bytes())
            return manifest if manifest.pop("checksum") == _manifest_checksum(manifest) else None
        except OSError, ValueError, AttributeError, LookupError, TypeError:
            return None

    def require_version(self, manifest: Manifest | None, version: str) -> Manifest:
        """Return the manifest; raise ModelError if there is none, or another version wrote it."""
        if manifest is None:
            raise ModelError(
                f"no checkpoint to resume in {self.directory}: {MANIFEST} is damaged or missing"
            )
        if manifest["engine"] != version:
            self.reject(
                "from another version of paxiom, or for another kind of model: start a new search "
                "in another directory"
            )
        return manifest

    def adopt_files(self, manifest: Manifest) -> None:
        """Continue with the files of a manifest; raise ModelError if one has changed."""
        for name, (length, checksum) in manifest["files"].items():
            if not self._is_intact(name, length, checksum):
                self.reject(f"damaged: {name} has changed")
        self.files = manifest["files"]

    def _is_intact(self, name: str, length: int, checksum: int) -> bool:
        try:
            with (self.directory / name).open("rb") as file:
                return _checksum(file, length) == checksum
        except OSError:
            return False

    def reject(self, reason: str) -> NoReturn:
        """Raise ModelError because the checkpoint cannot be resumed."""
        raise ModelError(f"the checkpoint in {self.directory} is {reason}")


def against_covering(options: Options) -> str:
    """Return why an earlier stage of a search, perhaps a saved one, ruled out covering, or ""."""
    if options.against_covering or not options.resume:
        return options.against_covering
    manifest = CheckpointDirectory(Path(options.resume), 0, locks=False).read_manifest() or {}
    return str(manifest.get("against_covering", ""))


def _checksum(file: IO[bytes], length: int, checksum: int = 0) -> int:
    """Continue a checksum over the next ``length`` bytes of a file."""
    while chunk := file.read(min(length, CHUNK_BYTES)):
        length -= len(chunk)
        checksum = zlib.crc32(chunk, checksum)
    return checksum


def _manifest_checksum(manifest: Manifest) -> int:
    return zlib.crc32(json.dumps(manifest).encode())


def _flush(file: IO[Any]) -> None:
    file.flush()
    os.fsync(file.fileno())

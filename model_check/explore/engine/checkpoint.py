"""Checkpoints, from which a killed or interrupted search can be resumed.

States are appended to one file per shard. Each checkpoint writes the kernel's tables and the log of
handler calls to a new file. A manifest records the length and checksum of each file. Because the
manifest is replaced atomically once everything else is on disk, the last complete checkpoint is
always intact.

In a distributed search each partition has its own directory, and the manifests are replaced in two
phases. Every partition first writes its new manifest beside the old one; after a barrier, each
partition renames the new manifest over the old one. So no matter when the search is killed, all
partitions have a checkpoint in common.

Python objects are not stored. A resumed search rebuilds them by replaying the handler calls in
order, and compares the results with the saved ones to detect a changed protocol. It then checks the
invariants again on all saved states. A checkpoint written by another version of the engine is
rejected and left untouched.
"""

import hashlib
import json
import os
import time
import zlib
from pathlib import Path
from typing import Any, NoReturn

import numpy as np

from paxiom.model_check.explore.engine.kernel import maps
from paxiom.model_check.explore.engine.search import Search
from paxiom.model_check.explore.engine.store import layout_for
from paxiom.model_check.explore.result import MANIFEST
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.json_values import read_json, to_json
from paxiom.model_check.model.model import Model

FORMAT = "paxiom checkpoint"
CHUNK_BYTES = 1 << 24
NEW_MANIFEST = "manifest.new"


def fingerprint(model: Model, *, symmetric: bool) -> str:
    """Return a digest of the model's parameters and bound names that is stable across processes.

    The code of handlers, bounds, the monitor and properties is not included, because a resumed
    search runs that code again.
    """
    protocol = to_json(model.protocol)
    parts = (
        model.name,
        {name: each for name, each in protocol.items() if not name.startswith("$")},
        to_json((model.network, model.faults, model.requests, model.skew)),
        [bound.name for bound in model.bounds],
        sorted(model.timer_budgets.items()),
        to_json(model.symmetry_sets if symmetric else ()),
    )
    return hashlib.sha256(json.dumps(parts).encode()).hexdigest()


def _message_subjects(model: Model) -> list[str]:
    """Return the subjects that read messages. They determine which steps are visible."""
    return sorted({prop.subject.value for prop in model.message_properties})


def _engine_digest() -> str:
    digest = hashlib.sha256()
    for path in sorted(Path(__file__).parent.rglob("*.py")):
        digest.update(path.read_bytes())
    return digest.hexdigest()


ENGINE = _engine_digest()  # saved tables are valid only for the engine version that built them


class Checkpoint:
    """A directory in which a search is saved periodically. It is locked until it is closed."""

    def __init__(self, directory: Path, seconds: float) -> None:
        """Create and lock the directory."""
        from filelock import FileLock, Timeout  # noqa: PLC0415 - slow to import

        self._lock = FileLock(directory / "lock")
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
        except (OSError, NotImplementedError):
            pass  # the file system is read-only, or has no locks
        self.directory, self.seconds = directory, seconds
        self._last = time.monotonic()
        self._number = 0
        self._files: dict[str, list[int]] = {}  # name -> [length, checksum]
        self._packing: tuple[list[int], int] = [], 0  # the bit layout of the saved states
        self._restarts = 0  # the search's restart count when the states were saved
        self._generation = 0  # incremented whenever all states must be written to new files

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

    def due(self) -> bool:
        """Whether it is time for the next checkpoint."""
        return time.monotonic() - self._last >= self.seconds

    def write(self, search: Search) -> None:
        """Save the search. Call this only between supersteps."""
        self._number += 1
        self._write_states(search)
        tables = f"tables-{self._number}.npz"
        calls = np.array(search.tables.handlers.log, np.uint64)
        with (self.directory / tables).open("wb") as file:
            np.savez(file, calls=calls.reshape(-1, 2), **search.tables.c._asdict())
            _flush(file)
        self._files = {
            name: each
            for name, each in self._files.items()
            if name.startswith(f"states-{self._generation}-")
        }
        size = (self.directory / tables).stat().st_size
        self._files[tables] = [size, self._checksum(tables, size)]
        manifest = {
            "format": FORMAT,
            "engine": ENGINE,
            "number": self._number,
            "model": fingerprint(search.model, symmetric=search.tables.symmetry is not None),
            "files": self._files,
            "tables": tables,
            "generation": self._generation,
            "packing": self._packing,
            "restarts": search.restarts,
            "restart_threshold": search.restart_threshold,
            "partitions": search.communicator.count,
            "shards": [
                {"count": s.count, "cursor": s.cursor, "stop": s.stop, "ends": s.ends}
                for s in search.store.shards
            ],
            "capacity": search.capacity,
            "deferred": [item.tolist() for item in search.deferred_items()],
            "message_subjects": _message_subjects(search.model),
            "depth": search.depth,
            "length": search.length,
            "reduced": search.tables.reduction.enabled,
            "unreduced_reason": search.tables.reduction.unreduced_reason,
            "misspeculated": search.tables.reduction.misspeculated,
            "transitions": search.transitions,
            "actions": search.actions.sum(axis=0).tolist(),
            "pruned": search.pruned.sum(axis=0).tolist(),
            "steps": [[f.state, *f.item] for f in search.violations if f.item],
        }
        with (self.directory / NEW_MANIFEST).open("w") as text:
            json.dump(manifest | {"checksum": _manifest_checksum(manifest)}, text)
            _flush(text)
        search.communicator.all_gather(None)  # barrier between the two phases
        self._adopt_new_manifest()
        for pattern in ("tables-*.npz", "states-*"):
            for path in self.directory.glob(pattern):
                if path.name not in self._files:
                    path.unlink()
        self._last = time.monotonic()

    def _write_states(self, search: Search) -> None:
        """Append the new states; after repacking or a restart, write all states to new files."""
        store = search.store
        if (self._packing, self._restarts) != (store.packing, search.restarts):
            self._packing, self._restarts = store.packing, search.restarts
            self._generation += 1
        for number in search.communicator.owned_shards:
            shard = store.shards[number]
            path = self._path(number)
            start, checksum = self._files.get(path.name, (0, 0))
            new = shard.words.data.cast("B")[start : shard.count * 8 * store.width]
            with path.open("r+b" if start else "wb") as file:
                file.seek(start)
                file.write(new)
                file.truncate()
                _flush(file)
            self._files[path.name] = [start + len(new), zlib.crc32(new, checksum)]

    def _path(self, shard: int) -> Path:
        return self.directory / f"states-{self._generation}-{shard}"

    def _checksum(self, name: str, size: int) -> int:
        """Return the checksum of the first ``size`` bytes of a file."""
        checksum = 0
        with (self.directory / name).open("rb") as file:
            while chunk := file.read(min(size, CHUNK_BYTES)):
                size, checksum = size - len(chunk), zlib.crc32(chunk, checksum)
        return checksum

    def _is_intact(self, name: str, size: int, checksum: int) -> bool:
        try:
            return self._checksum(name, size) == checksum
        except OSError:
            return False

    def read(self, search: Search) -> None:
        """Restore the last complete checkpoint into a new search."""
        manifest = self._manifest(search)
        symmetric = search.tables.symmetry is not None
        if (machines := manifest["partitions"]) != search.communicator.count:
            self._reject(
                f"from a search on {machines} machines: resume it on the same number of machines"
            )
        if manifest["model"] != fingerprint(search.model, symmetric=symmetric):
            self._reject("for another model, other bounds or another symmetry")
        if manifest["message_subjects"] != _message_subjects(search.model):
            self._reject("for other properties of messages in flight: start a new search")
        if manifest["reduced"] and not search.tables.reduction.enabled:
            self._reject("from a reduced search: resume it without --no-reduction and --deadlock")
        if not manifest["reduced"]:
            search.tables.disable_reduction(manifest["unreduced_reason"])
        for name, each in manifest["files"].items():
            if not self._is_intact(name, *each):
                self._reject(f"damaged: {name} has changed")
        self._read(search, manifest)

    def _reject(self, reason: str) -> NoReturn:
        raise ModelError(f"the checkpoint in {self.directory} is {reason}")

    def _manifest(self, search: Search) -> dict[str, Any]:
        """Return the latest manifest that all partitions have, renaming it into place if needed."""
        manifests = dict[int, tuple[str, dict[str, Any]]]()
        for name in (NEW_MANIFEST, MANIFEST):
            try:
                manifest: dict[str, Any] = read_json((self.directory / name).read_bytes())
                if manifest.pop("checksum") == _manifest_checksum(manifest):
                    manifests[manifest["number"]] = name, manifest
            except (OSError, ValueError, AttributeError, LookupError, TypeError):
                pass  # an error is raised below if neither manifest is usable
        common = set.intersection(*search.communicator.all_gather({*manifests}))
        if not common:
            raise ModelError(
                f"no checkpoint to resume in {self.directory}: {MANIFEST} is damaged or missing"
            )
        name, manifest = manifests[max(common)]
        if manifest["engine"] != ENGINE:
            self._reject("from another version of paxiom: start a new search in another directory")
        if name == NEW_MANIFEST:
            self._adopt_new_manifest()
        return manifest

    def _adopt_new_manifest(self) -> None:
        (self.directory / NEW_MANIFEST).replace(self.directory / MANIFEST)
        if hasattr(os, "O_DIRECTORY"):  # Windows cannot open or sync a directory
            directory = os.open(self.directory, os.O_RDONLY | os.O_DIRECTORY)
            try:
                os.fsync(directory)
            finally:
                os.close(directory)

    def _read(self, search: Search, manifest: dict[str, Any]) -> None:
        self._number, self._generation = manifest["number"], manifest["generation"]
        self._files = manifest["files"]
        with np.load(self.directory / manifest["tables"], allow_pickle=False) as saved:
            c = maps.Components(**{name: saved[name] for name in maps.Components._fields})
            calls = [(key, result) for key, result in saved["calls"].tolist()]
        search.tables.restore(c, calls)
        search.tables.reduction.misspeculated |= manifest["misspeculated"]
        store = search.store
        self._packing = store.packing = tuple(manifest["packing"])
        store.width, store.layout = layout_for(*store.packing)
        for number, (shard, counts) in enumerate(
            zip(store.shards, manifest["shards"], strict=True)
        ):
            count = counts["count"]
            if number in search.communicator.owned_shards:
                words = np.fromfile(self._path(number), np.uint64, count * store.width)
                store.restore(shard, words)
            shard.count, shard.cursor, shard.stop = count, counts["cursor"], counts["stop"]
            shard.ends = counts["ends"]
        search.depth, search.length = manifest["depth"], manifest["length"]
        self._restarts = search.restarts = manifest["restarts"]
        search.restart_threshold = manifest["restart_threshold"]
        search.transitions = manifest["transitions"]
        search.restore(
            manifest["capacity"],
            manifest["deferred"],
            manifest["actions"],
            manifest["pruned"],
            manifest["steps"],
        )


def _manifest_checksum(manifest: dict[str, Any]) -> int:
    return zlib.crc32(json.dumps(manifest).encode())


def _flush(file: Any) -> None:
    file.flush()
    os.fsync(file.fileno())

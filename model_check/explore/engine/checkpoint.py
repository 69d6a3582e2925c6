"""The engine's checkpoints.

States are appended to one file per shard. Each checkpoint writes the kernel's tables and the log of
handler calls to a new file.

In a distributed search each partition has its own directory, and the manifests are replaced in two
phases. Every partition first writes its new manifest beside the old one; after a barrier, each
partition renames the new manifest over the old one. So no matter when the search is killed, all
partitions have a checkpoint in common.

Python objects are not stored. A resumed search rebuilds them by replaying the handler calls in
order, and compares the results with the saved ones to detect a changed protocol. It then checks the
invariants again on all saved states. A checkpoint written by another version of the engine is
rejected and left untouched.
"""

from pathlib import Path
from typing import Any

import numpy as np

from paxiom.model_check.explore.checkpoints import (
    MANIFEST,
    NEW_MANIFEST,
    OTHER_MODEL,
    CheckpointDirectory,
    Manifest,
    fingerprint,
    source_digest,
)
from paxiom.model_check.explore.engine.kernel import maps
from paxiom.model_check.explore.engine.search import Search
from paxiom.model_check.explore.engine.store import layout_for
from paxiom.model_check.model.model import Model

ENGINE = source_digest(Path(__file__).parent)


def _message_subjects(model: Model) -> list[str]:
    """Return the subjects that read messages. They determine which steps are visible."""
    return sorted({prop.subject.value for prop in model.message_properties})


class Checkpoint(CheckpointDirectory):
    """The directory in which the engine saves a search."""

    def __init__(self, directory: Path, seconds: float) -> None:
        super().__init__(directory, seconds)
        self._number = 0
        self._packing: tuple[list[int], int] = [], 0  # the bit layout of the saved states
        self._restarts = 0  # the search's restart count when the states were saved
        self._generation = 0  # incremented whenever all states must be written to new files

    def write(self, search: Search) -> None:
        """Save the search. Call this only between supersteps."""
        self._number += 1
        self._write_states(search)
        tables = f"tables-{self._number}.npz"
        calls = np.array(search.tables.handlers.log, np.uint64)
        self.files = {
            name: each
            for name, each in self.files.items()
            if name.startswith(f"states-{self._generation}-")
        }
        with self.appending(tables) as file:
            np.savez(file, calls=calls.reshape(-1, 2), **search.tables.c._asdict())
        manifest = {
            "number": self._number,
            "model": fingerprint(search.model, symmetric=search.tables.symmetry is not None),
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
        self.write_new_manifest(ENGINE, manifest)
        search.communicator.all_gather(None)  # barrier between the two phases
        self.adopt_new_manifest()
        for pattern in ("tables-*.npz", "states-*"):
            for path in self.directory.glob(pattern):
                if path.name not in self.files:
                    path.unlink()

    def _write_states(self, search: Search) -> None:
        """Append the new states; after repacking or a restart, write all states to new files."""
        store = search.store
        if (self._packing, self._restarts) != (store.packing, search.restarts):
            self._packing, self._restarts = store.packing, search.restarts
            self._generation += 1
        for number in search.communicator.owned_shards:
            shard = store.shards[number]
            name = self._path(number).name
            with self.appending(name) as file:
                file.write(shard.words.data.cast("B")[file.tell() : shard.count * 8 * store.width])

    def _path(self, shard: int) -> Path:
        return self.directory / f"states-{self._generation}-{shard}"

    def read(self, search: Search) -> None:
        """Restore the last complete checkpoint into a new search."""
        manifest = self._manifest(search)
        symmetric = search.tables.symmetry is not None
        if (machines := manifest["partitions"]) != search.communicator.count:
            self.reject(
                f"from a search on {machines} machines: resume it on the same number of machines"
            )
        if manifest["model"] != fingerprint(search.model, symmetric=symmetric):
            self.reject(OTHER_MODEL)
        if manifest["message_subjects"] != _message_subjects(search.model):
            self.reject("for other properties of messages in flight: start a new search")
        if manifest["reduced"] and not search.tables.reduction.enabled:
            self.reject("from a reduced search: resume it without --no-reduction and --deadlock")
        if not manifest["reduced"]:
            search.tables.disable_reduction(manifest["unreduced_reason"])
        self.adopt_files(manifest)
        self._read(search, manifest)

    def _manifest(self, search: Search) -> Manifest:
        """Return the latest manifest that all partitions have, renaming it into place if needed."""
        manifests = dict[int, tuple[str, Manifest]]()
        for name in (NEW_MANIFEST, MANIFEST):
            if manifest := self.read_manifest(name):
                manifests[manifest.get("number", 0)] = name, manifest
        common = set.intersection(*search.communicator.all_gather({*manifests}))
        name, manifest = manifests[max(common)] if common else (MANIFEST, None)
        manifest = self.require_version(manifest, ENGINE)
        if name == NEW_MANIFEST:
            self.adopt_new_manifest()
        return manifest

    def _read(self, search: Search, manifest: dict[str, Any]) -> None:
        self._number, self._generation = manifest["number"], manifest["generation"]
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

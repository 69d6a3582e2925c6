"""The engine's checkpoints.

States are appended to one file per shard. Each checkpoint writes the kernel's tables and the log of
handler calls to a new file.

A checkpoint does not depend on the number of partitions. In a distributed search, each partition
writes the files of its own shards to a shared directory, and then the first partition writes the
tables and the manifest. A machine that seems lost may still be running. The lock is therefore held
by the process that starts the partitions, which also records their *attempt* in the directory. Each
attempt writes files of its own, and only the recorded attempt may replace the manifest.

Python objects are not stored. A resumed search rebuilds them by replaying the handler calls in
order, and compares the results with the saved ones to detect a changed protocol. It then checks the
invariants again on all saved states. A checkpoint written by another version of the engine is
rejected and left untouched.
"""

import re
from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from errno import ESTALE
from pathlib import Path
from socket import gethostname
from typing import NamedTuple, Self

import numpy as np

from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.checkpoints import (
    OTHER_MODEL,
    CheckpointDirectory,
    Manifest,
    fingerprint,
    source_digest,
)
from paxiom.model_check.explore.engine.communicator import Communicator
from paxiom.model_check.explore.engine.handover import GaveUp, why_not_covered
from paxiom.model_check.explore.engine.kernel import maps
from paxiom.model_check.explore.engine.search import Search
from paxiom.model_check.explore.engine.store import WORD_BYTES, layout_for
from paxiom.model_check.explore.plan import (
    Options,
    against_dead_messages,
    against_larger_budgets,
    against_partial_order,
)
from paxiom.model_check.model.model import Model

ENGINE = source_digest(Path(__file__).parent)
ATTEMPT = "attempt"  # the file that names the partitions that may write
OWN_FILE = re.compile(r"tables-[0-9a-f]+\.npz|states-[0-9a-f]+-\d+")


def _reduced_for(model: Model) -> list[bool]:
    """Return what decides which states and messages a reduced search may leave out."""
    conditions = model.temporal_properties, model.after_gst, against_larger_budgets(model)
    return list(
        map(bool, (*conditions, against_partial_order(model), against_dead_messages(model)))
    )


def _message_subjects(model: Model) -> list[str]:
    """Return the subjects that read messages. They determine which steps are visible."""
    return sorted({prop.subject.value for prop in model.message_properties})


def _lasting_obstacle(search: Search) -> str:
    """Return why a resumed search must not hand over to the covering search, or "".

    A covering search that gave up may succeed with other limits. The states of a cluster, however,
    may not fit on the one machine that would try.
    """
    obstacle = why_not_covered(search)
    may_retry = isinstance(obstacle, GaveUp) and search.communicator.count == 1
    return "" if may_retry else obstacle


class _Share(NamedTuple):
    """What one partition contributes to the manifest."""

    files: dict[str, list[int]]
    deferred: list[list[int]]  # the deferred items of each of its shards
    actions: list[int]
    pruned: list[int]


class Checkpoint(CheckpointDirectory):
    """The directory in which the engine saves a search."""

    def __init__(self, directory: Path, seconds: float, *, locks: bool = True) -> None:
        super().__init__(directory, seconds, locks=locks)
        if locks:  # no partition of an earlier search may write any longer
            with suppress(OSError):
                (directory / ATTEMPT).unlink()
        self._number = 0
        self._packing: tuple[list[int], int] | None = None  # the bit layout of the saved states
        self._restarts = 0  # the search's restart count when the states were saved
        self._generation = ""  # changes whenever all states must be written to new files

    @classmethod
    def opening(
        cls, options: Options, communicator: Communicator | None
    ) -> AbstractContextManager[tuple[Self | None, Self | None]]:
        """Like :meth:`locking`, but a partition only checks that it sees the shared directory."""
        if communicator is None:
            return cls.locking(options)
        seconds = options.checkpoint_seconds
        reader = cls(Path(options.resume), seconds, locks=False) if options.resume else None
        writer = reader
        if options.checkpoint:
            writer = cls(Path(options.checkpoint), seconds, locks=False)
        if writer and not writer._admits(communicator.attempt):
            raise ModelError(
                f"the machine {gethostname()} does not share {writer.directory} with this one: "
                "keep checkpoints on a file system that all machines mount at the same path"
            )
        return nullcontext((reader, writer))

    def admit(self, attempt: str) -> None:
        """Let the partitions of this attempt write checkpoints, and no others."""
        try:
            (self.directory / ATTEMPT).write_text(attempt)
        except OSError as error:
            raise ModelError(self.failure(error)) from None

    def _admits(self, attempt: str) -> bool:
        path = self.directory / ATTEMPT
        return not attempt or (path.exists() and path.read_text() == attempt)

    def write(self, search: Search) -> None:
        """Save the search, between supersteps. An OSError in one partition is raised in all."""
        communicator = search.communicator
        self._number += 1
        try:
            shares = communicator.all_gather(self._write_states(search))
            if communicator.rank == 0:
                self._complete(search, shares)
            communicator.all_gather(None)
        except OSError as error:
            communicator.abort(error)
            raise

    def _complete(self, search: Search, shares: Sequence[_Share]) -> None:
        """Write the tables and the manifest, and delete the files of earlier checkpoints."""
        earlier = [path for path in self.directory.iterdir() if OWN_FILE.fullmatch(path.name)]
        self.files = {}
        for share in shares:
            self.files |= share.files
        tables = f"tables-{search.communicator.attempt}{self._number}.npz"
        calls = np.array(search.tables.handlers.log, np.uint64)
        with self.appending(tables) as file:
            np.savez(file, calls=calls.reshape(-1, 2), **search.tables.arrays._asdict())
        if not self._admits(search.communicator.attempt):
            raise OSError(ESTALE, "other machines have taken over the search")
        self.write_new_manifest(ENGINE, self._manifest(search, shares, tables))
        self.adopt_new_manifest()
        for path in earlier:
            if path.name not in self.files:
                path.unlink()

    def _manifest(self, search: Search, shares: Sequence[_Share], tables: str) -> Manifest:
        return {
            "number": self._number,
            "model": fingerprint(search.model, symmetric=search.tables.symmetry is not None),
            "tables": tables,
            "generation": self._generation,
            "packing": self._packing,
            "restarts": search.restarts,
            "restart_threshold": search.restart_threshold,
            "shards": [
                {"count": s.count, "cursor": s.cursor, "stop": s.stop, "ends": s.ends}
                for s in search.store.shards
            ],
            "capacity": search.capacity,
            "deferred": [items for share in shares for items in share.deferred],
            "message_subjects": _message_subjects(search.model),
            "depth": search.depth,
            "length": search.length,
            "reduced": search.tables.reduction.enabled,
            "reduced_for": _reduced_for(search.model),
            "unreduced_reason": search.tables.reduction.unreduced_reason,
            "against_covering": _lasting_obstacle(search),
            "misspeculated": search.tables.reduction.misspeculated,
            "transitions": search.transitions,
            "actions": np.sum([share.actions for share in shares], axis=0).tolist(),
            "pruned": np.sum([share.pruned for share in shares], axis=0).tolist(),
            "steps": [[site.state, *site.item] for site in search.violations if site.item],
        }

    def _write_states(self, search: Search) -> _Share:
        """Append the new states; after repacking or a restart, write all states to new files."""
        store = search.store
        if (self._packing, self._restarts) != (store.packing, search.restarts):
            self._packing = store.packing
            self._restarts = search.restarts
            self._generation = f"{search.communicator.attempt}{self._number}"
        files = {}
        for number in search.communicator.owned_shards:
            shard = store.shards[number]
            name = self._path(number).name
            with self.appending(name) as file:
                end = shard.count * store.width * WORD_BYTES
                file.write(shard.words.data.cast("B")[file.tell() : end])
            files[name] = self.files[name]
        deferred = search.deferred_items()
        return _Share(
            files=files,
            deferred=[deferred[number].tolist() for number in search.communicator.owned_shards],
            actions=search.actions.sum(axis=0).tolist(),
            pruned=search.pruned.sum(axis=0).tolist(),
        )

    def _path(self, shard: int) -> Path:
        return self.directory / f"states-{self._generation}-{shard}"

    def read(self, search: Search) -> None:
        """Restore the last complete checkpoint into a new search."""
        manifest = self.require_version(self.read_manifest(), ENGINE)
        symmetric = search.tables.symmetry is not None
        if manifest["model"] != fingerprint(search.model, symmetric=symmetric):
            self.reject(OTHER_MODEL)
        if manifest["message_subjects"] != _message_subjects(search.model):
            self.reject("for other properties of messages in flight: start a new search")
        is_alike = manifest["reduced_for"] == _reduced_for(search.model)
        if manifest["reduced"] and not (search.tables.reduction.enabled and is_alike):
            self.reject("from a reduced search: resume it without --no-reduction and --deadlock")
        if not manifest["reduced"]:
            search.tables.disable_reduction(manifest["unreduced_reason"])
        self._number = manifest["number"]
        self._generation = manifest["generation"]
        states = [self._path(number).name for number in search.communicator.owned_shards]
        needed = {name: manifest["files"][name] for name in (manifest["tables"], *states)}
        self.adopt_files({"files": needed})
        self._restore_tables(search, manifest)
        self._restore_states(search, manifest)
        self._restore_progress(search, manifest)
        if search.communicator.attempt:
            self._packing = None  # so that this attempt appends to no file of an earlier one

    def _restore_tables(self, search: Search, manifest: Manifest) -> None:
        with np.load(self.directory / manifest["tables"], allow_pickle=False) as saved:
            arrays = maps.Components(**{name: saved[name] for name in maps.Components._fields})
            calls = [(key, result) for key, result in saved["calls"].tolist()]
        search.tables.restore(arrays, calls)
        search.tables.reduction.misspeculated |= manifest["misspeculated"]

    def _restore_states(self, search: Search, manifest: Manifest) -> None:
        store = search.store
        store.packing = tuple(manifest["packing"])
        self._packing = store.packing
        store.width, store.layout = layout_for(*store.packing)
        for number, (shard, counts) in enumerate(
            zip(store.shards, manifest["shards"], strict=True)
        ):
            count = counts["count"]
            if number in search.communicator.owned_shards:
                words = np.fromfile(self._path(number), np.uint64, count * store.width)
                store.restore(shard, words)
            shard.count = count
            shard.cursor = counts["cursor"]
            shard.stop = counts["stop"]
            shard.ends = counts["ends"]

    def _restore_progress(self, search: Search, manifest: Manifest) -> None:
        search.depth = manifest["depth"]
        search.length = manifest["length"]
        search.restarts = manifest["restarts"]
        self._restarts = search.restarts
        search.restart_threshold = manifest["restart_threshold"]
        search.transitions = manifest["transitions"]
        search.restore(
            manifest["capacity"],
            manifest["deferred"],
            manifest["actions"],
            manifest["pruned"],
            manifest["steps"],
        )

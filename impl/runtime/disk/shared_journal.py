"""One journal shared by all groups of a process, for group commit.

The journal's record is a tuple with one record per group. Records submitted in the same iteration
of the event loop, or during another write, are written and synced together.
"""

from collections.abc import Hashable, Iterable, Sequence
from functools import partial
from typing import Any

from paxiom.impl.runtime.disk.journal import Journal
from paxiom.impl.runtime.ports import Clock, Done


def journals_of(journal: Journal, clock: Clock, groups: int) -> Sequence[Journal | GroupJournal]:
    """Return a journal for each group: ``journal`` itself, or views of it."""
    return [journal] if groups == 1 else SharedJournal(journal, clock, groups).views


class SharedJournal:
    """Presents ``journal`` as ``views``, one for each group."""

    def __init__(self, journal: Journal, clock: Clock, groups: int) -> None:
        self.journal = journal
        self.clock = clock
        self.file_count = 0  # the number of journal files started so far
        self.views = tuple(GroupJournal(self, group) for group in range(groups))
        self.queued: list[tuple[int, Hashable, Done]] = []
        self.is_writing = False

    def records_with(self, changes: Iterable[tuple[int, Hashable]]) -> tuple[Hashable, ...]:
        """Return the records of all groups, with ``changes`` applied."""
        records = {view.group: view.record for view in self.views}
        return tuple((records | dict(changes)).values())

    def write(self, group: int, record: Hashable, done: Done) -> None:
        """Queue a group's record."""
        if not (self.queued or self.is_writing):
            self.clock.call_at(self.clock.now(), self.start_write)
        self.queued.append((group, record, done))

    def start_write(self) -> None:
        """Write all queued records."""
        writes = self.queued
        self.queued = []
        self.is_writing = True
        self.file_count += self.journal.is_full
        records = self.records_with((group, record) for group, record, _ in writes)
        self.journal.write(records, partial(self.on_written, [done for *_, done in writes]))

    def on_written(self, writers: list[Done], error: OSError | None) -> None:
        """Notify the writers, and start the next write if records are queued."""
        for done in writers:
            done(error)
        self.is_writing = False
        if self.queued:
            self.start_write()


class GroupJournal:
    """One group's view of a shared journal."""

    def __init__(self, shared: SharedJournal, group: int) -> None:
        self.shared = shared
        self.group = group
        self.disk = shared.journal.disk
        self.codec = shared.journal.codec
        self.snapshot_file = 0  # the number of the last file for which this group took a snapshot

    @property
    def is_new(self) -> bool:
        """Return whether there is no record yet."""
        return self.shared.journal.is_new

    @property
    def record(self) -> Any:
        """The last record that was written for this group."""
        return None if self.is_new else self.shared.journal.record[self.group]

    @property
    def sequence(self) -> int:
        """The sequence number of the last record that was synced."""
        return self.shared.journal.sequence

    @property
    def is_full(self) -> bool:
        """Return whether this group should take a snapshot, as it does once per journal file."""
        return self.shared.journal.is_full or self.snapshot_file < self.shared.file_count

    def write(self, record: Hashable, done: Done) -> None:
        """Replace the record. The previous write must have completed."""
        if self.is_full:
            self.snapshot_file = self.shared.file_count + self.shared.journal.is_full
        self.shared.write(self.group, record, done)

    def is_small(self, record: Hashable) -> bool:
        """Return whether writing ``record`` takes little space."""
        return self.shared.journal.is_small(self.shared.records_with([(self.group, record)]))

"""One journal for several drivers in a process, one of each group: their records share a write.

The record of the journal is a tuple of theirs. What they write in the same turn of the event loop,
or while another write is under way, is written and synced together.
"""

from collections.abc import Hashable, Iterable, Sequence
from functools import partial
from typing import Any

from paxiom.impl.runtime.disk.journal import Journal
from paxiom.impl.runtime.ports import Clock, Done


def journals_of(journal: Journal, clock: Clock, groups: int) -> "Sequence[Journal | Part]":
    """Return a journal for each group, which are parts of ``journal`` if there are several."""
    return [journal] if groups == 1 else SharedJournal(journal, clock, groups).parts


class SharedJournal:
    """Divides ``journal`` into ``parts``, one for each group, which are used like journals."""

    def __init__(self, journal: Journal, clock: Clock, groups: int) -> None:
        self.journal, self.clock = journal, clock
        self.files = 0  # begun so far
        self.parts = tuple(Part(self, group) for group in range(groups))
        self.waiting: list[tuple[int, Hashable, Done]] = []
        self.is_writing = False

    def records_with(self, changes: Iterable[tuple[int, Hashable]]) -> tuple[Hashable, ...]:
        """Return the records of all groups, new ones for some of them."""
        records = {part.group: part.record for part in self.parts}
        return tuple((records | dict(changes)).values())

    def write(self, group: int, record: Hashable, done: Done) -> None:
        """Write the record of a group soon."""
        if not (self.waiting or self.is_writing):
            self.clock.call_at(self.clock.now(), self.begin)
        self.waiting.append((group, record, done))

    def begin(self) -> None:
        """Write all records that wait."""
        writes, self.waiting, self.is_writing = self.waiting, [], True
        self.files += self.journal.is_full
        records = self.records_with((group, record) for group, record, _ in writes)
        self.journal.write(records, partial(self.written, [done for *_, done in writes]))

    def written(self, told: list[Done], error: OSError | None) -> None:
        """Tell those whose records these were, and write what has come in the meantime."""
        for done in told:
            done(error)
        self.is_writing = False
        if self.waiting:
            self.begin()


class Part:
    """The part of one group."""

    def __init__(self, shared: SharedJournal, group: int) -> None:
        self.shared, self.group = shared, group
        self.disk, self.codec = shared.journal.disk, shared.journal.codec
        self.file = 0  # for which the record was made short

    @property
    def is_new(self) -> bool:
        """Return whether there is no record yet."""
        return self.shared.journal.is_new

    @property
    def record(self) -> Any:
        """The last record of this group that was written."""
        return None if self.is_new else self.shared.journal.record[self.group]

    @property
    def sequence(self) -> int:
        """The sequence number of the last record that was synced."""
        return self.shared.journal.sequence

    @property
    def is_full(self) -> bool:
        """Return whether it is time to make the record short, which is once for each file."""
        return self.shared.journal.is_full or self.file < self.shared.files

    def write(self, record: Hashable, done: Done) -> None:
        """Replace the record; one write at a time."""
        if self.is_full:
            self.file = self.shared.files + self.shared.journal.is_full
        self.shared.write(self.group, record, done)

    def is_small(self, record: Hashable) -> bool:
        """Return whether ``record`` hardly takes room."""
        return self.shared.journal.is_small(self.shared.records_with([(self.group, record)]))
